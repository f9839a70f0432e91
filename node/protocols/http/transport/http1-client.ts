// One HTTP/1.1 connection to an origin, opened on demand and reopened after it closes. A general client library would
// roughly double the CPU cost of a request (measured by tools/bench/web/http-rate.ts). Like a browser, this client retries
// a request that raced with the server closing an idle connection. It does not retry a request that the server may have
// received, because that would execute it twice and hide the failure.

import { connect, type Socket } from 'node:net';
import type { ImpairedLink } from '../../../api/impaired-link.ts';
import { connectByName } from '../../dns/connect-by-name.ts';
import type { DirectSocket, DirectSocketListener } from '../../tcp/direct-socket.ts';
import { connectImpaired } from '../../tcp/impaired-socket.ts';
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
import { SocketReader } from '../socket-reader.ts';
import { TRACEPARENT } from '../trace-context.ts';
import type { HttpRequest } from '../types.ts';
import { ConnectionRoute } from './connection-route.ts';
import type { ForwardProxy } from './connection-settings.ts';
import { lookupWaitMs } from './dial.ts';
import { type ReadThrottle, THROTTLED_READ_BYTES } from './read-throttle.ts';
import type { HttpSockets } from './sockets.ts';
import { SMALL_BODY_BYTES_MAX, Upload, type UploadListener } from './upload.ts';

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

export interface Http1ClientInit {
  readonly origin: string;
  readonly sockets: HttpSockets;
  readonly nowMs: () => number;
  /** If false, each request uses a new connection. */
  readonly keepAlive: boolean;
  readonly throttle: ReadThrottle | null;
  readonly tcpLink?: ImpairedLink | undefined;
  /** Called when the client can take another request. */
  readonly onFree?: (client: Http1Client) => void;
}

export class HttpClientError extends Error {
  readonly code: string;
  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

interface CachedHead {
  readonly method: string;
  readonly path: string;
  readonly fields: readonly string[];
  readonly head: string;
}

export class Http1Client implements RequestDispatcher, AbortableTransfer, ResponseSink, DirectSocketListener, UploadListener {
  readonly #init: Http1ClientInit;
  readonly #host: string;
  /** Prefix of the request target. A forward proxy needs the absolute form. */
  readonly #prefix: string;
  readonly #parser: ResponseParser = new ResponseParser(this);
  #socket: Socket | null = null;
  #route: ConnectionRoute | undefined;
  /** If set, it reads the socket instead of Node, until it hands it back. */
  #direct: DirectSocket | null = null;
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
  #idleMsMax = IDLE_MS_MAX;
  /** Connect time, used as an estimate of the round-trip time. */
  #connectMs = 0;
  /** TLS session, for resumption. */
  #tlsSession: Buffer | undefined;

  constructor(init: Http1ClientInit) {
    this.#init = init;
    this.#host = init.origin.slice(init.origin.indexOf('://') + 3);
    this.#prefix = this.#proxy === null ? '' : init.origin;
  }

  /** The proxy that forwards plain HTTP requests. HTTPS targets, and all targets behind a TLS proxy, use a tunnel instead. */
  get #proxy(): ForwardProxy | null {
    const { proxy } = this.#init.sockets.link;
    return proxy?.isSecure === false && this.#init.origin.startsWith('http:') ? proxy : null;
  }

  dispatch(request: HttpRequest, exchange: HttpExchange): void {
    const head = this.#headOf(request);
    if (head === null) {
      exchange.fail(unsendableRequestError(request));
      return this.#init.onFree?.(this);
    }
    this.#exchange = exchange;
    this.#request = request.body !== undefined && isChunked(request.headers) ? { ...request, body: chunkedBody(request.body) } : request;
    const traceparent = exchange.generatedTraceparent;
    // The field goes before the empty line that ends the head.
    this.#head = traceparent === undefined ? head : `${head.slice(0, -2)}${TRACEPARENT}: ${traceparent}\r\n\r\n`;
    const isStale = this.#socket !== null && this.#init.nowMs() - this.#idleSinceMs > this.#idleMsMax;
    if (isStale) this.#closeSocket();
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
    if (wasBusy) this.#init.onFree?.(this);
  }

  /** A constant request passes the same header list each time, so its head is serialized only once. */
  #headOf({ method, path, headers: fields, body }: HttpRequest): string | null {
    const cached = this.#cachedHead;
    if (body === undefined && cached !== null && cached.fields === fields && cached.path === path && cached.method === method)
      return cached.head;
    const authorization = this.#proxy?.authorization;
    const head = requestHead({
      method,
      path: this.#prefix + path,
      host: this.#host,
      fields: authorization === undefined ? fields : [...fields, 'proxy-authorization', authorization],
      bodyBytes: body === undefined ? null : bodyBytes(body),
      keepAlive: this.#init.keepAlive,
    });
    if (body === undefined && head !== null) this.#cachedHead = { method, path, fields, head };
    return head;
  }

  #send(socket: Socket): void {
    const exchange = this.#exchange;
    const request = this.#request;
    if (exchange === null || request === null) return;
    const head = this.#head;
    const { method, body } = request;
    this.#hasReceived = false;
    this.#mayReuse = this.#init.keepAlive;
    if (!this.#hasCompletedResponse) exchange.excludeLookup(lookupWaitMs(this.#init.sockets, this.#init.origin, exchange.dispatchedMs));
    exchange.sent(this, this.#route);
    // The endpoint had already abandoned the request, which closed this connection.
    if (this.#exchange !== exchange) return;
    this.#parser.expect(method);
    if (body === undefined && this.#direct !== null) this.#direct.write(head);
    else if (body === undefined) socket.write(head, 'latin1');
    else if (bodyBytes(body) > SMALL_BODY_BYTES_MAX) {
      this.#upload = new Upload(socket, body, this);
      this.#upload.start(head);
    } else {
      socket.cork();
      socket.write(head, 'latin1');
      if (typeof body === 'string' || Buffer.isBuffer(body)) socket.write(body);
      else for (const chunk of body) socket.write(chunk);
      socket.uncork();
    }
    this.#direct?.handBackIfQueued();
  }

  onUploadWrite(): void {
    this.#direct?.handBackIfQueued();
  }

  onUploadFailed(socket: Socket, unread: Buffer, code: string | undefined): void {
    this.#init.sockets.countReceived(unread.length);
    if (this.#socket !== socket) return;
    this.#mayReuse = false;
    if (unread.length > 0) this.onBytes(unread);
    // EPIPE means that the server had closed its side before the reset, which ends a body without a length.
    if (code === 'EPIPE' && this.#hasReceived) this.onPeerEnd(socket);
  }

  #connect(): void {
    this.#hasCompletedResponse = false;
    const { origin, sockets } = this.#init;
    const route = new ConnectionRoute(origin, sockets.link);
    if (this.#exchange !== null) this.#exchange.route = route;
    if (origin.startsWith('https:') || sockets.link.proxy?.isSecure === true) this.#dial(route);
    else this.#connectTcp(this.#proxy ?? addressOf(origin), route);
  }

  #connectTcp({ hostname: host, port }: Pick<ForwardProxy, 'hostname' | 'port'>, route: ConnectionRoute): void {
    const startedMs = this.#init.nowMs();
    const reader = this.#createReader();
    const { tcpLink, throttle, sockets } = this.#init;
    const socket = tcpLink
      ? connectImpaired(tcpLink, { host, port })
      : connectByName(sockets.resolver, { host, port }, (to) => connect({ ...to, noDelay: true, onread: reader.options() }), route);
    this.#listen(socket, reader);
    this.#attach(socket);
    socket.once('connect', () => {
      this.#connectMs = this.#elapsedSince(startedMs);
      if (this.#socket !== socket) return sockets.adopt(socket, this.#connectMs);
      this.#route = route;
      route.onConnected(socket, this.#init.keepAlive);
      if (!tcpLink && throttle === null) this.#direct = sockets.poller?.takeOver(socket, this) ?? null;
      sockets.adopt(socket, this.#connectMs, this.#direct ?? socket);
      this.#send(socket);
    });
  }

  /** The time that a connection attempt has taken, without its name lookup. */
  #elapsedSince(startedMs: number): number {
    const { sockets, origin, nowMs } = this.#init;
    return nowMs() - startedMs - lookupWaitMs(sockets, origin, startedMs);
  }

  #dial(route: ConnectionRoute): void {
    const exchange = this.#exchange;
    const startedMs = this.#init.nowMs();
    const reader = this.#createReader();
    const { origin, tcpLink } = this.#init;
    const target = { origin, protocols: ['http/1.1'], session: this.#tlsSession, reader, tcpLink, route };
    this.#init.sockets.dial(target, (error, socket) => {
      // The request was abandoned in the meantime, and another connection may already be opening.
      if (this.#exchange !== exchange || this.#socket !== null) return void socket?.destroy();
      if (error !== null || socket === null) return this.#fail(error ?? new HttpClientError('ECONNRESET', 'no connection'));
      this.#connectMs = this.#elapsedSince(startedMs);
      this.adoptSocket(socket, reader, route);
      this.#send(socket);
    });
  }

  /** Adopts an established connection that has not been used yet. */
  adoptSocket(socket: Socket, reader: SocketReader, route: ConnectionRoute): void {
    this.#attach(socket);
    this.#route = route;
    route.onConnected(socket, this.#init.keepAlive);
    this.#hasCompletedResponse = false;
    this.#idleSinceMs = this.#init.nowMs();
    socket.on('session', (session: Buffer) => {
      this.#tlsSession = session;
    });
    this.#listen(socket, reader);
  }

  /** A throttled link uses smaller reads, so that data does not arrive in bursts. */
  #createReader(): SocketReader {
    return new SocketReader(this.#init.throttle === null ? undefined : THROTTLED_READ_BYTES);
  }

  #listen(socket: Socket, reader: SocketReader): void {
    reader.listen(socket, (bytes) => {
      if (this.#socket === socket) this.onBytes(bytes);
      this.#init.throttle?.consume(socket, bytes.length);
    });
  }

  #attach(socket: Socket): void {
    this.#socket = socket;
    // Keep the socket writable after the server's FIN, so that it can be probed.
    socket.allowHalfOpen = true;
    socket.on('error', (error) => this.#onSocketLost(socket, error));
    const onClosed = (): void => this.onPeerEnd(socket);
    socket.on('end', onClosed).on('close', onClosed);
  }

  discardableBytes(): number {
    return this.#exchange?.needsBytes === false ? this.#parser.opaqueBytesAhead : 0;
  }

  onBytes(bytes: Buffer): void {
    this.#hasReceived = true;
    this.#readMs = this.#init.nowMs();
    const problem = this.#parser.feed(bytes);
    if (problem !== null) this.#fail(new HttpClientError('HPE_GARBAGE', problem));
  }

  onPeerEnd(socket: Socket): void {
    if (this.#socket !== socket) return;
    const exchange = this.#exchange;
    const problem = exchange === null ? null : this.#parser.finish();
    if (exchange === null || problem === null) return this.#onSocketLost(socket, null);
    const error = new HttpClientError('ECONNRESET', problem);
    if (this.#hasCompletedResponse && !this.#hasReceived && !this.#wasIdleClose(exchange, error))
      this.#probeAfterClose(socket, exchange, error);
    else this.#fail(error);
  }

  /**
   * Probes whether the server closed before the request arrived. In that case its host responds with a TCP reset, and
   * this write fails. If the write succeeds, the server received the request before it closed.
   */
  #probeAfterClose(socket: Socket, { sentMs }: HttpExchange, error: HttpClientError): void {
    const probe = (): void => {
      if (this.#socket === socket) socket.write(PROBE, (reset) => this.#onSocketLost(socket, reset ?? error));
    };
    const waitMs = sentMs + this.#closeRaceMsMax - this.#init.nowMs();
    if (waitMs > 0) setTimeout(probe, waitMs);
    else probe();
  }

  #onSocketLost(socket: Socket, error: Error | null): void {
    if (this.#socket !== socket) return;
    const { origin, sockets, nowMs } = this.#init;
    if (this.#exchange === null && this.#hasCompletedResponse) sockets.idleTimeouts.recordIdleClose(origin, nowMs() - this.#idleSinceMs);
    if (error !== null) this.#fail(error);
    else this.#closeSocket();
  }

  #fail(error: Error & { readonly code?: string }): void {
    const exchange = this.#exchange;
    const wasIdleClose = exchange !== null && this.#wasIdleClose(exchange, error);
    this.#closeSocket();
    if (wasIdleClose) {
      this.#init.sockets.countResent();
      return this.#connect();
    }
    this.#exchange = null;
    exchange?.fail(error);
    if (exchange !== null) this.#init.onFree?.(this);
  }

  /** Returns true if the server closed the connection before it could have received the whole request. */
  #wasIdleClose({ sentMs, request }: HttpExchange, { code, syscall }: NodeJS.ErrnoException): boolean {
    if (!this.#hasCompletedResponse || this.#hasReceived) return false;
    const { origin, sockets, nowMs } = this.#init;
    const idleMs = sentMs - this.#idleSinceMs;
    if (code === 'EPIPE') {
      sockets.idleTimeouts.recordIdleClose(origin, idleMs);
      return true;
    }
    // A host sends a reset when its server closes a connection with an unread request.
    const isPromptReset = code === 'ECONNRESET' && syscall !== undefined && nowMs() - sentMs <= this.#closeRaceMsMax + UNREAD_MS_MAX;
    if (isPromptReset && request.isResentAfterReset) return true;
    // Other errors are ambiguous. They count as an idle close only if the server's keep-alive timeout was due.
    return (
      IDEMPOTENT.has(request.method) && nowMs() - sentMs <= this.#closeRaceMsMax && sockets.idleTimeouts.mayHaveExpired(origin, idleMs)
    );
  }

  get #closeRaceMsMax(): number {
    return 2 * this.#connectMs + CLOSE_RACE_MARGIN_MS;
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
    this.#exchange?.take(bytes);
  }

  onEnd(isReusable: boolean): void {
    const exchange = this.#exchange;
    this.#exchange = null;
    this.#hasCompletedResponse = true;
    if (!isReusable || !this.#mayReuse) this.#closeSocket();
    else if (this.#upload !== null) {
      this.#upload.flush();
      this.#upload = null;
      this.onUploadWrite();
    }
    this.#idleSinceMs = this.#readMs;
    // A body that is delimited by connection close ends at the close, not at its last bytes.
    exchange?.end(isReusable ? this.#readMs : this.#init.nowMs());
    this.#init.onFree?.(this);
  }

  #closeSocket(): void {
    const socket = this.#socket;
    this.#socket = null;
    this.#direct = null;
    this.#upload = null;
    this.#parser.dropRestOfChunk();
    socket?.destroy();
  }
}

export function unsendableRequestError({ method, path, headers }: HttpRequest): HttpClientError {
  const field = unsendableField(headers);
  const invalidPart = field === undefined ? 'its path' : `its header ${field}`;
  return new HttpClientError(
    'UND_ERR_INVALID_ARG',
    `${method} ${path} cannot be sent: ${invalidPart} contains a line break or another control character`,
  );
}

/** Caches the last parsed origin, because consecutive connections usually share it and parsing is a tenth of the cost of opening one. */
let lastAddress = { origin: '', hostname: '', port: 0 };

function addressOf(origin: string): Pick<ForwardProxy, 'hostname' | 'port'> {
  if (lastAddress.origin !== origin) {
    const { hostname, port } = new URL(origin);
    lastAddress = { origin, hostname: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 80) };
  }
  return lastAddress;
}
