// The data and chart helpers that the report sections share. All charts have the same time axis, bands and annotations,
// so a fault lines up with its effects. Seconds without a window become gaps. The number of lines per chart and of
// charts per kind is limited, which limits the page size.

import type { MetricUnit } from '../../../stats/stats-types.ts';
import { formatOffset } from '../../../stats/units.ts';
import { bandsOf } from '../../measure/notes.ts';
import type { Analysis } from '../../schemas/analysis-types.ts';
import type { MetricSummary } from '../../schemas/summary-types.ts';
import { type ExampleTopic, topicsOf } from '../examples/topics.ts';
import { pointOffsetMs } from '../view/point-time.ts';
import { type Axis, timeAxis, unitAxis } from './axis.ts';
import { CHART_COLOR_COUNT, type ChartInit, type ChartLine, type ChartValues, chart } from './chart.ts';
import type { ChartBackground, ChartBand } from './chart-frame.ts';
import { collapsible, grid, omittedNote } from './components.ts';
import type { Html, HtmlContent } from './html.ts';

export interface ReportContext extends Analysis {
  readonly endMs: number;
  readonly topics: readonly ExampleTopic[];
  readonly time: ChartBackground & { readonly x: Axis };
  /** The overall series of each metric, without those by tag. */
  readonly metrics: readonly MetricSummary[];
  /** Converts a timeline column to a chart line. */
  readonly line: (name: string, column: ArrayLike<number | null>) => ChartLine;
}

/** Maximum number of charts of one kind. A chart takes up to 80 kB, and the page must stay under 15 MB. */
const CHARTS_MAX = 24;

export const formatPeriod = (fromMs: number, toMs: number): string => `${formatOffset(fromMs)} to ${formatOffset(toMs)}`;

function backgroundOf({ summary, tainted, missing, markers }: Analysis, endMs: number): ChartBackground {
  const faults = bandsOf(summary.events, new Set(['fault']));
  const band = (tone: ChartBand['tone'], text: string, from: number, to: number | null): ChartBand => ({
    tone,
    text,
    from,
    to: to ?? endMs,
  });
  const bands = [
    ...faults.map(({ fromMs, toMs }) => band('bad', 'fault', fromMs, toMs)),
    ...tainted.map(({ fromMs, toMs }) => band('warn', 'tainted', fromMs, toMs)),
    ...missing.flatMap(({ fromMs, toMs }) => (fromMs === null ? [] : band('calm', 'data missing', fromMs, toMs))),
  ];
  const annotations = [
    ...bandsOf(summary.events, new Set(['loss'])).map(({ fromMs }) => ({ at: fromMs, text: 'node lost' })),
    ...bandsOf(summary.events, new Set(['scale'])).map(({ fromMs }) => ({ at: fromMs, text: 'load changed' })),
    // Ramps are visible in the load chart, so the other charts do not mark them.
    ...markers.filter(({ kind }) => kind !== 'ramp').map(({ atMs, text }) => ({ at: atMs, text })),
  ];
  return {
    bands: bands.filter(({ from, to }) => to >= 0 && from < endMs),
    annotations: annotations.filter(({ at }) => at > 0 && at < endMs),
  };
}

export function reportContextOf(analysis: Analysis): ReportContext {
  const { atMs, stepMs } = analysis.timeline;
  const endMs = Math.max(analysis.summary.run.durationMs, atMs.at(-1) ?? 0);
  const points = atMs.flatMap((startMs, index) => {
    if (startMs + stepMs <= 0) return [];
    const point = { startMs, index };
    const isAfterGap = startMs - (atMs[index - 1] ?? startMs) > stepMs * 1.5;
    return isAfterGap ? [{ startMs: startMs - stepMs / 2, index: null }, point] : [point];
  });
  const times = points.map(({ startMs }) => startMs + pointOffsetMs(stepMs));
  return {
    ...analysis,
    endMs,
    topics: topicsOf(analysis.examples ?? []),
    time: { x: timeAxis(endMs), ...backgroundOf(analysis, endMs) },
    metrics: analysis.summary.categories.flatMap(({ metrics }) => metrics).filter(({ tags }) => Object.keys(tags).length === 0),
    line: (name, column) => ({
      name,
      x: times,
      y: points.map(({ index }) => (index === null || Number.isNaN(column[index]) ? null : (column[index] ?? null))),
    }),
  };
}

/** Adds the columns element by element. Missing values count as zero. */
export const sumColumns = (columns: readonly ChartValues[]): number[] =>
  (columns[0] ?? []).map((_, index) => columns.reduce((sum, column) => sum + (column[index] ?? 0), 0));

function rangeOf({ y }: ChartLine): number {
  const withData = y.filter((value) => value !== null);
  return withData.reduce((left, right) => Math.max(left, right)) - withData.reduce((left, right) => Math.min(left, right));
}

/** With more lines than colors, shows those with the widest range, because a drop matters as much as a spike. */
export function timeChartInit(
  view: ReportContext,
  title: string,
  unit: MetricUnit,
  allLines: readonly ChartLine[],
  label = '',
): ChartInit | null {
  const withData = allLines.filter(({ y }) => y.some((value) => value !== null));
  if (withData.length === 0) return null;
  const y = { ...unitAxis(unit), label, mayBeLogarithmic: unit === 'ms', ...(unit === 'mos' ? { min: 1, max: 5 } : {}) };
  if (withData.length <= CHART_COLOR_COUNT) return { ...view.time, title, y, lines: withData };
  const ranked = withData.map((line) => ({ line, swing: rangeOf(line) })).sort((left, right) => right.swing - left.swing);
  const lines = ranked.slice(0, CHART_COLOR_COUNT).map(({ line }) => line);
  return { ...view.time, title, y: { ...y, label: `the ${CHART_COLOR_COUNT} of ${withData.length} that varied most` }, lines };
}

export const drawChart = (init: ChartInit | null): Html | null => init && chart(init);
export const timeChart = (...args: Parameters<typeof timeChartInit>): Html | null => drawChart(timeChartInit(...args));

/** Shows the first charts and collapses the others. */
export function gallery<T>(items: readonly T[], draw: (item: T) => Html | null, openCount = 4): HtmlContent {
  const charts = items.slice(0, CHARTS_MAX).flatMap((item) => draw(item) ?? []);
  return [
    grid(charts.slice(0, openCount)),
    collapsible(`More charts (${charts.length - openCount})`, grid(charts.slice(openCount))),
    omittedNote(items.length - CHARTS_MAX, 'Charts'),
  ];
}
