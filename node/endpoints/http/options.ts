// Schema of `behavior:` for a group with `type: http`. A journey is a list of requests, each with its content, checks
// on the response, captures and a think time. The list can also contain control-flow steps (`if`, `choose`, `until`,
// `forEach`, `parallel`), nested to any depth.

import * as z from 'zod';
import { forEachFields } from '../../plan/for-each.ts';
import {
  authSchema,
  callFields,
  linkFields,
  methodSchema,
  poolFields,
  REQUESTS_MAX,
  stepFields,
  validateCall,
} from '../../plan/http-call-schema.ts';
import { durationSchema, headersSchema, jsonSchema, nameSchema, statusesSchema, thinkSchema } from '../../plan/option-schemas.ts';
import { streamSchema, validateStream } from '../../plan/stream-schema.ts';
import { iterationsSchema } from '../../protocols/http/iteration-options.ts';
import { conditionSchema } from './condition.ts';

const url = callFields.url.describe('An absolute URL, or a path relative to baseUrl. May contain ${...}.');

const requestFields = {
  ...callFields,
  ...stepFields,
  name: callFields.name.describe(
    "Value of the `name` tag on the request's samples. The default is the method and the path as written. Set it if the path " +
      'contains `${...}`. A step with `requests`, `parallel` or `choose` that has a name is timed as one, in `operation_duration`.',
  ),
  url: url.optional().describe('Absolute URL, or a path relative to `baseUrl`.'),
  method: methodSchema.default('GET').describe('HTTP method. A request with a body needs an explicit method.'),
  checks: callFields.checks.default([]),
  repeat: stepFields.repeat.default(1).describe('Number of times to send the request, with `think` after each.'),
  stream: streamSchema
    .optional()
    .describe(
      'Reads the response as a stream of events, and times them. `timeout` then limits each wait. The stream is ' +
        'complete at the first of `until`, `count` and `duration`, or else when its body ends.',
    ),
  overdueAfter: durationSchema
    .optional()
    .describe(
      'A wait up to this long is normal for this request, as for a long poll. By default, a request is overdue, and so not ' +
        'delivered, after 5 s or twice the duration of its slowest recent response, whichever is longer. ' +
        'Before its first response, only `timeout` applies, except to a stream.',
    ),
  if: conditionSchema
    .optional()
    .describe(
      'Runs the step only if the condition is true. A condition is a string that ' +
        'must have a value, or a map of `value` and one comparison.',
    ),
  until: conditionSchema
    .optional()
    .describe(
      'Repeats the step until the condition is true, at most `repeat` times. With `until`, `repeat` is unlimited by ' +
        'default. If the condition is still false at the end, the step fails with `until-unmet`.',
    ),
  ...forEachFields,
  collect: z.record(nameSchema, jsonSchema).optional().describe('Arrays to capture, with one value from each round of `forEach`.'),
  concurrency: z
    .int()
    .min(1)
    .max(100)
    .optional()
    .describe('Number of rounds of `forEach` (one by default) or steps of `parallel` (six by default) that run at a time.'),
};

/** A request, a block of nested steps, parallel steps, or a weighted choice. */
export interface JourneyStepOptions extends z.output<z.ZodObject<typeof requestFields>> {
  readonly requests?: readonly JourneyStepOptions[] | undefined;
  readonly parallel?: readonly JourneyStepOptions[] | undefined;
  readonly else?: readonly JourneyStepOptions[] | undefined;
  readonly choose?: readonly { readonly weight: number; readonly requests: readonly JourneyStepOptions[] }[] | undefined;
}

const stepsSchema: z.ZodType<readonly JourneyStepOptions[]> = z.lazy(() => z.array(stepSchema).max(REQUESTS_MAX));

const stepSchema = z
  .strictObject({
    ...requestFields,
    requests: stepsSchema.optional().describe('Nested steps, used instead of `url`. `if`, `repeat` and `until` apply to them as a whole.'),
    parallel: stepsSchema
      .optional()
      .describe('Steps that run at the same time, used instead of `url`. The journey continues when all have ended.'),
    else: stepsSchema.optional().describe('Steps to run if the `if` condition is false.'),
    choose: z
      .array(
        z.strictObject({
          weight: z.number().positive().default(1).describe('Relative probability of this alternative.'),
          requests: stepsSchema.describe('Steps of this branch. May be empty.'),
        }),
      )
      .min(1)
      .max(REQUESTS_MAX)
      .optional()
      .describe('Alternatives, each with `weight` and `requests`, of which one is chosen at random. Used instead of `url`.'),
  })
  .superRefine(validateCall)
  .superRefine(validateStream)
  .superRefine(validateStep);

/** Request keys that other steps may have too. All but `name` have defaults, and are ignored there. */
const SHARED_KEYS: readonly string[] = ['name', 'method', 'headers', 'checks', 'captures'];
const REQUEST_ONLY_KEYS = [...Object.keys(callFields), 'overdueAfter', 'stream'].filter((key) => !SHARED_KEYS.includes(key));

function validateStep(step: JourneyStepOptions, context: z.RefinementCtx): void {
  const reportError = (message: string, key?: string): void =>
    context.addIssue({ code: 'custom', message, ...(key === undefined ? {} : { path: [key] }) });
  const kinds = (['url', 'requests', 'choose', 'parallel'] as const).filter((key) => step[key] !== undefined);
  if (kinds.length > 1) reportError(`a step can have only one of url, requests, choose and parallel; found ${kinds.join(' and ')}`);
  if (kinds.length === 0 && step.think === undefined) reportError('a step needs one of url, requests, choose or parallel, or only think');
  if (step.else !== undefined && step.if === undefined) reportError('requires an if in the same step', 'else');
  if (step.forEach === undefined) {
    for (const key of ['as', 'collect'] as const) if (step[key] !== undefined) reportError('requires a forEach in the same step', key);
    if (step.concurrency !== undefined && step.parallel === undefined)
      reportError('requires forEach or parallel in the same step', 'concurrency');
  }
  if (step.url !== undefined) return;
  if (kinds.length === 0 && step.name !== undefined)
    reportError('names a request or a block of requests, but this step is only a pause', 'name');
  const givenKeys = Object.entries(step).flatMap(([key, value]) => (value === undefined ? [] : key));
  for (const key of givenKeys) if (REQUEST_ONLY_KEYS.includes(key)) reportError('applies only to a request, but this step has no url', key);
}

/** A request in `before` or `after`. As in the other endpoint types, the method defaults to POST if there is a body. */
const hookRequestSchema = z.strictObject({ ...callFields, ...stepFields, url }).superRefine(validateCall);

const journeySchema = z.strictObject({
  baseUrl: z.string().optional().describe('Prefix for URLs that start with `/`.'),
  headers: headersSchema.default({}).describe('Headers sent with every request.'),
  timeout: durationSchema.default(30_000).describe('Limit on the time that a request waits for the target, up to the end of its response.'),
  ...poolFields,
  cookies: z
    .boolean()
    .optional()
    .describe(
      'Stores cookies and returns them to the same origin. They last for one iteration, or for the ' +
        'whole session if `before` is set. Enabled by default only if `before` is set.',
    ),
  redirects: z
    .int()
    .min(0)
    .max(20)
    .default(10)
    .describe('Maximum redirects to follow. A chain has one duration and one outcome, and http_reqs counts each of its requests.'),
  redirected: z
    .literal(false)
    .optional()
    .describe('With `false`, a redirect fails every request that does not declare one with `redirected`, `endsAt` or its own `expect`.'),
  ...linkFields,
  insecureTls: z.boolean().default(false).describe('Skips certificate verification.'),
  http2: z
    .union([z.boolean(), z.literal('prior-knowledge')])
    .optional()
    .describe('`true` offers HTTP/2 to `https://` targets. `prior-knowledge` uses HTTP/2 with all targets, without negotiation.'),
  auth: authSchema
    .optional()
    .describe('Credentials for requests that have no `auth`. A bearer token is not sent in `before`, where it is normally obtained.'),
  retries: callFields.retries.describe(
    'Number of retries after status 429 or 503. The delay comes from a positive `Retry-After`, or else is 1 s, 2 s, 4 s ' +
      'and so on. A response that is retried counts as a request, but not as a failure.',
  ),
  expect: statusesSchema
    .default([[200, 399]])
    .describe('Statuses that count as success for requests without their own `expect`, in addition to those of their status checks.'),
  think: thinkSchema.optional().describe('Think time after each request that does not set its own.'),
  start: thinkSchema.optional().describe('Delay before the first request.'),
  repeat: z
    .union([z.int().min(1), z.literal('until leave')])
    .default('until leave')
    .describe('Number of iterations for each endpoint. `until leave` repeats the journey until the session ends.'),
  iterations: iterationsSchema,
  every: durationSchema
    .optional()
    .describe('Starts iterations at this fixed interval (open model). Without it, each iteration starts when the previous one ends.'),
  retryDelay: durationSchema
    .default(1000)
    .describe('Minimum wait after a request that got no response, so that an unreachable target is not flooded.'),
  onFailure: z
    .enum(['continue', 'end-iteration', 'leave'])
    .default('end-iteration')
    .describe('What the endpoint does after a failed request: continue with the next request, end the iteration, or end the session.'),
  before: z
    .array(hookRequestSchema)
    .max(REQUESTS_MAX)
    .optional()
    .describe(
      'Requests that run once before the journey, such as a login. After a failure, the list restarts from its first ' +
        'request, unless `onFailure` is `leave`. The delay starts at `retryDelay` and doubles up to one minute.',
    ),
  requests: z.array(stepSchema).min(1).max(REQUESTS_MAX).describe('The journey: the requests and control-flow steps of one iteration.'),
  after: z
    .array(hookRequestSchema)
    .max(REQUESTS_MAX)
    .optional()
    .describe('Requests that run once when the endpoint leaves, such as a logout.'),
});

/** Cookies are enabled by default with `before`, so that a login cookie is kept. */
export const optionsSchema = journeySchema.overwrite((options) => ({
  ...options,
  cookies: options.cookies ?? options.before !== undefined,
  ...(options.cookies === false && { declinesCookies: true }),
}));

export type HttpOptions = z.output<typeof optionsSchema> & {
  /** Limits the attempts at `before`. It is not a scenario key: `run --once` sets it. */
  readonly beforeAttemptsMax?: number;
  /** Marks an explicit `cookies: false`. */
  readonly declinesCookies?: true;
};
