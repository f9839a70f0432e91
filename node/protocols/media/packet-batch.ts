// The packet engine's batched interface to a UDP network. Payloads are stored once, a send writes only twelve header
// bytes, and received packets are read in place. protocols/media/udp/linux.ts implements it without copies and protocols/media/udp/dgram.ts with
// copies, alongside the plain interface of protocols/media/udp/udp.ts. The network also runs the loop whose passes pace, receive and send
// for the whole process.

import type { NetAddress, UdpNetwork } from './udp/udp.ts';

export const RECEIVE_BATCH_PACKETS = 64;

/** RTP payloads prepared for sending. The memory is freed with the last reference, so senders must retain the store. */
export interface PayloadStore {
  readonly bytes: Uint8Array;
  /** Payload i spans offsets[i] to offsets[i + 1]. */
  readonly offsets: Uint32Array;
  /** Memory addresses of the payloads, as low and high words. All zero with node:dgram, which does not use them. */
  readonly addressLow: Int32Array;
  readonly addressHigh: Int32Array;
}

/** Receives the packets of the engine's sockets. There is one per network, which keeps the call site monomorphic. */
export interface PacketSink {
  /** Announces the next `count` packets by their offsets and senders, at most RECEIVE_BATCH_PACKETS. A network may omit the call. */
  prefetch?(socketTag: number, offsets: Int32Array, senders: Int32Array, count: number): void;
  /**
   * Delivers a packet at `offset` in `PacketNetwork.received`, valid only during the call. `length` is negative if the
   * packet exceeded 2,048 bytes. `from` is a NetAddress.index, or -1 for an unknown address. `atMs` is the kernel's
   * receive time.
   */
  packet(socketTag: number, offset: number, length: number, from: number, atMs: number): void;
  /** Reports that a queued packet could not be sent. `code` is the errno name. */
  unsent(packetTag: number, code: string): void;
}

export interface PacketSocketInit {
  readonly host: string;
  readonly port: number;
  /** Passed to the sink with each received packet. */
  readonly tag: number;
  /**
   * Coalesces packets with the same size and address into one kernel operation where possible (UDP GSO). The wire
   * format is unchanged, but local captures and packet filters see the coalesced packet.
   */
  readonly usesGso?: boolean;
}

export interface PacketSocket {
  readonly local: NetAddress;
  /**
   * Queues one RTP packet (version 2, no extension). `markerAndType` is the second header byte, and the other numbers
   * are truncated to their field width. `to` is a NetAddress.index. `packetTag` is a small integer that identifies the
   * stream. The packet is sent by the end of the pass, after those with the same tag.
   */
  readonly push: (
    markerAndType: number,
    sequence: number,
    timestamp: number,
    ssrc: number,
    store: PayloadStore,
    payload: number,
    to: number,
    packetTag: number,
  ) => void;
  /** Copies a prebuilt packet (RTCP, SRTP) and queues it like `push`. Without a tag, it is sent after all earlier packets. */
  readonly send: (bytes: Uint8Array, to: NetAddress, packetTag?: number) => void;
  /** Total packets that the kernel dropped because this socket's buffer was full. */
  readonly drops: () => number;
  readonly close: () => void;
}

/** A task of the network loop. It does what is due at `nowMs` and returns its next due time, or Infinity if it will call `wake` instead. */
export type NetworkTask = (nowMs: number) => number;

export interface PacketNetwork extends UdpNetwork {
  /** The buffer that the sink's offsets refer to. */
  readonly received: Uint8Array;
  /** Must be called before the first `openPackets`, and again only after all sockets are closed. */
  readonly setSink: (sink: PacketSink) => void;
  readonly openPackets: (init: PacketSocketInit) => Promise<PacketSocket>;
  readonly storePayloads: (payloads: readonly Uint8Array[]) => PayloadStore;
  readonly addressAt: (index: number) => NetAddress;
  /**
   * Interns and returns the sender of the packet at `offset`. Valid only during the sink's callback. Returns null if
   * the address table is full.
   */
  readonly senderAt: (offset: number) => NetAddress | null;
  /**
   * Sets how long the packets of `openPackets` sockets may wait to be read while they keep arriving (default 1 ms), and
   * a pass that is due within another millisecond is awaited. Their receive times are not affected.
   */
  readonly setReceiveDelay: (delayMs: number) => void;
  /** Adds a task to the loop and returns a function that removes it. */
  readonly addTask: (task: NetworkTask) => () => void;
  /** Requests a pass immediately, because something became due earlier than the tasks reported. */
  readonly wake: () => void;
  /** Runs one pass: tasks, receiving, sending. The network calls it automatically, and benchmarks call it in a tight loop. */
  readonly runPass: () => void;
}
