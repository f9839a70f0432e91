// Classifies a failed HTTP request for error counting: the side at fault, a short cause, a readable example, and the
// fields from which a report chooses its diagnosis.

import type { ErrorFields } from '../../base/error-fields.ts';
import { type NetworkCause, networkCause, networkDetail, networkFields } from '../../base/network-cause.ts';
import type { Redactor } from '../../base/redactor.ts';
import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import { bodySuffix, secretsSent } from './excerpt.ts';
import { IN_FLIGHT_MS } from './recent-max-latency.ts';
import type { HttpResponse } from './types.ts';

export interface RequestError extends NetworkCause {
  readonly example: string;
  readonly fields: ErrorFields;
}

export const STREAM_CAUSES = ['stream-stalled', 'stream-truncated', 'stream-invalid', 'stream-error'] as const;

/** A failure of the target within a streamed response. */
export class StreamError extends Error {
  readonly code: (typeof STREAM_CAUSES)[number];

  constructor(code: StreamError['code'], message: string) {
    super(message);
    this.code = code;
  }
}

/** A request that was never sent has no trace to look for. */
export const traceFields = ({ traceparent, sentMs }: HttpResponse): ErrorFields =>
  traceparent === undefined || Number.isNaN(sentMs) ? {} : { traceparent };

export function requestFields(name: string, { request, sentMs }: HttpResponse): ErrorFields & { readonly address: string } {
  const { origin } = request;
  return { stage: Number.isNaN(sentMs) ? 'connect' : 'response', address: origin.slice(origin.indexOf('//') + 2), request: name };
}

/** `describe` is called only for a request that got a response. */
export function requestErrorOf(
  name: string,
  response: HttpResponse,
  describe: (response: HttpResponse) => string = describeResponse,
): RequestError {
  const { ended, status, endMs, dueMs, hopDelayMs } = response;
  const isArriving = (ended === 'timeout' || ended === 'interrupted') && response.isArriving(endMs, IN_FLIGHT_MS);
  const fields = { ...requestFields(name, response), ...traceFields(response), ...(isArriving && { stage: 'body' as const }) };
  if (ended === 'answered') return { side: 'target', cause: `status-${status}`, example: `${name} ${describe(response)}`, fields };
  const label = `${name} at ${fields.address}`;
  if (response.error instanceof StreamError)
    return { side: 'target', cause: response.error.code, example: `${label}: ${response.error.message}`, fields };
  const symptom = fields.stage === 'connect' ? 'no connection' : status === 0 ? 'no response' : 'the response did not end';
  const waited = `${Math.round(endMs - dueMs - hopDelayMs)} ms${queueNote(response)}`;
  if (ended === 'interrupted')
    return { side: 'target', cause: UNANSWERED, example: `${label}: ${symptom} in ${waited}, then the endpoint stopped`, fields };
  if (ended === 'timeout') return { side: 'target', cause: 'timeout', example: `${label}: ${symptom} within ${waited}`, fields };
  const error = response.error ?? {};
  const example = `${label}: ${networkDetail(error, fields.address)}`;
  return { ...networkCause(error), example, fields: { ...fields, ...networkFields(error) } };
}

/** Names the generator's part of a wait. */
function queueNote({ dispatchedMs, dequeuedMs, endMs }: HttpResponse): string {
  const queuedMs = Math.round(Math.min(dequeuedMs, endMs) - dispatchedMs);
  return queuedMs > 0 ? ` (${queuedMs} ms of them in the generator's queue for a free connection)` : '';
}

/** Returns text such as `returned 404: {"error":...`. `otherSecrets` are masked in addition to those that the request itself carries. */
export function describeResponse(response: HttpResponse, otherSecrets: () => readonly string[] = () => [], redactor?: Redactor): string {
  const secrets = (): string[] => [...secretsSent(response.request), ...otherSecrets()];
  return `returned ${response.status}${response.bodyBytes === 0 ? '' : bodySuffix(response.content(), response.headers, secrets, redactor)}`;
}

/** The number of responses per request, status and second that are described; a window keeps only one example. */
const DESCRIBED_PER_SECOND = 5;

/** Reuses the latest description when a request fails at a high rate, because decoding and masking cost as much as a request. */
export class ResponseDescriptions {
  /** Whether the last result describes an earlier response. */
  wasReused = false;
  readonly #byStatus = new Map<number, { readonly sinceMs: number; count: number; text: string }>();

  of(response: HttpResponse, describe: () => string): string {
    let latest = this.#byStatus.get(response.status);
    if (latest === undefined || response.endMs - latest.sinceMs >= 1000) {
      latest = { sinceMs: response.endMs, count: 0, text: '' };
      this.#byStatus.set(response.status, latest);
    }
    this.wasReused = latest.count++ >= DESCRIBED_PER_SECOND;
    if (!this.wasReused) latest.text = describe();
    return latest.text;
  }
}
