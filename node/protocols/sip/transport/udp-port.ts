// A local UDP socket as a port of the SIP stack. Keep-alives are counted and discarded here. Messages that need a
// connection (transport=tcp in the URI, or a large request) go to the port's connection pool.

import type { Stalls } from '../../../base/clock.ts';
import {
  DATAGRAM_BYTES_MAX,
  type NetAddress,
  type UdpNetwork,
  type UdpSocket,
  UTF8_BYTES_MAX,
  type WriteTime,
} from '../../media/udp/udp.ts';
import { decodeStun, isResponse } from '../../webrtc/link/stun.ts';
import { parseSip } from '../codec/parse.ts';
import { bracketed, flattened } from '../codec/text.ts';
import type { SipPath, SipPort, SipPortEvents } from '../path.ts';
import { traceSipText } from '../trace.ts';
import type { SipCountKind, SipTransportName } from '../types.ts';
import type { SipConnectionPool } from './connection-pool.ts';

/** Size of the path cache. Paths are cheap to recreate, and senders that use many ports must not exhaust memory. */
const PATHS_MAX = 20_000;

class UdpPath implements SipPath {
  readonly transport = 'udp';
  readonly isReliable = false;
  readonly isOpen = true;
  readonly remote: NetAddress;
  readonly port: UdpPort;

  constructor(port: UdpPort, remote: NetAddress) {
    this.port = port;
    this.remote = remote;
  }

  get via(): string {
    return this.port.via;
  }

  send(message: string | Uint8Array): boolean {
    return this.port.send(message, this.remote);
  }

  writeTime(): WriteTime | undefined {
    return this.port.writeTime();
  }
}

export interface UdpPortInit {
  readonly network: UdpNetwork;
  readonly host: string;
  readonly port: number;
  readonly stalls: Stalls | undefined;
  readonly advertisedHost: string;
  readonly streams: SipConnectionPool;
  readonly events: SipPortEvents;
  readonly count: (kind: SipCountKind, count: number) => void;
}

export class UdpPort implements SipPort {
  readonly local: { readonly host: string; readonly port: number };
  readonly via: string;
  readonly #init: UdpPortInit;
  readonly #socket: UdpSocket;
  readonly #paths = new Map<NetAddress, UdpPath>();
  /** Most messages come from the same server as the previous one. */
  #lastPath: UdpPath | null = null;
  #isOpen = true;

  private constructor(init: UdpPortInit, socket: UdpSocket) {
    this.#init = init;
    this.#socket = socket;
    this.local = { host: init.advertisedHost, port: socket.local.port };
    this.via = flattened(`SIP/2.0/UDP ${bracketed(this.local.host)}:${this.local.port}`);
  }

  /** Rejects with the socket error. */
  static async open(init: UdpPortInit): Promise<UdpPort> {
    let port: UdpPort | null = null;
    const socket = await init.network.open({
      host: init.host,
      port: init.port,
      stalls: init.stalls,
      receiveBufferBytes: RECEIVE_BUFFER_BYTES,
      onPacket: (bytes, from, atMs, isExact) => port?.receive(bytes, from, atMs, isExact),
    });
    port = new UdpPort(init, socket);
    return port;
  }

  receive(bytes: Uint8Array, from: NetAddress, atMs: number, isExact = false): void {
    if (!this.#isOpen) return;
    if (isKeepAlive(bytes)) return this.#init.count('keep-alive', 1);
    const { events } = this.#init;
    // STUN is told from SIP by its first byte (RFC 5626, 8).
    const stun = (bytes[0] as number) < 2 ? decodeStun(bytes) : null;
    if (stun !== null && isResponse(stun)) return events.onStunResponse?.(stun.id, atMs, isExact);
    if (events.trace !== undefined) traceSipText(events.trace, 'received', bytes, this.#path(from));
    const parsed = parseSip(bytes);
    if (parsed.ok) events.onMessage(parsed.message, this.#path(from), atMs, isExact);
    else events.onMalformed(parsed.failure, this.#path(from));
  }

  send(message: string | Uint8Array, to: NetAddress): boolean {
    if (!this.#isOpen) return false;
    const { trace } = this.#init.events;
    if (trace !== undefined) traceSipText(trace, 'sent', message, this.#path(to));
    // Only a long text has to be measured.
    if (UTF8_BYTES_MAX * message.length > DATAGRAM_BYTES_MAX && Buffer.byteLength(message) > DATAGRAM_BYTES_MAX) return false;
    this.#socket.send(message, to);
    return true;
  }

  writeTime(): WriteTime | undefined {
    return this.#socket.writeTime?.();
  }

  pathTo(transport: SipTransportName, host: string, port: number): SipPath {
    return transport === 'udp'
      ? this.#path(this.#init.network.address(host, port))
      : this.#init.streams.pathTo(transport, host, port, this);
  }

  connectionCount(): number {
    return this.#init.streams.connectionCount();
  }

  cut(): void {
    this.#init.streams.cut();
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    this.#paths.clear();
    this.#socket.close();
    await this.#init.streams.close();
  }

  #path(remote: NetAddress): UdpPath {
    if (this.#lastPath?.remote === remote) return this.#lastPath;
    let path = this.#paths.get(remote);
    if (path === undefined) {
      if (this.#paths.size >= PATHS_MAX) this.#paths.clear();
      path = new UdpPath(this, remote);
      this.#paths.set(remote, path);
    }
    this.#lastPath = path;
    return path;
  }
}

/**
 * Holds one second of responses at thousands of calls per second. With the kernel's default, loss starts at about 3,000
 * calls per second.
 */
const RECEIVE_BUFFER_BYTES = 4_000_000;

/** Recognizes the keep-alives of RFC 5626, 4.4.1 and the variants that phones send: only line breaks or zeros. */
function isKeepAlive(bytes: Uint8Array): boolean {
  if (bytes.length > 8) return false;
  return bytes.every((byte) => byte === 13 || byte === 10 || byte === 0);
}
