// The schema of all error responses. The HTTP status gives the category, `code` the specific error, and `hint` the next
// step.

import { z } from 'zod';
import { named, nullable, text } from '../../../node/report/schemas/builders.ts';

const problemFields = {
  code: text('Stable, machine-readable code that starts with QUILT_.'),
  message: text('Human-readable message.'),
  hint: nullable(text('Suggested next step. Null if there is none.')),
  line: z.int().min(1).nullable().describe('Line in the scenario, starting at 1. Null if the problem has no source position.'),
  column: z.int().min(1).nullable().describe('Column in that line, starting at 1.'),
  key: nullable(text('Dotted path of the invalid field in the scenario or the request, such as body.factor.')),
};

export const problemView = named('Problem', 'A problem in a scenario.', z.strictObject(problemFields));

export const refusal = named(
  'Refusal',
  'The body of every error response.',
  z.strictObject({ ...problemFields, more: z.int().min(0).describe('Number of further problems.') }),
  {
    code: 'QUILT_CONSOLE_REQUEST',
    message: 'body.factor must be at most 100',
    hint: 'see POST /api/v1/orders in /api/v1/openapi.json for the allowed values',
    line: null,
    column: null,
    key: 'body.factor',
    more: 0,
  },
);

/** The meaning of each error status, used in hints and in the OpenAPI document. */
export const REFUSED = {
  400: 'The request is not what the schema allows; `key` names the field.',
  401: 'No session, or a token or code that is wrong, used or too old.',
  403: 'A session or token that only reads, or a request from another site.',
  404: 'There is no such thing.',
  409: 'Understood, and the state of things forbids it now.',
  413: 'The body is larger than the server takes.',
  415: 'The body is not JSON.',
  429: 'Too many tries; the header retry-after says how many seconds to wait.',
  500: 'A fault of the console itself.',
  503: 'Too many live sockets are open.',
} as const;

export type RefusedStatus = keyof typeof REFUSED;
