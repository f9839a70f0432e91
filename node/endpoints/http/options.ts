// Schema of `behavior:` for a group with `type: http`. A journey is a list of requests, each with its content, checks
// on the response, captures and a think time. The list can also contain control-flow steps (`if`, `choose`, `until`,
// `forEach`, `parallel`), nested to any depth.

import { z } from 'zod';
import { forEachFields } from '../../plan/for-each.ts';
import {
  authSchema,
  BODY_KEYS,
  callFields,
  linkFields,
  methodSchema,
  poolFields,
  stepFields,
  validateCall,
} from '../../plan/http-call-schema.ts';
import { durationSchema, headersSchema, jsonSchema, nameSchema, statusesSchema, thinkSchema } from '../../plan/option-schemas.ts';
import { streamSchema, validateStream } from '../../plan/stream-schema.ts';
import { conditionSchema } from './condition.ts';

/** A limit for readability. The generator could handle more. */
const REQUESTS_MAX = 200;

const url = callFields.url.describe('An absolute URL, or a path relative to baseUrl. May contain ${...}.');

const requestFields = {
  ...callFields,
  ...stepFields,
  url: url.optional(),
  method: methodSchema.default('GET'),
  checks: callFields.checks.default([]),
  repeat: stepFields.repeat.default(1),
  stream: streamSchema.optional().describe('Reads the response as a stream of events, and times them. `timeout` then limits each wait.'),
  overdueAfter: durationSchema.optional().describe('A wait up to this long is normal for this request, as for a long poll.'),
  if: conditionSchema.optional().describe('Runs the step only if this condition is true: ${captured.next}, or {value: ..., equals: ...}.'),
  until: conditionSchema
    .optional()
    .describe('Repeats the step until this condition is true, at most `repeat` times (by default, until the endpoint leaves).'),
  ...forEachFields,
  collect: z.record(nameSchema, jsonSchema).optional().describe('Lists to capture, with one value from each round of `forEach`.'),
  concurrency: z
    .int()
    .min(1)
    .max(100)
    .optional()
    .describe('How many rounds of `forEach` (default 1) or steps of `parallel` (default 6) run at a time.'),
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
    requests: stepsSchema.optional().describe('A block of steps to which `if`, `repeat` and `until` apply as a whole.'),
    parallel: stepsSchema.optional().describe('Steps that run at the same time. The journey continues when all have ended.'),
    else: stepsSchema.optional().describe('Steps to run if the `if` condition is false.'),
    choose: z
      .array(
        z.strictObject({ weight: z.number().positive().default(1), requests: stepsSchema.describe('Steps of this branch. May be empty.') }),
      )
      .min(1)
      .max(REQUESTS_MAX)
      .optional()
      .describe('Runs one of these branches, chosen at random by weight.'),
  })
  .superRefine(validateCall)
  .superRefine(validateStream)
  .superRefine(validateStep);

/** Keys that are valid only on a request. The other request keys have defaults and are ignored on other steps. */
const REQUEST_ONLY_KEYS = [
  ...BODY_KEYS,
  'name',
  'query',
  'timeout',
  'overdueAfter',
  'stream',
  'expect',
  'save',
  'auth',
  'retries',
] as const;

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
  for (const key of REQUEST_ONLY_KEYS) if (step[key] !== undefined) reportError('applies only to a request, but this step has no url', key);
}

/** A request in `before` or `after`. As in the other endpoint types, the method defaults to POST if there is a body. */
const hookRequestSchema = z.strictObject({ ...callFields, ...stepFields, url }).superRefine(validateCall);

const journeySchema = z.strictObject({
  baseUrl: z.string().optional().describe('Prefix for URLs that start with /.'),
  headers: headersSchema.default({}).describe('Sent with every request.'),
  timeout: durationSchema.default(30_000).describe('Maximum time from the scheduled start of a request to the end of its response.'),
  ...poolFields,
  cookies: z
    .boolean()
    .optional()
    .describe(
      'Stores cookies and sends them back to the same origin. They last for one iteration, or for the whole session with `before`. Enabled by default if there is a `before`.',
    ),
  redirects: z
    .int()
    .min(0)
    .max(20)
    .default(10)
    .describe('Maximum redirects to follow. A chain has one duration and one outcome, and http_reqs counts each of its requests.'),
  ...linkFields,
  insecureTls: z.boolean().default(false).describe('Skips TLS certificate verification.'),
  http2: z
    .union([z.boolean(), z.literal('prior-knowledge')])
    .optional()
    .describe(
      'Offers HTTP/2 to https:// targets through ALPN, as browsers do; prior-knowledge: uses HTTP/2 for all targets without negotiation.',
    ),
  auth: authSchema
    .optional()
    .describe('Default authentication for requests. A bearer token is not sent in `before`, which is where it is obtained.'),
  retries: callFields.retries,
  expect: statusesSchema.default([[200, 399]]),
  think: thinkSchema.optional().describe('Default think time after each request.'),
  start: thinkSchema.optional().describe('Wait before the first request.'),
  repeat: z
    .union([z.int().min(1), z.literal('until leave')])
    .default('until leave')
    .describe('Number of iterations of the journey.'),
  iterations: z
    .int()
    .min(1)
    .optional()
    .describe('Total number of iterations, which the endpoints of the group share on all nodes. Use it instead of `repeat`.'),
  every: durationSchema
    .optional()
    .describe(
      'Starts iterations at this interval, regardless of response times (open model). By default, each iteration follows the previous one.',
    ),
  retryPause: durationSchema
    .default(1000)
    .describe('Minimum wait after a request that got no response, so that an unreachable target is not flooded.'),
  onFailure: z.enum(['continue', 'end-iteration', 'leave']).default('end-iteration').describe('Action to take after a failed request.'),
  before: z
    .array(hookRequestSchema)
    .max(REQUESTS_MAX)
    .optional()
    .describe(
      'Requests to make once before the journey, for example to log in. After a failure they restart from the first, unless onFailure is leave.',
    ),
  requests: z.array(stepSchema).min(1).max(REQUESTS_MAX),
  after: z
    .array(hookRequestSchema)
    .max(REQUESTS_MAX)
    .optional()
    .describe('Requests to make once when the endpoint leaves, for example to log out.'),
});

/** Marks an explicit `cookies: false`. It is a symbol because the other keys are part of the plan hash. */
export const DECLINES_COOKIES = Symbol('declines cookies');

/** Cookies are enabled by default with `before`, so that a login cookie is kept. */
export const optionsSchema = journeySchema.overwrite((options) => ({
  ...options,
  cookies: options.cookies ?? options.before !== undefined,
  ...(options.cookies === false && { [DECLINES_COOKIES]: true }),
}));

export type HttpOptions = z.output<typeof optionsSchema> & {
  /** Limits the attempts at `before`. It is not a scenario key: `run --once` sets it. */
  readonly beforeAttemptsMax?: number;
  readonly [DECLINES_COOKIES]?: true;
};
