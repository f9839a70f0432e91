// Writes one remembered exchange into an example: its identifiers, addresses, messages and timings.

import { traceIdOf } from '../../../base/error-fields.ts';
import type { ExampleWriter } from '../../../base/trace/session-history.ts';
import type { TraceHeader } from '../../../base/trace/trace.ts';
import { EXCERPT_SOURCE_BYTES } from '../excerpt.ts';
import { headersOfHead } from '../exchange.ts';
import { bodyStart } from '../response-body.ts';
import { requestMessage, responseHead, responseHeaders, traceFailure } from '../trace.ts';
import { TRACEPARENT, withTraceparent } from '../trace-context.ts';
import { sessionAddressOf } from '../transport/connection-route.ts';
import type { RequestRow } from './request-table.ts';

/** The headers in which proxies, frameworks and CDNs carry the ID that they log. The application's own come first. */
export const REQUEST_ID_HEADERS = [
  'x-request-id',
  'request-id',
  'x-correlation-id',
  'correlation-id',
  'x-amzn-requestid',
  'x-amz-request-id',
  'x-ms-request-id',
  'x-amzn-trace-id',
  'x-cloud-trace-context',
  'x-amz-cf-id',
  'x-azure-ref',
  'cf-ray',
] as const;

/** The examples that have a subject. */
const identified = new WeakSet<ExampleWriter>();

/**
 * Writes the identifiers in the headers of an exchange. Only the first exchange of an example counts, because the ID of
 * an earlier, successful request would lead to the wrong line of the log.
 */
export function identifyExchange(writer: ExampleWriter, headers: readonly TraceHeader[]): void {
  if (identified.has(writer)) return;
  identified.add(writer);
  const valuesOf = (wanted: string): string[] => headers.flatMap(([name, value]) => (name.toLowerCase() === wanted && value) || []);
  const traceId = traceIdOf({ traceparent: valuesOf(TRACEPARENT)[0] });
  if (traceId !== undefined) writer.identify('traceId', traceId);
  for (const requestId of new Set(REQUEST_ID_HEADERS.flatMap(valuesOf))) writer.identify('requestId', requestId);
}

/** The phases follow each other, and add up to `total`. */
function timingsOf(row: RequestRow): Record<string, number> {
  const { dispatchedMs, sentMs, dequeuedMs, lookupMs, route, firstByteMs, endMs } = row;
  const readyMs = dequeuedMs <= sentMs ? dequeuedMs : dispatchedMs;
  const queued = readyMs - dispatchedMs;
  const tlsStartMs = route?.tlsStartMs ?? sentMs;
  const tls = tlsStartMs >= readyMs ? sentMs - tlsStartMs : 0;
  const beforeTlsMs = sentMs - readyMs - tls;
  const lookup = Math.min(lookupMs, beforeTlsMs);
  return {
    ...(queued > 0 && { queued }),
    ...(lookup > 0 && { lookup }),
    connecting: beforeTlsMs - lookup,
    ...(tls > 0 && { tls }),
    waiting: firstByteMs - sentMs,
    receiving: endMs - firstByteMs,
    total: endMs - dispatchedMs,
  };
}

export class RequestRecord {
  readonly #row: RequestRow;

  constructor(row: RequestRow) {
    this.#row = row;
  }

  /** Writes the identifiers and the addresses. No server knows the IDs of a request that was never sent. */
  identify(writer: ExampleWriter): void {
    const { wasSent, headers, ended, request, route } = this.#outcome();
    identifyExchange(writer, wasSent ? [...this.#sentMessage().headers, ...responseHeaders(headers)] : []);
    if (ended !== 'refused') writer.address(sessionAddressOf(request.origin, route?.labels[0], route?.local));
  }

  writeEvents(writer: ExampleWriter): void {
    const outcome = this.#outcome();
    const { ended, status, dispatchedMs, endMs, bodyBytes } = outcome;
    const traceEnd = writer.traceAt(endMs);
    if (ended !== 'refused') writer.traceAt(dispatchedMs)(this.#sentMessage());
    if (status !== 0) traceEnd({ ...responseHead(outcome), body: this.#receivedBody(), bodyBytes, timingsMs: timingsOf(outcome) });
    traceFailure(traceEnd, outcome);
  }

  /** Writes what has happened so far to an exchange that has not ended. */
  writePending(writer: ExampleWriter, nowMs: number): void {
    const progress = { ...this.#outcome(), endMs: nowMs };
    writer.traceAt(progress.dispatchedMs)(this.#sentMessage());
    if (progress.status === 0) return;
    const head = responseHead(progress);
    const summary = `${head.summary} (still receiving)`;
    writer.traceAt(nowMs)({ ...head, summary, bodyBytes: progress.bodyBytes, timingsMs: timingsOf(progress) });
  }

  #outcome() {
    const { head, details, sentMs } = this.#row;
    return { ...this.#row, headers: headersOfHead(head), error: details?.error ?? null, wasSent: !Number.isNaN(sentMs) };
  }

  #sentMessage() {
    const { request, sentHeaders, generatedTraceparent, details } = this.#row;
    const body = details?.sentBytes ? details.bodies?.sent : undefined;
    return { ...requestMessage(request, withTraceparent(sentHeaders, generatedTraceparent)), body, bodyBytes: details?.sentBytes };
  }

  #receivedBody(): string | Uint8Array | undefined {
    const bytes = this.#row.details?.bodies?.received;
    if (bytes === undefined || bytes.length === 0) return undefined;
    const text = bodyStart(bytes, headersOfHead(this.#row.head), EXCERPT_SOURCE_BYTES);
    // The cut may have split the last character.
    return text.slice(0, -1).includes('\ufffd') ? bytes : text;
  }
}
