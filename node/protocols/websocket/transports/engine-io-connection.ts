// One Engine.IO session (protocol revision 4) over long polling or WebSocket, with the upgrade from one to the other. Its
// owner sees the same packets as on a plain WebSocket to a Socket.IO server, and answers the pings among them.

import { randomInt } from 'node:crypto';
import type { AttemptLabel } from '../../../stats/attempt-rows.ts';
import { type CookieFields, createCookieJar } from '../../http/cookies.ts';
import {
  decodePolled,
  ENGINE_PACKET,
  type EngineHandshake,
  encodePolled,
  engineUrl,
  PACKET_SEPARATOR,
  parseHandshake,
} from '../codec/engine-io.ts';
import {
  type ConnectFailure,
  cookieUrlOf,
  messageTooLarge,
  type PendingHandshake,
  type SetupTiming,
  timeoutFailure,
  type WebSocketClose,
  type WebSocketConnection,
  type WebSocketConnectionInit,
  type WebSocketListener,
} from '../connection.ts';
import { closeFor, excerptOf, failureFor, heartbeatTimeout, sessionLost, targetFailure } from './failures.ts';
import type { ChannelRequest, TransportGroup } from './group.ts';
import { type ChannelFormat, type ChannelListener, HttpChannel } from './http-channel.ts';
import { TransportConnection } from './transport-connection.ts';

const STAMP_VALUES = 36 ** 8;

export class EngineIoConnection
  extends TransportConnection
  implements WebSocketConnection, WebSocketListener, ChannelListener, ChannelFormat
{
  readonly separator = PACKET_SEPARATOR.charCodeAt(0);
  readonly sendPauseMs = 0;
  readonly #init: WebSocketConnectionInit;
  #handshake: EngineHandshake | null = null;
  declare protected carrier: WebSocketConnection | HttpChannel;
  /** The WebSocket of an upgrade in progress. Once the server has answered on it, polling stops and cannot resume. */
  #probe: { readonly socket: WebSocketConnection; isAnswered: boolean } | null = null;
  #closeCode = 0;
  #setupDelayMs = 0;

  constructor(group: TransportGroup, init: WebSocketConnectionInit, listener: WebSocketListener) {
    super(group, listener);
    // A load balancer's cookie must last for the session.
    this.#init = init.cookies ? init : { ...init, cookies: createCookieJar() };
    this.carrier = init.transports?.[0] === 'websocket' ? this.#openWebSocket() : new HttpChannel(group, this.#init, this, this);
    this.#watchHandshake();
  }

  get transport(): 'polling' | 'websocket' {
    return this.carrier instanceof HttpChannel ? 'polling' : 'websocket';
  }
  get protocol(): 'socket.io' {
    return 'socket.io';
  }
  get server(): AttemptLabel | undefined {
    return this.carrier.server;
  }
  get pending(): PendingHandshake {
    return this.carrier.pending;
  }

  send(data: string | Buffer): void {
    if (!this.isOpen) return;
    if (this.carrier instanceof HttpChannel) this.carrier.send(encodePolled(data));
    else this.carrier.send(data);
  }

  close(code: number): void {
    if (!this.isOpen) return;
    this.state = 'closing';
    this.#closeCode = code;
    // The upgrade sends what has queued up, and then closes.
    if (this.#probe?.isAnswered) return;
    this.#dropProbe();
    const carrier = this.carrier;
    if (!(carrier instanceof HttpChannel)) return carrier.close(code);
    const end = (): void => this.end({ code, example: 'closed by the endpoint' });
    carrier.flush(() => {
      carrier.send(ENGINE_PACKET.close);
      // Another poll would reach a session that no longer exists.
      carrier.pause(end);
      carrier.flush(end);
    });
  }

  override destroy(): void {
    this.#dropProbe();
    super.destroy();
  }

  // The requests and events of long polling follow.

  get batchBytesMax(): number {
    return this.#handshake?.payloadBytesMax ?? Number.POSITIVE_INFINITY;
  }

  receiveRequest(): ChannelRequest {
    return { name: this.isConnecting ? 'the polling handshake' : 'a polling GET', method: 'GET', url: this.#pollingUrl() };
  }

  sendRequest(packets: string[]): ChannelRequest {
    const body = packets.join(PACKET_SEPARATOR);
    return { name: 'a polling POST', method: 'POST', url: this.#pollingUrl(), contentType: 'text/plain;charset=UTF-8', body };
  }

  #pollingUrl(): string {
    return engineUrl(this.#init.url, 'polling', this.#handshake?.sid, randomInt(STAMP_VALUES).toString(36));
  }

  onFrame(frame: Buffer, atMs: number): void {
    if (this.isConnecting) return this.#open(frame, atMs);
    const { address } = this.pending;
    const bareType = frame.length === 1 ? frame.toString() : '';
    if (bareType === ENGINE_PACKET.noop) return;
    if (bareType === ENGINE_PACKET.close)
      return this.end({ code: 1000, example: `at ${address}: the target ended the session`, fields: { address } });
    // A proxy's page with status 200 would otherwise count as a message, and be requested again without a pause.
    if (!/[2-4b]/.test(frame.toString('latin1', 0, 1)))
      return this.#fail(targetFailure('garbage', address, `not an Engine.IO packet: ${excerptOf(frame)}`));
    const message = decodePolled(frame);
    const { messageBytesMax } = this.group.options;
    if (message.length > messageBytesMax) this.end(messageTooLarge(messageBytesMax));
    else this.#deliver(message, atMs);
  }

  onChannelFailure(failure: ConnectFailure): void {
    const { response } = failure;
    // Servers word this differently, and use the same status for other errors.
    const isUnknownSession = !this.isConnecting && response?.status === 400 && /session/i.test(Buffer.from(response.body).toString());
    this.#fail(isUnknownSession ? sessionLost(this.pending.address, 'it returned 400') : failure);
  }

  // The events of the WebSocket follow, which is either the carrier or the probe.

  #openWebSocket(): WebSocketConnection {
    return this.group.websocket({ ...this.#init, url: engineUrl(this.#init.url, 'websocket', this.#handshake?.sid) }, this);
  }

  onOpen(atMs: number, response: CookieFields, setup: SetupTiming): void {
    this.#setupDelayMs = setup.delayMs;
    if (response['set-cookie'] !== undefined) this.#init.cookies?.store(cookieUrlOf(this.#init.url), response, atMs);
    this.#probe?.socket.send(ENGINE_PACKET.probe);
  }

  onMessage(data: Buffer, atMs: number): void {
    const probe = this.#probe;
    if (probe === null) return this.isConnecting ? this.#open(data, atMs) : this.#deliver(data, atMs);
    if (data.toString() !== ENGINE_PACKET.probeResponse)
      return this.onRefused(targetFailure('garbage', this.pending.address, `not a response to the probe: ${excerptOf(data)}`));
    probe.isAnswered = true;
    (this.carrier as HttpChannel).pause((unsent) => this.#upgrade(probe.socket, unsent));
  }

  onPong(data: Buffer, atMs: number): void {
    this.listener.onPong(data, atMs);
  }

  onClosed(closed: WebSocketClose): void {
    if (this.isConnecting || this.#probe !== null) this.onRefused(failureFor(closed));
    else this.end(closed);
  }

  onRefused(failure: ConnectFailure): void {
    const canPoll = this.isConnecting ? this.#init.transports?.includes('polling') : this.#probe?.isAnswered === false;
    // Polling would hide that the generator has run out of something.
    if (!canPoll || failure.side === 'generator') return this.#fail(failure);
    this.traceState(`the transport websocket failed (${failure.cause})`);
    this.group.series.countFallback('websocket', failure.cause);
    if (!this.isConnecting) return this.#dropProbe();
    this.carrier.destroy();
    this.carrier = new HttpChannel(this.group, this.#init, this, this);
    this.#watchHandshake();
  }

  #open(packet: Buffer, atMs: number): void {
    const handshake = parseHandshake(packet.toString());
    if (handshake === null) {
      const description = `url is not that of a Socket.IO server of version 3 or later; instead of the open packet, it sent: ${excerptOf(packet)}`;
      return this.#fail(targetFailure('not-socket-io', this.pending.address, description));
    }
    this.state = 'open';
    this.#handshake = handshake;
    this.#init.history?.onSessionId(handshake.sid);
    this.#watchHeartbeat(atMs, handshake.silenceMsMax);
    this.traceState(`the session is open over ${this.transport}`);
    const mayUpgrade = (this.#init.transports?.indexOf('websocket') ?? -1) > 0;
    if (mayUpgrade && handshake.offersWebSocket) this.#startProbe();
    this.listener.onOpen(atMs, {}, { delayMs: this.#setupDelayMs + (this.timing.heldMs ?? 0), isExact: false });
    this.#deliver(packet, atMs);
  }

  #startProbe(): void {
    try {
      this.#probe = { socket: this.#openWebSocket(), isAnswered: false };
    } catch (error) {
      queueMicrotask(() => this.#fail({ side: 'generator', cause: 'invalid-request', example: (error as Error).message }));
    }
  }

  #upgrade(socket: WebSocketConnection, unsent: readonly string[]): void {
    this.carrier.destroy();
    this.carrier = socket;
    this.#probe = null;
    socket.send(ENGINE_PACKET.upgrade);
    for (const packet of unsent) socket.send(decodePolled(packet));
    this.group.series.countUpgrade('websocket');
    this.traceState('the session has upgraded to websocket');
    if (this.state === 'closing') socket.close(this.#closeCode);
  }

  #dropProbe(): void {
    this.#probe?.socket.destroy();
    this.#probe = null;
  }

  #deliver(packet: Buffer, atMs: number): void {
    this.receivedMs = atMs;
    if (this.state !== 'closed') this.listener.onMessage(packet, atMs);
  }

  #watchHandshake(): void {
    const { clock, options } = this.group;
    this.setTimer(clock.nowMs() + options.connectTimeout, () => {
      const failure = timeoutFailure(this.group, this.pending);
      if (this.transport === 'websocket') this.onRefused(failure);
      else this.#fail(failure);
    });
  }

  #watchHeartbeat(sinceMs: number, silenceMsMax: number): void {
    this.setTimer(sinceMs + silenceMsMax, () => {
      if (this.receivedMs > sinceMs) this.#watchHeartbeat(this.receivedMs, silenceMsMax);
      else this.#fail(heartbeatTimeout(this.pending.address, silenceMsMax));
    });
  }

  #fail(failure: ConnectFailure): void {
    if (this.isConnecting) this.refuse(failure);
    else this.end(closeFor(failure));
  }
}
