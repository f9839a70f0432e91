// One SockJS session (sockjs-protocol 0.3.3) over a WebSocket, XHR streaming or XHR polling. To its owner it is a
// WebSocket that carries the application's messages. An idle listener is only this object, one timer and its WebSocket.

import type { AttemptLabel } from '../../../stats/attempt-rows.ts';
import type { CookieFields } from '../../http/cookies.ts';
import { formatMessages, isApplicationCode, isGoAway, SockJsFrameReader } from '../codec/sockjs.ts';
import {
  type ConnectFailure,
  closedByTarget,
  cookieUrlOf,
  messageTooLarge,
  type PendingHandshake,
  type SetupTiming,
  timeoutFailure,
  type WebSocketClose,
  type WebSocketConnection,
  type WebSocketConnectionInit,
  type WebSocketListener,
  withTraceOf,
} from '../connection.ts';
import { closeFor, excerptOf, failureFor, heartbeatTimeout, sessionLost, targetFailure } from './failures.ts';
import type { TransportGroup } from './group.ts';
import { type ChannelListener, HttpChannel } from './http-channel.ts';
import type { TransportName } from './selection.ts';
import { notSockJs, SockJsNegotiation } from './sockjs-negotiation.ts';
import { TransportConnection } from './transport-connection.ts';

/** Servers send a heartbeat every 25 s by default, so two have been missed by then. */
const HEARTBEAT_TIMEOUT_MS = 60_000;

const frameReader = new SockJsFrameReader();

export class SockJsConnection extends TransportConnection implements WebSocketConnection, WebSocketListener, ChannelListener {
  transport: TransportName | undefined;
  /** Null once the session is open. */
  #negotiation: SockJsNegotiation | null;

  constructor(group: TransportGroup, init: WebSocketConnectionInit, listener: WebSocketListener) {
    super(group, listener);
    const { clock, options } = group;
    const negotiation = new SockJsNegotiation(group, init);
    this.#negotiation = negotiation;
    this.transport = negotiation.remaining[0];
    void negotiation
      .requestInfo()
      .then((failure) => (failure === null ? this.#tryNextTransport(negotiation, 'disabled') : this.refuse(failure)));
    this.setTimer(clock.nowMs() + options.connectTimeout, () => this.refuse(negotiation.noteFailure(timeoutFailure(group, this.pending))));
  }

  get protocol(): 'sockjs' {
    return 'sockjs';
  }
  get server(): AttemptLabel | undefined {
    return (this.carrier ?? this.#negotiation)?.server;
  }
  get pending(): PendingHandshake {
    return (this.carrier ?? (this.#negotiation as SockJsNegotiation)).pending;
  }

  /** SockJS carries only text. */
  send(data: string | Buffer): void {
    const text = data.toString();
    if (this.isOpen) this.carrier?.send(this.carrier instanceof HttpChannel ? text : formatMessages([text]));
  }

  /** A client has no close frame. Over HTTP, it ends the session by dropping its connections. */
  close(code: number): void {
    if (!this.isOpen) return;
    this.state = 'closing';
    if (this.carrier instanceof HttpChannel) this.carrier.flush(() => this.end({ code, example: 'closed by the endpoint' }));
    else this.carrier?.close(code);
  }

  override destroy(): void {
    this.#negotiation?.destroy();
    super.destroy();
  }

  /** `cause` says why the current transport is given up, if it is. */
  #tryNextTransport(negotiation: SockJsNegotiation, cause: string): void {
    if (!this.isConnecting) return;
    const { clock, series } = this.group;
    const transport = negotiation.remaining.shift() as TransportName;
    if (this.transport !== undefined && transport !== this.transport) series.countFallback(this.transport, cause);
    this.transport = transport;
    try {
      this.carrier = negotiation.connect(transport, this);
    } catch (error) {
      return this.refuse({ side: 'generator', cause: 'invalid-request', example: (error as Error).message });
    }
    this.setTimer(clock.nowMs() + negotiation.timeoutMs, () => {
      const description = `${transport} did not open within ${negotiation.timeoutMs} ms; if your client waits longer, set transportTimeout`;
      this.onRefused(withTraceOf(this.pending, targetFailure('transport-timeout', this.pending.address, description)));
    });
  }

  // The events of the carrier follow.

  onOpen(atMs: number, response: CookieFields, setup: SetupTiming): void {
    const negotiation = this.#negotiation as SockJsNegotiation;
    const { init, sessionUrl } = negotiation;
    negotiation.delayMs += setup.delayMs;
    if (response['set-cookie'] !== undefined) init.cookies?.store(cookieUrlOf(sessionUrl), response, atMs);
  }

  /** Ends an open session. Before that, the next transport takes over. */
  onRefused(failure: ConnectFailure): void {
    const negotiation = this.#negotiation;
    if (negotiation === null) return this.end(closeFor(failure));
    // Another transport would hide that the generator has run out of something.
    if (failure.side === 'generator') return this.refuse(failure);
    this.traceState(`the transport ${this.transport} failed (${failure.cause})`);
    this.carrier?.destroy();
    const mainFailure = negotiation.noteFailure(failure);
    if (negotiation.remaining.length === 0) this.refuse(mainFailure);
    else this.#tryNextTransport(negotiation, failure.cause);
  }

  onChannelFailure(failure: ConnectFailure): void {
    const isUnknownSession = !this.isConnecting && failure.response?.status === 404;
    this.onRefused(isUnknownSession ? sessionLost(this.pending.address, 'it returned 404') : failure);
  }

  onClosed(closed: WebSocketClose): void {
    if (this.isConnecting && !isApplicationCode(closed.code)) this.onRefused(failureFor(closed));
    else this.end(closed);
  }

  /** Over WebSocket, the server for Node.js sends pings instead of heartbeat frames. */
  onPing(atMs: number): void {
    this.receivedMs = atMs;
  }

  onPong(data: Buffer, atMs: number): void {
    this.receivedMs = atMs;
    this.listener.onPong(data, atMs);
  }

  onMessage(data: Buffer, atMs: number): void {
    this.onFrame(data, atMs);
  }

  onFrame(data: Buffer, atMs: number): void {
    this.receivedMs = atMs;
    const frame = frameReader.read(data);
    switch (frame.type) {
      case 'messages':
        return this.isConnecting ? this.#onInvalidFrame(data) : this.#deliver(frame.messages, atMs);
      case 'open':
        return this.isConnecting ? this.#open(atMs) : this.onRefused(sessionLost(this.pending.address, 'it opened a new one'));
      case 'heartbeat':
        return this.isConnecting ? undefined : this.traceState('heartbeat');
      case 'close':
        return this.#onCloseFrame(frame.code, frame.reason);
      case 'invalid':
        return this.#onInvalidFrame(data);
    }
  }

  #open(atMs: number): void {
    const delayMs = (this.#negotiation as SockJsNegotiation).delayMs + (this.timing.heldMs ?? 0);
    this.state = 'open';
    this.#negotiation = null;
    this.timer?.cancel();
    if (this.#heartbeatTimeoutMs > 0) this.#expectHeartbeat();
    this.traceState(`the session is open over ${this.transport}`);
    this.listener.onOpen(atMs, {}, { delayMs, isExact: false });
  }

  #onCloseFrame(code: number, reason: string): void {
    if (!(this.carrier instanceof HttpChannel)) this.carrier?.close(1000);
    const closed = closedByTarget(this.pending.address, code, reason.slice(0, 100));
    this.end({ ...closed, isNormal: isGoAway(code, reason) });
  }

  #deliver(messages: readonly Buffer[], atMs: number): void {
    const { messageBytesMax } = this.group.options;
    for (const message of messages) {
      if (message.length > messageBytesMax) this.end(messageTooLarge(messageBytesMax));
      if (this.state === 'closed') return;
      this.listener.onMessage(message, atMs);
    }
  }

  /** sockjs-client skips such a frame, which in a test would hide lost messages. */
  #onInvalidFrame(data: Buffer): void {
    const { address } = this.pending;
    const text = excerptOf(data);
    if (this.isConnecting) this.onRefused(notSockJs(address, `instead of the open frame, it sent: ${text}`));
    else this.onRefused(targetFailure('garbage', address, `not a SockJS frame: ${text}`));
  }

  get #heartbeatTimeoutMs(): number {
    return this.group.options.heartbeatTimeout ?? HEARTBEAT_TIMEOUT_MS;
  }

  #expectHeartbeat(): void {
    this.setTimer(this.receivedMs + this.#heartbeatTimeoutMs, this.#checkHeartbeat.bind(this));
  }

  #checkHeartbeat(): void {
    if (this.receivedMs + this.#heartbeatTimeoutMs > this.group.clock.nowMs()) this.#expectHeartbeat();
    else this.onRefused(heartbeatTimeout(this.pending.address, this.#heartbeatTimeoutMs));
  }
}
