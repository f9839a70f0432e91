// The WebSocket client for compression, built on the `ws` package. No other endpoint code uses the package. It identifies a
// malformed handshake only by its error message, and throws errors that have no listener.

import type { Duplex } from 'node:stream';
import { type ClientOptions, WebSocket } from 'ws';
import { addressText } from '../../base/host-port.ts';
import { TargetTimeout } from '../../base/target-timeout.ts';
import type { AttemptLabel } from '../../stats/attempt-rows.ts';
import { ConnectionRoute } from '../http/transport/connection-route.ts';
import { dial } from '../tcp/dial.ts';
import { StreamDuplex } from '../tcp/stream-duplex.ts';
import { CLOSE } from './codec/websocket.ts';
import {
  CLOSED_EARLY,
  type ConnectFailure,
  closedByTarget,
  messageTooLarge,
  networkFailure,
  type PendingHandshake,
  pendingAt,
  protocolErrorClose,
  REJECTION_BODY_MS_MAX,
  statusFailure,
  timeoutFailure,
  type WebSocketClose,
  type WebSocketConnection,
  type WebSocketConnectionGroup,
  type WebSocketConnectionInit,
  type WebSocketListener,
  withTraceOf,
} from './connection.ts';
import { dialInitOf } from './handshake.ts';

type NetworkError = Error & { readonly code?: string };
type OnCreated = (error: Error | null, socket?: Duplex) => void;

export class WsConnection implements WebSocketConnection {
  /**
   * The package uses the thread pool, whose delays are no stalls of the worker. A received message therefore only has the time of
   * the latest read, and `heldMs` is the time that the latest sent message waited for its compression.
   */
  readonly timing = { isExact: false, heldMs: 0 };
  readonly #group: WebSocketConnectionGroup;
  readonly #listener: WebSocketListener;
  readonly #socket: WebSocket;
  readonly #timer: TargetTimeout;
  readonly #traceparent: string | undefined;
  #route: ConnectionRoute | undefined;
  #transport: StreamDuplex | undefined;
  #hasOpened = false;
  #isOver = false;
  #error: NetworkError | null = null;
  /** Set while the body of a rejected handshake is awaited. */
  #failWithStatus: ((body?: Uint8Array) => void) | null = null;

  constructor(group: WebSocketConnectionGroup, init: WebSocketConnectionInit, listener: WebSocketListener) {
    const { url, headers } = init;
    this.#group = group;
    this.#traceparent = init.traceparent;
    this.#listener = listener;
    const { subprotocols, options, clock } = group;
    const startMs = clock.nowMs();
    const { connectTimeout, messageBytesMax, compression = false } = options;
    const { spellings } = init.link ?? group.link;
    const fields: Record<string, string> = {};
    for (let index = 0; index < headers.length; index += 2) {
      const name = headers[index] as string;
      fields[spellings?.get(name) ?? name] = headers[index + 1] as string;
    }
    const createConnection = (_options: unknown, onCreated: OnCreated): void => this.#dial(init, onCreated);
    this.#socket = new WebSocket(url, [...subprotocols], {
      headers: fields,
      maxPayload: messageBytesMax,
      perMessageDeflate: compression,
      followRedirects: false,
      createConnection: createConnection as unknown as NonNullable<ClientOptions['createConnection']>,
      // The package would fail on an interim response, such as 103 Early Hints, which a client must accept (RFC 9110, 15.2).
      finishRequest: (request) => request.removeAllListeners('information').end(),
    });
    // The package's own timeout restarts with every byte, so a target that trickles its response would never reach it.
    this.#timer = new TargetTimeout(clock, clock.nowMs() + connectTimeout, () => this.#failConnect(timeoutFailure(group, this.pending)));
    // Listen early, because a greeting can arrive in the same packet as the upgrade response.
    this.#socket.on('message', (data: Buffer) => this.#isOver || listener.onMessage(data, this.#arrivedMs));
    if (listener.onPing !== undefined) this.#socket.on('ping', () => this.#isOver || listener.onPing?.(this.#arrivedMs));
    this.#socket.on('pong', (data) => this.#isOver || listener.onPong(data, this.#arrivedMs));
    this.#socket.once('upgrade', (response) =>
      this.#socket.once('open', () => {
        this.#hasOpened = true;
        this.#timer.cancel();
        init.history?.onUpgraded(init, response.headers);
        // The two sides have taken turns so far, so the stream's round trips include that of the upgrade.
        const { waitedMs } = (this.#transport as StreamDuplex).stream.timing;
        const setup = { delayMs: this.#arrivedMs - startMs - waitedMs, isExact: false };
        if (!this.#isOver) listener.onOpen(this.#arrivedMs, response.headers, setup);
      }),
    );
    this.#listenForEnds(init);
  }

  #dial(init: WebSocketConnectionInit, onCreated: OnCreated): void {
    const url = new URL(init.url.replace(/^ws/i, 'http'));
    const route = new ConnectionRoute(url.origin, this.#group.link);
    const noteLocalAddress = (): void => {
      const { local } = transport.stream;
      route.local = local && addressText(local);
    };
    const observer = { onServer: (address: string | undefined) => route.onServer(address), onTlsStart: noteLocalAddress };
    const transport = new StreamDuplex((listener) => dial({ ...dialInitOf(this.#group, init, url.origin), observer }, listener));
    this.#route = route;
    this.#transport = transport;
    transport.once('error', onCreated).once('connect', () => {
      noteLocalAddress();
      onCreated(null, transport.off('error', onCreated));
    });
  }

  #listenForEnds(init: WebSocketConnectionInit): void {
    this.#socket.once('unexpected-response', (request, response) => {
      const { clock } = this.#group;
      const failWithStatus = (body: Uint8Array = new Uint8Array()): void => {
        this.#failWithStatus = null;
        clock.cancel(bodyTimer);
        const rejection = { status: response.statusCode ?? 0, headers: response.headers, body };
        init.history?.onRejected(rejection, clock.nowMs());
        this.#failConnect(statusFailure(init, this.#host, rejection));
        request.destroy();
      };
      const bodyTimer = clock.at(clock.nowMs() + REJECTION_BODY_MS_MAX, () => failWithStatus());
      this.#failWithStatus = failWithStatus;
      response.once('data', (body: Buffer) => this.#failWithStatus?.(body));
      for (const end of ['end', 'error']) response.on(end, () => this.#failWithStatus?.());
    });
    // Without a listener an 'error' would be thrown; 'close' always follows it.
    this.#socket.on('error', (error: NetworkError) => {
      this.#error = error;
      if (!this.#hasOpened) this.#failConnect(this.#failureOf(error));
    });
    this.#socket.once('close', (code, reason) => {
      if (!this.#hasOpened) return this.#failConnect(CLOSED_EARLY);
      if (!this.#isOver) this.#listener.onClosed(this.#describeClose(code, reason.toString('utf8').slice(0, 100)));
      this.#isOver = true;
    });
  }

  #failConnect(failure: ConnectFailure): void {
    // A status that has arrived is more informative than the error that cut off its body.
    this.#failWithStatus?.();
    if (this.#isOver) return;
    this.destroy();
    this.#listener.onRefused(withTraceOf(this.pending, failure));
  }

  #failureOf(error: NetworkError): ConnectFailure {
    const isHandshake = error.code === undefined && /Sec-WebSocket|Upgrade header|subprotocol|extension/i.test(error.message);
    const failure = networkFailure(error, this.pending);
    return isHandshake ? { ...failure, cause: 'garbage' } : failure;
  }

  #describeClose(code: number, reason: string): WebSocketClose {
    const errorCode = this.#error?.code ?? '';
    if (errorCode === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH') return messageTooLarge(this.#group.options.messageBytesMax);
    const text = this.#error?.message ?? reason;
    if (!errorCode.startsWith('WS_ERR_')) return closedByTarget(this.#host, code, text);
    return protocolErrorClose(this.#host, errorCode === 'WS_ERR_INVALID_UTF8' ? CLOSE.notText : CLOSE.protocol, text);
  }

  get #arrivedMs(): number {
    return (this.#transport as StreamDuplex).arrivedMs;
  }
  get #host(): string {
    return new URL(this.#socket.url).host;
  }
  get local(): string | undefined {
    return this.#route?.local;
  }
  get server(): AttemptLabel | undefined {
    return this.#route?.labels[0];
  }
  get pending(): PendingHandshake {
    return pendingAt(this.#host, this.#transport?.stream.isConnected === true, this.#traceparent);
  }
  get isConnecting(): boolean {
    return this.#socket.readyState === WebSocket.CONNECTING;
  }
  get isOpen(): boolean {
    return this.#socket.readyState === WebSocket.OPEN;
  }
  get bufferedBytes(): number {
    return this.#socket.bufferedAmount;
  }
  send(data: string | Buffer): void {
    const { stream } = this.#transport as StreamDuplex;
    const sentMs = this.#group.clock.nowMs();
    const waitsForTarget = stream.bufferedBytes > 0;
    this.#socket.send(data, () => {
      this.timing.heldMs = waitsForTarget ? 0 : Math.max(0, stream.timing.writtenMs - sentMs);
    });
  }
  ping(data: Buffer): void {
    this.#socket.ping(data);
  }
  close(code: number): void {
    this.#socket.close(code);
  }
  destroy(): void {
    this.#isOver = true;
    this.#timer.cancel();
    this.#socket.terminate();
    this.#transport?.destroy();
  }
}
