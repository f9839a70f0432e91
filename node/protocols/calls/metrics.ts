// Call metrics common to the calling endpoint types, each under its own prefix. `callMetrics` declares them, and
// `createCallSeries` resolves the series once per group. A SIP latency is the time spent waiting for the target, and
// its generator delay is recorded beside it (P8). An H.323 latency is measured from the scheduled start. Media metrics
// are declared with the packet engine.

import { createDelaySeries } from '../../stats/metrics/generator-delay.ts';
import { byTag } from '../../stats/metrics/tagged-series.ts';
import type { MetricDeclaration, Recorder, Tags } from '../../stats/stats-types.ts';
import { type GeneratorShare, UNMEASURED_REASONS, type UnmeasuredReason } from './types.ts';

/** Protocol-specific names of call events. `answer` and `ringing` follow the word "until" in help texts. */
export interface CallEventNames {
  /** The moment from which latencies count, if it is not the scheduled start. */
  readonly start?: string;
  readonly answer: string;
  readonly ringing: string;
  /** Usual name of the request that starts a call. */
  readonly request: string;
}

/** Declares the call metrics. `prefix` starts every metric name. */
export function callMetrics(
  prefix: string,
  { start = 'the scheduled start of a call', answer, ringing, request }: CallEventNames,
): MetricDeclaration[] {
  return [
    {
      name: `${prefix}_calls`,
      kind: 'counter',
      unit: 'count',
      help: 'calls started, incoming and outgoing',
      tags: ['direction'],
      tagValues: { direction: ['in', 'out'] },
    },
    {
      name: `${prefix}_call_failed`,
      kind: 'rate',
      unit: 'percent',
      help: 'rate of calls that were not answered or ended abnormally',
      tags: ['direction'],
      tagValues: { direction: ['in', 'out'] },
      role: { records: 'requests', stream: 'connection', hasPeers: true },
      startedBy: `${prefix}_calls`,
    },
    {
      name: `${prefix}_calls_unanswered`,
      kind: 'counter',
      unit: 'count',
      help: 'calls left before they were answered or their media opened; counted as neither failed nor successful',
    },
    {
      name: `${prefix}_calls_unmeasured`,
      kind: 'counter',
      unit: 'count',
      help: 'calls in which one direction of the media could not be measured',
      details:
        'The peer never reported on the outgoing audio (`no-rtcp`), paused its audio for the whole call ' +
        '(`peer-silent`), or never agreed to receive a stream of the call (`not-sending`).',
      tags: ['reason'],
      tagValues: { reason: UNMEASURED_REASONS },
    },
    {
      name: `${prefix}_ringing`,
      kind: 'trend',
      unit: 'ms',
      help: `post-dial delay: time from ${start} until ${ringing}`,
    },
    {
      name: `${prefix}_early_media`,
      kind: 'trend',
      unit: 'ms',
      help: `time from ${start} until the first packet of early media`,
    },
    {
      name: `${prefix}_call_setup`,
      kind: 'trend',
      unit: 'ms',
      help: `time from ${start} until ${answer}`,
      measures: 'call-setup',
      requests: { name: request, count: `${prefix}_calls`, failed: `${prefix}_call_failed`, where: { direction: 'out' } },
    },
    { name: `${prefix}_call_duration`, kind: 'trend', unit: 'ms', help: 'time from the answer to the end of the call', measures: 'stay' },
    { name: `${prefix}_calls_active`, kind: 'gauge', unit: 'count', help: 'established calls, across all nodes', isSwarmWide: true },
    { name: `${prefix}_failures`, kind: 'counter', unit: 'count', help: 'failed registrations and calls', tags: ['cause'] },
    {
      name: `${prefix}_unexpected`,
      kind: 'counter',
      unit: 'count',
      help: 'messages that were malformed, unmatched, forged or out of order',
      details:
        'These do not fail a call. In H.323, the kinds include `audio-declined` and `video-declined` (the peer did ' +
        'not accept the stream), `video-not-returned` (it opened no video channel), `audio-channel-rejected` and ' +
        'the same for video and content (the endpoint rejected its channel), and `bandwidth-reduced` and ' +
        '`rate-above-limit` (less bandwidth is allowed than the endpoint sends). In both SIP and H.323, ' +
        '`rate-above-limit` also counts calls whose video file exceeds the bit rate or frame rate that the peer has signaled.',
      tags: ['kind'],
    },
  ];
}

/** Declares the metrics of an endpoint type that registers. */
export const registerMetrics = (
  prefix: string,
  { start = 'the scheduled start of a registration', answer, request }: Omit<CallEventNames, 'ringing'>,
): MetricDeclaration[] => [
  {
    name: `${prefix}_register_duration`,
    kind: 'trend',
    unit: 'ms',
    help: `time from ${start} until ${answer}`,
    requests: { name: request, failed: `${prefix}_register_failed` },
  },
  {
    name: `${prefix}_register_failed`,
    kind: 'rate',
    unit: 'percent',
    help: 'rate of registrations that were rejected or got no response',
    role: { records: 'requests', stream: 'registration' },
  },
  {
    name: `${prefix}_register_recovery`,
    kind: 'trend',
    unit: 'ms',
    help: 'time from the scheduled start of a failed registration until the endpoint was registered again',
  },
];

/** Declares the metrics of requests other than registration and call setup. */
export const requestMetrics = (prefix: string): MetricDeclaration[] => [
  {
    name: `${prefix}_request_duration`,
    kind: 'trend',
    unit: 'ms',
    help: 'time from request to final response',
    tags: ['method'],
    requests: { by: 'method', failed: `${prefix}_request_failed` },
  },
  {
    name: `${prefix}_request_failed`,
    kind: 'rate',
    unit: 'percent',
    help: 'rate of in-call requests that were rejected or got no response',
    tags: ['method'],
    // An ignored BYE interrupts no stream, but leaves its call on the server. A rejected one may only have crossed the peer's.
    role: { records: 'requests', stream: null, exception: { tags: { method: 'BYE' }, cause: 'goodbye-lost' } },
  },
  { name: `${prefix}_retransmissions`, kind: 'counter', unit: 'count', help: 'messages retransmitted because no response arrived in time' },
];

export interface LatencyTrend {
  record(latencyMs: number, share?: GeneratorShare): void;
}

/** Returns a trend that also records the generator's share of each sample, if the protocol measures it. */
export function latencyTrend(recorder: Recorder, metric: string, tags?: Tags): LatencyTrend {
  const trend = recorder.trend(metric, tags);
  const delays = createDelaySeries(recorder, metric);
  return {
    record(latencyMs, share) {
      trend.record(latencyMs, latencyMs);
      if (share?.generatorDelayMs !== undefined) delays.record(share.generatorDelayMs, share.uncertaintyMs ?? 0, latencyMs);
    },
  };
}

export function createCallSeries(recorder: Recorder, prefix: string) {
  const failures = byTag((cause) => recorder.counter(`${prefix}_failures`, { cause }));
  const unexpected = byTag((kind) => recorder.counter(`${prefix}_unexpected`, { kind }));
  return {
    callsOut: recorder.counter(`${prefix}_calls`, { direction: 'out' }),
    callsIn: recorder.counter(`${prefix}_calls`, { direction: 'in' }),
    callFailed: {
      out: recorder.rate(`${prefix}_call_failed`, { direction: 'out' }),
      in: recorder.rate(`${prefix}_call_failed`, { direction: 'in' }),
    },
    unanswered: recorder.counter(`${prefix}_calls_unanswered`),
    unmeasured: byTag((reason: UnmeasuredReason) => recorder.counter(`${prefix}_calls_unmeasured`, { reason })),
    ringing: latencyTrend(recorder, `${prefix}_ringing`),
    earlyMedia: latencyTrend(recorder, `${prefix}_early_media`),
    callSetup: latencyTrend(recorder, `${prefix}_call_setup`),
    callDuration: recorder.trend(`${prefix}_call_duration`),
    callsActive: recorder.gauge(`${prefix}_calls_active`),
    delays: createDelaySeries(recorder, 'sequence'),
    failure: (cause: string): void => failures(cause).add(1),
    unexpected: (kind: string, count: number): void => unexpected(kind).add(count),
  };
}

export type CallSeries = ReturnType<typeof createCallSeries>;

/** Series for `registerMetrics` and `requestMetrics`. */
export const createRequestSeries = (recorder: Recorder, prefix: string) => ({
  registerDuration: latencyTrend(recorder, `${prefix}_register_duration`),
  registerFailed: recorder.rate(`${prefix}_register_failed`),
  registerRecovery: recorder.trend(`${prefix}_register_recovery`),
  requestDuration: byTag((method) => latencyTrend(recorder, `${prefix}_request_duration`, { method })),
  requestFailed: byTag((method) => recorder.rate(`${prefix}_request_failed`, { method })),
  retransmissions: recorder.counter(`${prefix}_retransmissions`),
});

export type CallRequestSeries = ReturnType<typeof createRequestSeries>;

/** Adds a count from a signaling stack to the matching series. */
export function recordStackCount(series: CallSeries & CallRequestSeries, kind: string, count: number): void {
  if (kind === 'retransmission-sent') series.retransmissions.add(count);
  else series.unexpected(kind, count);
}
