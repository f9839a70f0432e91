// One HTTP request and its response. The connection reports its progress to the exchange, which is reused for the
// endpoint's next request so that a request allocates no closures. An exchange ends exactly once (answered, failed,
// timed out or interrupted) and records the time of each phase. One sweeper checks the deadlines of a whole group, so
// there is no timer per request.

import type { IncomingHttpHeaders } from 'node:http';
import { type Clock, indirectDelayMs, STALL_EXTENSION_MS_MAX } from '../../base/clock.ts';
import { CONNECTION_CUT, networkError } from '../../base/network-cause.ts';
import { isStatusIn } from '../../plan/option-schemas.ts';
import { fieldsOf } from './codec/http1.ts';
import { EXCERPT_SOURCE_BYTES } from './excerpt.ts';
import { IN_FLIGHT_MS } from './recent-max-latency.ts';
import { redirectedRequest } from './redirect.ts';
import { RequestTiming, type TimingOptions } from './request-timing.ts';
import { BODY_TOO_LARGE, type BodyText, bodyText } from './response-body.ts';
import type { ConnectionRoute } from './transport/connection-route.ts';
import { TruncationCheck } from './truncation-check.ts';
import type { BodyMemoryBudget, HttpRequest, HttpResponse, HttpSendOptions, RequestEnd } from './types.ts';

/** Maximum body bytes kept. The rest of a longer body is only counted. */
const BODY_BYTES_MAX = 16 * 1024 * 1024;
/** A larger body may fill the buffers of a new connection, so that its transfer waits for the generator. */
const BUFFERED_BYTES_MAX = 48 * 1024;

/** Sends requests: a single connection or a pool. */
export interface RequestDispatcher {
  dispatch(request: HttpRequest, exchange: HttpExchange): unknown;
}

export interface ExchangeOptions extends TimingOptions {
  readonly deadlineMs: number;
  readonly body: HttpSendOptions['body'];
  readonly expect?: HttpSendOptions['expect'];
  readonly memory: BodyMemoryBudget | null;
  readonly reader?: BodyReader | null;
  /** Whether a redirect would be followed, so that its body is not for the reader. */
  readonly followsRedirects?: boolean;
}

/** Reads the body of a final response with an expected status while it arrives, and decides when its exchange ends. */
export interface BodyReader {
  open(exchange: ReadExchange): void;
  /** `bytes` are valid only during the call. */
  write(bytes: Buffer, atMs: number): void;
  /** The body is complete, or its connection has failed. */
  end(error: Error | null, atMs: number): void;
  /** Called by the sweeper. It replaces the timeout of the request. */
  review(nowMs: number): void;
  /** The exchange has ended. */
  close(exchange: ReadExchange): void;
}

export type ReadExchange = HttpResponse &
  Pick<HttpExchange, 'httpVersion' | 'isLeaving' | 'finish' | 'lateReadMs' | 'excusedMs' | 'indirectDelayMs'>;

/** Notified once when the exchange ends. */
export interface ExchangeOwner {
  /** The history that records the owner's requests. */
  readonly history?: object | null;
  onExchangeEnd(exchange: HttpExchange): void;
  /** Whether the pending response is a stream without an end of its own that is still sending. */
  isStreaming?(nowMs: number): boolean;
  pendingLookupError?(origin: string): Error | null;
  receivedSecrets?(): string[];
}

export interface AbortableTransfer {
  abort(error: Error): void;
}

/** The text of an HTTP/1 head, which is only one object for the garbage collector, or a function that returns the headers. */
export type ResponseHead = string | (() => IncomingHttpHeaders);

export const headersOfHead = (head: ResponseHead): IncomingHttpHeaders => (typeof head === 'string' ? fieldsOf(head) : head());

/** Enough to tell a file format by its first bytes. */
const SIGNATURE_BYTES = 16;
const NO_TEXT: BodyText = { text: '', problem: null };
const noFields = (): IncomingHttpHeaders => ({});
const noRequest: HttpRequest = { origin: '', path: '', method: '', headers: [], body: undefined };

/** A class, so that thousands of endpoints share its methods. */
export class HttpExchange extends RequestTiming implements HttpResponse {
  ended: RequestEnd = 'refused';
  request = noRequest;
  /** The headers of the request, with cookies. */
  sentHeaders = noRequest.headers;
  route: ConnectionRoute | undefined;
  requestNumber = 0;
  redirects = 0;
  traceparent: string | undefined;
  /** The same, unless the user set it. The connection adds it, so that the cached encoding of the other headers stays valid. */
  generatedTraceparent: string | undefined;
  status = 0;
  head: ResponseHead = noFields;
  setsCookie = false;
  httpVersion: '1.1' | '2' = '1.1';
  error: Error | null = null;
  bodyBytes = 0;
  /** Set if the generator writes the request in several turns. */
  isLargeUpload = false;
  /** Set while it is unknown how late an impaired link, which this process runs, has passed the bytes on. */
  hasUntimedLink = false;
  /** Checked by the sweeper, which adds the generator's delay. When it passes, the exchange times out, even if the endpoint is leaving. */
  deadlineMs = Number.POSITIVE_INFINITY;
  /** Checked by the sweeper. The exchange times out if the response has not started by then. */
  firstByteDeadlineMs = Number.POSITIVE_INFINITY;
  /** Checked by the sweeper. When it passes, the exchange is interrupted. It is finite once the endpoint is leaving. */
  leaveByMs = Number.POSITIVE_INFINITY;
  /** Null unless the body is being read as a stream, or was. */
  reader: BodyReader | null = null;
  /** True after a timeout or interruption. The connection may still report events, so they are ignored and the exchange is not reused. */
  isAbandoned = false;
  /** Position in the sweeper's list, or -1. */
  sweeperIndex = -1;

  readonly #owner: ExchangeOwner;
  #transfer: AbortableTransfer | null = null;
  #chunks: Buffer[] = [];
  /** The decoded body, cached on first use. */
  #text: BodyText | null = null;
  /** The options of a request whose response may become a stream. */
  #streamOptions: ExchangeOptions | null = null;
  #body: HttpSendOptions['body'] = 'count';
  #expect: HttpSendOptions['expect'];
  #memory: BodyMemoryBudget | null = null;
  /** Bytes of the shared memory budget that the chunks use. */
  #bytesKept = 0;
  #isOpen = false;
  #truncationCheck: TruncationCheck | null = null;
  /** The body's progress as the sweeper last saw it, so that receiving bytes needs no clock reading. */
  #progressBytes = 0;
  #progressMs = Number.NaN;
  #pauseMsMax = 0;

  constructor(clock: Clock, owner: ExchangeOwner) {
    super(clock);
    this.#owner = owner;
  }

  /**
   * `headers` are the final headers, including cookies. Reading the clock costs one percent of a request, so
   * simultaneous events share one reading.
   */
  start(dispatcher: RequestDispatcher, request: HttpRequest, headers: readonly string[], options: ExchangeOptions): void {
    this.#reset(request, options);
    this.sentHeaders = headers;
    try {
      const isUnchanged = headers === request.headers && request.encodedBody === undefined;
      dispatcher.dispatch(isUnchanged ? request : { ...request, headers, body: request.encodedBody ?? request.body }, this);
    } catch (error) {
      this.error = error as Error;
      this.#end('failed', options.nowMs);
    }
  }

  /** Ends the exchange without sending, because the target is not allowed. */
  refuse(request: HttpRequest, options: ExchangeOptions): void {
    this.#reset(request, options);
    this.#end('refused', options.nowMs);
  }

  #reset(request: HttpRequest, options: ExchangeOptions): void {
    const { deadlineMs, redirects, body, expect, memory } = options;
    this.#isOpen = true;
    this.reader = null;
    this.#streamOptions = options.reader ? options : null;
    this.releaseBody();
    this.#memory = memory;
    this.request = request;
    this.redirects = redirects;
    this.route = undefined;
    this.status = 0;
    this.httpVersion = '1.1';
    this.error = null;
    this.bodyBytes = 0;
    this.#progressBytes = 0;
    this.#progressMs = Number.NaN;
    this.#pauseMsMax = 0;
    this.isLargeUpload = false;
    this.hasUntimedLink = false;
    this.restart(options);
    this.deadlineMs = deadlineMs;
    this.#body = body;
    this.#expect = expect;
    this.#transfer = null;
    this.head = noFields;
    this.setsCookie = false;
  }

  /** Response headers, parsed on first use. */
  get headers(): IncomingHttpHeaders {
    return headersOfHead(this.head);
  }

  get lazyHeaders(): () => IncomingHttpHeaders {
    const { head } = this;
    return () => headersOfHead(head);
  }

  get serviceMs(): number {
    return (this.reader === null ? this.endMs : this.firstByteMs) - this.sentMs;
  }

  receivedSecrets(): string[] {
    return this.#owner.receivedSecrets?.() ?? [];
  }

  text(): string {
    return this.#decodeBody().text;
  }

  content(): Buffer {
    return this.#chunks.length === 1 ? (this.#chunks[0] as Buffer) : Buffer.concat(this.#chunks);
  }

  get bodyProblem(): string | null {
    if (this.#body === 'text' && this.reader === null && this.bodyBytes > BODY_BYTES_MAX) return BODY_TOO_LARGE;
    return this.#decodeBody().problem;
  }

  #decodeBody(): BodyText {
    if (this.#chunks.length === 0) return NO_TEXT;
    this.#text ??= bodyText(this.content(), this.headers);
    return this.#text;
  }

  /** Releases the body, because an endpoint's think time can last minutes. */
  releaseBody(): void {
    if (this.#memory !== null) this.#memory.bytes -= this.#bytesKept;
    this.#bytesKept = 0;
    if (this.#chunks.length > 0) this.#chunks = [];
    this.#text = null;
  }

  /** Called by the sweeper. */
  noteProgress(nowMs: number): void {
    this.reader?.review(nowMs);
    if (this.bodyBytes === this.#progressBytes) return;
    this.#pauseMsMax = Math.max(this.#pauseMsMax, nowMs - (this.#progressBytes === 0 ? this.firstByteMs : this.#progressMs));
    this.#progressBytes = this.bodyBytes;
    this.#progressMs = nowMs;
  }

  isArriving(nowMs: number, pauseMs: number): boolean {
    return nowMs - this.#progressMs <= Math.max(pauseMs, 2 * this.#pauseMsMax);
  }

  /** Whether the request was written to a connection. */
  get wasSent(): boolean {
    return !Number.isNaN(this.sentMs);
  }

  belongsTo(history: object): boolean {
    return this.#owner.history === history;
  }

  get isLeaving(): boolean {
    return this.leaveByMs !== Number.POSITIVE_INFINITY;
  }

  hasTimedOut(nowMs: number): boolean {
    const deadlineMs = this.status === 0 ? Math.min(this.deadlineMs, this.firstByteDeadlineMs) : this.deadlineMs;
    const overdueMs = nowMs - this.hopDelayMs - deadlineMs;
    return overdueMs >= 0 && overdueMs >= this.excusedMs(nowMs);
  }

  /** Returns how much of the time since the scheduled start may have been the generator's, and so cannot cause a timeout. */
  excusedMs(nowMs: number): number {
    return this.uncertainBacklogMs + this.uncertaintyMs + Math.min(STALL_EXTENSION_MS_MAX, this.#uncertaintyAt(nowMs, true));
  }

  indirectDelayMs(sinceMs: number, atMs: number): number {
    return indirectDelayMs(this.clock, sinceMs, atMs);
  }

  /** Whether the exchange makes no progress while the generator is stalled. */
  #waitsForGenerator(): boolean {
    const isLargeResponse = this.bodyBytes > BUFFERED_BYTES_MAX && this.reader === null;
    return !this.wasSent || this.isLargeUpload || this.hasUntimedLink || isLargeResponse;
  }

  #uncertaintyAt(atMs: number, isExact: boolean): number {
    const indirectMs = this.indirectDelayMs(this.waitingSinceMs - this.blockedMs, atMs);
    if (this.#waitsForGenerator()) return Math.max(indirectMs, this.stalledWhileWaitingMs(atMs));
    return isExact ? indirectMs : Math.max(indirectMs, this.lateReadMs(atMs));
  }

  /**
   * Ends the exchange from the client side: as timed out if it has reached its timeout, and otherwise as interrupted. It
   * cannot be reused, so the endpoint creates a new one.
   */
  abandon(): void {
    if (!this.#isOpen) return;
    const nowMs = this.clock.nowMs();
    // An endless stream has done its work once it has outlasted the session.
    const hasOutlastedSession = this.isLeaving && this.#owner.isStreaming?.(nowMs) === true;
    const ended = this.hasTimedOut(nowMs) && !hasOutlastedSession ? 'timeout' : 'interrupted';
    const isStuck = !this.wasSent && (ended === 'timeout' || nowMs - this.dispatchedMs > IN_FLIGHT_MS);
    const lookupError = isStuck ? this.#owner.pendingLookupError?.(this.request.origin) : null;
    if (lookupError) return this.finish('failed', lookupError, nowMs);
    this.isAbandoned = true;
    const transfer = this.#transfer;
    this.#end(ended, nowMs);
    transfer?.abort(new Error(ended));
  }

  /** Injects the fault `cut`: the exchange fails as if its connection had broken. */
  injectCut(): void {
    if (this.#isOpen) this.#abort('QUILT_CUT', CONNECTION_CUT.example);
  }

  /** Records that the request is being sent. `transfer` can abort it. The connection then calls `written`. */
  sent(transfer: AbortableTransfer, route?: ConnectionRoute): void {
    if (!this.#isOpen) return transfer.abort(new Error('aborted before it was sent'));
    this.#transfer = transfer;
    this.route = route;
    this.sentMs = this.waitingSinceMs;
  }

  /** An impaired link has passed the request on later than it should have. The response began to arrive at `atMs`. */
  excludeLateWrite(latenessMs: number, atMs: number): void {
    const writtenMs = this.sentMs + latenessMs;
    this.hasUntimedLink = this.isLargeUpload || writtenMs >= atMs;
    if (!this.hasUntimedLink) this.written(writtenMs);
  }

  begin(status: number, head: ResponseHead, atMs = this.clock.nowMs(), setsCookie = 'set-cookie' in headersOfHead(head)): void {
    if (this.isAbandoned) return;
    this.status = status;
    this.head = head;
    this.setsCookie = setsCookie;
    this.firstByteMs = this.plausibleMs(atMs);
    this.phaseUncertaintyMs += this.lateReadMs(this.firstByteMs);
    const isExpected = this.#expect === undefined ? status < 400 : isStatusIn(status, this.#expect);
    if (this.#body !== 'text' && !isExpected) this.#body = 'beginning';
    const options = this.#streamOptions;
    if (options === null || !isExpected || (options.followsRedirects && redirectedRequest(this.request, this) !== undefined)) return;
    this.deadlineMs = Number.POSITIVE_INFINITY;
    this.reader = options.reader ?? null;
    this.reader?.open(this);
  }

  /** Call after `begin` if the response has a Content-Encoding. A stream checks its own body, and a range is cut off on purpose. */
  expectCompressed(coding: string, hasLength: boolean): void {
    if (this.reader === null && this.status < 300 && this.status !== 206)
      this.#truncationCheck = TruncationCheck.of(coding, hasLength, this.firstByteMs);
  }

  take(bytes: Buffer, atMs = this.clock.nowMs()): void {
    if (this.isAbandoned) return;
    this.bodyBytes += bytes.length;
    if (this.reader !== null) return this.reader.write(bytes, this.plausibleMs(atMs));
    const hasBecomeLarge = this.bodyBytes > BUFFERED_BYTES_MAX && this.bodyBytes - bytes.length <= BUFFERED_BYTES_MAX;
    if (hasBecomeLarge && !this.isLargeUpload && !this.hasUntimedLink) this.forgetEarlierStalls();
    this.#truncationCheck?.write(bytes);
    const remainingBytes = this.#keptBytesMax() - (this.bodyBytes - bytes.length);
    // Copy the bytes, because the connection owns the buffer.
    if (remainingBytes <= 0) return;
    const keptBytes = Math.min(remainingBytes, bytes.length);
    if (this.#memory !== null && !this.#reserveMemory(this.#memory, keptBytes)) return;
    const chunk = Buffer.allocUnsafe(keptBytes);
    bytes.copy(chunk);
    // The first push would reserve room for 17 chunks.
    if (this.#chunks.length === 0) this.#chunks = [chunk];
    else this.#chunks.push(chunk);
  }

  /** False if the rest of the body is only counted. */
  get needsBytes(): boolean {
    return this.reader !== null || this.#truncationCheck !== null || this.bodyBytes < this.#keptBytesMax();
  }

  /** A method, because V8 calls its runtime for each use of a private getter. */
  #keptBytesMax(): number {
    if (this.#body === 'count') return 0;
    return this.#body === 'signature' ? SIGNATURE_BYTES : this.#body === 'text' ? BODY_BYTES_MAX : EXCERPT_SOURCE_BYTES;
  }

  #reserveMemory(memory: BodyMemoryBudget, bytes: number): boolean {
    const { bytesMax, bodyBytesMax } = memory;
    if (this.#bytesKept + bytes > bodyBytesMax)
      return this.#abort('QUILT_TOO_LARGE', `a body exceeds the generator's limit of ${bodyBytesMax >> 20} MiB`);
    if (memory.bytes + bytes > bytesMax)
      return this.#abort('QUILT_MEMORY', `concurrent downloads already use the limit of ${bytesMax >> 20} MiB for response bodies`);
    memory.bytes += bytes;
    this.#bytesKept += bytes;
    return true;
  }

  /** Fails the exchange and aborts the transfer. The error code determines which side is at fault. */
  #abort(code: string, message: string): false {
    this.finish('failed', networkError(code, message));
    this.releaseBody();
    return false;
  }

  /** Ends the exchange with this outcome, and aborts the transfer if the body is still arriving. */
  finish(ended: 'answered' | 'failed', error: Error | null, atMs = this.clock.nowMs()): void {
    if (!this.#isOpen) return;
    const transfer = this.#transfer;
    this.isAbandoned = true;
    this.error = error;
    this.#end(ended, atMs);
    transfer?.abort(error ?? new Error('the rest of the body is not needed'));
  }

  /** `isExact`: the last byte of the response arrived at this time, and not before. */
  end(arrivedMs = this.clock.nowMs(), isExact = false): void {
    if (this.isAbandoned) return;
    const atMs = this.plausibleMs(arrivedMs);
    if (this.reader !== null) return this.#endStream(this.reader, null, atMs);
    // A response can arrive after its timeout but before the next sweep.
    const uncertaintyMs = this.#uncertaintyAt(atMs, isExact);
    const certainMs = this.blockedMs + atMs - this.waitingSinceMs - this.uncertaintyMs - uncertaintyMs;
    if (certainMs > this.deadlineMs - this.dueMs) return this.#end('timeout', atMs, uncertaintyMs);
    if (this.#truncationCheck !== null) this.error = this.#truncationCheck.end(atMs);
    this.#end(this.error === null ? 'answered' : 'failed', atMs, uncertaintyMs);
  }

  fail(error: Error): void {
    if (this.isAbandoned) return;
    if (this.reader !== null) return this.#endStream(this.reader, error, this.clock.nowMs());
    this.error = error;
    this.#end('failed', this.clock.nowMs());
  }

  /** The connection is free for another request, although the reader may still be decompressing. */
  #endStream(reader: BodyReader, error: Error | null, atMs: number): void {
    this.#transfer = null;
    reader.end(error, atMs);
  }

  #end(ended: RequestEnd, atMs: number, uncertaintyMs = this.#uncertaintyAt(atMs, false)): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#transfer = null;
    this.#truncationCheck = null;
    this.ended = ended;
    this.endMs = atMs;
    this.uncertaintyMs += uncertaintyMs;
    this.reader?.close(this);
    this.#owner.onExchangeEnd(this);
  }
}
