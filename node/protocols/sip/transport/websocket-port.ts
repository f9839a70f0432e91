// A client's WebSocket as a SIP port with a single path (RFC 7118). Each WebSocket message is one SIP message. A browser
// does not know its own address, so Via and Contact have a random host name under `.invalid` (appendix B.1).

import { bufferOf } from '../../../base/byte-source.ts';
import type { WriteTime } from '../../media/udp/udp.ts';
import { parseSip } from '../codec/parse.ts';
import { unbracketed } from '../codec/text.ts';
import type { SipPath, SipPort, SipPortEvents } from '../path.ts';
import { traceSipText } from '../trace.ts';

export interface SipWebSocket {
  readonly url: string;
  /** A UUID that identifies the client across its connections (RFC 5626, 4.1). */
  readonly instanceId: string;
  /** Replaces the transport of the URL in Via. */
  readonly viaTransport?: string | undefined;
  readonly send: (message: string) => WriteTime | undefined;
}

const PING = Buffer.from('\r\n\r\n');
const PONG = Buffer.from('\r\n');

export class WebSocketPort implements SipPort, SipPath {
  readonly transport: 'ws' | 'wss';
  readonly isReliable = true;
  readonly via: string;
  readonly local: SipPort['local'];
  readonly remote: SipPath['remote'];
  readonly instanceId: string;
  readonly port: SipPort = this;
  readonly flow: WebSocketPort = this;
  isOpen = true;
  readonly #socket: SipWebSocket;
  readonly #events: SipPortEvents;
  #writeTime: WriteTime | undefined;

  constructor(socket: SipWebSocket, events: SipPortEvents) {
    const { protocol, hostname, port } = new URL(socket.url);
    const isSecure = protocol === 'wss:';
    this.#socket = socket;
    this.#events = events;
    this.instanceId = socket.instanceId;
    this.transport = isSecure ? 'wss' : 'ws';
    this.local = { host: `${socket.instanceId.split('-').at(-1)}.invalid`, port: 0 };
    this.remote = { host: unbracketed(hostname), port: Number(port) || (isSecure ? 443 : 80) };
    this.via = `SIP/2.0/${(socket.viaTransport ?? this.transport).toUpperCase()} ${this.local.host}`;
  }

  receive(message: Uint8Array, atMs: number, isExact: boolean): void {
    if (!this.isOpen || PONG.equals(message)) return;
    if (PING.equals(message)) return void this.send(PONG);
    const { trace, onMessage, onMalformed } = this.#events;
    if (trace !== undefined) traceSipText(trace, 'received', message, this);
    const parsed = parseSip(message);
    if (parsed.ok) onMessage(parsed.message, this, atMs, isExact);
    else onMalformed(parsed.failure, this);
  }

  /** The stack writes only UTF-8, so every message is sent as text (4.2). */
  send(message: string | Uint8Array): boolean {
    if (!this.isOpen) return false;
    const text = typeof message === 'string' ? message : bufferOf(message).toString();
    const { trace } = this.#events;
    if (trace !== undefined) traceSipText(trace, 'sent', text, this);
    this.#writeTime = this.#socket.send(text);
    return true;
  }

  readonly writeTime = (): WriteTime | undefined => this.#writeTime;

  pathTo(): SipPath {
    return this;
  }

  connectionCount(): number {
    return this.isOpen ? 1 : 0;
  }

  /** Ends the pending transactions. The WebSocket itself is closed by its owner. */
  cut(): void {
    this.isOpen = false;
    this.#events.onLost(this, 'the WebSocket is closed');
  }

  async close(): Promise<void> {
    this.cut();
  }
}
