// What every calling endpoint type measures of its calls, under its own prefix: `callMetrics` declares the metrics,
// `createCallSeries` resolves them once a group. Times count from when a thing was due: the life's start, or the end of
// the wait before it. Media have metrics of their own (node/media/metrics.ts).

import type { MetricDeclaration, Recorder } from '../report/stats-types.ts';

/** How the protocol calls what is waited for, to stand after 'until'. */
export interface CallWords {
  readonly answer: string;
  readonly ringing: string;
  /** The request that begins a call, as people call it. */
  readonly request: string;
}

/** `prefix`: with which the names of the type's metrics begin. */
export function callMetrics(prefix: string, { answer, ringing, request }: CallWords): MetricDeclaration[] {
  return [
    { name: `${prefix}_calls`, kind: 'counter', unit: 'count', help: 'calls begun, in either direction', tags: ['direction'] },
    {
      name: `${prefix}_call_failed`,
      kind: 'rate',
      unit: 'percent',
      help: 'share of calls that were not answered or did not end as we wished',
      tags: ['direction'],
    },
    {
      name: `${prefix}_calls_unanswered`,
      kind: 'counter',
      unit: 'count',
      help: 'calls that had no answer or no open media yet when they were left; they are neither failed nor good',
    },
    { name: `${prefix}_ringing`, kind: 'trend', unit: 'ms', help: `post-dial delay: from when a call was due until ${ringing}` },
    {
      name: `${prefix}_early_media`,
      kind: 'trend',
      unit: 'ms',
      help: 'from when a call was due until the first packet of media that came before the answer',
    },
    {
      name: `${prefix}_call_setup`,
      kind: 'trend',
      unit: 'ms',
      help: `from when a call was due until ${answer}`,
      requests: { name: request, count: `${prefix}_calls`, failed: `${prefix}_call_failed`, where: { direction: 'out' } },
    },
    { name: `${prefix}_call_duration`, kind: 'trend', unit: 'ms', help: 'from the answer to the end' },
    { name: `${prefix}_calls_active`, kind: 'gauge', unit: 'count', help: 'calls in conversation now, over all nodes' },
    { name: `${prefix}_failures`, kind: 'counter', unit: 'count', help: 'registrations and calls that went wrong', tags: ['cause'] },
    {
      name: `${prefix}_unexpected`,
      kind: 'counter',
      unit: 'count',
      help: 'messages that were malformed, for nobody, forged or out of order',
      tags: ['kind'],
    },
  ];
}

/** Of a type whose participants register. */
export const registerMetrics = (prefix: string, { answer, request }: Omit<CallWords, 'ringing'>): MetricDeclaration[] => [
  {
    name: `${prefix}_register_duration`,
    kind: 'trend',
    unit: 'ms',
    help: `from when a registration was due until ${answer}`,
    requests: { name: request, failed: `${prefix}_register_failed` },
  },
  { name: `${prefix}_register_failed`, kind: 'rate', unit: 'percent', help: 'share of registrations that were refused or not answered' },
  {
    name: `${prefix}_register_recovery`,
    kind: 'trend',
    unit: 'ms',
    help: 'from when a registration that failed was due until its endpoint was registered again',
  },
];

/** Of requests that neither register nor begin a call. */
export const requestMetrics = (prefix: string): MetricDeclaration[] => [
  {
    name: `${prefix}_request_duration`,
    kind: 'trend',
    unit: 'ms',
    help: 'from request to final answer',
    tags: ['method'],
    requests: { by: 'method', failed: `${prefix}_request_failed` },
  },
  {
    name: `${prefix}_request_failed`,
    kind: 'rate',
    unit: 'percent',
    help: 'share of requests within calls that were refused or not answered',
    tags: ['method'],
  },
  { name: `${prefix}_retransmissions`, kind: 'counter', unit: 'count', help: 'messages sent again because no answer came in time' },
];

type Rate = ReturnType<Recorder['rate']>;
type Trend = ReturnType<Recorder['trend']>;
type Counter = ReturnType<Recorder['counter']>;

export interface CallSeries {
  readonly callsOut: Counter;
  readonly callsIn: Counter;
  readonly callFailed: Readonly<Record<'out' | 'in', Rate>>;
  readonly unanswered: Counter;
  readonly ringing: Trend;
  readonly earlyMedia: Trend;
  readonly callSetup: Trend;
  readonly callDuration: Trend;
  readonly callsActive: ReturnType<Recorder['gauge']>;
  readonly failure: (cause: string) => void;
  readonly unexpected: (kind: string, count: number) => void;
}

/** Series by one tag, each made when first needed. */
function byTag<T>(make: (value: string) => T): (value: string) => T {
  const made = new Map<string, T>();
  return (value) => {
    let series = made.get(value);
    if (series === undefined) {
      series = make(value);
      made.set(value, series);
    }
    return series;
  };
}

export function createCallSeries(recorder: Recorder, prefix: string): CallSeries {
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
    ringing: recorder.trend(`${prefix}_ringing`),
    earlyMedia: recorder.trend(`${prefix}_early_media`),
    callSetup: recorder.trend(`${prefix}_call_setup`),
    callDuration: recorder.trend(`${prefix}_call_duration`),
    callsActive: recorder.gauge(`${prefix}_calls_active`),
    failure: (cause) => failures(cause).add(1),
    unexpected: (kind, count) => unexpected(kind).add(count),
  };
}

/** Of `registerMetrics` and `requestMetrics`. */
export interface RequestSeries {
  readonly registerDuration: Trend;
  readonly registerFailed: Rate;
  readonly registerRecovery: Trend;
  readonly requestDuration: (method: string) => Trend;
  readonly requestFailed: (method: string) => Rate;
  readonly retransmissions: Counter;
}

export const createRequestSeries = (recorder: Recorder, prefix: string): RequestSeries => ({
  registerDuration: recorder.trend(`${prefix}_register_duration`),
  registerFailed: recorder.rate(`${prefix}_register_failed`),
  registerRecovery: recorder.trend(`${prefix}_register_recovery`),
  requestDuration: byTag((method) => recorder.trend(`${prefix}_request_duration`, { method })),
  requestFailed: byTag((method) => recorder.rate(`${prefix}_request_failed`, { method })),
  retransmissions: recorder.counter(`${prefix}_retransmissions`),
});

/** What a signalling stack counts, into the series that it belongs to. */
export function countOfStack(series: CallSeries & RequestSeries, kind: string, count: number): void {
  if (kind === 'retransmission-sent') series.retransmissions.add(count);
  else series.unexpected(kind, count);
}
