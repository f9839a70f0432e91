// Scales the load as a whole, from `total:` in a scenario or from --users, --rate and --for. Groups keep their
// proportions and shapes. Levels and times are scaled before any other validation uses them. meeting-total.ts applies --meetings.

import { isMap, parseDocument } from 'yaml';
import type { z } from 'zod';
import { curveEndMs, curvePeak } from '../plan/load-profile.ts';
import type { ValidGroup } from '../plan/scenario-types.ts';
import type { scalarSections } from './schema.ts';
import { type Findings, keyFinding } from './validate/schema.ts';

/** `for` is in milliseconds, from the start of the first group to the end of the last. */
export type LoadTotal = Readonly<z.output<typeof scalarSections.total>>;

type Unit = ValidGroup['load']['unit'];

/**
 * Divides the total in proportion to the peaks. Whole endpoints use the largest remainder method, and a group that
 * would get none takes one from the largest.
 */
function apportion(peaks: readonly number[], total: number, isWhole: boolean): number[] {
  const sum = peaks.reduce((subtotal, peak) => subtotal + peak, 0);
  const exact = peaks.map((peak) => (peak * total) / sum);
  if (!isWhole) return exact;
  const counts = exact.map(Math.floor);
  const remainder = Math.round(total - counts.reduce((subtotal, count) => subtotal + count, 0));
  const byRemainder = [...exact.keys()].sort((a, b) => exact[b]! - counts[b]! - (exact[a]! - counts[a]!));
  for (const at of byRemainder.slice(0, remainder)) counts[at]! += 1;
  for (const at of counts.keys()) {
    const largest = Math.max(...counts);
    if (counts[at] !== 0 || largest < 2) continue;
    counts[counts.indexOf(largest)]! -= 1;
    counts[at] = 1;
  }
  return counts;
}

export function scaledGroup(group: ValidGroup, levelScale: number, timeScale = 1): ValidGroup {
  const segments = group.load.segments.map(({ fromMs, toMs, fromLevel, toLevel }) => ({
    fromMs: fromMs * timeScale,
    toMs: toMs * timeScale,
    fromLevel: fromLevel * levelScale,
    toLevel: toLevel * levelScale,
  }));
  // Stages are displayed, so their levels must not show the error of the multiplication.
  const levelOf = (level: number): number => Number((level * levelScale).toPrecision(12));
  const stages = group.load.stages?.map((stage) => ({
    ...stage,
    fromMs: stage.fromMs * timeScale,
    toMs: stage.toMs * timeScale,
    fromLevel: levelOf(stage.fromLevel),
    peakLevel: levelOf(stage.peakLevel),
    toLevel: levelOf(stage.toLevel),
  }));
  return { ...group, load: { ...group.load, segments, ...(stages && { stages }) } };
}

export function withTotal(groups: readonly ValidGroup[], total: LoadTotal, { findings, warnings }: Findings): readonly ValidGroup[] {
  const levels = new Map<ValidGroup, number>();
  const scale = (key: 'endpoints' | 'rate', unit: Unit): void => {
    const targetTotal = total[key];
    if (targetTotal === undefined) return;
    const matching = groups.filter(({ load }) => load.unit === unit && curvePeak(load.segments) > 0);
    if (matching.length === 0) {
      const message = unit === 'rate' ? 'no group has an arrival rate' : 'all groups have an arrival rate';
      const hint = unit === 'rate' ? 'set endpoints (--users) instead' : 'set rate (--rate) instead';
      findings.push(keyFinding(['total', key], 'QUILT_TOTAL', message, hint));
      return;
    }
    const peaks = matching.map(({ load }) => curvePeak(load.segments));
    const amounts = apportion(peaks, targetTotal, unit === 'endpoints');
    for (const [at, group] of matching.entries()) levels.set(group, amounts[at]! / peaks[at]!);
  };
  scale('endpoints', 'endpoints');
  scale('rate', 'rate');
  if (total.endpoints !== undefined && groups.some((group) => group.meetings !== null && (levels.get(group) ?? 1) !== 1)) {
    const message = 'the number of users changes the size of the meetings, not their number';
    warnings.push(keyFinding(['total'], 'QUILT_TOTAL', message, 'to keep their size, use --meetings in place of --users'));
  }
  const endMs = Math.max(0, ...groups.map(({ load }) => curveEndMs(load.segments)));
  const timeScale = total.for === undefined || endMs === 0 ? 1 : total.for / endMs;
  return groups.map((group) => scaledGroup(group, levels.get(group) ?? 1, timeScale));
}

/** Returns the scenario text with this total added, so that every node reads the same values. Existing lines keep their numbers. */
export function writeTotal(text: string, { endpoints, meetings, rate, for: forMs }: LoadTotal): string {
  const given = Object.entries({ endpoints, meetings, rate, for: forMs === undefined ? undefined : `${forMs}ms` });
  const fields = Object.fromEntries(given.filter(([, value]) => value !== undefined));
  if (Object.keys(fields).length === 0) return text;
  const document = parseDocument(text);
  if (document.errors.length > 0 || !isMap(document.contents)) return text;
  if (!document.has('total') && document.contents.flow !== true) return `${text.replace(/\n*$/, '\n')}total: ${JSON.stringify(fields)}\n`;
  const existing = document.get('total');
  document.set('total', document.createNode({ ...(isMap(existing) ? (existing.toJSON() as object) : {}), ...fields }));
  return String(document);
}
