// One HTTP/1.1 connection to an origin, opened on demand and reopened after it closes. A general client library would
// roughly double the CPU cost of a request. Like a browser, this client retries
// a request that raced with the server closing an idle connection. It does not retry a request that the server may have
// received, because that would execute it twice and hide the failure.

import { networkError } from '../../../base/network-cause.ts';
import type { TlsResumption } from '../../tcp/dial-init.ts';
import type { StreamListener } from '../../tcp/stream.ts';
import {
  chunkedBody,
  isChunked,
  type ResponseFields,
  ResponseParser,
  type ResponseSink,
  requestHead,
  unsendableField,
} from '../codec/http1.ts';
import type { AbortableTransfer, HttpExchange, RequestDispatcher } from '../exchange.ts';
import { bodyBytes } from '../request-body.ts';
import { TRACEPARENT } from '../trace-context.ts';
import type { HttpRequest } from '../types.ts';
import { type HttpPath, HttpSocket, isForwarded } from './sockets.ts';
import { requestChunks, SMALL_BODY_BYTES_MAX, Upload } from './upload.ts';

/** An idle connection is reused up to this age, and up to one second before the server's announced keep-alive timeout. */
const IDLE_MS_MAX = 60_000;
const IDLE_MARGIN_MS = 1_000;
/** Allowance, on top of two round trips, for the server's host to signal that a connection was closed. */
const CLOSE_RACE_MARGIN_MS = 10;
/** How long a busy server may leave a request unread before it closes the connection as idle. */
const UNREAD_MS_MAX = 1_000;
/** Idempotent methods (RFC 9110, 9.2.2). */
const IDEMPOTENT: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE']);
/** An empty line, which servers ignore before a request (RFC 9112, 2.2). */
const PROBE = '\r\n';
const PROTOCOLS = ['http/1.1'];

interface CachedHead {
  readonly method: string;
  readonly path: string;
  readonly fields: readonly string[];
  readonly head: string;
}

/** When the response that freed a connection arrived. */
export interface Arrival {
  readonly atMs: number;
  readonly isExact: boolean;
}

type OnFree = (client: Http1Client, arrival?: Arrival) => void;

export class Http1Client implements RequestDispatcher, AbortableTransfer, ResponseSink, StreamListener {
  readonly #path: HttpPath;
  readonly #nowMs: () => number;
  readonly #onFree: OnFree | undefined;
  readonly #host: string;
  /** Prefix of the request target. A forward proxy needs the absolute form. */
  readonly #prefix: string;
  readonly #parser: ResponseParser = new ResponseParser(this);
  /** It may still be connecting. */
  #socket: HttpSocket | null = null;
  #exchange: HttpExchange | null = null;
  /** The request that has been sent, or will be once the connection is open. */
  #request: HttpRequest | null = null;
  #head = '';
  /** The large body of the current request. */
  #upload: Upload | null = null;
  /** False if the connection must be closed after the current response, whatever that says. */
  #mayReuse = true;
  /** True if the connection has completed a response before. */
  #hasCompletedResponse = false;
  /** True once any bytes have been received for this request. */
  #hasReceived = false;
  #cachedHead: CachedHead | null = null;
  #idleSinceMs = 0;
  #readMs = 0;
  #isReadExact = false;
  #idleMsMax = IDLE_MS_MAX;
  #resumption: TlsResumption = {};

  /** `onFree` is called when the client can take another request. */
  constructor(path: HttpPath, onFree?: OnFree) {
    this.#path = path;
    this.#nowMs = path.sockets.init.clock.nowMs;
    this.#onFree = onFree;
    this.#host = path.origin.slice(path.origin.indexOf('://') + 3);
    this.#prefix = isForwarded(path) ? path.origin : '';
  }

  dispatch(request: HttpRequest, exchange: HttpExchange): void {
    const head = this.#headOf(request);
    if (head === null) {
      exchange.fail(unsendableRequestError(request));
      return this.#onFree?.(this);
    }
    this.#exchange = exchange;
    this.#request = request.body !== undefined && isChunked(request.headers) ? { ...request, body: chunkedBody(request.body) } : request;
    const traceparent = exchange.generatedTraceparent;
    // The field goes before the empty line that ends the head.
    this.#head = traceparent === undefined ? head : `${head.slice(0, -2)}${TRACEPARENT}: ${traceparent}\r\n\r\n`;
    if (this.#socket?.stream.isConnected === false || exchange.waitingSinceMs - this.#idleSinceMs > this.#idleMsMax) this.#closeSocket();
    if (this.#socket !== null) this.#send(this.#socket);
    else this.#connect();
  }

  /** Closes the connection, because the rest of the aborted response could not be distinguished from the next one. */
  abort(): void {
    this.destroy();
  }

  /** True while the client is still connecting for a request that nothing waits for. */
  get isAbandoned(): boolean {
    return this.#exchange?.isAbandoned === true;
  }

  destroy(): void {
    const wasBusy = this.#exchange !== null;
    this.#exchange = null;
    this.#closeSocket();
    if (wasBusy) this.#onFree?.(this);
  }

  /** A constant request passes the same header list each time, so its head is serialized only once. */
  #headOf({ method, path, headers: fields, spellings, body }: HttpRequest): string | null {
    const cached = this.#cachedHead;
    if (body === undefined && cached !== null && cached.fields === fields && cached.path === path && cached.method === method)
      return cached.head;
    const authorization = this.#prefix === '' ? undefined : this.#path.link.proxy?.authorization;
    const head = requestHead({
      method,
      path: this.#prefix + path,
      host: this.#host,
      spellings: spellings ?? this.#path.link.spellings,
      fields: authorization === undefined ? fields : [...fields, 'proxy-authorization', authorization],
      bodyBytes: body === undefined ? null : bodyBytes(body),
      keepAlive: this.#path.keepAlive,
    });
    if (body === undefined && head !== null) this.#cachedHead = { method, path, fields, head };
    return head;
  }

  #send(socket: HttpSocket): void {
    const exchange = this.#exchange;
    const request = this.#request;
    if (exchange === null || request === null) return;
    const head = this.#head;
    const { method, body } = request;
    this.#hasReceived = false;
    this.#mayReuse = socket.isPersistent;
    exchange.sent(this, socket.route);
    // The endpoint had already abandoned the request, which closed this connection.
    if (this.#exchange !== exchange) return;
    this.#parser.expect(method);
    exchange.hasUntimedLink = socket.stream.timing.isImpaired;
    if (body !== undefined && bodyBytes(body) > SMALL_BODY_BYTES_MAX) {
      const chunks = requestChunks(head, body);
      exchange.isLargeUpload = true;
      exchange.written(this.#nowMs());
      this.#upload = new Upload(socket, chunks);
      return;
    }
    socket.write(body === undefined ? head : Buffer.concat(requestChunks(head, body)));
    exchange.written(socket.stream.timing.writtenMs);
  }

  #connect(): void {
    this.#hasCompletedResponse = false;
    this.#hasReceived = false;
    this.#socket = new HttpSocket(this.#path, PROTOCOLS, this.#resumption, this);
    if (this.#exchange !== null) this.#exchange.route = this.#socket.route;
  }

  /** Adopts an established connection that has not been used yet. */
  adoptSocket(socket: HttpSocket): void {
    socket.owner = this;
    this.#socket = socket;
    this.#resumption = socket.resumption;
    this.#idleSinceMs = this.#nowMs();
  }

  onOpen(): void {
    const socket = this.#socket as HttpSocket;
    if (this.#exchange !== null) socket.endWaitOf(this.#exchange);
    this.#send(socket);
  }

  discardableBytes(): number {
    return this.#exchange?.needsBytes === false ? this.#parser.opaqueBytesAhead : 0;
  }

  onBytes(bytes: Buffer, atMs: number): void {
    const { isExact, isImpaired, writeLatenessMs } = (this.#socket as HttpSocket).stream.timing;
    if (isImpaired && this.#exchange !== null) {
      // The link has delayed these bytes, so the worker no longer knows whether it read them late.
      if (!isExact) this.#exchange.hasUntimedLink = true;
      else if (!this.#hasReceived) this.#exchange.excludeLateWrite(writeLatenessMs, atMs);
    }
    this.#hasReceived = true;
    this.#isReadExact = isExact;
    this.#readMs = atMs;
    const problem = this.#parser.feed(bytes);
    if (problem !== null) this.#fail(networkError('HPE_GARBAGE', problem));
  }

  onEnd(error: NodeJS.ErrnoException | null): void {
    const socket = this.#socket as HttpSocket;
    const exchange = this.#exchange;
    if (exchange === null) {
      const { origin, sockets } = this.#path;
      if (this.#hasCompletedResponse) sockets.idleTimeouts.recordIdleClose(origin, this.#nowMs() - this.#idleSinceMs);
      return this.#closeSocket();
    }
    // EPIPE means that the server had closed its side before the reset, which ends a body without a length.
    if (error !== null && !(error.code === 'EPIPE' && this.#hasReceived)) return this.#fail(error);
    this.#mayReuse = false;
    // A body that is delimited by connection close ends at the close, not at its last bytes.
    this.#readMs = this.#nowMs();
    this.#isReadExact = false;
    const problem = this.#parser.finish();
    if (problem === null) return;
    const closeError = networkError('ECONNRESET', problem);
    if (this.#hasCompletedResponse && !this.#hasReceived && !this.#wasIdleClose(exchange, closeError))
      this.#probeAfterClose(socket, exchange, closeError);
    else this.#fail(closeError);
  }

  /**
   * Probes whether the server closed before the request arrived. In that case its host responds with a TCP reset, and
   * this write fails. If the write succeeds, the server received the request before it closed.
   */
  #probeAfterClose(socket: HttpSocket, { sentMs }: HttpExchange, error: Error): void {
    const probe = (): void => {
      if (this.#socket !== socket) return;
      socket.write(PROBE);
      socket.stream.whenDrained(() => this.#fail(error));
    };
    const waitMs = sentMs + this.#closeRaceMsMax - this.#nowMs();
    if (waitMs > 0) setTimeout(probe, waitMs);
    else probe();
  }

  #fail(error: Error & { readonly code?: string }): void {
    const exchange = this.#exchange;
    const wasIdleClose = exchange !== null && this.#wasIdleClose(exchange, error);
    this.#closeSocket();
    if (wasIdleClose) {
      this.#path.sockets.countResent();
      exchange.endWait(Infinity, false);
      return this.#connect();
    }
    this.#exchange = null;
    exchange?.fail(error);
    if (exchange !== null) this.#onFree?.(this);
  }

  /** Returns true if the server closed the connection before it could have received the whole request. */
  #wasIdleClose({ sentMs, request }: HttpExchange, { code, syscall }: NodeJS.ErrnoException): boolean {
    if (!this.#hasCompletedResponse || this.#hasReceived) return false;
    const { origin, sockets } = this.#path;
    const idleMs = sentMs - this.#idleSinceMs;
    if (code === 'EPIPE') {
      sockets.idleTimeouts.recordIdleClose(origin, idleMs);
      return true;
    }
    // A host sends a reset when its server closes a connection with an unread request.
    const isPromptReset = code === 'ECONNRESET' && syscall !== undefined && this.#nowMs() - sentMs <= this.#closeRaceMsMax + UNREAD_MS_MAX;
    if (isPromptReset && request.isResentAfterReset) return true;
    // Other errors are ambiguous. They count as an idle close only if the server's keep-alive timeout was due.
    return (
      IDEMPOTENT.has(request.method) &&
      this.#nowMs() - sentMs <= this.#closeRaceMsMax &&
      sockets.idleTimeouts.mayHaveExpired(origin, idleMs)
    );
  }

  /** The connect time serves as an estimate of the round-trip time. */
  get #closeRaceMsMax(): number {
    return 2 * (this.#socket?.connectMs ?? 0) + CLOSE_RACE_MARGIN_MS;
  }

  onHead(status: number, fields: ResponseFields): void {
    // With the whole margin, a timeout of one second would rule out any reuse.
    this.#idleMsMax = Math.min(IDLE_MS_MAX, Math.max(fields.idleMsMax - IDLE_MARGIN_MS, fields.idleMsMax / 2));
    // A server that has rejected a body may never read the rest, so the client stops sending it (RFC 9112, 9.5).
    if (status >= 300 && this.#upload?.isComplete === false) this.#mayReuse = false;
    const exchange = this.#exchange;
    exchange?.begin(status, fields.text, this.#readMs, fields.setsCookie);
    if (fields.contentCoding !== undefined) exchange?.expectCompressed(fields.contentCoding, fields.hasLength);
  }

  /** The bytes are in the shared read buffer, so the exchange copies what it keeps. */
  onData(bytes: Buffer): void {
    this.#exchange?.take(bytes, this.#readMs);
  }

  onComplete(isReusable: boolean): void {
    const exchange = this.#exchange;
    this.#exchange = null;
    this.#hasCompletedResponse = true;
    if (!isReusable || !this.#mayReuse || !this.#socket?.stream.isWritable) this.#closeSocket();
    this.#upload?.flush();
    this.#upload = null;
    this.#idleSinceMs = this.#readMs;
    exchange?.end(this.#readMs, this.#isReadExact);
    this.#onFree?.(this, { atMs: this.#readMs, isExact: this.#isReadExact });
  }

  #closeSocket(): void {
    const socket = this.#socket;
    this.#socket = null;
    this.#upload = null;
    this.#parser.dropRestOfChunk();
    socket?.destroy();
  }
}

export function unsendableRequestError({ method, path, headers }: HttpRequest): Error {
  const field = unsendableField(headers);
  const invalidPart = field === undefined ? 'its path' : `its header ${field}`;
  return networkError(
    'UND_ERR_INVALID_ARG',
    `${method} ${path} cannot be sent: ${invalidPart} contains a line break or another control character`,
  );
}
