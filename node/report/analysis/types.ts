// The analysis of one run as plain data: what `report` writes as JSON, and all that its page is made of. Times are
// milliseconds from T0. Within a version fields are only added.

import type { MetricUnit, Tags } from '../stats-types.ts';
import type { Summary, TimelineReport } from '../summary-types.ts';
import type { HeatColumns } from '../timeline-report.ts';

/** Something that happened at a moment: a fault, a lost node, a step of the ramp, a deployment. */
export interface Marker {
  readonly atMs: number;
  readonly kind: string;
  readonly text: string;
}

/** A figure that went from one level to another. */
export interface Change {
  readonly atMs: number;
  readonly aspect: 'latency' | 'errors' | 'throughput' | 'quality';
  /** "http_req_duration p95 of visitors" */
  readonly what: string;
  readonly unit: MetricUnit;
  readonly before: number;
  readonly after: number;
  readonly isWorse: boolean;
  /** Null = nothing happened near it. */
  readonly nearest: Marker | null;
}

/** All samples of a trend, from the least to the greatest. */
export interface Spectrum {
  readonly metric: string;
  /** `*` = all. */
  readonly group: string;
  readonly unit: MetricUnit;
  readonly count: number;
  readonly percentiles: readonly number[];
  readonly values: readonly number[];
}

/** What the report lacks or left out. */
export interface Missing {
  readonly text: string;
  /** Null where that is not known. */
  readonly fromMs: number | null;
  readonly toMs: number | null;
}

export interface OutsideSeries {
  readonly name: string;
  readonly tags: Tags;
  readonly unit: MetricUnit;
  readonly atMs: readonly number[];
  readonly values: readonly (number | null)[];
}

/** What one metric source had for the run's time. */
export interface SourceReading {
  readonly source: string;
  readonly series: readonly OutsideSeries[];
  readonly markers: readonly Marker[];
  readonly missing: readonly Missing[];
}

export interface Analysis {
  readonly analysisVersion: 1;
  readonly summary: Summary;
  readonly timeline: TimelineReport;
  readonly heat: readonly HeatColumns[];
  readonly spectra: readonly Spectrum[];
  /** The three biggest. */
  readonly changes: readonly Change[];
  /** Beside the summary's events: steps of the ramp, and what people and sources marked. */
  readonly markers: readonly Marker[];
  readonly missing: readonly Missing[];
  readonly sources: readonly SourceReading[];
}
