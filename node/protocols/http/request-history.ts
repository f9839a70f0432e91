// Remembers the latest HTTP requests of a session, in case it becomes an example. All clients of the session share one
// ring of records, which are overwritten in place, so an ordinary request allocates nothing for it.

import type { IncomingHttpHeaders } from 'node:http';
import { traceIdOf } from '../../base/error-fields.ts';
import type { ExampleWriter, HistorySource, SessionHistory } from '../../base/trace/session-history.ts';
import type { TraceHeader } from '../../base/trace/trace.ts';
import { EXCERPT_SOURCE_BYTES } from './excerpt.ts';
import type { HttpExchange } from './exchange.ts';
import { bodyBytes } from './request-body.ts';
import { bodyStart } from './response-body.ts';
import { requestMessage, responseHead, responseHeaders, traceFailure } from './trace.ts';
import { TRACEPARENT, withTraceparent } from './trace-context.ts';
import { type ConnectionRoute, sessionAddressOf } from './transport/connection-route.ts';
import type { HttpTransport } from './transport/transport.ts';
import type { HttpRequest, RequestBody, RequestEnd } from './types.ts';

/** Each record takes about 300 bytes in every session, and keeps its headers alive. */
const REQUESTS_MAX = 8;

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

/** Copies the start of a body, so that the rest can be freed. */
export function copyBodyStart(body: RequestBody | Uint8Array): Uint8Array {
  const parts = typeof body === 'string' ? [Buffer.from(body.slice(0, EXCERPT_SOURCE_BYTES))] : [body].flat();
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  return new Uint8Array(Buffer.concat(parts, Math.min(length, EXCERPT_SOURCE_BYTES)));
}

/** What remains of an exchange that has ended. */
export class RequestRecord {
  requestNumber = 0;
  request!: HttpRequest;
  ended: RequestEnd = 'refused';
  status = 0;
  httpVersion: HttpExchange['httpVersion'] = '1.1';
  error: { readonly message: string } | null = null;
  dispatchedMs = Number.NaN;
  sentMs = Number.NaN;
  firstByteMs = Number.NaN;
  endMs = Number.NaN;
  #dequeuedMs = Number.NaN;
  #lookupMs = 0;
  #sentHeaders!: readonly string[];
  #traceparent: string | undefined;
  #lazyHeaders!: () => IncomingHttpHeaders;
  #route: ConnectionRoute | undefined;
  #sentBytes: number | undefined;
  #receivedBytes = 0;
  #bodies: { readonly sent: Uint8Array; readonly received: Uint8Array } | null = null;

  copy(exchange: HttpExchange, keepsBodies: boolean): this {
    const { request, error } = exchange;
    const { body } = request;
    this.request = body === undefined ? request : { ...request, body: undefined };
    this.ended = exchange.ended;
    this.status = exchange.status;
    this.httpVersion = exchange.httpVersion;
    // The stack of an error refers to its socket.
    this.error = error && { message: error.message || String((error as NodeJS.ErrnoException).code) };
    this.dispatchedMs = exchange.dispatchedMs;
    this.sentMs = exchange.sentMs;
    this.firstByteMs = exchange.firstByteMs;
    this.endMs = exchange.endMs;
    this.#dequeuedMs = exchange.dequeuedMs;
    this.#lookupMs = exchange.lookupMs;
    this.#sentHeaders = exchange.sentHeaders;
    this.#traceparent = exchange.generatedTraceparent;
    this.#lazyHeaders = exchange.lazyHeaders;
    this.#route = exchange.route;
    this.#sentBytes = body === undefined ? undefined : bodyBytes(body);
    this.#receivedBytes = exchange.bodyBytes;
    this.#bodies = keepsBodies ? { sent: copyBodyStart(body ?? ''), received: copyBodyStart(exchange.content()) } : null;
    return this;
  }

  get headers(): IncomingHttpHeaders {
    return this.#lazyHeaders();
  }

  /** Returns true if the exchange sent the same request after this one had ended, and with the same outcome. */
  isRepeatedBy({ request, status, ended, dispatchedMs }: HttpExchange): boolean {
    const { path, method, origin } = this.request;
    const isSameRequest = request.path === path && request.method === method && request.origin === origin;
    return isSameRequest && request.body === undefined && status === this.status && ended === this.ended && dispatchedMs >= this.endMs;
  }

  get wasSent(): boolean {
    return !Number.isNaN(this.sentMs);
  }

  get #sentMessage(): ReturnType<typeof requestMessage> {
    return requestMessage(this.request, withTraceparent(this.#sentHeaders, this.#traceparent));
  }

  /** Writes the identifiers and the addresses. No server knows the IDs of a request that was never sent. */
  identify(writer: ExampleWriter): void {
    identifyExchange(writer, this.wasSent ? [...this.#sentMessage.headers, ...responseHeaders(this.headers)] : []);
    if (this.ended !== 'refused') writer.address(sessionAddressOf(this.request.origin, this.#route?.labels[0], this.#route?.local));
  }

  writeEvents(writer: ExampleWriter): void {
    const traceEnd = writer.traceAt(this.endMs);
    if (this.ended === 'refused') return traceFailure(traceEnd, this);
    const sentBody = this.#sentBytes ? this.#bodies?.sent : undefined;
    writer.traceAt(this.dispatchedMs)({ ...this.#sentMessage, body: sentBody, bodyBytes: this.#sentBytes });
    if (this.status !== 0)
      traceEnd({ ...responseHead(this), body: this.#receivedBody(), bodyBytes: this.#receivedBytes, timingsMs: this.#timings() });
    traceFailure(traceEnd, this);
  }

  /** Writes what has happened so far to an exchange that has not ended. */
  static writePending(writer: ExampleWriter, exchange: HttpExchange, nowMs: number): void {
    const record = new RequestRecord().copy(exchange, false);
    record.endMs = nowMs;
    writer.traceAt(record.dispatchedMs)({ ...record.#sentMessage, bodyBytes: record.#sentBytes });
    if (record.status === 0) return;
    const head = responseHead(record);
    const progress = { bodyBytes: record.#receivedBytes, timingsMs: record.#timings() };
    writer.traceAt(nowMs)({ ...head, summary: `${head.summary} (still receiving)`, ...progress });
  }

  #receivedBody(): string | Uint8Array | undefined {
    const bytes = this.#bodies?.received;
    if (bytes === undefined || bytes.length === 0) return undefined;
    const text = bodyStart(bytes, this.headers, EXCERPT_SOURCE_BYTES);
    // The cut may have split the last character.
    return text.slice(0, -1).includes('\ufffd') ? bytes : text;
  }

  /** The phases follow each other, and add up to `total`. */
  #timings(): Record<string, number> {
    const { dispatchedMs, sentMs, firstByteMs, endMs } = this;
    const readyMs = this.#dequeuedMs <= sentMs ? this.#dequeuedMs : dispatchedMs;
    const queued = readyMs - dispatchedMs;
    const tlsStartMs = this.#route?.tlsStartMs ?? sentMs;
    const tls = tlsStartMs >= readyMs ? sentMs - tlsStartMs : 0;
    const beforeTlsMs = sentMs - readyMs - tls;
    const lookup = Math.min(this.#lookupMs, beforeTlsMs);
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
}

const histories = new WeakMap<SessionHistory, RequestHistory>();

export class RequestHistory implements HistorySource {
  readonly keepsBodies: boolean;
  readonly #session: SessionHistory;
  readonly #records: (RequestRecord | undefined)[] = new Array(REQUESTS_MAX);
  #count = 0;
  #latestSlot = REQUESTS_MAX - 1;
  #isLatestRepetition = false;
  /** The number of the request that an example would be about, or the record of a stream. */
  #subject: number | RequestRecord = -1;
  /** They already list the requests in flight, so the start of a request costs nothing here. */
  #transports: readonly HttpTransport[] = [];

  private constructor(session: SessionHistory) {
    this.#session = session;
    this.keepsBodies = session.keepsBodies === true;
    session.addHistory?.(this);
  }

  /** Returns null if the session keeps no history. */
  static of(session: SessionHistory | undefined): RequestHistory | null {
    if (session?.addHistory === undefined) return null;
    const history = histories.get(session) ?? new RequestHistory(session);
    histories.set(session, history);
    return history;
  }

  addTransport(transport: HttpTransport): void {
    if (!this.#transports.includes(transport)) this.#transports = this.#transports.concat(transport);
  }

  /** Returns a function that makes an open stream the subject of what the session reports next. */
  selectorOf(stream: HttpExchange): () => void {
    const record = Object.assign(new RequestRecord().copy(stream, false), { ended: 'answered' });
    return () => this.select(record);
  }

  /**
   * Returns the number of the request. Of consecutive repetitions, only the first and the last stay. Polling thus does not
   * displace what led to it, and a tight loop keeps fewer headers alive for the garbage collector to copy.
   */
  add(exchange: HttpExchange, isBodySecret = false): number {
    const isRepetition = this.#records[this.#latestSlot]?.isRepeatedBy(exchange) === true;
    const slot = isRepetition && this.#isLatestRepetition ? this.#latestSlot : (this.#latestSlot + 1) % REQUESTS_MAX;
    this.#latestSlot = slot;
    this.#isLatestRepetition = isRepetition;
    this.#records[slot] ??= new RequestRecord();
    this.#records[slot].copy(exchange, this.keepsBodies && !isBodySecret);
    this.#records[slot].requestNumber = this.#count;
    this.select(this.#count);
    return this.#count++;
  }

  /** Makes a request the subject of what the session reports next. Parallel requests may have ended since. */
  select(subject: number | RequestRecord = -1): void {
    this.#subject = subject;
    this.#session.addHistory?.(this);
  }

  writeHistory(writer: ExampleWriter): void {
    const records = this.#records.filter((record) => record !== undefined).sort((left, right) => left.requestNumber - right.requestNumber);
    const subject =
      typeof this.#subject === 'number' ? records.find(({ requestNumber }) => requestNumber === this.#subject) : this.#subject;
    writer.omit(2 * (this.#count - records.length));
    if (subject !== undefined) subject.identify(writer);
    else if (this.#count > 0) identifyExchange(writer, []);
    for (const record of records) record.writeEvents(writer);
    for (const { sweeper, clock } of this.#transports) {
      const pending = sweeper.inFlight.filter((exchange) => exchange.belongsTo(this));
      writer.omit(pending.splice(REQUESTS_MAX).length);
      for (const exchange of pending) RequestRecord.writePending(writer, exchange, clock.nowMs());
    }
  }
}
