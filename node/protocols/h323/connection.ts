// One TCP connection that carries TPKT packets, for call signaling or H.245. It limits the time to connect and to
// complete a packet, the packet rate, and the queued bytes. It ends once, and reports the reason unless it was closed
// locally.

import { addressText } from '../../base/host-port.ts';
import type { TimerWheelSlot } from '../../base/timer-wheel.ts';
import type { TraceDirection } from '../../base/trace/trace.ts';
import type { StreamListener } from '../tcp/stream.ts';
import { encodeTpkt, TpktFramer } from './codec/tpkt.ts';
import type { H323Core, TimerTarget } from './core.ts';
import { socketFailure, targetFailure } from './failure.ts';
import type { H323History, H323Path } from './history.ts';
import { normalizeHost } from './tcp.ts';
import { traceH245, traceQ931 } from './trace.ts';
import type { H323Address, H323Failure, TcpStream } from './types.ts';

export interface TpktConnectionOwner {
  /** The connection carries H.245 instead of Q.931. */
  readonly carriesH245?: true;
  readonly history: H323History | undefined;
  onOpen?(): void;
  /** `payload` is valid only during the callback. */
  onPacket(payload: Uint8Array, connection: TpktConnection): void;
  onLost(failure: H323Failure, connection: TpktConnection | null): void;
}

/** A complete call takes about twenty packets. */
const PACKETS_PER_SECOND_MAX = 500;
/**
 * Gives the peer time to read the last messages, which a reset could discard. The side that closes first also keeps the
 * TIME_WAIT state.
 */
const LINGER_MS = 1000;

export class TpktConnection implements StreamListener, TimerTarget {
  dueMs = Infinity;
  slot: TimerWheelSlot | null = null;
  readonly #core: H323Core;
  readonly #framer = new TpktFramer(this);
  readonly #isAccepted: boolean;
  readonly #remote: H323Address;
  #path: H323Path | null = null;
  #stream: TcpStream | null;
  #owner: TpktConnectionOwner | null;
  /** 'unidentified' is an accepted connection that has not identified its call yet. */
  #state: 'connecting' | 'unidentified' | 'open' | 'lingering' | 'closed';
  #rateWindowEndMs = 0;
  #packetCount = 0;

  /**
   * Every outgoing TCP connection of the stack is made here, so none bypasses `admit`. If that refuses the address, the
   * owner is told at once and the result is null.
   */
  static dial(core: H323Core, remote: H323Address, owner: TpktConnectionOwner): TpktConnection | null {
    try {
      core.init.admit?.(remote.host, remote.port);
    } catch (error) {
      owner.onLost(targetFailure('redirect-refused', (error as Error).message), null);
      return null;
    }
    return new TpktConnection(core, remote, owner, null);
  }

  /** Wraps an accepted connection. It is dropped unless it is adopted in time. */
  static accept(core: H323Core, stream: TcpStream, remote: H323Address, owner: TpktConnectionOwner): TpktConnection {
    return new TpktConnection(core, remote, owner, stream);
  }

  private constructor(core: H323Core, remote: H323Address, owner: TpktConnectionOwner, accepted: TcpStream | null) {
    this.#core = core;
    this.#remote = remote;
    this.#owner = owner;
    this.#isAccepted = accepted !== null;
    this.#state = this.#isAccepted ? 'unidentified' : 'connecting';
    core.connections.add(this);
    this.#setDeadline(core.timers.connectMs);
    this.#stream = accepted ?? core.tcp.connect(remote, this);
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  localHost(): string {
    return normalizeHost(this.#stream?.local?.host ?? this.#core.init.host);
  }

  adopt(owner: TpktConnectionOwner): void {
    this.#owner = owner;
    this.#state = 'open';
    this.#core.wheel.schedule(this, Infinity);
  }

  /** Sends the payloads in one write. */
  send(payloads: readonly Uint8Array[]): void {
    if (this.#stream === null || !this.isOpen || payloads.length === 0) return;
    for (const payload of payloads) this.#trace('sent', payload);
    const bytes = encodeTpkt(payloads);
    if (this.#stream.bufferedBytes + bytes.length <= this.#core.limits.connectionQueueBytes) this.#stream.write(bytes);
    else this.#abort('connection-stuck', 'stuck', 'the send queue is full because the peer is not reading');
  }

  /** Closes once the peer closes or sends anything, or after the linger time. */
  close(): void {
    if (!this.isOpen) return this.destroy();
    this.#owner = null;
    this.#state = 'lingering';
    this.#setDeadline(LINGER_MS);
  }

  destroy(): void {
    this.#state = 'closed';
    this.#stream?.destroy();
    // The timer wheel may retain this object for seconds, so references are released here.
    this.#stream = null;
    this.#owner = null;
    this.#core.wheel.schedule(this, Infinity);
    this.#core.connections.delete(this);
  }

  onOpen(): void {
    this.#state = 'open';
    this.#core.wheel.schedule(this, Infinity);
    this.#owner?.onOpen?.();
  }

  onBytes(bytes: Uint8Array): void {
    if (this.#owner === null) return this.destroy();
    const framingFailure = this.#framer.push(bytes);
    if (framingFailure !== null) return this.#abort('malformed', 'garbage', framingFailure.detail);
    if (!this.isOpen) return;
    if (this.#framer.pendingBytes === 0) this.#core.wheel.schedule(this, Infinity);
    else if (this.dueMs === Infinity) this.#setDeadline(this.#core.timers.connectMs);
  }

  onPacket(payload: Uint8Array): void {
    if (this.#owner === null) return;
    this.#trace('received', payload);
    // Restarts the timeout for completing a packet.
    if (this.isOpen) this.#core.wheel.schedule(this, Infinity);
    const nowMs = this.#core.nowMs();
    if (nowMs >= this.#rateWindowEndMs) {
      this.#rateWindowEndMs = nowMs + 1000;
      this.#packetCount = 0;
    }
    if (++this.#packetCount > PACKETS_PER_SECOND_MAX)
      this.#abort('flood', 'flood', `more than ${PACKETS_PER_SECOND_MAX} packets per second`);
    else this.#owner.onPacket(payload, this);
  }

  onEnd(error: Pick<NodeJS.ErrnoException, 'code' | 'message'> | null): void {
    if (this.#owner === null) return this.destroy();
    const code = error && (error.code ?? error.message);
    const address = this.#isAccepted ? null : addressText(this.#remote);
    this.#fail(
      code === null ? targetFailure('reset', `${address ?? 'the peer'} closed the connection`) : socketFailure(code, address, 'the peer'),
    );
  }

  onWake(): void {
    if (this.isOpen) this.#abort('malformed', 'timeout', 'timed out waiting for the rest of a packet');
    else this.onEnd({ message: 'ETIMEDOUT' });
  }

  #trace(direction: TraceDirection, payload: Uint8Array): void {
    this.#owner?.history?.add(this.#core.nowMs(), direction, payload, this.#pathOfHistory());
    const { trace } = this.#core.init;
    if (trace === undefined) return;
    const peer = this.#isAccepted ? undefined : addressText(this.#remote);
    (this.#owner?.carriesH245 ? traceH245 : traceQ931)(trace, direction, payload, peer);
  }

  #pathOfHistory(): H323Path {
    if (this.#path !== null) return this.#path;
    const bound = this.#stream?.local;
    const local = bound && { host: normalizeHost(bound.host), port: bound.port };
    this.#path = { protocol: this.#owner?.carriesH245 ? 'h245' : 'q931', local, remote: this.#remote };
    return this.#path;
  }

  #setDeadline(waitMs: number): void {
    this.#core.wheel.schedule(this, this.#core.nowMs() + waitMs);
  }

  #abort(countKind: string, cause: string, detail: string): void {
    this.#core.count(countKind);
    this.#fail(targetFailure(cause, detail));
  }

  #fail(failure: H323Failure): void {
    const owner = this.#owner;
    this.destroy();
    owner?.onLost(failure, this);
  }
}
