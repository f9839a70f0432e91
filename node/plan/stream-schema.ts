// The schemas of conditions on messages, which sockets and streams share, and of the `stream` key of an HTTP request.

import * as z from 'zod';
import { COMPARISON_OPERATORS, type ComparisonOptions, comparisonFields } from './comparison-schema.ts';
import { captureSchema, checkSchema, type HttpCallOptions } from './http-call-schema.ts';
import { durationSchema, jsonPathSchema, nameSchema } from './option-schemas.ts';

/** Such a placeholder has a new value at each use, so no message could ever match it. */
const NEW_EACH_TIME = /(?<!\$)\$\{\s*(?:uuid|random\.(?:string|float))\b/;

function refuseNewValues(condition: ComparisonOptions, context: z.RefinementCtx): void {
  const message = 'would be a new value that no message has: name it in `values`, or use ${message.id}';
  for (const key of ['equals', 'contains', 'startsWith', 'matches'] as const)
    if (NEW_EACH_TIME.test(JSON.stringify(condition[key] ?? ''))) context.addIssue({ code: 'custom', path: [key], message });
}

const conditionFields = {
  json: jsonPathSchema
    .optional()
    .describe('JSON path of the value to compare, which by default must exist. Without it, the value is the whole message.'),
  ...comparisonFields,
};

const hasKeys = (condition: object): boolean => Object.keys(condition).length > 0;

/** Selects incoming messages. All given fields must match. */
export const messageConditionSchema = z
  .strictObject(conditionFields)
  .refine(hasKeys, { message: `specify at least one of: json, ${COMPARISON_OPERATORS.join(', ')}` })
  .superRefine(refuseNewValues);

const eventConditionSchema = z
  .strictObject({ ...conditionFields, event: z.string().min(1).optional().describe('Type of a server-sent event.') })
  .refine(hasKeys, { message: `specify at least one of: event, json, ${COMPARISON_OPERATORS.join(', ')}` })
  .superRefine(refuseNewValues);

export const streamSchema = z.strictObject({
  format: z
    .enum(['sse', 'lines', 'chunks'])
    .optional()
    .describe(
      'What an event is. The default, `sse`, sends `Accept: text/event-stream` and ' +
        'requires that content type. A chunk is what arrives together.',
    ),
  when: eventConditionSchema.optional().describe('Only matching events are counted, timed and checked.'),
  until: eventConditionSchema
    .optional()
    .describe('The stream is complete at the first matching event. The checks do not apply to that event.'),
  failWhen: eventConditionSchema
    .optional()
    .describe(
      'A matching event fails the request, whether or not `when` selects it. The default is ' +
        '`{ event: error }`, unless `when` or `until` names that type.',
    ),
  count: z.int().min(1).optional().describe('The stream is complete after this many counted events.'),
  duration: durationSchema
    .optional()
    .describe(
      'Reads a feed for this long, or until the endpoint leaves. A feed may be quiet, so comments and uncounted events also end a wait.',
    ),
  checks: z
    .array(checkSchema.refine((check) => !('status' in check || 'durationBelow' in check), 'belongs to the checks of the request'))
    .max(50)
    .optional()
    .describe(
      'Checks that every counted event must pass. Each has one result per stream. The body ' +
        "is the event's data, and `header` reads its `event` or `id`.",
    ),
  captures: z
    .record(nameSchema, captureSchema)
    .optional()
    .describe('Captures, each from the last event that has the value, whether or not it is counted.'),
});

/** Refuses checks and captures on the body of a streamed response, which is not kept. */
export function validateStream(
  { stream, checks = [], captures }: Pick<HttpCallOptions, 'checks' | 'captures'> & { readonly stream?: unknown },
  context: z.RefinementCtx,
): void {
  if (stream === undefined) return;
  const refuse = (key: string, hint: string, item: string | number): void =>
    context.addIssue({
      code: 'custom',
      path: [key, item],
      message: 'needs the whole body, which a stream does not keep',
      params: { hint },
    });
  for (const [index, check] of checks.entries())
    if ((check.json ?? check.bodyContains ?? check.bodyNotContains ?? check.bodyMatches) !== undefined)
      refuse('checks', 'move it to stream.checks', index);
  for (const [name, capture] of Object.entries(captures))
    if (typeof capture === 'string' || capture.header === undefined) refuse('captures', 'move it to stream.captures', name);
}

export type MessageCondition = z.output<typeof messageConditionSchema>;
export type EventCondition = z.output<typeof eventConditionSchema>;
export type StreamOptions = z.output<typeof streamSchema>;
