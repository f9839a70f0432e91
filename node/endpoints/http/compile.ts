// Compiles the options of an `http` group: `requests` becomes a journey program, and `before` and `after` become step
// lists. Each request inherits the group's headers, timeout and expected statuses unless it sets its own, and is bound
// to its metric series.

import { NETWORK_CAUSES } from '../../base/network-cause.ts';
import { EMPTY_SETUP_LIST } from '../../plan/for-each.ts';
import { BODY_KEYS } from '../../plan/http-call-schema.ts';
import { compileCheck } from '../../protocols/http/checks.ts';
import { absoluteUrl, compileRequest, type RequestDefaults, requestNameOf } from '../../protocols/http/compile-request.ts';
import { createRequestMetrics } from '../../protocols/http/metrics.ts';
import type { FileReader } from '../../protocols/http/request-body.ts';
import { STREAM_CAUSES } from '../../protocols/http/request-error.ts';
import type { RequestStep } from '../../protocols/http/request-steps.ts';
import { BODY_TRUNCATED } from '../../protocols/http/truncation-check.ts';
import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { DECLINES_COOKIES, type HttpOptions, type JourneyStepOptions } from './options.ts';
import { compileJourneyProgram, type JourneyProgram, listRequestSteps } from './program.ts';

export interface CompiledJourney {
  readonly before: readonly RequestStep[];
  readonly program: JourneyProgram;
  readonly after: readonly RequestStep[];
}

type HookRequestOptions = NonNullable<HttpOptions['before']>[number];
/** The request lists, in execution order. */
const LISTS = ['before', 'requests', 'after'] as const;

/** Returns every request with its key in the options and its absolute URL. */
export function allRequestsOf(
  options: HttpOptions,
): { readonly request: HookRequestOptions | JourneyStepOptions; readonly key: string; readonly url: string }[] {
  const steps = LISTS.flatMap((list): { step: HookRequestOptions | JourneyStepOptions; key: string }[] =>
    list === 'requests'
      ? listRequestSteps(options.requests, list)
      : (options[list] ?? []).map((step, index) => ({ step, key: `${list}[${index}]` })),
  );
  return steps.map(({ step, key }) => ({ request: step, key, url: absoluteUrl(options.baseUrl, step.url ?? '') }));
}

const methodOf = (request: HookRequestOptions | JourneyStepOptions): string =>
  request.method ?? (BODY_KEYS.some((body) => request[body] !== undefined) ? 'POST' : 'GET');

/** The causes of a journey, besides those of the network, of statuses, and of its checks and captures. */
const CAUSES = [
  ...[UNANSWERED, 'never-sent', 'until-unmet', 'not-a-list', 'missing-field', 'body-unreadable', BODY_TRUNCATED],
  ...['redirect-limit', 'redirect-refused', 'target-refused', 'cannot-render', EMPTY_SETUP_LIST],
];

/** Returns the values that each tag can have, for the validation of thresholds. */
export function tagValuesOf(options: HttpOptions): Record<string, readonly string[]> {
  const requests = allRequestsOf(options).map(({ request }) => request);
  const streams = requests.flatMap((request) => ('stream' in request ? (request.stream ?? []) : []));
  const check = [...requests, ...streams].flatMap(({ checks = [] }) => checks.map((each) => compileCheck(each, undefined).name));
  const captures = [
    ...requests.map((request) => request.save ?? request.captures),
    ...streams.map((stream) => stream.captures ?? {}),
  ].flatMap(Object.keys);
  return {
    name: requests.map((request) => requestNameOf({ ...request, url: request.url ?? '' }, methodOf(request))),
    // A redirect can turn any request into a GET.
    method: [...requests.map(methodOf), ...(options.redirects > 0 ? ['GET'] : [])],
    check,
    cause: [
      ...CAUSES,
      ...NETWORK_CAUSES,
      ...STREAM_CAUSES,
      ...check.map((name) => `check-failed:${name}`),
      ...captures.map((name) => `capture-failed:${name}`),
    ],
    stream: ['response'],
  };
}

export function compileJourney(options: HttpOptions, recorder: Recorder, readFile: FileReader): CompiledJourney {
  const defaults: Omit<RequestDefaults, 'method' | 'keepsBodyStart'> = {
    baseUrl: options.baseUrl,
    headers: options.keepAlive ? options.headers : { ...options.headers, connection: 'close' },
    auth: options.auth,
    retries: options.retries,
    readFile,
    timeoutMs: options.timeout,
    expect: options.expect,
    redirectsMax: options.redirects,
    metricsOf: (name, method) => ({
      ...createRequestMetrics(recorder, name, method, options.redirects > 0),
      ...(options[DECLINES_COOKIES] && { ignoreCookie: undefined }),
    }),
    recorder,
  };
  const compileHookStep = (stepOptions: HookRequestOptions, requestDefaults: typeof defaults): RequestStep => {
    const compiled = compileRequest(stepOptions, { ...requestDefaults, method: methodOf(stepOptions), keepsBodyStart: true });
    return { call: compiled, think: stepOptions.think, repeat: stepOptions.repeat ?? 1 };
  };
  // The `before` requests obtain the bearer token, so they are sent without it.
  const beforeDefaults = options.auth?.bearer === undefined ? defaults : { ...defaults, auth: undefined };
  const compileJourneyRequest = ({ url = '', ...step }: JourneyStepOptions) =>
    compileRequest({ ...step, url }, { ...defaults, method: step.method, overdueAfterMs: step.overdueAfter, keepsBodyStart: false });
  return {
    before: (options.before ?? []).map((request) => compileHookStep(request, beforeDefaults)),
    program: compileJourneyProgram(options.requests, compileJourneyRequest, options.think),
    after: (options.after ?? []).map((request) => compileHookStep(request, defaults)),
  };
}
