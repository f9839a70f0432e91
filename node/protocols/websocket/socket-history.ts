// Remembers the recent past of one WebSocket, SockJS or Socket.IO connection, in case its session becomes an example. A
// worker holds tens of thousands of listeners, so only the identifiers remain of a successful handshake, and only the
// time and the size of a message.

import type { IncomingHttpHeaders } from 'node:http';
import type { ExampleWriter, HistorySource, SessionHistory } from '../../base/trace/session-history.ts';
import type { TraceDirection, TraceProtocol } from '../../base/trace/trace.ts';
import type { HttpExchange } from '../http/exchange.ts';
import { identifyExchange, REQUEST_ID_HEADERS, RequestRecord } from '../http/history/request-record.ts';
import { copyBodyStart, rowOf } from '../http/history/request-table.ts';
import { requestHeaders, responseHeaders, statusLine } from '../http/trace.ts';
import { TRACEPARENT, traceparentIn } from '../http/trace-context.ts';
import { sessionAddressOf } from '../http/transport/connection-route.ts';
import { engineUrl } from './codec/engine-io.ts';
import type { ConnectionObserver, RejectedHandshake, WebSocketConnection, WebSocketConnectionInit } from './connection.ts';

/** Each message takes 16 bytes in every connection. */
const MESSAGES_MAX = { listener: 4, other: 16 } as const;
/** Enough for all transports of a protocol to fail. */
const EXCHANGES_MAX = 4;
/** The packets with which Engine.IO opens a session, and with which Socket.IO (`40`) accepts a connection. */
const GREETING = /^(?<type>0|40)(?:\/[^,]*,)?\{\s*"sid":\s*"(?<id>[^"]+)"/;
/** Only the start of the first few messages is searched for them. */
const GREETING_MESSAGES_MAX = 4;
const GREETING_BYTES_MAX = 200;

/** A substring would keep the whole response head alive. */
const detached = (text: string): string => Buffer.from(text).toString();

type ConnectionState = Pick<WebSocketConnection, 'protocol' | 'transport' | 'server' | 'local' | 'pending'>;

const snapshotOf = ({ protocol, transport, server, local, pending }: ConnectionState): ConnectionState => ({
  protocol,
  transport,
  server,
  local,
  pending,
});

/** A handshake that is pending or has failed. */
class HandshakeRecord {
  readonly #init: WebSocketConnectionInit;
  rejection: (Omit<RejectedHandshake, 'body'> & { readonly atMs: number; readonly body: Uint8Array | undefined }) | null = null;
  connection: ConnectionState;
  readonly #startMs: number;

  constructor(init: WebSocketConnectionInit, connection: WebSocketConnection, startMs: number) {
    this.#init = init;
    this.connection = connection;
    this.#startMs = startMs;
  }

  identify(writer: ExampleWriter): void {
    const { pending, server, local } = this.connection;
    const headers = [...requestHeaders(this.#init.headers), ...responseHeaders(this.rejection?.headers ?? {})];
    identifyExchange(writer, pending.stage === 'upgrade' ? headers : []);
    writer.address(sessionAddressOf(this.#init.url, server, local));
  }

  writeEvents(writer: ExampleWriter): void {
    const message = { kind: 'message', protocol: 'websocket' } as const;
    const { url, headers: fields } = this.#init;
    writer.traceAt(this.#startMs)({ ...message, direction: 'sent', summary: `GET ${url}`, headers: requestHeaders(fields) });
    if (this.rejection === null) return;
    const { status, headers, body } = this.rejection;
    // The arrival time may come from the kernel's clock.
    const atMs = Math.max(this.#startMs, this.rejection.atMs);
    const response = { summary: statusLine('1.1', status), peer: url, headers: responseHeaders(headers), body };
    writer.traceAt(atMs)({ ...message, direction: 'received', ...response, timingsMs: { total: atMs - this.#startMs } });
  }
}

/** What most connections do not have. */
class SocketDetails {
  traceparent: string | undefined;
  sessionId: string | undefined;
  /** The `socket.id` of Socket.IO, which applications log. Proxies log the session ID. */
  socketId: string | undefined;
  /** Absent unless the scenario asks for bodies. */
  bodies: Uint8Array[] | undefined;
}

const START_MS_AT = 0;
const OPEN_MS_AT = 1;
const MESSAGES_AT = 2;

export class SocketHistory implements HistorySource, ConnectionObserver {
  connection: ConnectionState | null = null;
  readonly #url: string;
  /** The handshakes and the requests of HTTP transports that have not succeeded. */
  #exchanges: (HandshakeRecord | RequestRecord)[] | null = null;
  #requestId: string | undefined;
  #details: SocketDetails | undefined;
  /**
   * The times of the start and the opening, which would take three times the memory as fields. A ring follows, with two
   * numbers for each message: its time, and its size, which for a sent message is stored as -1 - size.
   */
  readonly #numbers: number[];
  #count = 0;

  private constructor(url: string, startMs: number, messagesMax: number, keepsBodies: boolean) {
    this.#url = url;
    this.#numbers = new Array<number>(MESSAGES_AT + 2 * messagesMax).fill(Number.NaN);
    this.#numbers[START_MS_AT] = startMs;
    if (keepsBodies) this.#ownDetails().bodies = [];
  }

  #ownDetails(): SocketDetails {
    this.#details ??= new SocketDetails();
    return this.#details;
  }

  #slotCount(): number {
    return (this.#numbers.length - MESSAGES_AT) / 2;
  }

  /** Returns undefined if the session keeps no history. */
  static start(session: SessionHistory, url: string, startMs: number, role: keyof typeof MESSAGES_MAX): SocketHistory | undefined {
    if (session.addHistory === undefined) return undefined;
    const history = new SocketHistory(url, startMs, MESSAGES_MAX[role], session.keepsBodies === true);
    session.addHistory(history);
    return history;
  }

  onHandshake(init: WebSocketConnectionInit, connection: WebSocketConnection, atMs: number): void {
    this.#addExchange(new HandshakeRecord(init, connection, atMs));
  }

  onRejected({ status, headers, body }: RejectedHandshake, atMs: number): void {
    const handshake = this.#exchanges?.findLast((exchange) => exchange instanceof HandshakeRecord);
    if (handshake !== undefined)
      handshake.rejection = { status, headers, atMs, body: this.#details?.bodies ? copyBodyStart(body) : undefined };
  }

  onUpgraded({ headers: sent }: WebSocketConnectionInit, received: IncomingHttpHeaders): void {
    this.#exchanges = null;
    const traceparent = traceparentIn(sent);
    if (traceparent !== this.#details?.traceparent) this.#ownDetails().traceparent = traceparent;
    const name = REQUEST_ID_HEADERS.find((known) => sent.includes(known) || known in received);
    this.#requestId = name && detached(String(received[name] ?? sent[sent.indexOf(name) + 1]));
  }

  onRequestFailed(exchange: HttpExchange): void {
    // The secrets of a transport's messages cannot be masked inside its framing.
    this.#addExchange(new RequestRecord(rowOf(exchange, this.#details?.bodies !== undefined && exchange.request.body === undefined)));
  }

  /** Once the connection is open, a request always waits for messages, and its cancellation explains nothing. */
  onRequestCanceled(exchange: HttpExchange): void {
    if (Number.isNaN(this.#numbers[OPEN_MS_AT])) this.onRequestFailed(exchange);
  }

  onSessionId(sessionId: string): void {
    this.#ownDetails().sessionId = sessionId;
  }

  /** Forgets the transports that failed, because a later error is not about them. */
  onOpen(atMs: number): void {
    this.#numbers[OPEN_MS_AT] = atMs;
    this.#exchanges = null;
  }

  addMessage(direction: TraceDirection, data: string | Buffer, atMs: number): void {
    const slot = this.#count++ % this.#slotCount();
    this.#numbers[MESSAGES_AT + 2 * slot] = atMs;
    this.#numbers[MESSAGES_AT + 2 * slot + 1] = direction === 'sent' ? -1 - Buffer.byteLength(data) : data.length;
    if (this.#details?.bodies !== undefined) this.#details.bodies[slot] = copyBodyStart(data);
    if (this.#count <= GREETING_MESSAGES_MAX && direction === 'received') this.#readGreeting(data);
  }

  #readGreeting(data: string | Buffer): void {
    const { type, id } = GREETING.exec(data.toString('utf8', 0, GREETING_BYTES_MAX))?.groups ?? {};
    if (id === undefined) return;
    if (type === '0') this.#ownDetails().sessionId ??= detached(id);
    else this.#ownDetails().socketId = detached(id);
  }

  /** Lets go of a connection that has ended, because the session keeps this history across reconnections. */
  releaseConnection(): void {
    this.connection &&= snapshotOf(this.connection);
    for (const exchange of this.#exchanges ?? [])
      if (exchange instanceof HandshakeRecord) exchange.connection = snapshotOf(exchange.connection);
  }

  #addExchange(exchange: HandshakeRecord | RequestRecord): void {
    this.#exchanges = [...(this.#exchanges ?? []), exchange].slice(-EXCHANGES_MAX);
  }

  writeHistory(writer: ExampleWriter): void {
    if (this.connection === null) return;
    const { transport, protocol = 'websocket' } = this.connection;
    this.#identify(writer, this.connection);
    for (const exchange of this.#exchanges ?? []) exchange.writeEvents(writer);
    const [startMs, openMs] = this.#numbers as [number, number];
    if (Number.isNaN(openMs)) return;
    const summary = transport === undefined ? statusLine('1.1', 101) : `open (now over ${transport})`;
    const timingsMs = { total: Math.max(0, openMs - startMs) };
    const url = transport === 'polling' ? engineUrl(this.#url, transport, undefined) : this.#url;
    writer.traceAt(startMs)({ kind: 'message', protocol, direction: 'sent', summary: `GET ${url}` });
    writer.traceAt(openMs)({ kind: 'message', protocol, direction: 'received', summary, peer: url, timingsMs });
    this.#writeMessages(writer, protocol);
  }

  #identify(writer: ExampleWriter, { server, local, pending }: ConnectionState): void {
    const subject = this.#exchanges?.at(-1);
    if (subject === undefined) {
      // Over HTTP, the request that is waiting for messages stands for the connection.
      const traceparent = pending.traceparent ?? this.#details?.traceparent ?? '';
      identifyExchange(writer, requestHeaders([TRACEPARENT, traceparent, REQUEST_ID_HEADERS[0], this.#requestId ?? '']));
      writer.address(sessionAddressOf(this.#url, server, local));
    } else subject.identify(writer);
    for (const id of [this.#details?.socketId, this.#details?.sessionId]) if (id !== undefined) writer.identify('sessionId', id);
  }

  #writeMessages(writer: ExampleWriter, protocol: TraceProtocol): void {
    const slots = this.#slotCount();
    const first = Math.max(0, this.#count - slots);
    writer.omit(first);
    for (let index = first; index < this.#count; index++) {
      const slot = index % slots;
      const [atMs = 0, size = 0] = this.#numbers.slice(MESSAGES_AT + 2 * slot);
      const [direction, bodyBytes] = size < 0 ? (['sent', -1 - size] as const) : (['received', size] as const);
      writer.traceAt(atMs)({ kind: 'message', protocol, direction, summary: 'message', body: this.#details?.bodies?.[slot], bodyBytes });
    }
  }
}
