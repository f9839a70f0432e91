// The data and chart helpers that the report sections share. All charts have the same time axis, bands and annotations,
// so a fault lines up with its effects. Seconds without a window become gaps. The number of lines per chart and of
// charts per kind is limited, which limits the page size.

import type { Analysis, SourceReading } from '../analysis/types.ts';
import { bandsOf } from '../notes.ts';
import type { MetricUnit } from '../stats-types.ts';
import type { MetricSummary } from '../summary-types.ts';
import { formatOffset } from '../units.ts';
import { type Axis, timeAxis, unitAxis } from './axis.ts';
import { COLORS, type Column, chart, type Line } from './chart.ts';
import type { Backdrop, Band } from './figure.ts';
import type { Content, Html } from './html.ts';
import { fold, grid, leftOut } from './parts.ts';

export interface RunView extends Analysis {
  readonly endMs: number;
  readonly time: Backdrop & { readonly x: Axis };
  /** The overall series of each metric, without those by tag. */
  readonly metrics: readonly MetricSummary[];
  /** Converts a timeline column to a chart line. */
  readonly line: (name: string, column: Column) => Line;
}

/** Maximum number of charts of one kind. A chart takes up to 80 kB, and the page must stay under 15 MB. */
const CHARTS_MAX = 24;

export const during = (fromMs: number, toMs: number): string => `${formatOffset(fromMs)} to ${formatOffset(toMs)}`;

/** Excludes the built-in sources: `nodes` describes the load generator, and `scouts` is already in the timeline. */
export const isOutside = ({ source }: SourceReading): boolean => source !== 'nodes' && source !== 'scouts';

function backdropOf({ summary, tainted, missing, markers }: Analysis, endMs: number): Backdrop {
  const faults = bandsOf(summary.events, new Set(['fault']));
  const band = (tone: Band['tone'], text: string, from: number, to: number | null): Band => ({ tone, text, from, to: to ?? endMs });
  const bands = [
    ...faults.map(({ fromMs, toMs }) => band('bad', 'fault', fromMs, toMs)),
    ...tainted.map(({ fromMs, toMs }) => band('warn', 'tainted', fromMs, toMs)),
    ...missing.flatMap(({ fromMs, toMs }) => (fromMs === null ? [] : band('calm', 'data missing', fromMs, toMs))),
  ];
  const marks = [
    ...bandsOf(summary.events, new Set(['loss'])).map(({ fromMs }) => ({ at: fromMs, text: 'node lost' })),
    ...bandsOf(summary.events, new Set(['scale'])).map(({ fromMs }) => ({ at: fromMs, text: 'load changed' })),
    // Ramps are visible in the load chart, so the other charts do not mark them.
    ...markers.filter(({ kind }) => kind !== 'ramp').map(({ atMs, text }) => ({ at: atMs, text })),
  ];
  return { bands: bands.filter(({ from, to }) => to >= 0 && from < endMs), marks: marks.filter(({ at }) => at > 0 && at < endMs) };
}

export function viewOf(analysis: Analysis): RunView {
  const { atMs, stepMs } = analysis.timeline;
  const endMs = Math.max(analysis.summary.run.durationMs, atMs.at(-1) ?? 0);
  const points = atMs.flatMap((startMs, index) => {
    if (startMs + stepMs <= 0) return [];
    const point = { x: startMs + stepMs / 2, index };
    const isAfterGap = startMs - (atMs[index - 1] ?? startMs) > stepMs * 1.5;
    return isAfterGap ? [{ x: startMs, index: null }, point] : [point];
  });
  const x = points.map((point) => point.x);
  return {
    ...analysis,
    endMs,
    time: { x: timeAxis(endMs), ...backdropOf(analysis, endMs) },
    metrics: analysis.summary.categories.flatMap(({ metrics }) => metrics).filter(({ tags }) => Object.keys(tags).length === 0),
    line: (name, column) => ({ name, x, y: points.map(({ index }) => (index === null ? null : (column[index] ?? null))) }),
  };
}

/** Adds the columns element by element. Missing values count as zero. */
export const sumOf = (columns: readonly Column[]): number[] =>
  (columns[0] ?? []).map((_, index) => columns.reduce((sum, column) => sum + (column[index] ?? 0), 0));

function swingOf({ y }: Line): number {
  const known = y.filter((value) => value !== null);
  return known.reduce((left, right) => Math.max(left, right)) - known.reduce((left, right) => Math.min(left, right));
}

/** With more lines than colors, shows those with the widest range, because a drop matters as much as a spike. */
export function timeChart(view: RunView, title: string, unit: MetricUnit, all: readonly Line[], label = ''): Html | null {
  const known = all.filter(({ y }) => y.some((value) => value !== null));
  if (known.length === 0) return null;
  const y = { ...unitAxis(unit), label, mayBeLogarithmic: unit === 'ms', ...(unit === 'mos' ? { min: 1, max: 5 } : {}) };
  if (known.length <= COLORS) return chart({ ...view.time, title, y, lines: known });
  const ranked = known.map((line) => ({ line, swing: swingOf(line) })).sort((left, right) => right.swing - left.swing);
  const lines = ranked.slice(0, COLORS).map(({ line }) => line);
  return chart({ ...view.time, title, y: { ...y, label: `the ${COLORS} of ${known.length} that varied most` }, lines });
}

/** Shows the first charts and collapses the others. */
export function gallery<T>(items: readonly T[], draw: (item: T) => Html | null, openCount = 4): Content {
  const charts = items.slice(0, CHARTS_MAX).flatMap((item) => draw(item) ?? []);
  return [
    grid(charts.slice(0, openCount)),
    fold(`More charts (${charts.length - openCount})`, grid(charts.slice(openCount))),
    leftOut(items.length - CHARTS_MAX, 'Charts'),
  ];
}
