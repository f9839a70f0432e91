// Sends requests to one origin over HTTP/2. Requests are multiplexed on one connection up to the server's stream limit,
// and further connections open only when that is reached. If ALPN selects HTTP/1.1, the connection is handed to an
// HTTP/1.1 client. As in browsers, a request is retried if the server's GOAWAY shows that it was not processed (RFC
// 9113, 6.8).

import type { IncomingHttpHeaders } from 'node:http';
import type { Clock } from '../../../base/clock.ts';
import { networkError } from '../../../base/network-cause.ts';
import type { TlsResumption } from '../../tcp/dial-init.ts';
import { HIGH_WATER_BYTES, type StreamListener } from '../../tcp/stream.ts';
import { decodeFieldValue, unsendableField } from '../codec/http1.ts';
import { Http2Client, type Http2StreamSink } from '../codec/http2/client.ts';
import type { HeaderField } from '../codec/http2/hpack.ts';
import type { AbortableTransfer, HttpExchange, RequestDispatcher } from '../exchange.ts';
import { bodyBytes } from '../request-body.ts';
import type { HttpRequest } from '../types.ts';
import type { ConnectionRoute } from './connection-route.ts';
import { unsendableRequestError } from './http1-client.ts';
import { type HttpPath, HttpSocket } from './sockets.ts';
import { SMALL_BODY_BYTES_MAX } from './upload.ts';

interface Http1Fallback extends RequestDispatcher {
  adoptSocket(socket: HttpSocket): void;
  destroy(): void;
}

interface QueuedRequest {
  readonly request: HttpRequest;
  readonly exchange: HttpExchange;
  readonly wasResent: boolean;
  /** Number of times the server refused the request for another reason than retiring a connection. */
  readonly refusals: number;
}

/** A connection that is retired has served other requests, so only the timeout limits the retries after that. */
const REFUSALS_MAX = 3;

export class Http2Dispatcher implements RequestDispatcher {
  readonly #path: HttpPath;
  readonly #connectionsMax: number;
  readonly #createHttp1: () => Http1Fallback;
  readonly #connections = new Set<Http2ClientConnection>();
  #queue: QueuedRequest[] = [];
  readonly #connecting = new Set<HttpSocket>();
  #latestRoute: ConnectionRoute | undefined;
  #http1Fallback: Http1Fallback | null = null;
  /** True once the server has answered HTTP_1_1_REQUIRED. All later requests use HTTP/1.1. */
  #requiresHttp1 = false;
  readonly #resumption: TlsResumption = {};
  #isDestroyed = false;

  constructor(path: HttpPath, connectionsMax: number, createHttp1: () => Http1Fallback) {
    this.#path = path;
    this.#connectionsMax = connectionsMax;
    this.#createHttp1 = createHttp1;
  }

  dispatch(request: HttpRequest, exchange: HttpExchange): void {
    this.#assign({ request, exchange, wasResent: false, refusals: 0 });
  }

  #assign(queued: QueuedRequest): void {
    if (this.#http1Fallback !== null) return void this.#http1Fallback.dispatch(queued.request, queued.exchange);
    const connection = this.#findAvailableConnection();
    if (connection !== undefined) return connection.send(queued);
    this.#queue.push(queued);
    this.#maybeConnect(queued);
    if (this.#connecting.size > 0) queued.exchange.route = this.#latestRoute;
  }

  /** With keep-alive, opens one connection at a time, because the first reveals the stream limit and whether the server supports HTTP/2. */
  #maybeConnect(initiator?: QueuedRequest): void {
    const neededCount = this.#path.keepAlive ? 1 : this.#queue.length;
    const hasRoom = this.#requiresHttp1 || this.#connections.size + this.#connecting.size < this.#connectionsMax;
    if (this.#connecting.size < neededCount && hasRoom && !this.#isDestroyed) this.#connect(initiator);
  }

  destroy(): void {
    this.#isDestroyed = true;
    this.#queue = [];
    for (const socket of this.#connecting) socket.destroy();
    this.#http1Fallback?.destroy();
    for (const connection of this.#connections) connection.destroy();
  }

  #connect(initiator: QueuedRequest | undefined): void {
    const hasPriorKnowledge = this.#path.link.http2 === 'prior-knowledge';
    const protocols = hasPriorKnowledge ? ['h2'] : this.#requiresHttp1 ? ['http/1.1'] : ['h2', 'http/1.1'];
    const socket: HttpSocket = new HttpSocket(this.#path, protocols, this.#resumption, {
      onOpen: (protocol) => this.#onOpen(socket, hasPriorKnowledge || protocol === 'h2', initiator),
      onBytes() {},
      onEnd: (error) => this.#onConnectFailed(socket, error as Error),
    });
    this.#connecting.add(socket);
    this.#latestRoute = socket.route;
  }

  #onConnectFailed(socket: HttpSocket, error: Error): void {
    this.#connecting.delete(socket);
    socket.destroy();
    for (const { exchange } of this.#queue.splice(0, this.#path.keepAlive ? this.#queue.length : 1)) {
      exchange.route = socket.route;
      exchange.fail(error);
    }
    this.#drainQueue();
  }

  #onOpen(socket: HttpSocket, isHttp2: boolean, initiator: QueuedRequest | undefined): void {
    this.#connecting.delete(socket);
    if (this.#http1Fallback !== null) return socket.destroy();
    const servesOne = isHttp2 && !this.#path.keepAlive;
    for (const queued of this.#queue) {
      socket.endWaitOf(queued.exchange, queued === initiator);
      if (servesOne && !queued.exchange.isAbandoned) break;
    }
    const connection = isHttp2 ? this.#addConnection(socket) : null;
    if (connection === null) {
      this.#http1Fallback = this.#createHttp1();
      this.#http1Fallback.adoptSocket(socket);
    }
    this.#drainQueue(0);
    if (this.#path.keepAlive && !socket.isPersistent) connection?.retire();
  }

  #addConnection(socket: HttpSocket): Http2ClientConnection {
    const { origin, sockets, link, keepAlive } = this.#path;
    const connection = new Http2ClientConnection(socket, {
      origin,
      keepAlive,
      clock: sockets.init.clock,
      onCapacity: () => this.#drainQueue(),
      onClosed: () => this.#connections.delete(connection),
      onUnprocessed: (unprocessed) => {
        if (!unprocessed.wasResent) sockets.countResent();
        unprocessed.exchange.endWait(Infinity, false);
        this.#assign({ ...unprocessed, wasResent: true });
      },
      onHttp1: (unprocessed) => {
        if (link.http2 === 'prior-knowledge') return unprocessed.exchange.fail(networkError('ECONNRESET', 'the target requires HTTP/1.1'));
        this.#requiresHttp1 = true;
        sockets.countResent();
        unprocessed.exchange.endWait(Infinity, false);
        this.#assign(unprocessed);
      },
    });
    this.#connections.add(connection);
    return connection;
  }

  /** `targetMs` limits how much of a request's current wait was a wait for the target. */
  #drainQueue(targetMs = Infinity): void {
    // Stop at the first request that finds no free stream: thousands may be queued, and this runs after every response.
    for (let first = this.#queue[0]; first !== undefined; first = this.#queue[0]) {
      // The request timed out or was interrupted while it was queued.
      const isAbandoned = first.exchange.isAbandoned;
      if (!isAbandoned && this.#http1Fallback === null && this.#findAvailableConnection() === undefined) return this.#maybeConnect();
      this.#queue.shift();
      if (isAbandoned) continue;
      first.exchange.endWait(targetMs, false);
      this.#assign(first);
    }
  }

  #findAvailableConnection(): Http2ClientConnection | undefined {
    if (!this.#requiresHttp1) for (const connection of this.#connections) if (connection.availableStreams > 0) return connection;
    return undefined;
  }
}

interface ConnectionInit extends Pick<HttpPath, 'origin' | 'keepAlive'> {
  readonly clock: Clock;
  readonly onCapacity: () => void;
  readonly onClosed: () => void;
  readonly onUnprocessed: (unprocessed: QueuedRequest) => void;
  readonly onHttp1: (unprocessed: QueuedRequest) => void;
}

/** Copying a chunk of up to this size costs less than a write of its own. */
const COPIED_BYTES_MAX = 4096;

/** The connections that have written during this tick. */
const unflushed: Http2ClientConnection[] = [];

function flushAll(): void {
  for (const connection of unflushed.splice(0)) connection.flush();
}

/** One HTTP/2 connection. */
class Http2ClientConnection implements StreamListener {
  readonly #init: ConnectionInit;
  readonly #socket: HttpSocket;
  readonly #client: Http2Client;
  readonly #scheme: string;
  readonly #authority: string;
  /** What the next flush sends: first the chunks, and then the text, which has one character for each byte. */
  #outgoingChunks: Buffer[] = [];
  #outgoingText = '';
  /** The requests that it begins. */
  readonly #outgoingStreams: Stream[] = [];
  #isOpen = true;
  /** True once the connection takes no further request, as after the first one without keep-alive. */
  #isSpent = false;
  /** Arrival time of the bytes being parsed. It is an upper bound, because other frames may have followed a response. */
  readMs = 0;
  /** The error that closed the connection. Null while it is open, or if the client closed it. */
  error: Error | null = null;

  constructor(socket: HttpSocket, init: ConnectionInit) {
    this.#init = init;
    this.#socket = socket;
    const at = init.origin.indexOf('://');
    this.#scheme = init.origin.slice(0, at);
    this.#authority = init.origin.slice(at + 3);
    this.#client = new Http2Client(
      (bytes) => this.#write(bytes),
      () => socket.stream.bufferedBytes >= HIGH_WATER_BYTES,
    );
    socket.owner = this;
  }

  get availableStreams(): number {
    return this.#isOpen && !this.#isSpent ? this.#client.availableStreams : 0;
  }

  send(queued: QueuedRequest): void {
    const { request, exchange } = queued;
    const { method, path, headers: fields, body } = request;
    if (unsendableField(fields) !== undefined || /[\x00-\x20\x7f]/.test(path)) return exchange.fail(unsendableRequestError(request));
    const stream = new Stream(queued, this);
    exchange.sent(stream, this.#socket.route);
    // The endpoint has already abandoned the request.
    if (exchange.isAbandoned) return;
    const chunks = body === undefined ? [] : typeof body === 'string' ? [Buffer.from(body)] : Buffer.isBuffer(body) ? [body] : body;
    this.#isSpent = !this.#init.keepAlive;
    exchange.isLargeUpload = body !== undefined && bodyBytes(body) > SMALL_BODY_BYTES_MAX;
    // An impaired link does not know to which stream a frame that it passed on late belongs.
    exchange.hasUntimedLink = this.#socket.stream.timing.isImpaired;
    this.#outgoingStreams.push(stream);
    const traceparent = exchange.generatedTraceparent;
    stream.id = this.#client.request(
      { method, path, scheme: this.#scheme, authority: this.#authority, fields, traceparent, body: chunks },
      stream,
    );
  }

  /** The connection takes no further request, and closes after its last response. */
  retire(): void {
    this.#isSpent = true;
    this.releaseCapacity();
  }

  cancel(id: number): void {
    if (id > 0 && this.#isOpen) this.#client.cancel(id);
    this.releaseCapacity();
  }

  /** Closes the connection if it has drained after GOAWAY, and lets queued requests use the freed capacity. */
  releaseCapacity(): void {
    if ((this.#isSpent || this.#client.isExhausted) && this.#client.activeStreams === 0) this.destroy();
    this.#init.onCapacity();
  }

  /** Handles a request that got no response: retries it if the server did not process it, and otherwise fails it. */
  retryOrFail(queued: QueuedRequest, error: Error, isUnprocessed: boolean): void {
    const { exchange } = queued;
    const refusals = queued.refusals + (this.#client.isRetired ? 0 : 1);
    if (isUnprocessed && refusals <= REFUSALS_MAX && !exchange.isAbandoned) this.#init.onUnprocessed({ ...queued, refusals });
    else exchange.fail(error);
  }

  retryOverHttp1(queued: QueuedRequest): void {
    if (!queued.exchange.isAbandoned) this.#init.onHttp1(queued);
  }

  destroy(): void {
    this.#isOpen = false;
    this.#init.onClosed();
    this.#socket.destroy();
  }

  /** Coalesces the writes of one event loop tick. */
  #write(bytes: Buffer | string): void {
    const isFirst = this.#outgoingText === '' && this.#outgoingChunks.length === 0;
    if (isFirst && unflushed.push(this) === 1) process.nextTick(flushAll);
    if (typeof bytes === 'string') this.#outgoingText += bytes;
    else if (bytes.length <= COPIED_BYTES_MAX) this.#outgoingText += bytes.toString('latin1');
    else {
      this.#outgoingChunks.push(Buffer.from(this.#outgoingText, 'latin1'), bytes);
      this.#outgoingText = '';
    }
  }

  flush(): void {
    const socket = this.#socket;
    const chunks = this.#outgoingChunks;
    const text = this.#outgoingText;
    this.#outgoingText = '';
    if (chunks.length > 0) this.#outgoingChunks = [];
    if (!this.#isOpen) return;
    // TLS sends a long write in several parts, and the first of them starts the wait.
    const startMs = chunks.length > 0 || text.length > SMALL_BODY_BYTES_MAX ? this.#init.clock.nowMs() : undefined;
    socket.write(chunks.length === 0 ? text : Buffer.concat([...chunks, Buffer.from(text, 'latin1')]));
    const writtenMs = startMs ?? socket.stream.timing.writtenMs;
    for (let stream = this.#outgoingStreams.pop(); stream !== undefined; stream = this.#outgoingStreams.pop()) stream.onWritten(writtenMs);
  }

  onEnd(error: Error | null): void {
    this.#close(error ?? networkError('ECONNRESET', 'closed before the response was complete'));
  }

  onBytes(bytes: Buffer, atMs: number): void {
    this.readMs = atMs;
    const problem = this.#client.feed(bytes);
    if (problem === null) return this.releaseCapacity();
    this.#close(networkError('HPE_HTTP2', problem));
  }

  #close(error: Error): void {
    if (!this.#isOpen) return;
    this.error = error;
    this.destroy();
    this.#client.close(error.message);
    this.#init.onCapacity();
  }
}

/** The stream of one request. */
class Stream implements Http2StreamSink, AbortableTransfer {
  readonly queued: QueuedRequest;
  readonly #connection: Http2ClientConnection;
  id = 0;
  /** Once it is set, the exchange may belong to another connection. */
  #wasReset = false;

  constructor(queued: QueuedRequest, connection: Http2ClientConnection) {
    this.queued = queued;
    this.#connection = connection;
  }

  abort(): void {
    this.#connection.cancel(this.id);
  }
  onWritten(atMs: number): void {
    const { exchange } = this.queued;
    if (!this.#wasReset && !exchange.isAbandoned) exchange.written(atMs);
  }
  onHead(status: number, fields: readonly HeaderField[]): void {
    this.queued.exchange.httpVersion = '2';
    const setsCookie = fieldValue(fields, 'set-cookie') !== undefined;
    this.queued.exchange.begin(status, () => headersOf(fields), this.#connection.readMs, setsCookie);
    const coding = fieldValue(fields, 'content-encoding');
    if (coding !== undefined)
      this.queued.exchange.expectCompressed(coding.toLowerCase(), fieldValue(fields, 'content-length') !== undefined);
  }
  onData(bytes: Buffer): void {
    this.queued.exchange.take(bytes, this.#connection.readMs);
  }
  onEnd(): void {
    this.queued.exchange.end(this.#connection.readMs);
    this.#connection.releaseCapacity();
  }
  onHttp1Required(): void {
    this.#connection.retryOverHttp1(this.queued);
  }
  onReset(reason: string, isUnprocessed: boolean): void {
    this.#wasReset = true;
    this.#connection.retryOrFail(this.queued, this.#connection.error ?? networkError('ECONNRESET', reason), isUnprocessed);
  }
}

function fieldValue(fields: readonly HeaderField[], name: string): string | undefined {
  for (const field of fields) if (field[0] === name) return field[1];
  return undefined;
}

/** A response's headers are often read several times in a row. Keeping them with it would cost memory during think times. */
let lastParsed: { readonly fields: readonly HeaderField[]; readonly headers: IncomingHttpHeaders } = { fields: [], headers: {} };

function headersOf(fields: readonly HeaderField[]): IncomingHttpHeaders {
  if (lastParsed.fields !== fields) lastParsed = { fields, headers: parseHeaders(fields) };
  return lastParsed.headers;
}

function parseHeaders(fields: readonly HeaderField[]): IncomingHttpHeaders {
  const headers: Record<string, string | string[]> = {};
  for (const [name, bytes] of fields) {
    if (name.startsWith(':')) continue;
    const value = decodeFieldValue(bytes);
    const existing = Object.hasOwn(headers, name) ? headers[name] : undefined;
    if (name === 'set-cookie') headers[name] = [...[existing ?? []].flat(), value];
    else headers[name] = existing === undefined ? value : `${existing}${name === 'cookie' ? '; ' : ', '}${value}`;
  }
  return headers;
}
