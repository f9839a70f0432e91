// Metrics of the `websocket` endpoint type. The series are resolved once per group. A latency is the time spent
// waiting for the target (P8), and the generator's part of each operation is recorded beside it.

import { createDelaySeries, createUncertaintyRecorder } from '../../stats/metrics/generator-delay.ts';
import { isClientError } from '../../stats/metrics/journey-metrics.ts';
import { byTag, retagged } from '../../stats/metrics/tagged-series.ts';
import { UNSORTED_TAGS } from '../../stats/overflow.ts';
import type { MetricDeclaration, Recorder, Tags } from '../../stats/stats-types.ts';
import { RecentMaxLatency } from '../http/recent-max-latency.ts';
import type { LatencySample } from './stopwatch.ts';
import { TRANSPORT_NAMES, type TransportName } from './transports/selection.ts';

const declarations = [
  {
    name: 'ws_connecting',
    kind: 'trend',
    unit: 'ms',
    help: 'time spent waiting for the target until a connection was open',
    // By the last transport tried, all failures would be those of polling.
    details: 'Here and in `ws_connect_failed`, `transport` is the one that the user tried first.',
    requests: { name: 'connect', split: 'transport', failed: 'ws_connect_failed' },
  },
  {
    name: 'ws_connect_failed',
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of connection attempts that failed',
    role: { records: 'requests', stream: 'connection', clientErrors: 'ws_connect_client_errors', retried: 'ws_connect_retried' },
  },
  {
    name: 'ws_connect_client_errors',
    kind: 'counter',
    unit: 'count',
    help: 'connection attempts that count in ws_connect_failed because of a 4xx status other than 408',
  },
  {
    name: 'ws_connect_retried',
    kind: 'counter',
    unit: 'count',
    help: 'other attempts that count in ws_connect_failed, but were part of a reconnection that then succeeded',
  },
  { name: 'ws_sessions', kind: 'counter', unit: 'count', help: 'connections opened' },
  {
    name: 'ws_fallbacks',
    kind: 'counter',
    unit: 'count',
    help: 'times that a connection gave up this transport for the next one',
    tags: ['cause'],
  },
  { name: 'ws_upgrades', kind: 'counter', unit: 'count', help: 'Socket.IO sessions that moved from long polling to this transport' },
  { name: 'ws_session_duration', kind: 'trend', unit: 'ms', help: 'time for which connections were open', measures: 'stay' },
  {
    name: 'ws_msgs_sent',
    kind: 'counter',
    unit: 'count',
    help: 'messages sent',
    tags: ['source'],
    tagValues: { source: ['step', 'script'] },
  },
  {
    name: 'ws_msgs_skipped',
    kind: 'counter',
    unit: 'count',
    help: 'messages skipped because they were too late, the target was not reading, or a round trip had no connection',
  },
  { name: 'ws_msgs_received', kind: 'counter', unit: 'count', help: 'messages received', measures: 'messages' },
  { name: 'ws_msgs_dropped', kind: 'counter', unit: 'count', help: 'received messages that left the full queue before any wait took them' },
  {
    name: 'ws_step_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'time from the start of a named wait to its matching message or its timeout',
    tags: ['name'],
    requests: { by: 'name', split: 'transport', failed: 'ws_step_failed' },
  },
  {
    name: 'ws_step_failed',
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of named waits that got no matching message, or one that failed a content check or a capture',
    tags: ['name'],
  },
  {
    name: 'ws_rtt',
    kind: 'trend',
    unit: 'ms',
    help: 'time from the sending of a message to its response, its echo or its timeout',
    requests: {
      name: 'message',
      split: 'transport',
      count: 'ws_msgs_sent',
      countSharedWith: 'ws_step_failed',
      passed: 'ws_rtt_answered',
      except: 'source',
    },
    measures: 'round-trips',
  },
  { name: 'ws_rtt_answered', kind: 'rate', unit: 'percent', help: 'fraction of scheduled messages that got a response in time' },
  {
    name: 'ws_delivery',
    kind: 'trend',
    unit: 'ms',
    help: "time from the sending of another endpoint's message until it arrived",
    details: 'Between nodes, it is accurate to half the shortest round trip to the coordinator.',
    isBetweenNodes: true,
    requests: { name: 'delivery', split: 'transport', passed: 'ws_delivery_ratio', isReceived: true },
  },
  {
    name: 'ws_delivery_ratio',
    kind: 'rate',
    unit: 'percent',
    help: "fraction of each sender's messages that arrived, based on gaps in their sequence numbers",
    quality: 'messages-delivered',
    details:
      'Only gaps within one connection count. A message that arrives within `delivery.reorderWindow` fills its gap, and each counts once.',
    role: { records: 'requests', stream: 'messages' },
  },
  { name: 'ws_msgs_reordered', kind: 'counter', unit: 'count', help: 'delivered messages that arrived after a later one of their sender' },
  {
    name: 'ws_msgs_untracked',
    kind: 'counter',
    unit: 'count',
    help: 'skipped messages that counted as lost early, because their connection had more than 256 open gaps',
  },
  {
    name: 'ws_audience',
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of the listeners that received a message, among those that had joined when it was sent',
    quality: 'audience-reached',
    details:
      'A message counts once per listener, and only within 10 s after the first listener received it. ' +
      'Messages after the last one that any listener received are not counted.',
  },
  { name: 'ws_silence', kind: 'trend', unit: 'ms', help: 'time for which no listener in a worker received a new message' },
  { name: 'ws_ping', kind: 'trend', unit: 'ms', help: 'time from the sending of a WebSocket ping until its pong' },
  {
    name: 'ws_interrupted',
    kind: 'counter',
    unit: 'count',
    help: 'handshakes, steps and round trips without a result, because their endpoint stopped before they were overdue',
    tags: ['attempt', 'name'],
    tagValues: { attempt: ['handshake', 'step', 'round-trip'] },
  },
  { name: 'ws_errors', kind: 'counter', unit: 'count', help: 'connection and message errors, by cause', tags: ['cause'] },
  {
    name: 'ws_http_req_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'time that the `before` and `after` requests spent waiting for the target',
    tags: ['name'],
    requests: { by: 'name' },
  },
  { name: 'checks', kind: 'rate', unit: 'percent', help: 'fraction of checks that passed', tags: ['check'] },
  { name: 'data_sent', kind: 'counter', unit: 'bytes', help: 'application bytes sent' },
  { name: 'data_received', kind: 'counter', unit: 'bytes', help: 'application bytes received' },
] as const satisfies readonly MetricDeclaration[];

/** Whether a metric describes single connections, and so has the tag `transport` if their protocol has several. */
const isByTransport = (metric: string): boolean => /^ws_(?!audience|silence|http_)/.test(metric);

export const websocketMetrics: readonly MetricDeclaration[] = declarations.map((metric: MetricDeclaration) =>
  isByTransport(metric.name)
    ? { ...metric, tags: [...(metric.tags ?? []), 'transport'], tagValues: { ...metric.tagValues, transport: TRANSPORT_NAMES } }
    : metric,
);

type Counter = ReturnType<Recorder['counter']>;

export type StepSeries = ReturnType<typeof createStepSeries>;

/** A script chooses its names. The steps with further ones share a series. */
const STEP_NAMES_MAX = 500;

export interface WebsocketSeries extends ReturnType<typeof createSeries> {
  /** Returns the same series with the tag `transport`, or these for a plain WebSocket. */
  readonly over: (transport: TransportName | undefined) => WebsocketSeries;
}

function createLatencySeries(recorder: Recorder, metric: string, tags?: Tags) {
  const latencies = recorder.trend(metric, tags);
  const delays = createDelaySeries(recorder, metric, tags?.name);
  return {
    record({ latencyMs, delayMs, uncertaintyMs }: LatencySample, ageMs = latencyMs): void {
      latencies.record(latencyMs, ageMs);
      delays.record(delayMs, uncertaintyMs, ageMs);
    },
  };
}

const createStepSeries = (recorder: Recorder, name: string, tags: Tags) => ({
  name,
  duration: createLatencySeries(recorder, 'ws_step_duration', tags),
  failed: recorder.rate('ws_step_failed', tags),
  interrupted: recorder.counter('ws_interrupted', { ...tags, attempt: 'step' }),
  longest: new RecentMaxLatency(),
  /** An endpoint of this worker has waited for this step in vain. */
  hasGoneUnanswered: false,
});

export function createWebsocketSeries(recorder: Recorder): WebsocketSeries {
  const byTransport: Partial<Record<TransportName, WebsocketSeries>> = {};
  const series: WebsocketSeries = {
    ...createSeries(recorder),
    over(transport) {
      if (transport === undefined) return series;
      byTransport[transport] ??= createWebsocketSeries(
        retagged(recorder, (tags, metric) => (isByTransport(metric) ? { ...tags, transport } : tags)),
      );
      return byTransport[transport];
    },
  };
  return series;
}

function createSeries(recorder: Recorder) {
  const errors = byTag((cause) => recorder.counter('ws_errors', { cause }));
  const sentBy: Record<string, Counter> = {};
  const steps = new Map<string | null, StepSeries>();
  return {
    countFallback: (transport: TransportName, cause: string) => recorder.counter('ws_fallbacks', { transport, cause }).add(1),
    countUpgrade: (transport: TransportName) => recorder.counter('ws_upgrades', { transport }).add(1),
    step(name: string): StepSeries {
      const key = steps.has(name) || steps.size < STEP_NAMES_MAX ? name : null;
      let step = steps.get(key);
      if (step === undefined) {
        step = createStepSeries(recorder, name, key === null ? UNSORTED_TAGS : { name });
        steps.set(key, step);
      }
      return step;
    },
    interrupted: (attempt: 'handshake' | 'round-trip') => recorder.counter('ws_interrupted', { attempt }),
    dropped: recorder.counter('ws_msgs_dropped'),
    connecting: createLatencySeries(recorder, 'ws_connecting'),
    connectFailed: recorder.rate('ws_connect_failed'),
    /** Counts a failed connection attempt. `status` is that of the response, if there was one. */
    countRefusal(ageMs: number | undefined, status = 0): void {
      recorder.rate('ws_connect_failed').add(true, 1, ageMs);
      if (isClientError(status)) recorder.counter('ws_connect_client_errors').add(1, ageMs);
    },
    countRetried: (count: number) => recorder.counter('ws_connect_retried').add(count),
    sessions: recorder.counter('ws_sessions'),
    sessionDuration: recorder.trend('ws_session_duration'),
    sent: recorder.counter('ws_msgs_sent'),
    /** Steps and scripts have their own rows in the table of requests, so their messages are tagged. */
    sentBy: (source: 'step' | 'script') => (sentBy[source] ??= recorder.counter('ws_msgs_sent', { source })),
    skipped: recorder.counter('ws_msgs_skipped'),
    received: recorder.counter('ws_msgs_received'),
    rtt: createLatencySeries(recorder, 'ws_rtt'),
    answered: recorder.rate('ws_rtt_answered'),
    delivery: recorder.trend('ws_delivery'),
    deliveryRatio: recorder.rate('ws_delivery_ratio'),
    reordered: recorder.counter('ws_msgs_reordered'),
    untracked: recorder.counter('ws_msgs_untracked'),
    audience: recorder.rate('ws_audience'),
    silence: recorder.trend('ws_silence'),
    ping: createLatencySeries(recorder, 'ws_ping'),
    recordDeliveryUncertainty: createUncertaintyRecorder(recorder, 'ws_delivery'),
    /** For joins, and for messages that await no response. */
    delays: createDelaySeries(recorder, 'sequence'),
    dataSent: recorder.counter('data_sent'),
    dataReceived: recorder.counter('data_received'),
    error: (cause: string) => errors(cause).add(1),
  };
}
