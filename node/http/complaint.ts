// Classifies a failed HTTP request for error counting: the side at fault, a short cause, a readable example, and the
// fields from which a report chooses its diagnosis.

import type { ErrorFields } from '../base/error-fields.ts';
import { type NetworkCause, networkCause, networkDetail, networkFields } from '../base/network-cause.ts';
import { UNANSWERED } from '../report/builtin-metrics.ts';
import { bodySuffix, secretsSent } from './excerpt.ts';
import type { HttpAnswer } from './types.ts';

export interface Complaint extends NetworkCause {
  readonly example: string;
  readonly fields: ErrorFields;
}

export function requestFields(name: string, { request, sentMs }: HttpAnswer): ErrorFields & { readonly address: string } {
  const { origin } = request;
  return { stage: Number.isNaN(sentMs) ? 'connect' : 'response', address: origin.slice(origin.indexOf('//') + 2), request: name };
}

/** `describe` is called only for a request that got a response. */
export function complaintOf(name: string, answer: HttpAnswer, describe: (answer: HttpAnswer) => string = describeResponse): Complaint {
  const { ended, status, endMs, dueMs } = answer;
  const fields = requestFields(name, answer);
  if (ended === 'answered') return { side: 'target', cause: `status-${status}`, example: `${name} ${describe(answer)}`, fields };
  const where = `${name} at ${fields.address}`;
  const missing = fields.stage === 'connect' ? 'no connection' : status === 0 ? 'no response' : 'the response did not end';
  const waited = `${Math.round(endMs - dueMs)} ms`;
  if (ended === 'interrupted')
    return { side: 'target', cause: UNANSWERED, example: `${where}: ${missing} in ${waited}, then the endpoint stopped`, fields };
  if (ended === 'timeout') return { side: 'target', cause: 'timeout', example: `${where}: ${missing} within ${waited}`, fields };
  const error = answer.error ?? {};
  const example = `${where}: ${networkDetail(error, fields.address)}`;
  return { ...networkCause(error), example, fields: { ...fields, ...networkFields(error) } };
}

/** Returns text such as `returned 404: {"error":...`. `otherSecrets` are masked in addition to those that the request itself carries. */
export function describeResponse(answer: HttpAnswer, otherSecrets: () => readonly string[] = () => []): string {
  const secrets = (): string[] => [...secretsSent(answer.request), ...otherSecrets()];
  return `returned ${answer.status}${answer.bodyBytes === 0 ? '' : bodySuffix(answer.content(), answer.headers, secrets)}`;
}

/** The number of responses per request, status and second that are described; a window keeps only one example. */
const DESCRIBED_PER_SECOND = 5;

/** Reuses the latest description when a request fails at a high rate, because decoding and masking cost as much as a request. */
export class ResponseDescriptions {
  readonly #byStatus = new Map<number, { readonly sinceMs: number; count: number; text: string }>();

  of(answer: HttpAnswer, otherSecrets: () => readonly string[]): string {
    let latest = this.#byStatus.get(answer.status);
    if (latest === undefined || answer.endMs - latest.sinceMs >= 1000) {
      latest = { sinceMs: answer.endMs, count: 0, text: '' };
      this.#byStatus.set(answer.status, latest);
    }
    if (latest.count++ < DESCRIBED_PER_SECOND) latest.text = describeResponse(answer, otherSecrets);
    return latest.text;
  }
}
