// What a report lacks, as sentences with their times: windows that never came or cannot be read, windows of another run,
// clocks that were off, and what was beyond a bound. The reader of the windows notes the flaws; the summary has the gaps.

import { highestNumber } from '../../base/number-set.ts';
import { type Aggregate, hasWindow } from '../aggregate.ts';
import type { Window } from '../stats-types.ts';
import type { IntegritySummary, Summary } from '../summary-types.ts';
import { formatBytes, formatDuration, plural } from '../units.ts';
import type { Missing } from './types.ts';

export interface Flaws {
  /** In no record. */
  damagedBytes: number;
  /** Windows. */
  unreadable: number;
  foreign: number;
  /** By node: windows with load at a time when the run had none. */
  readonly untimely: Map<string, number>;
  /** By node: the greatest leap from the end of a window to the start of the next (swarm time). */
  readonly leaps: Map<string, { readonly atMs: number; readonly byMs: number }>;
  /** By node and number: when the windows ended that have no successor, which is where gaps begin. */
  readonly ends: Map<string, Map<number, number>>;
}

/** Swarm time is corrected by less than this. */
export const CLOCK_SLACK_MS = 2000;
const SENTENCES_MAX = 200;

export const createFlaws = (): Flaws => ({
  damagedBytes: 0,
  unreadable: 0,
  foreign: 0,
  untimely: new Map(),
  leaps: new Map(),
  ends: new Map(),
});

export const hasClockFlaws = ({ untimely, leaps }: Flaws): boolean => untimely.size + leaps.size > 0;

/** For windows with load only: before it, a node may well be on a clock of its own. */
export function noteTimes(flaws: Flaws, aggregate: Aggregate, node: string, { number, startMs, durationMs }: Window): void {
  const ends = flaws.ends.get(node) ?? new Map<number, number>();
  flaws.ends.set(node, ends);
  const atMs = ends.get(number - 1) ?? startMs;
  const byMs = startMs - atMs;
  if (Math.abs(byMs) > Math.abs(flaws.leaps.get(node)?.byMs ?? CLOCK_SLACK_MS)) flaws.leaps.set(node, { atMs, byMs });
  ends.delete(number - 1);
  if (!hasWindow(aggregate, node, number + 1)) ends.set(number, startMs + durationMs);
}

export interface ReadRun {
  readonly summary: Summary;
  readonly aggregate: Aggregate;
  readonly flaws: Flaws;
  /** What is wrong with facts.json, and what stands in for it; null = nothing. */
  readonly factsFlaw: string | null;
  readonly t0SwarmMs: number;
}

const timeless = (text: string): Missing => ({ text, fromMs: null, toMs: null });

function gapOf(
  { summary, aggregate, flaws, t0SwarmMs }: ReadRun,
  { node, name, from, seconds, isPart }: IntegritySummary['gaps'][number],
): Missing {
  const length = seconds === null ? 'from its last window on' : `for ${formatDuration(seconds * 1000)}`;
  const text = `${isPart ? 'some' : 'the'} measurements of ${name} are missing ${length}`;
  const fold = aggregate.nodes.get(node);
  if (fold === undefined || summary.run.durationMs === 0) return timeless(text);
  const startMs = flaws.ends.get(node)?.get(from - 1) ?? fold.newestStartMs + (from - highestNumber(fold.numbers)) * 1000;
  const fromMs = Math.round(startMs - t0SwarmMs);
  return { text, fromMs, toMs: seconds === null ? null : fromMs + seconds * 1000 };
}

/** What was wrong with the files: no summary says it. */
export function flawsOf({ summary, flaws, factsFlaw, t0SwarmMs }: ReadRun): Missing[] {
  const nameOf = (node: string): string => summary.nodes.find((each) => each.node === node)?.name ?? node;
  const { damagedBytes, unreadable, foreign, untimely, leaps } = flaws;
  const texts = [
    factsFlaw !== null && factsFlaw,
    damagedBytes > 0 && `${formatBytes(damagedBytes)} of the stored windows are damaged or cut off`,
    unreadable > 0 && `${unreadable} windows could not be read`,
    foreign > 0 && `left out as not of this run: ${plural(foreign, 'window')}`,
    ...[...untimely]
      .sort()
      .map(
        ([node, count]) =>
          `the clock of ${nameOf(node)} was off for ${formatDuration(count * 1000)}: that is in the totals, and in no chart`,
      ),
  ];
  const leapt = [...leaps].sort().map(([node, { atMs, byMs }]) => ({
    text: `the clock of ${nameOf(node)} leapt ${byMs > 0 ? 'ahead' : 'back'} by ${formatDuration(Math.abs(byMs))}`,
    fromMs: Math.round(atMs + Math.min(0, byMs) - t0SwarmMs),
    toMs: Math.round(atMs + Math.max(0, byMs) - t0SwarmMs),
  }));
  return [...texts.filter((text) => text !== false).map(timeless), ...leapt];
}

export function missingOf(run: ReadRun): Missing[] {
  const { integrity, artifacts, run: about } = run.summary;
  const texts = [
    about.madeAloneBy !== undefined && `these are the measurements of ${about.madeAloneBy} alone`,
    integrity.overflow.timeline > 0 && 'the run has more metrics and groups than the timeline keeps: some have totals only',
    integrity.windowsTainted > run.aggregate.tainted.length &&
      `only ${plural(run.aggregate.tainted.length, 'tainted window')} are shown in time`,
  ];
  const all = [
    ...texts.filter((text) => text !== false).map(timeless),
    ...flawsOf(run),
    ...integrity.gaps.map((gap) => gapOf(run, gap)),
    ...(artifacts?.gaps ?? []).map(({ name, what, detail }) => timeless(`artifacts of ${name}, ${what}: ${detail}`)),
  ];
  const moreCount = all.length - SENTENCES_MAX;
  return moreCount > 0 ? [...all.slice(0, SENTENCES_MAX), timeless(`and ${plural(moreCount, 'more gap')}`)] : all;
}
