// The trend of one scenario's runs as plain data: the output of `trend --json` and the input of its HTML page. Within a
// version, fields are only added.

import type { MetricUnit, Tags } from '../../../stats/stats-types.ts';

export interface TrendRun {
  /** The run's folder, or `ADDRESS#RUN`. */
  readonly where: string;
  readonly runId: string;
  readonly startedWallMs: number;
  readonly tags: Tags;
  /** The tags that differ between the runs, or else the run ID. */
  readonly label: string;
}

export interface ExcludedRun {
  readonly where: string;
  readonly why: string;
}

export interface TrendMetric {
  /** The metric's name, such as "http_req_duration p95" or "GET /cart failed". */
  readonly what: string;
  readonly of: 'metric' | 'request';
  readonly unit: MetricUnit;
  readonly better: 'less' | 'more';
  /** One value per run, or null if that run has none. */
  readonly values: readonly (number | null)[];
  /** For a metric that counts events: the denominator of each run, in samples for a rate and otherwise in seconds. */
  readonly wholes?: readonly number[];
}

export interface TrendChange {
  readonly what: string;
  readonly unit: MetricUnit;
  readonly before: number;
  readonly after: number;
  /** 95% confidence interval of `after - before`. */
  readonly interval: readonly [low: number, high: number];
  /** The p-value, corrected for the number of positions and metrics tested. */
  readonly p: number;
  readonly isWorse: boolean;
}

export interface TrendStep extends TrendChange {
  /** Indices into `runs`: the first run at the new level, and the last earlier run that has the metric. */
  readonly run: number;
  readonly runBefore: number;
  /** `stands`: the change persists. `unconfirmed`: only one run shows it so far. `undone`: the metric has since returned. */
  readonly state: 'stands' | 'unconfirmed' | 'undone';
}

/** A gradual change. `after` excludes any steps within its range. */
export interface TrendDrift extends TrendChange {
  /** Indices into `runs`, accurate to about a sixth of the series. */
  readonly fromRun: number;
  readonly toRun: number;
  readonly state: 'stands' | 'undone';
}

export interface Trend {
  readonly trendVersion: 1;
  readonly scenario: string;
  readonly method: string;
  /** Oldest first. */
  readonly runs: readonly TrendRun[];
  readonly leftOut: readonly ExcludedRun[];
  readonly isNewestLeftOut: boolean;
  /** Says which values of earlier releases are left out because they are not comparable. */
  readonly notes?: readonly string[];
  readonly figures: readonly TrendMetric[];
  /** Newest first, and largest first within a run. */
  readonly steps: readonly TrendStep[];
  /** Largest first, with at most one per metric. */
  readonly drifts: readonly TrendDrift[];
  /**
   * The metrics of scouts, monitoring sources and faults that --metric does not name. They decide no gate, and their
   * `isWorse` means only that the value rose. Absent if the newest run has none.
   */
  readonly servers?: TrendChanges;
  /** The metrics that --metric names, but that have no value in the newest run. They fail the gate. */
  readonly unmeasured?: readonly string[];
}

export type TrendChanges = Pick<Trend, 'figures' | 'steps' | 'drifts'>;
