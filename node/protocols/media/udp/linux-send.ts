// Sends packets in batches of up to 128 per system call, all from one socket. An RTP batch uses two iovecs per packet,
// a header written here and a stored payload, while a copy batch copies whole packets. Every packet that the kernel
// rejects is reported: sendmmsg stops at the first failure, so the rest is submitted again.

import type { PayloadStore } from '../packet-batch.ts';
import { type Arena, createArena, highWord, lowWord, writePointer } from './arena.ts';
import type { LinuxCalls } from './linux-calls.ts';
import {
  CMSG_DATA,
  CMSG_LEVEL,
  CMSG_TYPE,
  IOV_LEN,
  IOVEC_BYTES,
  IPPROTO_UDP,
  MMSGHDR_BYTES,
  MMSGHDR_WORDS,
  MSG_CONTROL,
  MSG_CONTROLLEN,
  MSG_DONTWAIT,
  MSG_IOV,
  MSG_IOVLEN,
  SEGMENT_CMSG_BYTES,
  SEGMENT_CMSG_LENGTH,
  UDP_SEGMENT,
} from './linux-layout.ts';
import type { SockaddrTable } from './linux-sockaddr.ts';

/** A larger batch would save less than 1% per call, and would delay the first packet while the last is built. */
export const BATCH_PACKETS = 128;
/** The largest UDP payload of IPv4 (65,535 - 20 - 8). */
export const DATAGRAM_BYTES_MAX = 65_507;
const RTP_HEADER_BYTES = 12;
/** Buffer for the copies of one batch: 128 ordinary packets, or one of the maximum size. */
const COPY_BYTES = 128 * 1_500;
/**
 * Sizes of packets that can start a GSO send. Smaller ones rarely come in sequence, and larger ones may need
 * fragmentation, which GSO does not allow.
 */
const GSO_SEGMENT_BYTES_MIN = 256;
const GSO_SEGMENT_BYTES_MAX = 1_452;
/** This many packets of the maximum size fit in one datagram. */
const GSO_SEGMENTS_MAX = 44;
/** Errors from a route that does not support GSO, for lack of checksum offload or with a small MTU. */
const GSO_UNSUPPORTED_CODES = new Set(['EIO', 'EINVAL', 'EMSGSIZE']);

export interface SendReport {
  /** Reports packets that the kernel accepted. */
  readonly sent: (count: number) => void;
  readonly failed: (packetTag: number, code: string) => void;
}

export interface RtpBatch {
  push(
    fd: number,
    markerAndType: number,
    sequence: number,
    timestamp: number,
    ssrc: number,
    store: PayloadStore,
    payload: number,
    to: number,
    packetTag: number,
  ): void;
  flush(): void;
}

/** Callbacks for the results of messages, by index in the batch. */
interface SendResults {
  readonly onSent: (first: number, end: number) => void;
  readonly onFailed: (index: number, code: string) => void;
}

/**
 * Submits messages [first, count) to the kernel. ENOBUFS and EAGAIN fail all remaining ones, because a full buffer
 * stays full for this pass.
 */
function sendAll(calls: LinuxCalls, fd: number, base: number, first: number, count: number, results: SendResults): void {
  let at = first;
  while (at < count) {
    const sentCount = calls.sendmmsg(fd, base + at * MMSGHDR_BYTES, count - at, MSG_DONTWAIT);
    if (sentCount > 0) {
      results.onSent(at, at + sentCount);
      at += sentCount;
      continue;
    }
    const code = calls.errnoName();
    if (code === 'EINTR') continue;
    const end = code === 'EAGAIN' || code === 'ENOBUFS' ? count : at + 1;
    for (; at < end; at++) results.onFailed(at, code);
  }
}

export function createRtpBatch(calls: LinuxCalls, sockaddrs: SockaddrTable, report: SendReport): RtpBatch {
  const iovsAt = BATCH_PACKETS * MMSGHDR_BYTES;
  const headersAt = iovsAt + BATCH_PACKETS * 2 * IOVEC_BYTES;
  const arena = createArena(calls, headersAt + BATCH_PACKETS * 16);
  const { words, view } = arena;
  const base = arena.addressOf(0);
  const tags = new Int32Array(BATCH_PACKETS);
  /** Keeps the payload memory alive at least until the kernel has read it. */
  const stores = new Array<PayloadStore | null>(BATCH_PACKETS).fill(null);
  const results: SendResults = {
    onSent: (first, end) => report.sent(end - first),
    onFailed: (index, code) => report.failed(tags[index] as number, code),
  };
  let fd = -1;
  let count = 0;
  for (let index = 0; index < BATCH_PACKETS; index++) {
    const iov = iovsAt + index * 2 * IOVEC_BYTES;
    writePointer(words, index * MMSGHDR_WORDS + MSG_IOV, arena.addressOf(iov));
    words[index * MMSGHDR_WORDS + MSG_IOVLEN] = 2;
    writePointer(words, iov / 4, arena.addressOf(headersAt + index * 16));
    words[iov / 4 + IOV_LEN] = RTP_HEADER_BYTES;
  }

  function flush(): void {
    const filled = count;
    // Reset before the call, because a failure callback may close a socket, which flushes again.
    count = 0;
    if (filled > 0) sendAll(calls, fd, base, 0, filled, results);
  }

  return {
    flush,
    push(socketFd, markerAndType, sequence, timestamp, ssrc, payloadStore, payload, to, packetTag) {
      if (count === BATCH_PACKETS || socketFd !== fd) {
        flush();
        fd = socketFd;
      }
      const index = count++;
      stores[index] = payloadStore;
      const header = headersAt + index * 16;
      view.setInt32(header, (0x80 << 24) | ((markerAndType & 0xff) << 16) | (sequence & 0xffff));
      view.setInt32(header + 4, timestamp);
      view.setInt32(header + 8, ssrc);
      sockaddrs.writeName(words, index * MMSGHDR_WORDS, to);
      const iov = iovsAt / 4 + index * 8 + 4;
      words[iov] = payloadStore.addressLow[payload] as number;
      words[iov + 1] = payloadStore.addressHigh[payload] as number;
      words[iov + IOV_LEN] = (payloadStore.offsets[payload + 1] as number) - (payloadStore.offsets[payload] as number);
      tags[index] = packetTag;
    },
  };
}

// Layout of the copy arena: message headers, iovecs, control data, packet bytes.
const iovWord = (index: number): number => (BATCH_PACKETS * MMSGHDR_BYTES + index * IOVEC_BYTES) / 4;
const controlWord = (index: number): number => iovWord(BATCH_PACKETS) + (index * SEGMENT_CMSG_BYTES) / 4;
const COPIES_AT = 4 * controlWord(BATCH_PACKETS);

/**
 * A batch of copied packets. Each message is one packet or a GSO sequence: packets of equal size to one address, of
 * which the last may be shorter.
 */
export class CopyBatch {
  readonly #calls: LinuxCalls;
  readonly #sockaddrs: SockaddrTable;
  readonly #report: SendReport;
  readonly #arena: Arena;
  /** For each message, its offset in the arena and its packet count. */
  readonly #starts = new Int32Array(BATCH_PACKETS);
  readonly #packets = new Int32Array(BATCH_PACKETS);
  #fd = -1;
  #count = 0;
  #end = COPIES_AT;
  /** GSO state of the last message. `#gsoTo` is -1 if no packet can be appended. */
  #gsoTo = -1;
  #gsoSegmentBytes = 0;
  #isGsoUnsupported = false;

  constructor(calls: LinuxCalls, sockaddrs: SockaddrTable, report: SendReport) {
    this.#calls = calls;
    this.#sockaddrs = sockaddrs;
    this.#report = report;
    this.#arena = createArena(calls, COPIES_AT + COPY_BYTES);
    const { words, addressOf } = this.#arena;
    for (let index = 0; index < BATCH_PACKETS; index++) {
      const control = controlWord(index);
      writePointer(words, index * MMSGHDR_WORDS + MSG_IOV, addressOf(4 * iovWord(index)));
      words[index * MMSGHDR_WORDS + MSG_IOVLEN] = 1;
      writePointer(words, index * MMSGHDR_WORDS + MSG_CONTROL, addressOf(4 * control));
      words[control] = SEGMENT_CMSG_LENGTH;
      words[control + CMSG_LEVEL] = IPPROTO_UDP;
      words[control + CMSG_TYPE] = UDP_SEGMENT;
    }
  }

  push(fd: number, bytes: Uint8Array, to: number, usesGso: boolean): void {
    const { length } = bytes;
    if (length > DATAGRAM_BYTES_MAX) throw new RangeError(`${length} bytes exceed the maximum datagram size`);
    if (this.#count === BATCH_PACKETS || fd !== this.#fd || this.#end + length > COPIES_AT + COPY_BYTES) {
      this.flush();
      this.#fd = fd;
    }
    const start = this.#end;
    this.#arena.bytes.set(bytes, start);
    this.#end += length;
    if (to === this.#gsoTo && length > 0 && length <= this.#gsoSegmentBytes) return this.#appendSegment(this.#count - 1, length);
    const index = this.#count++;
    this.#sockaddrs.writeName(this.#arena.words, index * MMSGHDR_WORDS, to);
    this.#setPacket(index, start, length);
    const startsGso = usesGso && !this.#isGsoUnsupported && length >= GSO_SEGMENT_BYTES_MIN && length <= GSO_SEGMENT_BYTES_MAX;
    this.#gsoTo = startsGso ? to : -1;
    this.#gsoSegmentBytes = length;
  }

  flush(): void {
    const count = this.#count;
    this.#count = 0;
    this.#end = COPIES_AT;
    this.#gsoTo = -1;
    if (count > 0) sendAll(this.#calls, this.#fd, this.#arena.addressOf(0), 0, count, this.#results);
  }

  readonly #results: SendResults = {
    onSent: (first, end) => {
      for (let index = first; index < end; index++) this.#report.sent(this.#packets[index] as number);
    },
    onFailed: (index, code) => {
      const packets = this.#packets[index] as number;
      if (packets > 1 && GSO_UNSUPPORTED_CODES.has(code)) return this.#sendSeparately(index);
      for (let packet = 0; packet < packets; packet++) this.#report.failed(-1, code);
    },
  };

  #setPacket(index: number, start: number, length: number): void {
    const { words, addressOf } = this.#arena;
    this.#starts[index] = start;
    this.#packets[index] = 1;
    writePointer(words, iovWord(index), addressOf(start));
    words[iovWord(index) + IOV_LEN] = length;
    words[index * MMSGHDR_WORDS + MSG_CONTROLLEN] = 0;
  }

  #appendSegment(index: number, length: number): void {
    const { words } = this.#arena;
    const packets = (this.#packets[index] as number) + 1;
    this.#packets[index] = packets;
    words[iovWord(index) + IOV_LEN] = this.#end - (this.#starts[index] as number);
    words[index * MMSGHDR_WORDS + MSG_CONTROLLEN] = SEGMENT_CMSG_BYTES;
    words[controlWord(index) + CMSG_DATA] = this.#gsoSegmentBytes;
    if (length < this.#gsoSegmentBytes || packets === GSO_SEGMENTS_MAX) this.#gsoTo = -1;
  }

  #sendSeparately(index: number): void {
    const { words, addressOf } = this.#arena;
    const packetBytes = words[controlWord(index) + CMSG_DATA] as number;
    const start = this.#starts[index] as number;
    const end = start + (words[iovWord(index) + IOV_LEN] as number);
    this.#isGsoUnsupported = true;
    for (let at = start; at < end; at += packetBytes) {
      this.#setPacket(index, at, Math.min(packetBytes, end - at));
      sendAll(this.#calls, this.#fd, addressOf(0), index, index + 1, this.#results);
    }
  }
}

/** Stores payloads in one block of memory, with the address of each. */
export function storeInArena(calls: LinuxCalls, payloads: readonly Uint8Array[]): PayloadStore {
  const offsets = new Uint32Array(payloads.length + 1);
  for (const [index, payload] of payloads.entries()) offsets[index + 1] = (offsets[index] as number) + payload.length;
  const arena = createArena(calls, Math.max(1, offsets[payloads.length] as number));
  for (const [index, payload] of payloads.entries()) arena.bytes.set(payload, offsets[index]);
  const address = (index: number): number => arena.addressOf(offsets[index] as number);
  return {
    bytes: arena.bytes,
    offsets,
    addressLow: Int32Array.from(payloads, (_, index) => lowWord(address(index))),
    addressHigh: Int32Array.from(payloads, (_, index) => highWord(address(index))),
  };
}
