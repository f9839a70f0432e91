// The runs of one scenario in a row, as plain data: what `trend --json` prints, and all that its page is made of. Within a
// version fields are only added.

import type { MetricUnit, Tags } from '../stats-types.ts';

export interface TrendRun {
  /** Its folder, or `ADDRESS#RUN`. */
  readonly where: string;
  readonly runId: string;
  readonly startedWallMs: number;
  readonly tags: Tags;
  /** The tags in which the runs differ; without such, its id. */
  readonly label: string;
}

export interface LeftOut {
  readonly where: string;
  readonly why: string;
}

export interface TrendFigure {
  /** "http_req_duration p95", "GET /cart failed" */
  readonly what: string;
  readonly of: 'metric' | 'request';
  readonly unit: MetricUnit;
  readonly better: 'less' | 'more';
  /** One a run; null = that run has none. */
  readonly values: readonly (number | null)[];
  /** Of a figure that counts events: among how many samples (a share) or in how many seconds, for each run. */
  readonly wholes?: readonly number[];
}

export interface TrendChange {
  readonly what: string;
  readonly unit: MetricUnit;
  readonly before: number;
  readonly after: number;
  /** 95 %, of `after - before`. */
  readonly interval: readonly [low: number, high: number];
  /** Corrected for all places and figures. */
  readonly p: number;
  readonly isWorse: boolean;
}

export interface TrendStep extends TrendChange {
  /** Indices into `runs`: the first on the new level, and the last before it that has the figure. */
  readonly run: number;
  readonly runBefore: number;
  /** unconfirmed: one run shows it so far. undone: the figure has gone back since. */
  readonly state: 'stands' | 'unconfirmed' | 'undone';
}

/** A change that came little by little. Steps on the way are not part of `after`. */
export interface TrendDrift extends TrendChange {
  /** Indices into `runs`, to about a sixth of the row. */
  readonly fromRun: number;
  readonly toRun: number;
  readonly state: 'stands' | 'undone';
}

export interface Trend {
  readonly trendVersion: 1;
  readonly scenario: string;
  readonly method: string;
  /** The oldest first. */
  readonly runs: readonly TrendRun[];
  readonly leftOut: readonly LeftOut[];
  readonly isNewestLeftOut: boolean;
  readonly figures: readonly TrendFigure[];
  /** The newest first, and of one run the biggest. */
  readonly steps: readonly TrendStep[];
  /** The biggest first; at most one a figure. */
  readonly drifts: readonly TrendDrift[];
}
