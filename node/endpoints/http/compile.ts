// Compiles the options of an `http` group: `requests` becomes a journey program, and `before` and `after` become step
// lists. Each request inherits the group's headers, timeout and expected statuses unless it sets its own, and is bound
// to its metric series.

import { BODY_KEYS } from '../../plan/http-call-schema.ts';
import { absoluteUrl, compileRequest, type RequestDefaults, requestNameOf } from '../../protocols/http/compile-request.ts';
import type { FileReader } from '../../protocols/http/request-body.ts';
import type { RequestStep } from '../../protocols/http/request-steps.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { createRequestMetrics } from './metrics.ts';
import type { HttpOptions, JourneyStepOptions } from './options.ts';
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

/** Returns the names of all requests, as used in tables and thresholds. */
export const requestNames = (options: HttpOptions): readonly string[] =>
  allRequestsOf(options).flatMap(({ request }) =>
    request.url === undefined ? [] : [requestNameOf({ ...request, url: request.url }, methodOf(request))],
  );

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
    metricsOf: (name, method) => createRequestMetrics(recorder, name, method, options.redirects > 0),
    recorder,
  };
  const compileHookStep = (stepOptions: HookRequestOptions, requestDefaults: typeof defaults): RequestStep => {
    const compiled = compileRequest(stepOptions, { ...requestDefaults, method: methodOf(stepOptions), keepsBodyStart: true });
    return { call: compiled, think: stepOptions.think, repeat: stepOptions.repeat ?? 1 };
  };
  // The `before` requests obtain the bearer token, so they are sent without it.
  const beforeDefaults = options.auth?.bearer === undefined ? defaults : { ...defaults, auth: undefined };
  const compileJourneyRequest = ({ url = '', ...step }: JourneyStepOptions) =>
    compileRequest({ ...step, url }, { ...defaults, method: step.method, keepsBodyStart: false });
  return {
    before: (options.before ?? []).map((request) => compileHookStep(request, beforeDefaults)),
    program: compileJourneyProgram(options.requests, compileJourneyRequest, options.think),
    after: (options.after ?? []).map((request) => compileHookStep(request, defaults)),
  };
}
