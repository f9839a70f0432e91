// Metrics of `http` and `script` groups, named as in k6. One difference is deliberate (P8): http_req_duration is all
// the time that a request waits for the target, which includes its wait for a connection and for earlier responses.
// http_req_service is measured from sending and corresponds to k6's http_req_duration. The duration is tagged by name,
// method and status, and its phases only by name. A redirect chain has one duration and one outcome, as its user sees it,
// while http_reqs and the phases count each of its requests, as the server sees them.

import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import {
  CLIENT_ERRORS,
  FAILED_CHECKS,
  failedCheckTags,
  HTTP_FAILURE_ROLE,
  INACCESSIBLE,
  isInaccessible,
} from '../../stats/metrics/excused-requests.ts';
import { createDelaySeries, createUncertaintyRecorder } from '../../stats/metrics/generator-delay.ts';
import {
  AFTER_LOGIN,
  CONTENT_FAILED,
  EMPTY_LISTS,
  ITERATIONS_LEFT,
  isClientError,
  isLoginPage,
  JOURNEYS_COMPLETED,
  REDIRECT_DURATION,
  REDIRECTED,
} from '../../stats/metrics/journey-metrics.ts';
import { byTag } from '../../stats/metrics/tagged-series.ts';
import { UNSORTED_TAGS } from '../../stats/overflow.ts';
import type { MetricDeclaration, Recorder, Tags } from '../../stats/stats-types.ts';
import type { RequestMetrics } from './compile-request.ts';
import { redirectedRequest } from './redirect.ts';
import { streamMetrics } from './stream/metrics.ts';
import type { SocketMetrics } from './transport/sockets.ts';
import type { HttpResponse, SplitUrl } from './types.ts';

const DESTINATION_LENGTH_MAX = 120;
/** Maximum distinct redirect destinations recorded per request. */
const DESTINATIONS_MAX = 5;
/** Maximum latency samples for unsent requests per endpoint. Additional ones are only counted. */
const UNSENT_SAMPLES_MAX = 10_000;

const COOKIES_IGNORED = 'http_cookies_ignored';
const REQUEST_TAGS = ['name', 'method', 'status'];
const NAME_TAGS = ['name'];

export const httpMetrics: readonly MetricDeclaration[] = [
  {
    name: 'http_reqs',
    kind: 'counter',
    unit: 'count',
    help: 'requests made',
    details: 'Each request of a redirect chain counts. The responses that were followed have the tag `redirect:followed`.',
    tags: [...REQUEST_TAGS, 'redirect'],
    tagValues: { redirect: ['followed'] },
  },
  {
    name: 'http_req_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'time that a request waited for the target until the end of its response or its timeout, including connection setup',
    details:
      'Waiting for an earlier response or a busy connection counts, which avoids coordinated omission. Generator delay and name lookups do not. A refused connection has no sample.',
    tags: REQUEST_TAGS,
    requests: { by: 'name', count: 'http_reqs', failed: 'http_req_failed', except: 'redirect' },
    measures: 'responses',
  },
  {
    name: REDIRECT_DURATION,
    kind: 'trend',
    unit: 'ms',
    help: 'time that a request waited for the target until the end of a redirect response that was followed',
    tags: REQUEST_TAGS,
    redirectsOf: 'http_req_duration',
  },
  {
    name: 'http_req_service',
    kind: 'trend',
    unit: 'ms',
    help: 'time from sending a request to the end of its response (http_req_duration in k6)',
    tags: NAME_TAGS,
    measures: 'phase',
  },
  {
    name: 'http_req_waiting',
    kind: 'trend',
    unit: 'ms',
    help: 'time from sending a request to the first byte of its response',
    tags: NAME_TAGS,
    measures: 'phase',
  },
  {
    name: 'http_req_blocked',
    kind: 'trend',
    unit: 'ms',
    help: 'time spent waiting for a connection, including connection setup',
    tags: NAME_TAGS,
    measures: 'phase',
  },
  { name: 'http_req_connecting', kind: 'trend', unit: 'ms', help: 'time to establish a connection, including TLS' },
  {
    name: 'http_req_failed',
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of requests with no response or an unexpected status',
    tags: NAME_TAGS,
    role: HTTP_FAILURE_ROLE,
  },
  CLIENT_ERRORS,
  FAILED_CHECKS,
  {
    name: CONTENT_FAILED,
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of the checked responses with an expected status that failed a content check or a capture',
    tags: NAME_TAGS,
    role: { records: 'content', by: 'name' },
  },
  {
    name: 'http_req_interrupted',
    kind: 'counter',
    unit: 'count',
    help: 'requests canceled because their endpoint stopped, before they had succeeded or failed; they are not part of http_reqs',
    tags: NAME_TAGS,
  },
  {
    name: 'http_reqs_overdue',
    kind: 'gauge',
    unit: 'count',
    help: 'requests pending for more than 5 s and for twice as long as the slowest response',
    alarm: 'waiting longer for a response than any request before',
    isSwarmWide: true,
  },
  {
    name: 'http_reqs_resent',
    kind: 'counter',
    unit: 'count',
    help: 'requests sent again, as browsers do, because the server had closed or retired their connection without processing them',
    remark: { of: 'http_reqs', text: 'requests were retried because the server had closed or retired their connections' },
  },
  {
    name: REDIRECTED,
    kind: 'counter',
    unit: 'count',
    help: 'requests that were redirected to another page, by destination; `after:login` marks a return to a login page after the login',
    tags: ['name', 'to', 'after'],
  },
  {
    name: COOKIES_IGNORED,
    kind: 'counter',
    unit: 'count',
    help: 'sessions in which a request lacked a cookie that the server had set',
    remark: { of: METRIC.started, text: 'endpoints ignored cookies that the server set; add `cookies: true` to send them back' },
  },
  {
    name: 'http_reqs_queued',
    kind: 'counter',
    unit: 'count',
    help: 'requests that waited for a free HTTP/1.1 connection of a shared pool',
    remark: {
      of: 'http_reqs',
      text: 'requests waited in the generator for a shared connection, which adds to their duration; raise `connectionsMax`',
    },
    queue: {
      of: ['http_reqs', 'http_req_interrupted'],
      service: 'http_req_service',
      latency: 'http_req_duration',
      alsoDelays: ['http_req_blocked', 'iteration_duration'],
    },
  },
  {
    name: EMPTY_LISTS,
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of the captured lists of `forEach` that had no item',
    tags: ['list'],
  },
  ...streamMetrics,
  { name: 'checks', kind: 'rate', unit: 'percent', help: 'fraction of checks that passed', tags: ['check'] },
  { name: 'iterations', kind: 'counter', unit: 'count', help: 'journeys completed' },
  {
    name: JOURNEYS_COMPLETED,
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of journeys that reached their end',
    details: 'A journey that a failure or too short a `stay` ends is not completed. The last one of a user who loops has no sample.',
  },
  { name: ITERATIONS_LEFT, kind: 'gauge', unit: 'count', help: 'shared `iterations` that no endpoint has started yet', isSwarmWide: true },
  {
    name: 'iteration_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'time from the scheduled start of a journey to its end, including think times but not generator delay',
  },
  { name: 'data_sent', kind: 'counter', unit: 'bytes', help: 'application bytes sent' },
  { name: 'data_received', kind: 'counter', unit: 'bytes', help: 'application bytes received' },
];

/** Returns a lookup that resolves the series of a status when the status first occurs. */
const byStatus = <Series>(resolve: (status: string) => Series) => byTag((status: number) => resolve(String(status)));

/** Counts requests under the method that was sent, which a redirect can change only to GET. */
function requestCounter(recorder: Recorder, tags: Tags, method: string): (response: HttpResponse, status: number) => void {
  const withMethod = (sent: string) => byStatus((status) => recorder.counter('http_reqs', { ...tags, method: sent, status }));
  const [unchanged, changed] = [withMethod(method), withMethod('GET')];
  return ({ request, latencyMs }, status) => (request.method === method ? unchanged : changed)(status).add(1, latencyMs);
}

/** Returns the URL that a redirect led to, or would lead to if redirects are not followed. Returns null if there was no redirect. */
function redirectDestination(response: HttpResponse, followsRedirects: boolean): string | null {
  const { status, redirects, request } = response;
  const isRedirect = status >= 300 && status < 400;
  if (followsRedirects) return redirects === 0 || isRedirect ? null : formatDestination(request);
  const url = isRedirect ? redirectedRequest(request, response) : undefined;
  // A redirect that was not followed is only of interest if it leads to a login page.
  return url !== undefined && isLoginPage(url.path) ? formatDestination(url) : null;
}

const formatDestination = ({ origin, path }: SplitUrl): string => `${origin}${path.replace(/\?.*$/s, '')}`.slice(0, DESTINATION_LENGTH_MAX);

function unsentRecorder(
  resolveDuration: () => ReturnType<Recorder['trend']>,
  failed: ReturnType<Recorder['rate']>,
): NonNullable<RequestMetrics['unsent']> {
  return (count, firstMs, lastMs, sinceLeavingMs = 0) => {
    const duration = resolveDuration();
    const stepMs = count > 1 ? (firstMs - lastMs) / (count - 1) : 0;
    const sampleCount = Math.min(count, UNSENT_SAMPLES_MAX);
    for (let index = 0; index < sampleCount; index++) {
      const waitedMs = firstMs - index * stepMs;
      const failureCount = index === sampleCount - 1 ? count - index : 1;
      duration.record(waitedMs, waitedMs + sinceLeavingMs);
      failed.add(true, failureCount, waitedMs + sinceLeavingMs);
    }
  };
}

/** Creates the metric recorders for one request of the scenario. Each series is resolved once. */
export function createRequestMetrics(
  recorder: Recorder,
  name: string,
  method: string,
  followsRedirects: boolean,
  isAfterLogin = false,
): RequestMetrics {
  const service = recorder.trend('http_req_service', { name });
  const waiting = recorder.trend('http_req_waiting', { name });
  const blocked = recorder.trend('http_req_blocked', { name });
  const delays = createDelaySeries(recorder, 'http_req_duration', name);
  // All requests share this series, because a worker's series are limited.
  const recordPhaseUncertainty = createUncertaintyRecorder(recorder, 'phase');
  const failed = recorder.rate('http_req_failed', { name });
  const interrupted = recorder.counter('http_req_interrupted', { name });
  const durationOf = byStatus((status) => recorder.trend('http_req_duration', { name, method, status }));
  const redirectDurationOf = byStatus((status) => recorder.trend(REDIRECT_DURATION, { name, method, status }));
  const count = requestCounter(recorder, { name }, method);
  const countRedirect = requestCounter(recorder, { name, redirect: 'followed' }, method);
  const cookiesIgnored = recorder.counter(COOKIES_IGNORED);
  const destinations = new Set<string>();
  /** Null stands for the destinations beyond the limit. */
  const redirectedTo = byTag((to: string | null) =>
    recorder.counter(
      REDIRECTED,
      to === null ? { name, ...UNSORTED_TAGS } : { name, to, ...(isAfterLogin && isLoginPage(to) && AFTER_LOGIN) },
    ),
  );
  const countDestination = (to: string): void => {
    if (destinations.size < DESTINATIONS_MAX) destinations.add(to);
    redirectedTo(destinations.has(to) ? to : null).add(1);
  };
  const failedChecks = new Map<string, ReturnType<Recorder['counter']>>();
  let contentFailed: ReturnType<Recorder['rate']> | undefined;
  const clientErrors = byTag((isDenied: boolean) => recorder.counter(CLIENT_ERRORS.name, { name, ...(isDenied && INACCESSIBLE) }));
  /** A phase that the client gave up on lasted at least until then. */
  const addPhases = (response: HttpResponse): void => {
    const { ended, dispatchedMs, blockedMs, lookupMs, sentMs, firstByteMs, endMs, latencyMs, phaseUncertaintyMs } = response;
    recordPhaseUncertainty(phaseUncertaintyMs, latencyMs);
    if (Number.isNaN(sentMs)) return ended === 'failed' ? undefined : blocked.record(endMs - dispatchedMs, latencyMs);
    blocked.record(blockedMs + lookupMs, latencyMs);
    service.record(endMs - sentMs, latencyMs);
    if (!Number.isNaN(firstByteMs)) waiting.record(firstByteMs - sentMs, latencyMs);
    else if (ended !== 'failed') waiting.record(endMs - sentMs, latencyMs);
  };
  return {
    add(response, isExpected, isSlowest) {
      const { ended, redirects, sentMs, latencyMs } = response;
      const to = ended === 'answered' ? redirectDestination(response, followsRedirects) : null;
      if (to !== null) countDestination(to);
      const isPending = ended === 'interrupted' && isExpected === true;
      // A response that was still being delivered after a long time has succeeded as a stream.
      const hasOutcome = !isPending || (isSlowest && response.status !== 0);
      if (!hasOutcome) interrupted.add(1, latencyMs);
      // The duration of an interrupted request is only a lower bound, but the slowest requests must not go missing.
      if (isPending && !isSlowest) return;
      // Status 0 means no response, as in k6.
      const status = ended === 'answered' || isPending ? response.status : 0;
      if (hasOutcome) count(response, status);
      addPhases(response);
      // A refused connection fails fast and would distort the latency. A connection that breaks after sending did cost
      // waiting time.
      if (ended !== 'failed' || redirects > 0 || !Number.isNaN(sentMs)) {
        durationOf(status).record(latencyMs);
        delays.record(response.generatorDelayMs - response.lookupMs, response.uncertaintyMs, latencyMs);
      }
      if (isExpected === null || !hasOutcome) return;
      failed.add(!isExpected, 1, latencyMs);
      if (!isExpected && isClientError(status)) clientErrors(isInaccessible(status)).add(1, latencyMs);
    },
    addRedirect(response) {
      countRedirect(response, response.status);
      redirectDurationOf(response.status).record(response.endMs - response.dueMs - response.hopDelayMs, response.latencyMs);
      addPhases(response);
    },
    addContent(isRight, ageMs) {
      contentFailed ??= recorder.rate(CONTENT_FAILED, { name });
      contentFailed.add(!isRight, 1, ageMs);
    },
    addFailedCheck(failure, ageMs) {
      const tags = failedCheckTags(name, failure);
      const key = `${tags.response} ${tags.order} ${tags.check}`;
      const counter = failedChecks.get(key) ?? recorder.counter(FAILED_CHECKS.name, tags);
      failedChecks.set(key, counter);
      counter.add(1, ageMs);
    },
    ignoreCookie: () => cookiesIgnored.add(1),
    giveUp: (ageMs) => failed.add(true, 1, ageMs),
    unsent: unsentRecorder(() => durationOf(0), failed),
  };
}

export const createSocketMetrics = (recorder: Recorder): SocketMetrics => ({
  bytesSent: recorder.counter('data_sent'),
  bytesReceived: recorder.counter('data_received'),
  connecting: recorder.trend('http_req_connecting'),
  queued: recorder.counter('http_reqs_queued'),
  resent: recorder.counter('http_reqs_resent'),
});
