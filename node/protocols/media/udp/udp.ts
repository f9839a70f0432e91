// The protocol-independent UDP interface: sockets that send and receive in batches, served by one loop per process.
// linux.ts implements it with sendmmsg, recvmmsg and epoll, and dgram.ts portably with node:dgram. Signaling
// and media share it. The packet engine's zero-copy interface is in protocols/media/packet-batch.ts.

import type { Stalls } from '../../../base/clock.ts';

/** The largest UDP payload of IPv4 (65,535 - 20 - 8). */
export const DATAGRAM_BYTES_MAX = 65_507;
/** The most bytes that one UTF-16 code unit takes in UTF-8. */
export const UTF8_BYTES_MAX = 3;

/** A packet's source or destination. Addresses are interned per network, so they can be compared with `===`. */
export interface NetAddress {
  /** IPv4 or IPv6 literal without brackets. */
  readonly host: string;
  readonly port: number;
  readonly family: 4 | 6;
  /**
   * A small integer for indexing tables, unique in its network. Code that stores it must also retain this object, or
   * the index may be reassigned.
   */
  readonly index: number;
}

export interface UdpSocketInit {
  /** Local IP literal, or '0.0.0.0' or '::' for any. */
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** SO_RCVBUF and SO_SNDBUF. The kernel may grant less. */
  readonly receiveBufferBytes?: number;
  readonly sendBufferBytes?: number;
  /** Learns of packets that are still unread after a pass, so that timeouts wait for them. */
  readonly stalls?: Stalls | undefined;
  /**
   * `bytes` is valid only during the callback. `atMs` is the kernel's receive time on the worker's clock, or the read
   * time if `isExact` is not set.
   */
  readonly onPacket: (bytes: Uint8Array, from: NetAddress, atMs: number, isExact?: boolean) => void;
}

/** When a message was passed to the kernel. The transport fills this in later if it has queued the message. */
export interface WriteTime {
  /** Negative infinity until the write begins. */
  atMs: number;
  /** How much later than `atMs` the message can have left. */
  uncertaintyMs: number;
}

export const pendingWriteTime = (): WriteTime => ({ atMs: Number.NEGATIVE_INFINITY, uncertaintyMs: 0 });

export interface UdpSocket {
  readonly local: NetAddress;
  /** Copies a message (at most 65,507 bytes, with text as UTF-8) and sends it in order, no later than the end of this event loop iteration. */
  readonly send: (message: Uint8Array | string, to: NetAddress) => void;
  /** Describes the message that `send` has just taken. It is absent if the socket does not send in batches. */
  readonly writeTime?: () => WriteTime;
  /** Passes all queued packets to the kernel immediately. */
  readonly flush: () => void;
  readonly close: () => void;
}

/** Running totals, read once per second. */
export interface UdpCounters {
  readonly packetsSent: number;
  readonly packetsReceived: number;
  /** Sends that the kernel rejected (buffer full, no route), by errno name. */
  readonly sendFailures: ReadonlyMap<string, number>;
  /** Packets dropped because a local socket buffer was full (SO_RXQ_OVFL). They are the generator's fault. */
  readonly receiveDrops: number;
}

export interface UdpNetwork {
  readonly kind: 'mmsg' | 'dgram';
  /** Throws with a Node-style `code` (EADDRINUSE, EADDRNOTAVAIL, EMFILE) if the socket cannot be opened. */
  readonly open: (init: UdpSocketInit) => UdpSocket | Promise<UdpSocket>;
  /** Throws if `host` is not an IP literal. */
  readonly address: (host: string, port: number) => NetAddress;
  /** Reads waiting packets now instead of with the next batch. */
  readonly runPass?: () => void;
  readonly counters: () => UdpCounters;
  readonly close: () => void;
}
