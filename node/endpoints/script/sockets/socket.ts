// One WebSocket of a scripted user, from its handshake to its close. Failures of the target are counted here, once, and
// reach the script as a TargetError. A mistake of the script is thrown as a TypeError.

import { isUtf8 } from 'node:buffer';
import type { TimerEntry } from '../../../base/clock.ts';
import type { ErrorFields } from '../../../base/error-fields.ts';
import { CONNECTION_CUT } from '../../../base/network-cause.ts';
import type { TargetTimeout } from '../../../base/target-timeout.ts';
import type { PathPoint } from '../../../protocols/clients/critical-path.ts';
import type { CookieFields } from '../../../protocols/http/cookies.ts';
import { EXCERPT_SOURCE_BYTES, excerpt } from '../../../protocols/http/excerpt.ts';
import { formatPacket, PACKET, parsePacket, type SocketIoPacket } from '../../../protocols/websocket/codec/socket-io.ts';
import { isCloseCode } from '../../../protocols/websocket/codec/websocket.ts';
import {
  BUFFERED_BYTES_MAX,
  type ConnectFailure,
  connectSample,
  cookieUrlOf,
  isNormalClose,
  type SetupTiming,
  sendBlockedText,
  unansweredFailure,
  type WebSocketClose,
  type WebSocketConnection,
  type WebSocketConnectionGroup,
  type WebSocketListener,
} from '../../../protocols/websocket/connection.ts';
import { splitJsonRecords } from '../../../protocols/websocket/incoming.ts';
import type { WebsocketSeries } from '../../../protocols/websocket/metrics.ts';
import { SocketHistory } from '../../../protocols/websocket/socket-history.ts';
import { Stopwatch } from '../../../protocols/websocket/stopwatch.ts';
import { MessageWaits } from '../../../protocols/websocket/waits.ts';
import { durationMs, type Resource, type ScriptSession, userLeft } from '../session.ts';
import { matcherOf, ScriptMessage } from './message.ts';
import type { MessageData, MessageMatch, Socket, SocketMessage, SocketOptions, WaitOptions } from './types.ts';

/** What the sockets of one user share. */
export interface UserSockets {
  count: number;
}

export interface ScriptSocketInit {
  readonly session: ScriptSession;
  readonly series: WebsocketSeries;
  readonly user: UserSockets;
  readonly options: SocketOptions;
  readonly timeoutMs: number;
  readonly url: string;
  readonly route: Pick<WebSocketConnectionGroup, 'link' | 'clock'>;
}

/** How long the server's half of the closing handshake is awaited. */
const CLOSE_MS_MAX = 2000;
const ENGINE_IO = { ping: '2', pong: '3' } as const;

type Matcher = (message: ScriptMessage) => boolean;

export class ScriptSocket implements WebSocketListener, Resource {
  readonly history: SocketHistory | undefined;
  readonly #init: ScriptSocketInit;
  readonly #waits: MessageWaits<ScriptMessage>;
  readonly #handlers = new Set<(message: ScriptMessage) => void>();
  /** Null unless the socket speaks Socket.IO. */
  readonly #namespace: string | null;
  readonly #start: PathPoint;
  /** Times the handshakes of WebSocket and Socket.IO together. */
  readonly #stopwatch: Stopwatch;
  #connection!: WebSocketConnection;
  /** The series of the first transport that is tried. */
  #connectSeries!: WebsocketSeries;
  #state: 'opening' | 'open' | 'closing' | 'closed' = 'opening';
  #opening: { readonly resolve: () => void; readonly reject: (error: Error) => void } | null = null;
  #closed: PromiseWithResolvers<void> | null = null;
  /** The limit of the Socket.IO handshake. */
  #joinTimeout: TargetTimeout | null = null;
  #closeTimer: TimerEntry | null = null;
  /** The time of the latest write. */
  #sentMs = Number.NEGATIVE_INFINITY;
  #openMs = Number.NaN;
  #ackId = 0;
  /** Why the target ended the connection. An accepted close is counted only if the script still needs the socket. */
  #loss: (ConnectFailure & { isCounted: boolean }) | null = null;

  constructor(init: ScriptSocketInit) {
    const { session, options } = init;
    const { socketIo = false } = options;
    this.#init = init;
    this.#start = session.path.point();
    const namespace = typeof socketIo === 'object' ? (socketIo.namespace ?? '').replace(/^\//, '') : '';
    this.#namespace = socketIo === false ? null : namespace && `/${namespace}`;
    const { clock } = session.group.context;
    const uncertainBacklogMs = init.session.uncertainBacklogMsOf(this.#start);
    this.#stopwatch = new Stopwatch(clock, this.#start.dueMs, clock.nowMs(), { backlogMs: this.#start.backlogMs, uncertainBacklogMs });
    this.history = SocketHistory.start(session.context, init.url, clock.nowMs(), 'other');
    const fail = (cause: string, example: string, fields: ErrorFields): void => this.#count(cause, example, fields);
    const responses = {
      begin: (withinMs: number) => session.expectResponse(withinMs),
      attempt: (isOk: boolean, step: { readonly name: string } | null) => session.account(isOk, step),
      set: () => session.reportOverdue(),
    };
    const currentSeries = (): WebsocketSeries => this.#series;
    this.#waits = new MessageWaits({
      clock,
      get series() {
        return currentSeries();
      },
      responses,
      redactor: session.context.redactor,
      fail,
      reportDuration: (step, durationMs) => {
        this.#selectInHistory();
        session.context.reportDuration?.(step, durationMs);
      },
    });
  }

  #selectInHistory(): void {
    if (this.history !== undefined) this.#init.session.context.addHistory?.(this.history);
  }

  get #series(): WebsocketSeries {
    return this.#init.series.over(this.#connection.transport);
  }

  /** The script's view, without the methods that the connection and the session call. */
  get facade(): Socket {
    const isOpen = (): boolean => this.#state === 'open';
    return {
      get isOpen() {
        return isOpen();
      },
      send: (data) => this.#send(data),
      next: async (match, options) => this.#wait(this.#matcherOf(match), options, null),
      request: async (data, match, options) => this.#wait(this.#matcherOf(match), { name: 'message', ...options }, () => this.#send(data)),
      on: (match, handler) => this.#on(this.#matcherOf(match), handler),
      emit: (...event) => this.#sendPacket(PACKET.event, '', event),
      emitWithAck: (...event) => this.#emitWithAck(event),
      close: async (code = 1000) => {
        if (!isCloseCode(code)) throw new TypeError(`${code} is not a close code; use 1000, or one from 3000 to 4999`);
        await this.#close(code, this.#nowMs() + CLOSE_MS_MAX);
      },
    };
  }

  open(connect: (listener: WebSocketListener) => WebSocketConnection): Promise<void> {
    const { session, user } = this.#init;
    this.#connection = connect(this);
    if (this.history !== undefined) this.history.connection = this.#connection;
    this.#connectSeries = this.#series;
    session.hold(this);
    user.count++;
    return new Promise((resolve, reject) => {
      this.#opening = { resolve, reject };
    });
  }

  onOpen(atMs: number, response: CookieFields, setup: SetupTiming): void {
    const { session, options, timeoutMs, url, route } = this.#init;
    if (response['set-cookie'] !== undefined) session.cookies?.store(cookieUrlOf(url), response, atMs);
    this.#openMs = atMs;
    this.history?.onOpen(atMs);
    this.#series.sessions.add(1);
    const sample = connectSample(route, this.#connection.pending, this.#stopwatch, atMs, setup);
    if (this.#namespace === null) return this.#join(atMs, sample);
    const auth = typeof options.socketIo === 'object' ? options.socketIo.auth : undefined;
    this.#transmit(formatPacket({ type: PACKET.connect, namespace: this.#namespace, id: '', json: JSON.stringify(auth) ?? '' }));
    this.#stopwatch.exclude(this.#sentMs - atMs);
    const example = `no response to the Socket.IO handshake within ${timeoutMs} ms`;
    this.#joinTimeout = this.#stopwatch.startTimeout(timeoutMs, () => this.onRefused({ side: 'target', cause: 'join-timeout', example }));
  }

  #join(atMs: number, sample = this.#stopwatch.sample(atMs)): void {
    const { session } = this.#init;
    this.#joinTimeout?.cancel();
    this.#state = 'open';
    this.#connectSeries.connecting.record(sample);
    this.#connectSeries.connectFailed.add(false, 1, sample.latencyMs);
    session.resume(this.#start, { ...sample, endMs: atMs });
    session.join();
    session.context.session?.('up');
    this.#opening?.resolve();
    this.#opening = null;
  }

  onRefused({ side, cause, example, fields, response }: ConnectFailure): void {
    const { session } = this.#init;
    if (this.#state === 'opening') this.#connectSeries.countRefusal(this.#stopwatch.ageMs, response?.status);
    this.#count(cause, example, fields, side);
    this.#loss = { side, cause, example, isCounted: true };
    if (side === 'target') session.context.session?.('lost');
    this.#end();
  }

  onClosed(closed: WebSocketClose): void {
    const { code, example, fields, side = 'target', cause = `closed-${code}` } = closed;
    if (this.#state === 'closing') return this.#end();
    const { options, session } = this.#init;
    const mayEnd = options.peerClose === 'ok' || session.context.streamPolicy?.('connection') !== undefined;
    const isAccepted = this.#state === 'open' && mayEnd && isNormalClose(closed);
    if (!isAccepted) return this.onRefused({ side, cause, example, ...(fields && { fields }) });
    this.#loss = { side: 'target', cause, example, isCounted: false };
    this.#reportOver();
    this.#end();
  }

  onPong(): void {}

  onMessage(data: Buffer, atMs: number): void {
    this.history?.addMessage('received', data, atMs);
    this.#series.received.add(1);
    this.#series.dataReceived.add(data.length);
    if (this.#state === 'closing') return;
    const text = data.toString();
    if (this.#namespace !== null) return this.#onPacket(text, atMs);
    if (!isUtf8(data)) return this.#deliver(new ScriptMessage(text, new Uint8Array(data), null, this.#acknowledge), atMs);
    for (const record of splitJsonRecords(text) ?? [text]) this.#deliver(new ScriptMessage(record, null, null, this.#acknowledge), atMs);
  }

  #onPacket(text: string, atMs: number): void {
    if (text === ENGINE_IO.ping) return this.#transmit(ENGINE_IO.pong);
    const packet = parsePacket(text);
    if (packet === null || packet.namespace !== this.#namespace) return;
    const message = new ScriptMessage(text, null, packet, this.#acknowledge);
    if (packet.type === PACKET.event) this.#deliver(message, atMs);
    else if (packet.type === PACKET.ack) this.#waits.offer(message, atMs, this.#connection.timing);
    else if (packet.type === PACKET.connect && this.#state === 'opening') this.#join(atMs);
    else if (packet.type === PACKET.disconnect)
      this.onClosed({ code: 1000, example: `the target ended the session (${text.slice(0, 100)})` });
    else if (packet.type === PACKET.connectError) {
      const reason = excerpt(packet.json.slice(0, EXCERPT_SOURCE_BYTES), [], this.#init.session.context.redactor);
      this.onRefused({ side: 'target', cause: 'message', example: `Socket.IO refused the connection: ${reason}` });
    }
  }

  #deliver(message: ScriptMessage, atMs: number): void {
    for (const handler of this.#handlers) handler(message);
    const { timing } = this.#connection;
    if (!this.#waits.offer(message, atMs, timing)) this.#waits.keep(message, message.text.length, atMs, timing);
  }

  /** Acknowledgments are only for `emitWithAck`. */
  #matcherOf(match: MessageMatch | undefined): Matcher {
    const matches = matcherOf(match);
    return (message) => message.packet?.type !== PACKET.ack && matches(message);
  }

  #on(matches: Matcher, handler: (message: SocketMessage) => unknown): () => void {
    if (typeof handler !== 'function') throw new TypeError('socket.on needs a match and a function, as in on({ type: "chat" }, handler)');
    // The script's code runs outside the connection's call stack, which an exception must not unwind.
    const { session } = this.#init;
    const listener = (message: ScriptMessage): void =>
      void Promise.resolve()
        .then(() => this.#handlers.has(listener) && session.isActive && matches(message) && handler(message))
        .catch((error) => session.reportException(error));
    this.#handlers.add(listener);
    for (const message of this.#waits.unread) listener(message);
    return () => void this.#handlers.delete(listener);
  }

  async #wait(matches: Matcher, { name, timeout }: WaitOptions = {}, send: (() => void) | null): Promise<ScriptMessage> {
    const { session } = this.#init;
    if (!session.isActive) return session.refuse();
    const timeoutMs = timeout === undefined ? this.#init.timeoutMs : durationMs(timeout);
    const start = session.path.point();
    if (this.#isClosedByScript) throw this.#closedError();
    if (this.#state === 'open') send?.();
    const isReply = send !== null;
    const beganMs = Math.max(start.atMs, this.#sentMs);
    const { timing } = this.#connection;
    const options = { isReply, backlogMs: start.backlogMs, uncertainBacklogMs: session.uncertainBacklogMsOf(start), timing };
    const stopwatch = new Stopwatch(this.#init.route.clock, start.dueMs, beganMs, options);
    const result = await this.#waits.wait({ name, stopwatch, timeoutMs, matches, isReply });
    if (result.end === 'matched') {
      session.resume(start, { ...result.sample, endMs: Math.max(beganMs, result.atMs) });
      return result.message;
    }
    session.resume(start);
    if (result.end === 'timeout') throw session.failed('timeout', result.example);
    // A loop that catches the error must not keep the event loop from running.
    if (result.end === 'closed' && session.isActive) await session.waitUntil(this.#nowMs() + 1);
    throw result.end === 'left' ? userLeft() : this.#closedError();
  }

  async #emitWithAck<Value>(event: [string, ...unknown[]]): Promise<Value> {
    const id = String(this.#ackId++);
    const matches: Matcher = ({ packet }) => packet?.type === PACKET.ack && packet.id === id;
    const ack = await this.#wait(matches, { name: String(event[0]) }, () => this.#sendPacket(PACKET.event, id, event));
    return ack.json<Value[] | undefined>()?.[0] as Value;
  }

  readonly #acknowledge = (packet: SocketIoPacket | null, args: unknown[]): void => {
    if (packet === null || (packet.id !== '' && this.#state === 'open')) this.#sendPacket(PACKET.ack, packet?.id ?? '', args);
  };

  #sendPacket(type: number, id: string, args: unknown[]): void {
    if (this.#namespace === null) throw new TypeError('events and acknowledgments need a socket with the option socketIo');
    if (args.some((arg) => typeof arg === 'function')) throw new TypeError('emit takes no callback; use await socket.emitWithAck(...)');
    this.#send(formatPacket({ type, namespace: this.#namespace, id, json: JSON.stringify(args) }));
  }

  #send(data: MessageData): void {
    const payload = payloadOf(data);
    if (this.#init.options.sockjs && typeof payload !== 'string')
      throw new TypeError('SockJS has no binary messages; send a string or an object');
    if (this.#state !== 'open') throw this.#closedError();
    if (this.#connection.bufferedBytes <= BUFFERED_BYTES_MAX) return this.#transmit(payload);
    const example = sendBlockedText(this.#init.session.context.tcpLink);
    this.#count('send-blocked', example);
    throw this.#init.session.failed('send-blocked', example);
  }

  #transmit(payload: string | Buffer): void {
    this.#sentMs = this.#nowMs();
    this.history?.addMessage('sent', payload, this.#sentMs);
    this.#connection.send(payload);
    this.#series.sentBy('script').add(1);
    this.#series.dataSent.add(Buffer.byteLength(payload));
  }

  get #isClosedByScript(): boolean {
    return this.#state !== 'open' && this.#loss === null;
  }

  #closedError(): Error {
    const { session } = this.#init;
    const loss = this.#loss;
    if (loss === null)
      return session.isActive && this.#state !== 'opening' ? new TypeError('the script has closed this socket') : userLeft();
    if (!loss.isCounted) this.#count(loss.cause, loss.example);
    loss.isCounted = true;
    return loss.side === 'target' ? session.failed(loss.cause, loss.example) : session.counted(new Error(loss.example));
  }

  /** It is called again at `byMs`. An open socket stays open for the script's `onLeave` functions. */
  leave(byMs: number): void {
    if (this.#state !== 'opening') this.#waits.leave(byMs);
    else if (byMs <= this.#nowMs()) this.#abandonHandshake();
  }

  #abandonHandshake(): void {
    const { route } = this.#init;
    const failure = unansweredFailure(route, this.#connection.pending, this.#stopwatch);
    if (failure !== null) return this.onRefused(failure);
    this.#series.interrupted('handshake').add(1);
    this.#end();
  }

  cut(): void {
    if (this.#state === 'closing') this.#end();
    else this.onRefused(CONNECTION_CUT);
  }

  close(byMs: number): Promise<void> | undefined {
    return this.#close(1000, Math.min(byMs, this.#nowMs() + CLOSE_MS_MAX));
  }

  #close(code: number, byMs: number): Promise<void> | undefined {
    if (this.#state === 'opening') this.#abandonHandshake();
    if (this.#state !== 'open') return this.#closed?.promise;
    this.#state = 'closing';
    this.#closed = Promise.withResolvers();
    this.#waits.interrupt();
    this.#reportOver();
    if (byMs <= this.#nowMs() || !this.#connection.isOpen) return void this.#end();
    if (this.#namespace !== null) this.#transmit(formatPacket({ type: PACKET.disconnect, namespace: this.#namespace, id: '', json: '' }));
    this.#connection.close(code);
    this.#closeTimer = this.#init.route.clock.at(byMs, () => this.#end());
    return this.#closed.promise;
  }

  #reportOver(): void {
    const { session, user } = this.#init;
    if (user.count === 1) session.context.session?.('over');
  }

  #end(): void {
    const { session, user } = this.#init;
    if (this.#state === 'closed') return;
    const overdue = this.#state === 'closing' ? this.#connection.overdueSend : undefined;
    if (overdue !== undefined) this.#count(overdue.cause, overdue.example, overdue.fields);
    this.#opening?.reject(this.#closedError());
    this.#state = 'closed';
    this.#joinTimeout?.cancel();
    if (this.#closeTimer !== null) this.#init.route.clock.cancel(this.#closeTimer);
    this.#connection.destroy();
    this.history?.releaseConnection();
    if (!Number.isNaN(this.#openMs)) this.#series.sessionDuration.record(this.#nowMs() - this.#openMs);
    session.release(this);
    user.count--;
    this.#waits.close();
    this.#closed?.resolve();
  }

  #count(cause: string, example: string, fields?: ErrorFields, side: ConnectFailure['side'] = 'target'): void {
    const { session } = this.#init;
    this.#series.error(cause);
    this.#selectInHistory();
    if (side === 'target') session.countFailure(cause, example, fields);
    else session.context.reportGeneratorError(cause, example);
  }

  #nowMs(): number {
    return this.#init.session.group.context.clock.nowMs();
  }
}

/** Bytes are copied, because the script may change them before they are sent. */
function payloadOf(data: MessageData): string | Buffer {
  if (typeof data === 'string') return data;
  if (data instanceof ArrayBuffer) return Buffer.from(data.slice(0));
  if (ArrayBuffer.isView(data)) return Buffer.from(new Uint8Array(data.buffer, data.byteOffset, data.byteLength));
  const json: string | undefined = data instanceof Blob ? undefined : JSON.stringify(data);
  if (json === undefined) throw new TypeError(`a message is a string, bytes or an object for JSON, not ${String(data)}`);
  return json;
}
