// The metrics that every run has, regardless of its endpoint types. Some are recorded by the worker or the node, and
// others are derived from the load and error tables of the windows on demand. Endpoint types declare additional
// metrics. A metric name has the same kind everywhere.

import type { MetricDeclaration, Series } from '../stats-types.ts';
import { CONVERSATION_STREAMS } from './meeting-metrics.ts';
import { PICTURES_STREAM } from './picture-metrics.ts';

export const METRIC = {
  /** Recorded by the worker. */
  joinDuration: 'ep_join_duration',
  startLateness: 'ep_start_lateness',
  generatorDelay: 'ep_generator_delay',
  latencyUncertainty: 'ep_latency_uncertainty',
  delivered: 'ep_delivered',
  streams: 'ep_streams',
  completed: 'ep_completed',
  partial: 'ep_partial',
  failingRows: 'ep_failing_rows',
  movePause: 'ep_move_pause',
  restartWork: 'ep_restart_work',
  checks: 'checks',
  dataSent: 'data_sent',
  dataReceived: 'data_received',
  lookupDuration: 'dns_lookup_duration',
  lookupFailed: 'dns_lookup_failed',
  failovers: 'dns_failovers',
  handshakes: 'ep_tls_handshakes',
  seriesOverflow: 'stats_series_overflow',
  errorOverflow: 'stats_error_overflow',
  outOfRange: 'stats_out_of_range',
  /** Recorded by the node. */
  cost: 'cost_usd',
  costPerHour: 'cost_usd_per_hour',
  swarmTimeError: 'swarm_time_error',
  allowanceExceeded: 'net_allowance_exceeded',
  /** Derived from GroupLoad. */
  active: 'ep_active',
  planned: 'ep_planned',
  started: 'ep_started',
  finished: 'ep_finished',
  failed: 'ep_failed',
  /** Derived from ErrorCount, with tags group, side and cause. */
  errors: 'errors',
} as const;

/** These describe the generator, so comparisons and change detection leave them out. */
export const GENERATOR_METRICS: readonly string[] = [
  METRIC.startLateness,
  METRIC.generatorDelay,
  METRIC.latencyUncertainty,
  METRIC.lookupDuration,
  METRIC.swarmTimeError,
  METRIC.allowanceExceeded,
];

/** A worker stops counting `ep_failing_rows` here, because it must remember each endpoint. */
export const FAILING_ROWS_MAX = 20;

/** Identifies the gauges in which workers report the load levels within a second (see results/measure/peaks.ts). */
export const isLoadLevel = (series: Series): series is Series & { readonly data: { readonly kind: 'gauge' } } =>
  series.data.kind === 'gauge' && (series.metric === METRIC.active || series.metric === METRIC.planned);

/** The error cause for a request that was still pending when its endpoint left (see node/protocols/http/http-session.ts). */
export const UNANSWERED = 'unanswered';
/** How long each execution segment of a k6 script ran. k6 computes the rate of a counter over that time. */
export const SEGMENT_DURATION = 'k6_segment_duration';
/** The time of a k6 script's setup and teardown, which k6 adds to that. */
export const HOOK_DURATION = 'k6_hook_duration';
/** A generator error with this cause aborts the run, with its example as the reason. */
export const TEST_ABORTED = 'test-aborted';
/** Errors of the target after which a k6 script's setup or teardown threw, or aborted the test. */
export const HOOK_THREW = 'hook-threw';
export const HOOK_ABORTED = 'hook-aborted';

/**
 * These metrics have the `group` tag (errors also `side` and `cause`), but no tags from the scenario, because their
 * source tables have none.
 */
export const DERIVED_METRICS: ReadonlySet<string> = new Set([
  METRIC.active,
  METRIC.planned,
  METRIC.started,
  METRIC.finished,
  METRIC.failed,
  METRIC.errors,
]);

/** The streams of the built-in endpoint types. A type with other streams lists them in its own `tagValues`. */
const STREAMS = [
  ...['response', 'messages', 'playback', 'registration', 'call', 'connection', 'data', 'conversation', 'transfer', 'keep-alive'],
  ...CONVERSATION_STREAMS,
  PICTURES_STREAM,
  ...['audio', 'video', 'content'].flatMap((media) => [`${media}-in`, `${media}-out`]),
];

export const BUILTIN_METRICS: readonly MetricDeclaration[] = [
  {
    name: METRIC.joinDuration,
    kind: 'trend',
    unit: 'ms',
    help: 'time that an endpoint took to join',
    details:
      'For HTTP, script, HLS, WebSocket and SIP users, it leaves out generator delay and name lookups. For the others, it runs from the scheduled start.',
  },
  { name: METRIC.startLateness, kind: 'trend', unit: 'ms', help: 'delay between the scheduled and the actual start of an endpoint' },
  {
    name: METRIC.generatorDelay,
    kind: 'trend',
    unit: 'ms',
    help: 'time by which the generator delayed a request or message, which is not part of its latency',
  },
  {
    name: METRIC.latencyUncertainty,
    kind: 'trend',
    unit: 'ms',
    help: 'the most that a stall of the generator can have added to a latency',
    details:
      'A latency has a sample if its arrival time is not exact, or if its request was sent soon after the generator caught up with its schedule. If these can explain a missed threshold, the run is tainted. `scope` is the name of the latency, `phase` for a part of a request, or `sequence` for several requests.',
    tags: ['name', 'scope'],
  },
  {
    name: METRIC.delivered,
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of the time in which endpoints got what they expected from the target',
    tags: ['stream'],
    tagValues: { stream: STREAMS },
  },
  {
    name: METRIC.streams,
    kind: 'counter',
    unit: 'count',
    help: 'expected streams by outcome: delivered, never, stopped or waiting',
    tags: ['stream', 'outcome', 'after', 'rate_limited'],
    tagValues: { stream: STREAMS, outcome: ['delivered', 'never', 'stopped', 'waiting'], after: ['isolated-failure'] },
  },
  {
    name: METRIC.completed,
    kind: 'counter',
    unit: 'count',
    help: 'endpoint sessions that did all their work before their planned end, without a restart',
  },
  {
    name: METRIC.partial,
    kind: 'counter',
    unit: 'count',
    help: 'ended sessions that were handed over, stopped at once, or resumed after a restart',
  },
  {
    name: METRIC.failingRows,
    kind: 'gauge',
    unit: 'count',
    help: `endpoints that keep one data row and have had an error, up to ${FAILING_ROWS_MAX} for each worker and cause`,
    tags: ['cause'],
  },
  {
    name: METRIC.movePause,
    kind: 'trend',
    unit: 'ms',
    help: 'time in which a shard started nothing, because it was moving to a node that had joined',
  },
  {
    name: METRIC.restartWork,
    kind: 'counter',
    unit: 'count',
    help: 'upper bound on the work that restarts of shards repeated, skipped or interrupted, and on the unique rows that they discarded',
    tags: ['outcome', 'unit'],
    tagValues: { outcome: ['repeated', 'skipped', 'interrupted', 'discarded'], unit: ['iteration', 'session', 'row'] },
  },
  {
    name: METRIC.checks,
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of checks that passed',
    tags: ['check'],
    role: { records: 'checks' },
  },
  { name: METRIC.dataSent, kind: 'counter', unit: 'bytes', help: 'application bytes sent' },
  { name: METRIC.dataReceived, kind: 'counter', unit: 'bytes', help: 'application bytes received' },
  {
    name: METRIC.lookupDuration,
    kind: 'trend',
    unit: 'ms',
    help: 'time that a lookup of a host name took, including background refreshes',
  },
  { name: METRIC.lookupFailed, kind: 'rate', unit: 'percent', help: 'fraction of the lookups of host names that failed' },
  {
    name: METRIC.failovers,
    kind: 'counter',
    unit: 'count',
    help: 'attempts that gave up on one address of a host name and tried another',
    tags: ['address'],
  },
  {
    name: METRIC.handshakes,
    kind: 'counter',
    unit: 'count',
    help: 'successful TLS handshakes with the target, by what they negotiated; `fallback` is set if the fast path was unavailable',
    tags: ['tls_version', 'cipher', 'key_exchange', 'alpn', 'handshake', 'fallback'],
    tagValues: { handshake: ['full', 'resumed'] },
  },
  {
    name: METRIC.active,
    kind: 'gauge',
    unit: 'count',
    help: 'endpoints active now, over all nodes',
    details:
      'In a threshold, `max` is the peak concurrency, `min` excludes the time before and ' +
      'after the load, and `value` is the number that remains at the end.',
  },
  { name: METRIC.planned, kind: 'gauge', unit: 'count', help: 'endpoints that the owned shards plan for now, over all nodes' },
  { name: METRIC.started, kind: 'counter', unit: 'count', help: 'endpoint sessions started' },
  { name: METRIC.finished, kind: 'counter', unit: 'count', help: 'endpoint sessions that ended as planned' },
  {
    name: METRIC.failed,
    kind: 'counter',
    unit: 'count',
    help: 'endpoint sessions that ended with an error',
    details: 'These had an error and never joined, or the target disconnected them.',
  },
  {
    name: METRIC.errors,
    kind: 'counter',
    unit: 'count',
    help: 'errors of the target and of the generator',
    tags: ['side', 'cause'],
    tagValues: { side: ['target', 'generator'] },
  },
  { name: METRIC.cost, kind: 'gauge', unit: 'usd', help: 'cost of the machines and their traffic so far, estimated from price tables' },
  { name: METRIC.costPerHour, kind: 'gauge', unit: 'usd', help: 'cost per hour at the current rate' },
  {
    name: METRIC.swarmTimeError,
    kind: 'trend',
    unit: 'ms',
    help: "error of the nodes' swarm time, for endpoint types that measure times between nodes",
  },
  {
    name: METRIC.allowanceExceeded,
    kind: 'counter',
    unit: 'count',
    help: "packets that EC2 queued or dropped under load, because they exceeded a network allowance of a node's instance",
    tags: ['allowance'],
  },
  {
    name: METRIC.seriesOverflow,
    kind: 'counter',
    unit: 'count',
    help: 'samples recorded under {overflow:true} because a worker had too many series',
  },
  {
    name: METRIC.errorOverflow,
    kind: 'counter',
    unit: 'count',
    help: 'errors counted under the cause "other" because a group had too many causes',
  },
  {
    name: METRIC.outOfRange,
    kind: 'counter',
    unit: 'count',
    help: 'trend values that were negative or not a number, counted as zero',
  },
];
