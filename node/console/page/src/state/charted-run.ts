// Holds the run that the charts display: the watched run or a stored one. A view calls `chartRun` before it renders
// charts, which then read the history, time window and annotations from this module. The page shows one tab at a time,
// so only one run is charted.

import { pointOffsetMs } from '../../../../results/present/view/point-time.ts';
import { relevantEventsOf } from '../../../../results/present/view/run.ts';
import type { Summary } from '../../../../results/schemas/summary-types.ts';
import type { RunTimeline, TimelineMessage } from '../../../protocol.ts';
import { annotationsOf, type RunAnnotation, type ThresholdSnapshot } from './annotations.ts';
import { ChartWindow } from './chart-window.ts';
import { TimelineStore } from './history.ts';

export interface ChartedRun {
  readonly history: TimelineStore;
  readonly window: ChartWindow;
  annotations: readonly RunAnnotation[];
  /** Only a stored run has one. */
  summary?: Summary;
}

const createChartedRun = (): ChartedRun => ({ history: new TimelineStore(), window: new ChartWindow(), annotations: [] });

export const watchedRun = createChartedRun();

let charted = watchedRun;
export let history = watchedRun.history;
export let chartWindow = watchedRun.window;

export const currentAnnotations = (): readonly RunAnnotation[] => charted.annotations;
export const storedSummary = (): Summary | undefined => charted.summary;

export function chartRun(run: ChartedRun): void {
  charted = run;
  history = run.history;
  chartWindow = run.window;
}

/** Merges a timeline message into a run. */
export function applyTimeline({ history: points, window }: ChartedRun, message: TimelineMessage): void {
  points.apply(message);
  const { times, stepMs } = points;
  window.setDataRange(times[0] ?? 0, (times.at(-1) ?? 0) + pointOffsetMs(stepMs));
}

/** Returns the final state of the thresholds. */
export const finalThresholdState = ({ thresholds, run }: Pick<Summary, 'thresholds' | 'run'>): ThresholdSnapshot => ({
  thresholds,
  atMs: run.durationMs,
});

/** Returns the chart data of a finished run. */
export function createStoredChartedRun(stored: RunTimeline, summary: Summary): ChartedRun {
  const run = createChartedRun();
  applyTimeline(run, { type: 'timeline', isWhole: true, ...stored });
  run.annotations = annotationsOf(relevantEventsOf(summary), finalThresholdState(summary));
  run.summary = summary;
  return run;
}
