// What a session of SockJS and one of Engine.IO have in common: the carrier, which is a WebSocket or a pair of HTTP requests,
// the state, and one timer.

import { TargetTimeout } from '../../../base/target-timeout.ts';
import type { ConnectFailure, WebSocketClose, WebSocketConnection, WebSocketListener } from '../connection.ts';
import type { ArrivalTiming } from '../stopwatch.ts';
import { INEXACT } from '../stopwatch.ts';
import { failureFor } from './failures.ts';
import type { TransportGroup } from './group.ts';
import { HttpChannel } from './http-channel.ts';
import type { TransportProtocol } from './selection.ts';

export abstract class TransportConnection {
  abstract readonly protocol: TransportProtocol;
  protected readonly group: TransportGroup;
  protected readonly listener: WebSocketListener;
  protected state: 'connecting' | 'open' | 'closing' | 'closed' = 'connecting';
  protected carrier: WebSocketConnection | HttpChannel | null = null;
  /** The timeout of the current stage of the handshake, and later that of the heartbeat. */
  protected timer: TargetTimeout | null = null;
  protected receivedMs = 0;

  constructor(group: TransportGroup, listener: WebSocketListener) {
    this.group = group;
    this.listener = listener;
  }

  get local(): string | undefined {
    return this.carrier?.local;
  }
  get isConnecting(): boolean {
    return this.state === 'connecting';
  }
  get isOpen(): boolean {
    return this.state === 'open';
  }
  get bufferedBytes(): number {
    return this.carrier?.bufferedBytes ?? 0;
  }
  get timing(): ArrivalTiming {
    return this.carrier?.timing ?? INEXACT;
  }
  get overdueSend(): ConnectFailure | undefined {
    return this.carrier?.overdueSend;
  }

  ping(data: Buffer): void {
    if (!(this.carrier instanceof HttpChannel)) this.carrier?.ping(data);
  }

  destroy(): void {
    this.state = 'closed';
    this.timer?.cancel();
    this.carrier?.destroy();
  }

  protected setTimer(atMs: number, onTimeout: () => void): void {
    this.timer?.cancel();
    this.timer = new TargetTimeout(this.group.clock, atMs, onTimeout);
  }

  protected refuse(failure: ConnectFailure): void {
    if (!this.isConnecting) return;
    this.destroy();
    this.listener.onRefused(failure);
  }

  /** A close before the session is open is a rejection. */
  protected end(closed: WebSocketClose): void {
    if (this.isConnecting) return this.refuse({ ...failureFor(closed), isRejection: true });
    if (this.state === 'closed') return;
    this.destroy();
    this.listener.onClosed(closed);
  }

  protected traceState(text: string): void {
    this.group.trace?.({ kind: 'state', protocol: this.protocol, text });
  }
}
