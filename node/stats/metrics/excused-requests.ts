// The metrics that tell the account of a run which failed HTTP requests do not count against the target.

import type { FailureRole, MetricDeclaration, Tags } from '../stats-types.ts';
import { isClientError } from './journey-metrics.ts';

/** A check in code runs after its request has been counted in `http_req_failed`, so it can only correct that count. */
export const INTENDED_REQUESTS: MetricDeclaration = {
  name: 'http_reqs_intended',
  kind: 'counter',
  unit: 'count',
  help: 'requests that count in http_req_failed, but whose status a check expects',
  tags: ['name'],
};

export const CLIENT_ERRORS: MetricDeclaration = {
  name: 'http_req_client_errors',
  kind: 'counter',
  unit: 'count',
  help: 'requests that count in http_req_failed because of a 4xx status other than 408',
  details: '`client_error:inaccessible` selects 401 and 404.',
  tags: ['name', 'client_error'],
  tagValues: { client_error: ['inaccessible'] },
};

/** Unlike a used-up quota or a sold-out item, an expired login or a missing resource means that the request does not work. */
export const INACCESSIBLE = { client_error: 'inaccessible' } as const;
export const isInaccessible = (status: number): boolean => status === 401 || status === 404;

export const FAILED_CHECKS: MetricDeclaration = {
  name: 'http_checks_failed',
  kind: 'counter',
  unit: 'count',
  help: 'failed checks of HTTP responses',
  details: '`response` describes the status, and `order:first` counts each response once.',
  tags: ['name', 'check', 'response', 'order'],
  tagValues: { response: ['expected', 'client-error', 'unexpected'], order: ['first', 'later'] },
};

export interface FailedCheck {
  readonly check: string;
  readonly status: number;
  readonly isExpected: boolean;
  /** No earlier check of this response has failed. */
  readonly isFirst: boolean;
}

export const responseKindOf = (isExpected: boolean, status: number): string =>
  isExpected ? 'expected' : isClientError(status) ? 'client-error' : 'unexpected';

export const failedCheckTags = (name: string, { check, status, isExpected, isFirst }: FailedCheck): Tags => ({
  name,
  check,
  response: responseKindOf(isExpected, status),
  order: isFirst ? 'first' : 'later',
});

export const HTTP_FAILURE_ROLE: FailureRole = {
  records: 'requests',
  intended: INTENDED_REQUESTS.name,
  clientErrors: CLIENT_ERRORS.name,
  failedChecks: FAILED_CHECKS.name,
};

export const RATED_FAILURES: MetricDeclaration = {
  name: 'script_failures_rated',
  kind: 'counter',
  unit: 'count',
  help: "failed requests that a sample of one of the script's own rates followed in the same iteration",
  details: 'It also has the tags of that sample.',
  tags: ['failed_request', 'failed_response', 'rate_name', 'rate_value'],
};

/**
 * A script's own rate is a check by another name, so a threshold on it decides about the failures that it counts. Without
 * `ratedFailures`, as in k6, it is unknown which requests those are.
 */
export const asOwnMetric = (metric: MetricDeclaration, ratedFailures?: string): MetricDeclaration =>
  metric.kind === 'rate' ? { ...metric, role: { records: 'checks', ...(ratedFailures && { ratedFailures }) } } : metric;
