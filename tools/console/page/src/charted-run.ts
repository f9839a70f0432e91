// Holds the run that the charts display: the watched run or a stored one. A view calls `chartRun` before it renders
// charts, which then read the history, time window and annotations from this module. The page shows one tab at a time,
// so only one run is charted.

import type { Summary } from '../../../../node/report/summary-types.ts';
import type { RunBySecond, TimelineMessage } from '../../protocol.ts';
import { History } from './history.ts';
import { type Mark, marksOf, type Standing } from './marks.ts';
import { ChartWindow } from './window.ts';

export interface ChartedRun {
  readonly history: History;
  readonly window: ChartWindow;
  marks: readonly Mark[];
}

const createChartedRun = (): ChartedRun => ({ history: new History(), window: new ChartWindow(), marks: [] });

export const watchedRun = createChartedRun();

let charted = watchedRun;
export let history = watchedRun.history;
export let chartWindow = watchedRun.window;

export const currentMarks = (): readonly Mark[] => charted.marks;

export function chartRun(run: ChartedRun): void {
  charted = run;
  history = run.history;
  chartWindow = run.window;
}

/** Merges a timeline message into a run. */
export function extend({ history: points, window }: ChartedRun, message: TimelineMessage): void {
  points.apply(message);
  const { times } = points;
  window.extend(times[0] ?? 0, times[times.length - 1] ?? 0);
}

/** Returns the final state of the thresholds. */
export const lastStanding = ({ thresholds, run }: Pick<Summary, 'thresholds' | 'run'>): Standing => ({ thresholds, atMs: run.durationMs });

/** Returns the chart data of a finished run. */
export function storedRun(stored: RunBySecond, summary: Summary): ChartedRun {
  const run = createChartedRun();
  extend(run, { type: 'timeline', isWhole: true, ...stored });
  run.marks = marksOf(summary.events, lastStanding(summary));
  return run;
}
