// Builds error responses. The first problem determines the body and the HTTP status.

import type { FastifyReply } from 'fastify';
import type { Problem } from '../../base/errors.ts';
import type { ApiErrorResponse, ProblemView } from '../protocol.ts';
import type { ErrorStatus } from '../schemas/problems.ts';

/** The error code for invalid parameters or an invalid body. */
export const BAD_REQUEST = 'QUILT_CONSOLE_REQUEST';

/** HTTP status by error code. All other codes get 409. */
const STATUS_BY_CODE: Readonly<Record<string, ErrorStatus>> = {
  [BAD_REQUEST]: 400,
  QUILT_CONSOLE_CODE: 401,
  QUILT_CONSOLE_NOT_SHARED: 403,
  QUILT_CONSOLE_PATH: 404,
  QUILT_NO_SUMMARY: 404,
};

/** Converts a problem to its API form, with null for absent fields. */
export const problemView = ({ code, message, hint, line, column, key }: Problem): ProblemView => ({
  code,
  message,
  hint: hint ?? null,
  line: line ?? null,
  column: column ?? null,
  key: key ?? null,
});

export const toErrorResponse = (problem: Problem, more = 0): ApiErrorResponse => ({ ...problemView(problem), more });

export function sendApiError(reply: FastifyReply, problems: readonly Problem[], status?: ErrorStatus): FastifyReply {
  const [problem = { code: 'QUILT_CONSOLE_FAULT', message: 'the request was rejected for an unknown reason' } as const] = problems;
  return reply
    .code(status ?? STATUS_BY_CODE[problem.code] ?? 409)
    .type('application/json; charset=utf-8')
    .send(toErrorResponse(problem, Math.max(0, problems.length - 1)));
}
