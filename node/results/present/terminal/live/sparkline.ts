// Sparklines of the last minute of one metric per group, which show a rising p95 or a recent spike without a chart. The
// caller that redraws the dashboard every second keeps the history, so a one-off rendering has none.

import type { DashboardTotal } from '../../../measure/recent-requests.ts';
import type { DashboardView } from '../../../schemas/summary-types.ts';

const BLOCKS = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
/** Length of the history in seconds. */
export const SPARK_S = 60;
export const SPARK_COLUMNS = 15;

/** One entry per second, oldest first; null if that second has no samples. */
export interface DashboardHistory {
  /** p95 latency by group. */
  readonly groups: ReadonlyMap<string, readonly (number | null)[]>;
  readonly totals: readonly (DashboardTotal | null)[];
}

export const NO_HISTORY: DashboardHistory = { groups: new Map(), totals: [] };

export function extendHistory(history: DashboardHistory, view: DashboardView): DashboardHistory {
  const { groups } = view;
  const total = view.sent ?? view.total;
  return {
    groups: new Map(groups.map(({ group, p95Ms }) => [group, [...(history.groups.get(group) ?? []), p95Ms].slice(-SPARK_S)])),
    totals: total === undefined && history.totals.length === 0 ? [] : [...history.totals, total ?? null].slice(-SPARK_S),
  };
}

/** Each column shows the maximum of its interval, so spikes stay visible. The scale starts at zero, so a steady value looks flat. */
export function sparkline(values: readonly (number | null)[], columns = SPARK_COLUMNS): string {
  const top = values.reduce<number>((max, value) => Math.max(max, value ?? 0), 0);
  if (top === 0) return '';
  const perColumn = SPARK_S / columns;
  const cells: string[] = [];
  for (let end = values.length; end > 0 && cells.length < columns; end -= perColumn) {
    const interval = values.slice(Math.max(0, Math.floor(end - perColumn)), Math.floor(end)).filter((value) => value !== null);
    const highest = interval.length === 0 ? null : Math.max(...interval);
    cells.unshift(highest === null ? ' ' : (BLOCKS[Math.min(7, Math.floor((highest / top) * 8))] ?? ' '));
  }
  return cells.join('');
}
