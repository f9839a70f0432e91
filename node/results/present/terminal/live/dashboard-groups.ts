// The groups in the live view: one line each with a bar of the active endpoints, the request rate, p95 and errors. A full
// bar is the group's own planned peak.

import { sanitizeLine } from '../../../../base/sanitize-text.ts';
import { sum, sumOf } from '../../../../stats/numbers.ts';
import { formatCount, formatMs, formatRate, plural } from '../../../../stats/units.ts';
import { endpointNoun } from '../../../measure/endpoint-noun.ts';
import type { DashboardGroup } from '../../../schemas/summary-types.ts';
import type { Style } from '../style.ts';
import { displayWidth, padLeft, padRight, truncate } from '../text.ts';
import { type DashboardHistory, SPARK_COLUMNS, sparkline } from './sparkline.ts';

const EIGHTHS = ['', '▏', '▎', '▍', '▌', '▋', '▊', '▉'];
const BAR_MIN = 8;
const BAR_MAX = 40;

/** Active endpoints are solid, planned ones beyond them are shaded, and the rest is dotted. */
export function bar(active: number, planned: number, peak: number, width: number, style: Style): string {
  const scale = Math.max(peak, planned, active, 1);
  const eighths = Math.round((active / scale) * width * 8);
  const full = Math.floor(eighths / 8);
  const part = EIGHTHS[eighths % 8]!;
  const solid = '█'.repeat(full) + part;
  const filled = full + (part === '' ? 0 : 1);
  const shaded = Math.max(0, Math.round((planned / scale) * width) - filled);
  const isBehind = planned - active > Math.max(1, planned * 0.05);
  const paint = isBehind ? style.warn : style.good;
  return paint(solid) + style.dim('░'.repeat(shaded) + '·'.repeat(Math.max(0, width - filled - shaded)));
}

export const endpointsNoun = (groups: readonly DashboardGroup[]): string =>
  groups.length > 0 && groups.every((group) => endpointNoun(group) === 'call') ? 'calls' : 'users';

/** An arrival rate plans no number of users, and neither does a plan that has ended. */
const countText = (active: number, planned: number): string =>
  planned === 0 && active > 0 ? formatCount(active) : `${formatCount(active)}/${formatCount(planned)}`;

const groupCells = (group: DashboardGroup) => ({
  name: truncate(sanitizeLine(group.group), 18),
  type: truncate(sanitizeLine(group.type), 10),
  count: countText(group.active, group.planned),
  rate: group.ratePerS === null ? '' : `${formatRate(group.ratePerS)}/s`,
  latency: group.p95Ms === null ? '' : `p95 ${formatMs(group.p95Ms)}`,
  errors: group.errorsPerS >= 0.05 ? `${formatRate(group.errorsPerS)} err/s` : '',
});

export function groupLines(groups: readonly DashboardGroup[], columns: number, style: Style, history: DashboardHistory): string[] {
  const cells = groups.map(groupCells);
  const widest = (field: keyof (typeof cells)[number]): number => Math.max(0, ...cells.map((cell) => displayWidth(cell[field])));
  const widths = { name: widest('name'), type: widest('type'), count: widest('count') };
  // Minimum widths keep the columns from shifting as the values grow.
  const rateWidth = Math.max(9, widest('rate'));
  const latencyWidth = Math.max(11, widest('latency'));
  const errorWidth = widest('errors');
  // Two spaces separate the columns, including the bar, and each side has a margin of one.
  const fixedWidth = (withType: boolean, withErrors: boolean): number => {
    const shown = [
      widths.name,
      widths.count,
      rateWidth,
      latencyWidth,
      ...(withType ? [widths.type] : []),
      ...(withErrors ? [errorWidth] : []),
    ];
    return sum(shown) + 2 * shown.length + 2;
  };
  const hasErrors = errorWidth > 0 && columns - fixedWidth(false, true) >= BAR_MIN;
  const hasType = columns - fixedWidth(true, hasErrors) >= BAR_MIN + 4;
  const spareWidth = columns - fixedWidth(hasType, hasErrors) - (SPARK_COLUMNS + 2);
  const hasSparks = history.groups.size > 0 && spareWidth >= BAR_MIN * 2;
  const barWidth = Math.max(0, Math.min(BAR_MAX, hasSparks ? spareWidth : columns - fixedWidth(hasType, hasErrors)));
  return groups.map((group, index) => {
    const cell = cells[index]!;
    const parts = [padRight(style.name(cell.name), widths.name)];
    if (hasType) parts.push(padRight(style.dim(cell.type), widths.type));
    if (barWidth >= BAR_MIN) parts.push(bar(group.active, group.planned, group.peak, barWidth, style));
    parts.push(padLeft(cell.count, widths.count), padLeft(cell.rate, rateWidth), padLeft(cell.latency, latencyWidth));
    if (hasSparks) parts.push(style.dim(padRight(sparkline(history.groups.get(group.group) ?? []), SPARK_COLUMNS)));
    if (hasErrors) parts.push(style.bad(padLeft(cell.errors, errorWidth)));
    const line = ` ${parts.join('  ')}`.trimEnd();
    return displayWidth(line) <= columns ? line : ` ${truncate(`${cell.name} ${cell.count} ${cell.rate} ${cell.latency}`, columns - 1)}`;
  });
}

export function hiddenGroupsLine(hidden: readonly DashboardGroup[], columns: number, style: Style): string {
  const active = sumOf(hidden, (group) => group.active);
  const planned = sumOf(hidden, (group) => group.planned);
  return style.dim(truncate(` … ${plural(hidden.length, 'more group')}, ${endpointsNoun(hidden)} ${countText(active, planned)}`, columns));
}
