// Estimates the CPU time, traffic and duration of an `http` endpoint from its options, for the plan.

import { meanThinkMs, type ThinkTime } from '../../plan/option-schemas.ts';
import type { ExpectedUse, Pacing } from '../../plan/scenario-types.ts';
import { isSecureUrl, TLS_CPU_MS } from '../../plan/tls-cost.ts';
import {
  requestBytes,
  responseBytes,
  sessionRequests,
  type Traffic,
  type TrafficContext,
  tcpConnections,
  tcpExchanges,
  totalTraffic,
} from '../../plan/traffic.ts';
import { ARRIVAL_MARGIN_MS, arrivalIterationsOf } from '../../protocols/http/iteration-options.ts';
import { sum, sumOf } from '../../stats/numbers.ts';
import { allRequestsOf } from './compile.ts';
import type { HttpOptions, JourneyStepOptions } from './options.ts';
import { listSteps } from './program.ts';

/** Millicores per request per second, and for an idle endpoint. The benchmark `tls-plan` compares them with measurements. */
const MILLICORES_PER_REQUEST = 0.02;
const MILLICORES_IDLE = 0.02;
/** Assumed request rate of an endpoint without think times, which sends as fast as the target responds. */
const REQUESTS_PER_S_UNPACED = 100;
/** The same if each request first waits for the round trips of TCP and TLS. */
const HANDSHAKES_PER_S_UNPACED = 20;
/** Assumed length of a list that is known only during the run. */
const CAPTURED_ITEMS_ASSUMED = 5;
/** The cost of starting a session with its connection. */
const SESSION_CPU_MS = 0.25;
/** Assumed duration of a streamed response, and the size of an event with its framing. */
const STREAM_ASSUMED = { durationMs: 1000, eventBytes: 100 };
const BUSY_MS_MIN = 1000;

const itemCountOf = (forEach: NonNullable<JourneyStepOptions['forEach']>): number =>
  typeof forEach === 'number' ? forEach : typeof forEach === 'string' ? CAPTURED_ITEMS_ASSUMED : forEach.length;

interface Work {
  readonly requests: number;
  readonly thinkMs: number;
}

/**
 * Estimates the requests and think time of one pass through the steps. A condition counts as its longer branch, and a
 * choice as its weighted mean.
 */
function estimateWork(steps: readonly JourneyStepOptions[], think: ThinkTime | undefined): Work {
  const add = (base: Work, extra: Work, factor = 1): Work => ({
    requests: base.requests + extra.requests * factor,
    thinkMs: base.thinkMs + extra.thinkMs * factor,
  });
  let total: Work = { requests: 0, thinkMs: 0 };
  for (const step of steps) {
    const thinkMs = meanThinkMs(step.think ?? ((step.url ?? step.parallel) === undefined ? undefined : think));
    let round: Work = { requests: step.url === undefined ? 0 : 1, thinkMs };
    const [ifTrue, ifFalse] = [estimateWork(step.requests ?? [], think), estimateWork(step.else ?? [], think)];
    round = add(round, ifFalse.requests > ifTrue.requests ? ifFalse : ifTrue);
    const weights = sumOf(step.choose ?? [], ({ weight }) => weight);
    for (const { weight, requests } of step.choose ?? []) round = add(round, estimateWork(requests, think), weight / weights);
    round = add(round, estimateWork(step.parallel ?? [], undefined));
    const { forEach = 1, concurrency = 1 } = step;
    const items = itemCountOf(forEach);
    total = add(total, { requests: round.requests * items, thinkMs: round.thinkMs * (concurrency > 1 ? 1 : items) }, step.repeat);
  }
  return total;
}

export function requestsPerSecond(options: HttpOptions, unpaced = REQUESTS_PER_S_UNPACED, streamMs = 0): number {
  const { requests, thinkMs } = estimateWork(options.requests, options.think);
  const periodMs = Math.max(thinkMs + streamMs, options.every ?? 0);
  return periodMs === 0 ? unpaced : Math.min(REQUESTS_PER_S_UNPACED, (requests * 1000) / periodMs);
}

export function pacing({ requests, think, every, iterations }: HttpOptions): Pacing {
  const work = estimateWork(requests, think);
  return {
    thinkMs: Math.round(work.thinkMs / (work.requests || 1)),
    ...(every !== undefined && { everyMs: every }),
    ...(iterations && { iterations }),
  };
}

export const costMillicores = (options: HttpOptions): number => MILLICORES_IDLE + requestsPerSecond(options) * MILLICORES_PER_REQUEST;

/** Returns the most iterations that a session makes. An arrival without a `stay` counts as one, with or without a total. */
function sessionIterationsOf(options: HttpOptions, { isArrival, stayMs, sessions }: TrafficContext): number {
  const { repeat, iterations = Number.POSITIVE_INFINITY } = options;
  const hasOwnLimit = isArrival && (typeof repeat === 'number' || stayMs === arrivalStayMs(options));
  const ownLimit = (hasOwnLimit ? arrivalIterationsOf(options) : undefined) ?? Number.POSITIVE_INFINITY;
  return sessions === null ? ownLimit : Math.min(ownLimit, iterations / sessions);
}

export function httpTraffic(options: HttpOptions, context: TrafficContext): Traffic {
  const { keepAlive, connections, headers, auth, before = [], after = [] } = options;
  const steps = listSteps(options.requests, '').flatMap(({ step }) => (step.url === undefined ? [] : [step]));
  const url = allRequestsOf(options).find((request) => isSecureUrl(request.url))?.url;
  const { requests } = estimateWork(options.requests, options.think);
  const streamMs = sum(steps.map(({ stream }) => (stream === undefined ? 0 : (stream.duration ?? STREAM_ASSUMED.durationMs))));
  const unpacedPerS = url !== undefined && !keepAlive ? HANDSHAKES_PER_S_UNPACED : REQUESTS_PER_S_UNPACED;
  const pacedPerS = requestsPerSecond(options, unpacedPerS, streamMs);
  const iterations = sessionIterationsOf(options, context);
  const perS = requests === 0 ? 0 : Math.min(pacedPerS, (iterations * requests) / context.sessionS);
  const perStepS = perS / Math.max(1, steps.length);
  const exchanges = steps.map((step) => {
    const sentBytes = requestBytes({ auth, ...step, headers: { ...headers, ...step.headers } }, context.uploads);
    if (step.stream === undefined) return tcpExchanges(perStepS, sentBytes, responseBytes(context), url);
    const eventBytes = context.assume('message', STREAM_ASSUMED.eventBytes);
    const events = responseBytes(context) / Math.max(1, eventBytes);
    return totalTraffic(tcpExchanges(perStepS, sentBytes, 0, url), tcpExchanges(perStepS * events, 0, eventBytes, url));
  });
  // Nobody arrives after the last of the shared iterations.
  const sessionS = context.sessionS / (context.isArrival ? Math.min(1, iterations) : 1);
  const keptPerS = connections === 'per-endpoint' ? 1 / sessionS : 0;
  return totalTraffic(
    ...exchanges,
    tcpConnections(keepAlive ? keptPerS : perS, url),
    sessionRequests([...before, ...after], { ...context, sessionS }),
  );
}

/** Returns the CPU time of one request. Without keep-alive, that of a secure one includes its connection. */
function requestCpuMsOf({ keepAlive, http2 }: HttpOptions, isSecure: boolean): number {
  if (!isSecure) return MILLICORES_PER_REQUEST;
  const cpuMs = http2 ? TLS_CPU_MS.http2Request : TLS_CPU_MS.http1Request;
  return keepAlive ? cpuMs : cpuMs + TLS_CPU_MS.connection;
}

/** An arrival with a fixed number of iterations does the same work, however long it may stay. */
export function expectedUse(options: HttpOptions, isArrival: boolean): ExpectedUse | undefined {
  const { repeat, keepAlive, every = 0, before = [], after = [] } = options;
  const isSecure = allRequestsOf(options).some(({ url }) => isSecureUrl(url));
  const requestCpuMs = requestCpuMsOf(options, isSecure);
  const handshakes = isSecure && keepAlive && options.connections === 'per-endpoint' ? 1 : 0;
  const startCpuMs = isArrival ? handshakes * TLS_CPU_MS.connection : 0;
  if (!isArrival || repeat === 'until leave') {
    if (!isSecure) return undefined;
    const perSecond = requestsPerSecond(options, keepAlive ? REQUESTS_PER_S_UNPACED : HANDSHAKES_PER_S_UNPACED);
    return { startCpuMs, millicores: MILLICORES_IDLE + perSecond * requestCpuMs };
  }
  const journey = estimateWork(options.requests, options.think);
  const requests = before.length + repeat * journey.requests + after.length;
  const waitMs = meanThinkMs(options.start) + repeat * Math.max(journey.thinkMs, every);
  const busyMs = Math.max(BUSY_MS_MIN, waitMs + (requests * 1000) / REQUESTS_PER_S_UNPACED);
  const cpuMs = SESSION_CPU_MS + requests * requestCpuMs;
  return { startCpuMs, millicores: (cpuMs * 1000) / busyMs, busyMs };
}

/**
 * Returns a time that always passes between two iterations of a session. A failure can end an iteration after its first
 * request, so only the think time of that request is certain. With `every`, late iterations follow each other at once.
 */
export function iterationIntervalMsMin({ requests: [first], think: defaultThink, every }: HttpOptions): number {
  if (first?.url === undefined || (first.if ?? first.forEach ?? every) !== undefined) return 0;
  const think = first.think ?? defaultThink;
  if (think === undefined || think.distribution === 'normal') return 0;
  return think.distribution === 'fixed' ? think.ms : think.minMs;
}

/** The time that an arrival without a `stay` has for each response, in addition to its margin. */
const RESPONSE_MS_ALLOWED = 1000;

const longestMs = (think: ThinkTime | undefined): number =>
  think === undefined ? 0 : think.distribution === 'fixed' ? think.ms : think.maxMs;

/** Returns the duration of the longest path through the steps, with the longest think times. */
function longestPathMs(steps: readonly Partial<JourneyStepOptions>[], think: ThinkTime | undefined): number {
  let totalMs = 0;
  for (const { url, parallel, forEach = 1, repeat = 1, choose = [], stream, overdueAfter = RESPONSE_MS_ALLOWED, ...step } of steps) {
    const branches = [step.requests, step.else, parallel, ...choose.map(({ requests }) => requests)];
    const nestedMs = Math.max(...branches.map((branch) => longestPathMs(branch ?? [], think)));
    const responseMs = url === undefined ? 0 : overdueAfter + (stream?.duration ?? 0);
    const thinkMs = longestMs(step.think ?? ((url ?? parallel) === undefined ? undefined : think));
    totalMs += repeat * itemCountOf(forEach) * (nestedMs + responseMs + thinkMs);
  }
  return totalMs;
}

/** The limit leaves room for a slow target, so that it does not lose the last steps of its journeys. An endless loop has none. */
export function arrivalStayMs(options: HttpOptions): number | undefined {
  const iterations = arrivalIterationsOf(options);
  const pollsWithoutLimit = listSteps(options.requests, '').some(({ step }) => step.until !== undefined && step.repeat === 1);
  if (iterations === undefined || pollsWithoutLimit) return undefined;
  const { requests, think, start, every = 0, timeout, before = [], after = [] } = options;
  const marginMs = Math.max(ARRIVAL_MARGIN_MS, timeout, ...allRequestsOf(options).map(({ request }) => request.timeout ?? 0));
  const iterationMs = Math.max(every, longestPathMs(requests, think));
  return marginMs + longestMs(start) + longestPathMs([...before, ...after], undefined) + iterations * iterationMs;
}
