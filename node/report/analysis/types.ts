// The analysis of one run as plain data: what `report` writes as JSON, and all that its page is made of. Times are
// milliseconds from T0. Within a version fields are only added. Its JSON Schema is tools/console/schemas/analysis.ts.

import type { ScoredMedia } from '../session-rows.ts';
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
  /** When it was back; absent = it stayed. */
  readonly untilMs?: number;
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

export interface FailureRow {
  readonly name: string;
  /** Errors of each side. */
  readonly target: number;
  readonly generator: number;
}

/** Most errors first; who had none has no row. */
export type Failures = Readonly<Record<'byCause' | 'byType' | 'byRegion' | 'byNode', readonly FailureRow[]>>;

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** What somebody in a meeting received with a score below POOR_BELOW. */
export interface PoorMedia {
  /** In whole steps of the timeline. */
  readonly poorMs: number;
  /** Where those were who received it. */
  readonly groups: readonly string[];
  readonly nodes: readonly string[];
  /** Of sound and of video, as far as it was among the lowest of its worker in some second. */
  readonly lowest: readonly { readonly media: ScoredMedia; readonly score: number; readonly atMs: number }[];
  /** The first twenty. */
  readonly spans: readonly Span[];
}

/** A meeting in which somebody had an error or poor media. */
export interface MeetingRow {
  /** Its index in the plan, from 0. */
  readonly meeting: number;
  /** For how long somebody was in it, and how much of that had errors, in whole steps of the timeline. */
  readonly heldMs: number;
  readonly troubledMs: number;
  /** Where those were who had errors. */
  readonly groups: readonly string[];
  readonly nodes: readonly string[];
  /** The first twenty. Causes are of these groups at that time, in any meeting. */
  readonly troubles: readonly (Span & { readonly causes: readonly string[] })[];
  readonly media?: PoorMedia;
}

export interface Meetings {
  readonly held: number;
  /** With errors, and with poor media; a meeting may be among both. */
  readonly troubled: number;
  readonly poor?: number;
  /** Ten at most, the worst first (meetings.ts). */
  readonly worst: readonly MeetingRow[];
}

/** Seconds in a row in which some node was too busy to measure well. */
export interface TaintedStretch extends Span {
  readonly windows: number;
  readonly nodes: readonly string[];
  readonly reasons: readonly string[];
}

/** Version, run id and the plan's hash are in the summary. Null = not kept with this copy of the run. */
export interface Reproduction {
  /** For a POSIX shell, with `...` for whatever may be a secret. */
  readonly command: string | null;
  readonly seed: string | null;
  readonly bundleHash: string | null;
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
  readonly failures: Failures;
  /** Means and shares of media by group, over five seconds at least: a stream is judged that often. */
  readonly quality: readonly OutsideSeries[];
  readonly meetings: Meetings;
  readonly tainted: readonly TaintedStretch[];
  /** Of the load node that was worst in each, at each point of the timeline: processor, memory, loop delay, lateness. */
  readonly generator: readonly OutsideSeries[];
  readonly reproduction: Reproduction;
}
