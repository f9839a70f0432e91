// Data types for statistics: what endpoints record, what a worker sends to its node each second, and what a window
// carries to the coordinator. stats.ts aggregates, encodes and merges them. Latencies are floating-point milliseconds.

import type { ErrorFields } from '../base/error-fields.ts';

/**
 * A trend is a histogram, a counter is a sum, and a rate is the fraction of true samples. A gauge is the last, minimum
 * and maximum value of a level. Gauges are summed across nodes, never averaged.
 */
export type MetricKind = 'trend' | 'counter' | 'rate' | 'gauge';
export const METRIC_UNITS = ['ms', 'bytes', 'count', 'percent', 'bps', 'mos', 'usd'] as const;
export type MetricUnit = (typeof METRIC_UNITS)[number];

export interface MetricDeclaration {
  /** Snake case as in k6, e.g. http_req_duration. */
  readonly name: string;
  readonly kind: MetricKind;
  readonly unit: MetricUnit;
  readonly help: string;
  /** How the metric is measured and how to read it, in full sentences. Only the reference shows it. */
  readonly details?: string;
  /** Tags that this metric may carry in addition to `group`. */
  readonly tags?: readonly string[];
  /** All values of the tags that have a fixed set, so that validation can reject a selector that never matches. */
  readonly tagValues?: Readonly<Record<string, readonly string[]>>;
  /** For a gauge that should be 0: the text that live dashboards show after the group and the value. */
  readonly alarm?: string;
  /** For a gauge that counts things: `min` and `max` are those of its sum over nodes and groups (results/measure/swarm-levels.ts). */
  readonly isSwarmWide?: true;
  /**
   * For a counter: a note that the verdict adds when this counter is a significant fraction of the counter `of`. The
   * text follows the percentage.
   */
  readonly remark?: { readonly of: string; readonly text: string };
  /** For a trend in ms: the start and the end are timestamped on different nodes, so the value is only as accurate as swarm time. */
  readonly isBetweenNodes?: true;
  /**
   * For the unit percent, how to read a bare threshold limit (percent-limit.ts). 'factor': healthy values lie around 1.
   * 'unknown': an external program chooses the scale.
   */
  readonly percentScale?: 'factor' | 'unknown';
  /** For a trend in ms: defines the rows that it contributes to the per-request table. */
  readonly requests?: RequestRows;
  /** Like `requests`, for rows that span several requests. They are listed, but are part of no total. */
  readonly blocks?: RequestRows;
  /** For a metric of failures. One that `requests` names has the role `{ records: 'requests' }` unless it declares another. */
  readonly role?: FailureRole;
  /** Tells the fault impact (results/measure/signals/signals.ts), change detection and the tables how to read the metric. */
  readonly measures?: MeasuredQuantity;
  /** Makes it one of the quality values that the compact summary and the live views show (results/measure/sections/quality-metrics.ts). */
  readonly quality?: QualityAspect;
  /** For a rate that records a success only at its end: the counter or rate that counts the same attempts at their start. */
  readonly startedBy?: string;
  /** For a trend of followed redirects: the latency of whole chains, whose thresholds on a redirect's status read this trend. */
  readonly redirectsOf?: string;
  /** For a counter of the requests that waited in the generator for a shared connection. */
  readonly queue?: QueueRole;
}

/**
 * For trends, `responses`: the latency of requests that continue throughout a session, unlike connections and calls, so that
 * its sample count is a throughput. `round-trips`: a latency that need not be in the per-request table. `call-setup`: the
 * time until a call is established. For counters, `messages` and `packets`: what was received. For rates, `loss`: of packets.
 * `freezes`: of video. `stalls`: of playback.
 *
 * Three kinds of trends say nothing of their own about the target. `send-lateness`: the generator's delay of packets, which is
 * not compared. `phase`: a part of another latency. `stay`: a duration that the scenario sets. Change detection skips the last two.
 */
export const MEASURED_QUANTITIES = [
  'responses',
  'round-trips',
  'call-setup',
  'messages',
  'packets',
  'loss',
  'freezes',
  'stalls',
  'send-lateness',
  'phase',
  'stay',
] as const;
export type MeasuredQuantity = (typeof MEASURED_QUANTITIES)[number];

/** In display order. */
export const QUALITY_ASPECTS = [
  'speakers-heard',
  'mouth-to-ear',
  'mos',
  'video-score',
  'packet-loss',
  'sent-loss',
  'frozen',
  'jitter',
  'stalled',
  'startup',
  'live-latency',
  'bitrate',
  'first-event',
  'event-gap',
  'event-rate',
  'messages-delivered',
  'audience-reached',
] as const;
export type QualityAspect = (typeof QUALITY_ASPECTS)[number];

/** Names the metrics from which the verdict tells a queue in the generator from a slow target (results/judge/pool-queue.ts). */
export interface QueueRole {
  /** The counters that add up to all requests. */
  readonly of: readonly string[];
  /** The duration of a request without the wait. */
  readonly service: string;
  /** The duration of a request with the wait. */
  readonly latency: string;
  /** Other trends that include the wait. */
  readonly alsoDelays: readonly string[];
}

/** Tells the account of a run (results/judge/account/) what the failures in a metric mean. */
export interface FailureRole {
  /**
   * `requests`: the requests of the per-request table. `content`: the content of successful responses. `attempts`: anything
   * else that an endpoint tries. `checks`: the author's own assertions, whose thresholds decide about the failures that they count.
   */
  readonly records: 'requests' | 'content' | 'attempts' | 'checks';
  /** The stream that a failure interrupts, by default `response`. Null if the client retries or can do without. */
  readonly stream?: string | null;
  /** The other party may be one of the run's own endpoints, so a fault on that one can cause these failures. */
  readonly hasPeers?: true;
  /** For `content` and `attempts`: the tag whose values are judged like the names of requests. */
  readonly by?: string;
  /** A counter of the failures that the author has declared as intended. */
  readonly intended?: string;
  /** A counter of the failures that were responses with a 4xx status other than 408. */
  readonly clientErrors?: string;
  /** A counter of the failed checks of these requests, with the tags of `FAILED_CHECKS` (metrics/excused-requests.ts). */
  readonly failedChecks?: string;
  /** A counter of the failures that were retries of a reconnection that then succeeded. Client errors are not among them. */
  readonly retried?: string;
  /** For `checks`: a counter of the failed requests that a sample followed, with the tags of `RATED_FAILURES`. It covers no others. */
  readonly ratedFailures?: string;
  /** If the stream is null: the requests with these tags count nevertheless, as far as errors with this cause explain them. */
  readonly exception?: { readonly tags: Tags; readonly cause: string };
}

/**
 * Defines how the rows of one trend are named, and which other metrics of the endpoint type count the same requests.
 * The request count is the highest count among these metrics, because a latency covers only requests that got a
 * response.
 */
export interface RequestRows {
  /** The tag whose values name the rows. Without it, there is a single row. */
  readonly by?: string;
  /** Name of the single row, and of the row for samples without the tag. */
  readonly name?: string;
  /** Samples with this tag get a row for each of its values, which follows the name in parentheses. */
  readonly split?: string;
  /** A counter of all requests. */
  readonly count?: string;
  /** In a group that records this metric, `count` includes requests of another kind, which only their tags tell apart. */
  readonly countSharedWith?: string;
  /** A counter of failures, or a rate whose true samples are failures. */
  readonly failed?: string;
  /** A rate whose true samples are successes. */
  readonly passed?: string;
  /** Restricts `count`, `failed` and `passed` to the series with these tags. */
  readonly where?: Tags;
  /** Series with this tag are steps of another request, and do not count. */
  readonly except?: string;
  /** Only series with this tag count. */
  readonly only?: string;
  /** The rows count messages that arrive without a request. Headlines show them apart from the requests. */
  readonly isReceived?: boolean;
}

/**
 * Low-cardinality labels. The worker always sets `group`. The number of distinct series per worker is limited; the
 * overflow goes to {overflow:true} and is counted.
 */
export type Tags = Readonly<Record<string, string>>;

/**
 * The interface through which endpoints record metrics. Resolve a series once and reuse it, so that recording stays cheap.
 *
 * `ageMs` says how long ago the sample's request was due, which decides its stage (due-stage.ts). For a trend that declares
 * `requests`, it defaults to the value. Any other sample without it counts in the stage in which it is recorded.
 */
export interface Recorder {
  trend(metric: string, tags?: Tags): { record(value: number, ageMs?: number): void };
  counter(metric: string, tags?: Tags): { add(n: number, ageMs?: number): void };
  /** Adds `count` samples (default 1). */
  rate(metric: string, tags?: Tags): { add(pass: boolean, count?: number, ageMs?: number): void };
  gauge(metric: string, tags?: Tags): { set(value: number): void; add(delta: number): void };
}

/** Mergeable state of one series over a time span. */
export type SeriesData =
  | {
      readonly kind: 'trend';
      readonly histogram: Uint8Array;
      readonly count: number;
      readonly sum: number;
      readonly min: number;
      readonly max: number;
    }
  | { readonly kind: 'counter'; readonly sum: number }
  | { readonly kind: 'rate'; readonly pass: number; readonly total: number }
  | { readonly kind: 'gauge'; readonly last: number; readonly min: number; readonly max: number };

export interface Series {
  readonly metric: string;
  readonly tags: Tags;
  readonly data: SeriesData;
}

/**
 * Number of errors with one cause, e.g. "http_req timeout group=viewers" -> 17. The number of distinct keys is limited.
 * Target errors and generator errors are counted separately.
 */
export interface ErrorCount {
  readonly side: 'target' | 'generator';
  readonly group: string;
  /**
   * Stable short cause: connect-refused, reset, timeout, status-503, check-failed:NAME, garbage, dns, simulator-crashed
   * ...
   */
  readonly cause: string;
  readonly count: number;
  /** One sample message, at most 200 characters. */
  readonly example: string;
  /** Structured fields of the same sample. Absent if the client reported none. */
  readonly fields?: ErrorFields;
}

/** The load generator's measurements of its own health. */
export interface GeneratorHealth {
  /** CPU cores used by the node and its workers in this second, e.g. 1.4. */
  readonly cpuCores: number;
  readonly memoryMb: number;
  /** Highest event loop delay of the node process or any worker, in ms. */
  readonly loopDelayMsMax: number;
  /** p99 of the delay between scheduled and actual start, over all operations started in this second, in ms. */
  readonly latenessMsP99: number;
  readonly socketDrops: number;
  /** Reasons why this window's measurements are unreliable. Empty if there are none. */
  readonly tainted: readonly string[];
}

/** One second of measurements from one node. Windows are numbered from 1 without gaps and deduplicated by (node, number). */
export interface Window {
  readonly number: number;
  /** Start in swarm time (ms). Equals node time while no coordinator is known. */
  readonly startMs: number;
  readonly durationMs: number;
  readonly series: readonly Series[];
  readonly errors: readonly ErrorCount[];
  readonly health: GeneratorHealth;
  /**
   * Per group: the endpoints planned for the node's shards (`owned`), currently active, and started or stopped in this
   * second, with the IDs of the claims they ran under.
   */
  readonly load: readonly GroupLoad[];
}

export interface GroupLoad {
  readonly group: string;
  readonly owned: number;
  readonly active: number;
  readonly started: number;
  readonly finished: number;
  readonly failed: number;
  /** The claims (shard.epoch) that produced this load. The verdict counts only load from winning claims. */
  readonly claims: readonly string[];
}

/** Metrics of one endpoint type, in declaration order. The first trend is its primary latency. */
export interface TypeMetrics {
  readonly type: string;
  readonly metrics: readonly MetricDeclaration[];
  /** The groups of other types whose users start sessions of this type. */
  readonly clientOf?: readonly string[];
}

/** Whether a group records the metrics of a type. */
export const isUsedBy = ({ type, clientOf }: TypeMetrics, group: { readonly group: string; readonly type: string }): boolean =>
  group.type === type || clientOf?.includes(group.group) === true;
