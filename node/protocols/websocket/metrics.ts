// Metrics of the `websocket` endpoint type. The series are resolved once per group. A latency is the time spent
// waiting for the target (P8), and the generator's part of each operation is recorded beside it.

import { createDelaySeries, createUncertaintyRecorder, type DelaySeries } from '../../stats/metrics/generator-delay.ts';
import { isClientError } from '../../stats/metrics/journey-metrics.ts';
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

type Trend = ReturnType<Recorder['trend']>;
type Counter = ReturnType<Recorder['counter']>;
type Rate = ReturnType<Recorder['rate']>;

export interface LatencySeries {
  record(sample: LatencySample, ageMs?: number): void;
}

export interface StepSeries {
  readonly name: string;
  readonly duration: LatencySeries;
  readonly failed: Rate;
  readonly interrupted: Counter;
  readonly longest: RecentMaxLatency;
  /** An endpoint of this worker has waited for this step in vain. */
  hasGoneUnanswered: boolean;
}

/** A script chooses its names. The steps with further ones share a series. */
const STEP_NAMES_MAX = 500;

export interface WebsocketSeries {
  /** Returns the same series with the tag `transport`, or these for a plain WebSocket. */
  readonly over: (transport: TransportName | undefined) => WebsocketSeries;
  readonly countFallback: (from: TransportName, cause: string) => void;
  readonly countUpgrade: (to: TransportName) => void;
  readonly step: (name: string) => StepSeries;
  readonly interrupted: (attempt: 'handshake' | 'round-trip') => Counter;
  readonly dropped: Counter;
  readonly connecting: LatencySeries;
  readonly connectFailed: Rate;
  /** Counts a failed connection attempt. `status` is that of the response, if there was one. */
  readonly countRefusal: (ageMs: number | undefined, status: number | undefined) => void;
  readonly countRetried: (count: number) => void;
  readonly sessions: Counter;
  readonly sessionDuration: Trend;
  readonly sent: Counter;
  /** Steps and scripts have their own rows in the table of requests, so their messages are tagged. */
  readonly sentBy: (source: 'step' | 'script') => Counter;
  readonly skipped: Counter;
  readonly received: Counter;
  readonly rtt: LatencySeries;
  readonly answered: Rate;
  readonly delivery: Trend;
  readonly deliveryRatio: Rate;
  readonly reordered: Counter;
  readonly untracked: Counter;
  readonly audience: Rate;
  readonly silence: Trend;
  readonly ping: LatencySeries;
  readonly recordDeliveryUncertainty: (uncertaintyMs: number) => void;
  /** For joins, and for messages that await no response. */
  readonly delays: DelaySeries;
  readonly dataSent: Counter;
  readonly dataReceived: Counter;
  readonly error: (cause: string) => void;
}

function withTransportTag(recorder: Recorder, transport: TransportName): Recorder {
  const tagsOf = (metric: string, tags?: Tags): Tags | undefined => (isByTransport(metric) ? { ...tags, transport } : tags);
  return {
    trend: (metric, tags) => recorder.trend(metric, tagsOf(metric, tags)),
    counter: (metric, tags) => recorder.counter(metric, tagsOf(metric, tags)),
    gauge: (metric, tags) => recorder.gauge(metric, tagsOf(metric, tags)),
    rate: (metric, tags) => recorder.rate(metric, tagsOf(metric, tags)),
  };
}

function createLatencySeries(recorder: Recorder, metric: string, tags?: Tags): LatencySeries {
  const latencies = recorder.trend(metric, tags);
  const delays = createDelaySeries(recorder, metric, tags?.name);
  return {
    record({ latencyMs, delayMs, uncertaintyMs }, ageMs = latencyMs) {
      latencies.record(latencyMs, ageMs);
      delays.record(delayMs, uncertaintyMs, ageMs);
    },
  };
}

export function createWebsocketSeries(recorder: Recorder): WebsocketSeries {
  const errors = new Map<string, Counter>();
  const sentBy: Record<string, Counter> = {};
  const steps = new Map<string | null, StepSeries>();
  const byTransport: Partial<Record<TransportName, WebsocketSeries>> = {};
  const series: WebsocketSeries = {
    over(transport) {
      if (transport === undefined) return series;
      byTransport[transport] ??= createWebsocketSeries(withTransportTag(recorder, transport));
      return byTransport[transport];
    },
    countFallback: (transport, cause) => recorder.counter('ws_fallbacks', { transport, cause }).add(1),
    countUpgrade: (transport) => recorder.counter('ws_upgrades', { transport }).add(1),
    step(name) {
      const key = steps.has(name) || steps.size < STEP_NAMES_MAX ? name : null;
      let step = steps.get(key);
      if (step === undefined) {
        const tags = key === null ? UNSORTED_TAGS : { name };
        step = {
          name,
          duration: createLatencySeries(recorder, 'ws_step_duration', tags),
          failed: recorder.rate('ws_step_failed', tags),
          interrupted: recorder.counter('ws_interrupted', { ...tags, attempt: 'step' }),
          longest: new RecentMaxLatency(),
          hasGoneUnanswered: false,
        };
        steps.set(key, step);
      }
      return step;
    },
    interrupted: (attempt) => recorder.counter('ws_interrupted', { attempt }),
    dropped: recorder.counter('ws_msgs_dropped'),
    connecting: createLatencySeries(recorder, 'ws_connecting'),
    connectFailed: recorder.rate('ws_connect_failed'),
    countRefusal(ageMs, status = 0) {
      recorder.rate('ws_connect_failed').add(true, 1, ageMs);
      if (isClientError(status)) recorder.counter('ws_connect_client_errors').add(1, ageMs);
    },
    countRetried: (count) => recorder.counter('ws_connect_retried').add(count),
    sessions: recorder.counter('ws_sessions'),
    sessionDuration: recorder.trend('ws_session_duration'),
    sent: recorder.counter('ws_msgs_sent'),
    sentBy: (source) => (sentBy[source] ??= recorder.counter('ws_msgs_sent', { source })),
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
    delays: createDelaySeries(recorder, 'sequence'),
    dataSent: recorder.counter('data_sent'),
    dataReceived: recorder.counter('data_received'),
    error(cause) {
      let counter = errors.get(cause);
      if (counter === undefined) {
        counter = recorder.counter('ws_errors', { cause });
        errors.set(cause, counter);
      }
      counter.add(1);
    },
  };
  return series;
}
