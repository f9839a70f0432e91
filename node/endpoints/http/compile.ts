// Compiles the options of an `http` group: `requests` becomes a journey program, and `before` and `after` become step
// lists. Each request inherits the group's headers, timeout and expected statuses unless it sets its own, and is bound
// to its metric series.

import type { FileReader } from '../../http/bodies.ts';
import { type CallPlace, compileCall, nameOfCall, wholeUrl } from '../../http/call.ts';
import type { Step } from '../../http/steps.ts';
import { BODIES } from '../../plan/call-shape.ts';
import type { Recorder } from '../../report/stats-types.ts';
import { createRequestFigures } from './metrics.ts';
import type { HttpOptions, StepOptions } from './options.ts';
import { compileProgram, type Program, requestsIn } from './program.ts';

export interface Journeys {
  readonly before: readonly Step[];
  readonly program: Program;
  readonly after: readonly Step[];
}

type Around = NonNullable<HttpOptions['before']>[number];
/** The request lists, in execution order. */
const LISTS = ['before', 'requests', 'after'] as const;

/** Returns every request with its key in the options and its absolute URL. */
export function requestsOf(options: HttpOptions): { readonly request: Around | StepOptions; readonly key: string; readonly url: string }[] {
  const steps = LISTS.flatMap((list): { step: Around | StepOptions; key: string }[] =>
    list === 'requests'
      ? requestsIn(options.requests, list)
      : (options[list] ?? []).map((step, index) => ({ step, key: `${list}[${index}]` })),
  );
  return steps.map(({ step, key }) => ({ request: step, key, url: wholeUrl(options.baseUrl, step.url ?? '') }));
}

const methodOf = (request: Around | StepOptions): string =>
  request.method ?? (BODIES.some((body) => request[body] !== undefined) ? 'POST' : 'GET');

/** Returns the names of all requests, as used in tables and thresholds. */
export const namesOfRequests = (options: HttpOptions): readonly string[] =>
  requestsOf(options).flatMap(({ request }) =>
    request.url === undefined ? [] : [nameOfCall({ ...request, url: request.url }, methodOf(request))],
  );

export function compileJourneys(options: HttpOptions, recorder: Recorder, readFile: FileReader): Journeys {
  const around: Omit<CallPlace, 'method' | 'quotesAnswers'> = {
    baseUrl: options.baseUrl,
    headers: options.keepAlive ? options.headers : { ...options.headers, connection: 'close' },
    auth: options.auth,
    retries: options.retries,
    readFile,
    timeoutMs: options.timeout,
    expect: options.expect,
    redirectsMax: options.redirects,
    figuresOf: (name, method) => createRequestFigures(recorder, name, method, options.redirects > 0),
    recorder,
  };
  const stepOf = (written: Around, place: typeof around): Step => {
    const call = compileCall(written, { ...place, method: methodOf(written), quotesAnswers: true });
    return { call, think: written.think, repeat: written.repeat ?? 1 };
  };
  // The `before` requests obtain the bearer token, so they are sent without it.
  const before = options.auth?.bearer === undefined ? around : { ...around, auth: undefined };
  const callOf = ({ url = '', ...step }: StepOptions) =>
    compileCall({ ...step, url }, { ...around, method: step.method, quotesAnswers: false });
  return {
    before: (options.before ?? []).map((request) => stepOf(request, before)),
    program: compileProgram(options.requests, callOf, options.think),
    after: (options.after ?? []).map((request) => stepOf(request, around)),
  };
}
