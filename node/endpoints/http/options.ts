// What a person writes under `behavior:` of a group with `type: http`: a user's journey as a list of requests, each
// with what it sends, what must be true of the answer (checks), what to keep of it (captures) and how long the user
// thinks afterwards; and of steps that hold requests, for conditions, loops and choices. The README beside shows one whole.

import { z } from 'zod';
import { authShape, BODIES, callFields, judgeCall, linkFields, methodShape, stepFields } from '../../plan/call-shape.ts';
import { durationShape, headersShape, statusesShape, thinkShape } from '../../plan/option-shapes.ts';
import { conditionShape } from './condition.ts';

/** More would make a scenario unreadable before it made the generator slow. */
const REQUESTS_MAX = 200;

const url = callFields.url.describe('Absolute, or a path below baseUrl. May hold ${...}.');

const requestFields = {
  ...callFields,
  ...stepFields,
  url: url.optional(),
  method: methodShape.default('GET'),
  checks: callFields.checks.default([]),
  repeat: stepFields.repeat.default(1),
  if: conditionShape.optional().describe('Only when this holds: ${captured.next}, or {value: ..., equals: ...}.'),
  until: conditionShape.optional().describe('Again until this holds, at most `repeat` times (else as long as the endpoint stays).'),
};

/** A request, or steps below it, or a choice. */
export interface StepOptions extends z.output<z.ZodObject<typeof requestFields>> {
  readonly requests?: readonly StepOptions[] | undefined;
  readonly else?: readonly StepOptions[] | undefined;
  readonly choose?: readonly { readonly weight: number; readonly requests: readonly StepOptions[] }[] | undefined;
}

const stepsShape: z.ZodType<readonly StepOptions[]> = z.lazy(() => z.array(stepShape).max(REQUESTS_MAX));

const stepShape = z
  .strictObject({
    ...requestFields,
    requests: stepsShape.optional().describe('Steps that `if`, `repeat` and `until` speak of together.'),
    else: stepsShape.optional().describe('With `if`: steps for when it does not hold.'),
    choose: z
      .array(z.strictObject({ weight: z.number().positive().default(1), requests: stepsShape.describe('May be empty: nothing.') }))
      .min(1)
      .max(REQUESTS_MAX)
      .optional()
      .describe('One of these at random, by weight.'),
  })
  .superRefine(judgeCall)
  .superRefine(judgeStep);

/** What only a request has; the rest has defaults, and what they say of other steps is nothing. */
const OF_REQUESTS = [...BODIES, 'name', 'query', 'timeout', 'expect', 'save', 'auth', 'retries'] as const;

function judgeStep(step: StepOptions, context: z.RefinementCtx): void {
  const complain = (message: string, key?: string): void =>
    context.addIssue({ code: 'custom', message, ...(key === undefined ? {} : { path: [key] }) });
  const says = (['url', 'requests', 'choose'] as const).filter((key) => step[key] !== undefined);
  if (says.length > 1) complain(`a step has one of: url, requests, choose; here are ${says.join(' and ')}`);
  if (says.length === 0 && step.think === undefined) complain('a step has one of: url, requests, choose; or only think');
  if (step.else !== undefined && step.if === undefined) complain('needs an if beside it', 'else');
  if (step.url !== undefined) return;
  for (const key of OF_REQUESTS) if (step[key] !== undefined) complain('belongs to a request, and this step has no url', key);
}

/** Without a method: POST when there is a body, as logging in is written everywhere else, too. */
const aroundShape = z.strictObject({ ...callFields, ...stepFields, url }).superRefine(judgeCall);

const journeyShape = z.strictObject({
  baseUrl: z.string().optional().describe('Put before urls that start with /.'),
  headers: headersShape.default({}).describe('Sent with every request.'),
  timeout: durationShape.default(30_000).describe('From due to the end of the answer.'),
  connections: z
    .enum(['per-endpoint', 'shared'])
    .default('per-endpoint')
    .describe('per-endpoint: as many connections as users, like browsers; shared: a pool of each worker.'),
  connectionsMax: z.int().min(1).max(10_000).default(100).describe('With connections: shared, so many a worker and origin.'),
  keepAlive: z.boolean().default(true),
  cookies: z
    .boolean()
    .optional()
    .describe(
      'Keep cookies and send them back to the same origin: for an iteration, with `before` for the whole life. Default: with `before`.',
    ),
  redirects: z.int().min(0).max(20).default(10).describe('Followed at most; each is a request of its own in the statistics.'),
  ...linkFields,
  insecureTls: z.boolean().default(false).describe('Accept any certificate.'),
  http2: z
    .union([z.boolean(), z.literal('prior-knowledge')])
    .optional()
    .describe('Offer HTTP/2 to https:// targets, as browsers do; prior-knowledge: speak it to all, without asking.'),
  auth: authShape.optional().describe('Of requests without one of their own. A bearer token is not sent in `before`, which fetches it.'),
  retries: callFields.retries,
  expect: statusesShape.default([[200, 399]]),
  think: thinkShape.optional().describe('Between requests that say nothing of their own.'),
  start: thinkShape.optional().describe('Wait before the first request.'),
  repeat: z
    .union([z.int().min(1), z.literal('until leave')])
    .default('until leave')
    .describe('How often the journey runs.'),
  every: durationShape
    .optional()
    .describe('Iterations begin at this period, whatever the answers take (open model); default: one after the other.'),
  retryPause: durationShape.default(1000).describe('Least wait after a request that got no answer, so that a dead target is not hammered.'),
  onFailure: z.enum(['continue', 'end-iteration', 'leave']).default('end-iteration').describe('What a failed request does to the journey.'),
  before: z
    .array(aroundShape)
    .max(REQUESTS_MAX)
    .optional()
    .describe('Once, before the journey: log in. After a failure from the first again, unless onFailure is leave.'),
  requests: z.array(stepShape).min(1).max(REQUESTS_MAX),
  after: z.array(aroundShape).max(REQUESTS_MAX).optional().describe('Once, when the endpoint leaves: log out.'),
});

/** Who logs in first keeps the cookie. */
export const optionsShape = journeyShape.overwrite((options) => ({ ...options, cookies: options.cookies ?? options.before !== undefined }));

export type HttpOptions = z.output<typeof optionsShape> & {
  /** Limits the attempts at `before`. It is not a scenario key: `run --once` sets it. */
  readonly beforeAttemptsMax?: number;
};
