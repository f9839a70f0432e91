// Sends requests to one origin over HTTP/2. Requests are multiplexed on one connection up to the server's stream limit,
// and further connections open only when that is reached. If ALPN selects HTTP/1.1, the connection is handed to an
// HTTP/1.1 client. As in browsers, a request is retried if the server's GOAWAY shows that it was not processed (RFC
// 9113, 6.8).

import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { fieldText, unsendableField } from '../wire/http1.ts';
import { Http2Client, type StreamSink } from '../wire/http2/client.ts';
import type { Field } from '../wire/http2/hpack.ts';
import type { Carrier, Exchange, Wire } from './exchange.ts';
import { Reading } from './reading.ts';
import type { Sockets } from './sockets.ts';
import type { HttpRequest } from './types.ts';
import { Failure, unsendable } from './wire.ts';

export interface Http2WireInit {
  readonly origin: string;
  readonly sockets: Sockets;
  readonly nowMs: () => number;
  readonly connectionsMax: number;
  /** Creates the client for a connection that negotiated HTTP/1.1. */
  readonly fallBack: (socket: Socket, reading: Reading) => Wire & { destroy(): unknown };
}

interface Waiting {
  readonly request: HttpRequest;
  readonly exchange: Exchange;
  /** Number of times the request was sent but not processed. */
  readonly resends: number;
}

/** As in browsers, several retries are allowed, because the retry can also land on a connection that the server is retiring. */
const RESENDS_MAX = 3;

export class Http2Wire implements Wire {
  readonly #init: Http2WireInit;
  readonly #links = new Set<Http2Link>();
  #waiting: Waiting[] = [];
  #connecting = 0;
  #other: ReturnType<Http2WireInit['fallBack']> | null = null;
  /** True once the server has answered HTTP_1_1_REQUIRED. All later requests use HTTP/1.1. */
  #isHttp1Wanted = false;
  #session: Buffer | undefined;
  #isDestroyed = false;

  constructor(init: Http2WireInit) {
    this.#init = init;
  }

  dispatch(request: HttpRequest, exchange: Exchange): void {
    this.#place({ request, exchange, resends: 0 });
  }

  #place(waiting: Waiting): void {
    if (this.#other !== null) return void this.#other.dispatch(waiting.request, waiting.exchange);
    const link = this.#free();
    if (link !== undefined) return link.send(waiting);
    this.#waiting.push(waiting);
    this.#grow();
  }

  /** Opens one connection at a time, because the first reveals the stream limit and whether the server supports HTTP/2. */
  #grow(): void {
    if (this.#connecting === 0 && (this.#isHttp1Wanted || this.#links.size < this.#init.connectionsMax)) this.#connect();
  }

  destroy(): void {
    this.#isDestroyed = true;
    this.#waiting = [];
    this.#other?.destroy();
    for (const link of this.#links) link.destroy();
  }

  #connect(): void {
    const { origin, sockets } = this.#init;
    const isKnown = sockets.link.http2 === 'prior-knowledge';
    this.#connecting++;
    const protocols = isKnown ? ['h2'] : this.#isHttp1Wanted ? ['http/1.1'] : ['h2', 'http/1.1'];
    const reading = new Reading();
    sockets.dial({ origin, protocols, session: this.#session, reading }, (error, socket) => {
      this.#connecting--;
      if (this.#isDestroyed) return void socket?.destroy();
      if (error !== null || socket === null) {
        const failed = this.#waiting.splice(0);
        for (const { exchange } of failed) exchange.fail(error ?? new Failure('ECONNRESET', 'no connection'));
        return;
      }
      if (isKnown || (socket as TLSSocket).alpnProtocol === 'h2') this.#begin(socket, reading);
      else this.#other = this.#init.fallBack(socket, reading);
      this.#next();
    });
  }

  #begin(socket: Socket, reading: Reading): void {
    socket.on('session', (session: Buffer) => {
      this.#session = session;
    });
    const { sockets } = this.#init;
    const link = new Http2Link(socket, reading, {
      ...this.#init,
      onRoom: () => this.#next(),
      onGone: () => this.#links.delete(link),
      onMissed: (missed) => {
        sockets.countResent();
        this.#place({ ...missed, resends: missed.resends + 1 });
      },
      onHttp1: (missed) => {
        if (sockets.link.http2 === 'prior-knowledge')
          return missed.exchange.fail(new Failure('ECONNRESET', 'the target requires HTTP/1.1'));
        this.#isHttp1Wanted = true;
        sockets.countResent();
        this.#place(missed);
      },
    });
    this.#links.add(link);
  }

  #next(): void {
    // Stop at the first request that finds no free stream: thousands may be queued, and this runs after every response.
    for (let first = this.#waiting[0]; first !== undefined; first = this.#waiting[0]) {
      // The request timed out or was interrupted while it was queued.
      const isGone = first.exchange.isSpent;
      if (!isGone && this.#other === null && this.#free() === undefined) return this.#grow();
      this.#waiting.shift();
      if (!isGone) this.#place(first);
    }
  }

  #free(): Http2Link | undefined {
    if (!this.#isHttp1Wanted) for (const link of this.#links) if (link.room > 0) return link;
    return undefined;
  }
}

interface LinkInit extends Pick<Http2WireInit, 'origin' | 'nowMs'> {
  readonly onRoom: () => void;
  readonly onGone: () => void;
  readonly onMissed: (missed: Waiting) => void;
  readonly onHttp1: (missed: Waiting) => void;
}

/** One HTTP/2 connection. */
class Http2Link {
  readonly #init: LinkInit;
  readonly #socket: Socket;
  readonly #client: Http2Client;
  readonly #scheme: string;
  readonly #authority: string;
  #outgoing: Buffer[] = [];
  #isOpen = true;
  /** Arrival time of the bytes being parsed. */
  readMs = 0;
  /** The error that closed the connection. Null while it is open, or if the client closed it. */
  error: Error | null = null;

  constructor(socket: Socket, reading: Reading, init: LinkInit) {
    this.#init = init;
    this.#socket = socket;
    const at = init.origin.indexOf('://');
    this.#scheme = init.origin.slice(0, at);
    this.#authority = init.origin.slice(at + 3);
    this.#client = new Http2Client(
      (bytes) => this.#write(bytes),
      () => socket.writableNeedDrain,
    );
    socket.on('error', (error) => this.#close(error));
    socket.on('close', () => this.#close(new Failure('ECONNRESET', 'closed before the response was complete')));
    socket.on('end', () => this.#close(new Failure('ECONNRESET', 'closed before the response was complete')));
    reading.listen(socket, (bytes) => this.#read(bytes));
  }

  get room(): number {
    return this.#isOpen ? this.#client.room : 0;
  }

  send(waiting: Waiting): void {
    const { request, exchange } = waiting;
    const { method, path, headers: fields, body } = request;
    if (unsendableField(fields) !== undefined || /[\x00-\x20\x7f]/.test(path)) return exchange.fail(unsendable(request));
    const stream = new Stream(waiting, this);
    exchange.sent(stream);
    // The endpoint has already abandoned the request.
    if (exchange.isSpent) return;
    const pieces = body === undefined ? [] : typeof body === 'string' ? [Buffer.from(body)] : Buffer.isBuffer(body) ? [body] : body;
    stream.id = this.#client.request({ method, path, scheme: this.#scheme, authority: this.#authority, fields, body: pieces }, stream);
  }

  cancel(id: number): void {
    if (id > 0 && this.#isOpen) this.#client.cancel(id);
    this.rest();
  }

  /** Closes the connection if it has drained after GOAWAY, and lets queued requests use the freed capacity. */
  rest(): void {
    if (this.#client.isSpent && this.#client.busy === 0) this.destroy();
    this.#init.onRoom();
  }

  /** Handles a request that got no response: retries it if the server did not process it, and otherwise fails it. */
  lost(waiting: Waiting, error: Error, isUntouched: boolean): void {
    const { exchange, resends } = waiting;
    if (isUntouched && resends < RESENDS_MAX && !exchange.isSpent) this.#init.onMissed(waiting);
    else exchange.fail(error);
  }

  http1(waiting: Waiting): void {
    if (!waiting.exchange.isSpent) this.#init.onHttp1(waiting);
  }

  destroy(): void {
    this.#isOpen = false;
    this.#init.onGone();
    this.#socket.destroy();
  }

  /** Coalesces the writes of one event loop tick. */
  #write(bytes: Buffer): void {
    this.#outgoing.push(bytes);
    if (this.#outgoing.length === 1) process.nextTick(() => this.#flush());
  }

  #flush(): void {
    const outgoing = this.#outgoing;
    this.#outgoing = [];
    if (!this.#socket.writable) return;
    const [first] = outgoing;
    if (outgoing.length === 1 && first !== undefined) return void this.#socket.write(first);
    this.#socket.cork();
    for (const bytes of outgoing) this.#socket.write(bytes);
    this.#socket.uncork();
  }

  #read(bytes: Buffer): void {
    this.readMs = this.#init.nowMs();
    const problem = this.#client.feed(bytes);
    if (problem === null) return this.rest();
    this.#close(new Failure('HPE_HTTP2', problem));
  }

  #close(error: Error): void {
    if (!this.#isOpen) return;
    this.error = error;
    this.destroy();
    this.#client.close(error.message);
  }
}

/** The stream of one request. */
class Stream implements StreamSink, Carrier {
  readonly waiting: Waiting;
  readonly #link: Http2Link;
  id = 0;

  constructor(waiting: Waiting, link: Http2Link) {
    this.waiting = waiting;
    this.#link = link;
  }

  abort(): void {
    this.#link.cancel(this.id);
  }
  onHead(status: number, fields: readonly Field[]): void {
    this.waiting.exchange.httpVersion = '2';
    this.waiting.exchange.begin(status, () => headersOf(fields), this.#link.readMs);
  }
  onData(bytes: Buffer): void {
    this.waiting.exchange.take(bytes);
  }
  onEnd(): void {
    this.waiting.exchange.end(this.#link.readMs);
    this.#link.rest();
  }
  onHttp1(): void {
    this.#link.http1(this.waiting);
  }
  onReset(why: string, isUntouched: boolean): void {
    this.#link.lost(this.waiting, this.#link.error ?? new Failure('ECONNRESET', why), isUntouched);
  }
}

function headersOf(fields: readonly Field[]): IncomingHttpHeaders {
  const headers: Record<string, string | string[]> = {};
  for (const [name, bytes] of fields) {
    if (name.startsWith(':')) continue;
    const value = fieldText(bytes);
    const before = Object.hasOwn(headers, name) ? headers[name] : undefined;
    if (name === 'set-cookie') headers[name] = [...[before ?? []].flat(), value];
    else headers[name] = before === undefined ? value : `${before}${name === 'cookie' ? '; ' : ', '}${value}`;
  }
  return headers;
}
