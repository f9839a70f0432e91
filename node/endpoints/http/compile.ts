// Compiles the options of an `http` group: `requests` becomes a journey program, and `before` and `after` become step
// lists. Each request inherits the group's headers, timeout and expected statuses unless it sets its own, and is bound
// to its metric series.

import type { FileReader } from '../../base/file-reader.ts';
import { NETWORK_CAUSES } from '../../base/network-cause.ts';
import type { Trace } from '../../base/trace/trace.ts';
import { EMPTY_SETUP_LIST } from '../../plan/for-each.ts';
import { BODY_KEYS, type HttpCallOptions } from '../../plan/http-call-schema.ts';
import { compileCheck } from '../../protocols/http/checks.ts';
import { absoluteUrl, type CompiledRequest, compileRequest, requestNameOf } from '../../protocols/http/compile-request.ts';
import { DESTINATION_CAUSES } from '../../protocols/http/destination.ts';
import { createRequestMetrics } from '../../protocols/http/metrics.ts';
import { STREAM_CAUSES } from '../../protocols/http/request-error.ts';
import type { RequestStep } from '../../protocols/http/request-steps.ts';
import { BODY_TRUNCATED } from '../../protocols/http/truncation-check.ts';
import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import { BLOCK_METRICS } from '../../stats/metrics/operation-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { createBlockTimer } from './block-timer.ts';
import type { HttpOptions, JourneyStepOptions } from './options.ts';
import { compileJourneyProgram, isNamedBlock, listSteps } from './program.ts';
import { createLoginTracker, impliedRedirected } from './redirect-rules.ts';

export type CompiledJourney = ReturnType<typeof compileJourney>;

type HookRequestOptions = NonNullable<HttpOptions['before']>[number];
/** The request lists, in execution order. */
const LISTS = ['before', 'requests', 'after'] as const;

/** Returns every request with its key in the options and its absolute URL. */
export function allRequestsOf(options: HttpOptions) {
  const steps = LISTS.flatMap((list): { step: HookRequestOptions | JourneyStepOptions; key: string }[] =>
    list === 'requests'
      ? listSteps(options.requests, list).filter(({ step }) => step.url !== undefined)
      : (options[list] ?? []).map((step, index) => ({ step, key: `${list}[${index}]` })),
  );
  return steps.map(({ step, key }) => ({ request: step, key, url: absoluteUrl(options.baseUrl, step.url ?? '') }));
}

const methodOf = (request: HookRequestOptions | JourneyStepOptions): string =>
  request.method ?? (BODY_KEYS.some((body) => request[body] !== undefined) ? 'POST' : 'GET');

/** The causes of a journey, besides those of the network, of statuses, and of its checks and captures. */
const CAUSES = [
  ...[UNANSWERED, 'never-sent', 'until-unmet', 'not-a-list', 'missing-field', 'body-unreadable', BODY_TRUNCATED],
  ...['redirect-limit', 'redirect-refused', 'target-refused', 'cannot-render', EMPTY_SETUP_LIST, 'missing-cookie'],
  ...DESTINATION_CAUSES,
];

export const blockNamesOf = ({ requests }: HttpOptions): string[] =>
  listSteps(requests, '').flatMap(({ step }) => (isNamedBlock(step) ? (step.name ?? []) : []));

/** Returns the values that each tag can have, for the validation of thresholds. A key `METRIC.TAG` applies to one metric. */
export function tagValuesOf(options: HttpOptions): Record<string, readonly string[]> {
  const requests = allRequestsOf(options).map(({ request }) => request);
  const streams = requests.flatMap((request) => ('stream' in request ? (request.stream ?? []) : []));
  const check = [...requests, ...streams].flatMap(({ checks = [] }) => checks.map((each) => compileCheck(each, undefined).name));
  const captures = [...requests.map((request) => request.captures), ...streams.map((stream) => stream.captures ?? {})].flatMap(Object.keys);
  const blockNames = blockNamesOf(options);
  return {
    name: requests.map((request) => requestNameOf({ ...request, url: request.url ?? '' }, methodOf(request))),
    // A redirect can turn any request into a GET.
    method: [...requests.map(methodOf), ...([options, ...requests].some(({ redirects = 0 }) => redirects > 0) ? ['GET'] : [])],
    check,
    cause: [
      ...CAUSES,
      ...NETWORK_CAUSES,
      ...STREAM_CAUSES,
      ...check.map((name) => `check-failed:${name}`),
      ...captures.map((name) => `capture-failed:${name}`),
    ],
    stream: ['response'],
    ...Object.fromEntries(BLOCK_METRICS.map(({ name }) => [`${name}.name`, blockNames])),
  };
}

export function compileJourney(options: HttpOptions, recorder: Recorder, readFile: FileReader, trace?: Trace) {
  const trackLogin = createLoginTracker();
  const compile = (request: HttpCallOptions, list: (typeof LISTS)[number], overdueAfterMs?: number): CompiledRequest => {
    const method = methodOf(request);
    const isAfterLogin = trackLogin(request, method);
    return compileRequest(request, {
      method,
      baseUrl: options.baseUrl,
      headers: options.keepAlive ? options.headers : { ...options.headers, connection: 'close' },
      // The `before` requests obtain the bearer token, so they are sent without it.
      auth: list === 'before' && options.auth?.bearer !== undefined ? undefined : options.auth,
      retries: options.retries,
      readFile,
      timeoutMs: options.timeout,
      overdueAfterMs,
      expect: options.expect,
      redirectsMax: options.redirects,
      redirected: impliedRedirected(options, request),
      keepsBodyStart: list !== 'requests',
      metricsOf: (name, followsRedirects) => ({
        ...createRequestMetrics(recorder, name, method, followsRedirects, isAfterLogin),
        ...(options.declinesCookies && { ignoreCookie: undefined }),
      }),
      recorder,
    });
  };
  const compileHooks = (list: 'before' | 'after'): RequestStep[] =>
    (options[list] ?? []).map((request) => ({ call: compile(request, list), think: request.think, repeat: request.repeat ?? 1 }));
  const compileStep = ({ url = '', ...step }: JourneyStepOptions) => compile({ ...step, url }, 'requests', step.overdueAfter);
  return {
    before: compileHooks('before'),
    program: compileJourneyProgram(
      options.requests,
      { request: compileStep, blockTimer: (name) => createBlockTimer(recorder, name, trace) },
      options.think,
    ),
    after: compileHooks('after'),
  };
}
