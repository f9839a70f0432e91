// Sends the packets of one socket in batches, with one system call for each. A packet is either a copy, or an RTP header
// written here followed by a stored payload. Every packet that the kernel rejects is reported: sendmmsg stops at the
// first failure, so the rest is submitted again.
//
// With segmentation offload (GSO), packets of equal size to one address form a train, which passes through the kernel's
// network stack as one message and is split at the end. The packets of different streams may change places for that.

import { type Arena, createArena, highWord, lowWord, writePointer } from '../../native/arena.ts';
import type { LinuxCalls } from '../../native/linux-calls.ts';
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
} from '../../native/linux-layout.ts';
import type { PayloadStore } from '../packet-batch.ts';
import { isGsoEnabled } from './gso.ts';
import type { SockaddrTable } from './linux-sockaddr.ts';
import type { UdpDescriptor } from './linux-socket.ts';
import { DATAGRAM_BYTES_MAX, pendingWriteTime, UTF8_BYTES_MAX, type WriteTime } from './udp.ts';

/** A larger batch would delay its first packet while the last is built. */
const BATCH_PACKETS = 512;
const RTP_HEADER_BYTES = 12;
/** Buffer for the headers and copies of one batch. It must hold a packet of the maximum size. */
const COPY_BYTES = 192 * 1024;
/**
 * Sizes of packets that can start a train. Smaller ones rarely come in sequence unless they belong to streams, and
 * larger ones may need fragmentation, which GSO does not allow.
 */
const SEGMENT_BYTES_MIN = 256;
const SEGMENT_BYTES_MAX = 1_452;
/** UDP_MAX_SEGMENTS of kernels before 6.9. */
const SEGMENTS_MAX = 64;
/** Streams share trains only in batches of this size, to any addresses, so that a capture of a few calls shows single packets. */
const SHARED_TRAINS_PACKETS_MIN = 16;
/** Errors from a route that does not support GSO, for lack of checksum offload or with a small MTU. */
const GSO_UNSUPPORTED_CODES = new Set(['EIO', 'EINVAL', 'EMSGSIZE']);
const TRAIN_SLOT_BITS = 10;
const NONE = -1;

// A packet's row. Its first bytes are in the arena, and a stored payload follows them unless PAYLOAD_BYTES is 0.
const TO = 0;
const TAG = 1;
const START = 2;
const BYTES = 3;
const PAYLOAD_LOW = 4;
const PAYLOAD_HIGH = 5;
const PAYLOAD_BYTES = 6;
/** The row of the next packet in the same message. */
const NEXT = 7;
const ROW_INTS = 8;

// Layout of the arena: message headers, control data, iovecs (two for each packet, and two for a retry), packet bytes.
const controlWord = (message: number): number => (BATCH_PACKETS * MMSGHDR_BYTES + message * SEGMENT_CMSG_BYTES) / 4;
const IOVEC_WORDS = IOVEC_BYTES / 4;
const IOVS_WORD = controlWord(BATCH_PACKETS);
const RETRY_IOVS_WORD = IOVS_WORD + 2 * BATCH_PACKETS * IOVEC_WORDS;
const COPIES_AT = 4 * RETRY_IOVS_WORD + 2 * IOVEC_BYTES;

export interface SendReport {
  /** Reports packets that the kernel accepted. */
  readonly sent: (count: number) => void;
  readonly failed: (packetTag: number, code: string) => void;
}

export class SendBatch {
  readonly #calls: LinuxCalls;
  readonly #sockaddrs: SockaddrTable;
  readonly #report: SendReport;
  readonly #nowMs: () => number;
  readonly #arena: Arena;
  readonly #buffer: Buffer;
  readonly #base: number;
  readonly #rows = new Int32Array(BATCH_PACKETS * ROW_INTS);
  /** Keeps the payload memory alive at least until the kernel has read it. */
  readonly #stores = new Array<PayloadStore | null>(BATCH_PACKETS).fill(null);
  /** For each message, the rows of its first and last packet, and its packet count. */
  readonly #firstRows = new Int32Array(BATCH_PACKETS);
  readonly #lastRows = new Int32Array(BATCH_PACKETS);
  readonly #packets = new Int32Array(BATCH_PACKETS);
  /** Linked lists of the open trains, oldest first: the first one for each hash of address and size, and the successor of each. */
  readonly #firstTrains = new Int16Array(1 << TRAIN_SLOT_BITS);
  readonly #nextTrains = new Int16Array(BATCH_PACKETS);
  /** By tag, the first message that the stream may join. A filter drops a train as a whole, so a stream has one packet in each. */
  #streamMessages = new Uint16Array(0);
  #socket: Pick<UdpDescriptor, 'fd' | 'usesGso'> = { fd: -1, usesGso: false };
  #writeTime: WriteTime | null = null;
  #count = 0;
  #end = COPIES_AT;
  #isGsoUnsupported = false;

  constructor(calls: LinuxCalls, sockaddrs: SockaddrTable, report: SendReport, nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#calls = calls;
    this.#sockaddrs = sockaddrs;
    this.#report = report;
    this.#arena = createArena(calls, COPIES_AT + COPY_BYTES);
    this.#buffer = Buffer.from(this.#arena.bytes.buffer);
    this.#base = this.#arena.addressOf(0);
    const { words } = this.#arena;
    for (let message = 0; message < BATCH_PACKETS; message++) {
      const control = controlWord(message);
      writePointer(words, message * MMSGHDR_WORDS + MSG_CONTROL, this.#base + 4 * control);
      words[control] = SEGMENT_CMSG_LENGTH;
      words[control + CMSG_LEVEL] = IPPROTO_UDP;
      words[control + CMSG_TYPE] = UDP_SEGMENT;
    }
  }

  /** See `PacketSocket.push`. */
  pushRtp(
    socket: UdpDescriptor,
    markerAndType: number,
    sequence: number,
    timestamp: number,
    ssrc: number,
    store: PayloadStore,
    payload: number,
    to: number,
    tag: number,
  ): void {
    const payloadBytes = (store.offsets[payload + 1] as number) - (store.offsets[payload] as number);
    const row = this.#addRow(socket, RTP_HEADER_BYTES, payloadBytes, to, tag);
    const { view } = this.#arena;
    const start = this.#end - RTP_HEADER_BYTES;
    view.setInt32(start, (0x80 << 24) | ((markerAndType & 0xff) << 16) | (sequence & 0xffff));
    view.setInt32(start + 4, timestamp);
    view.setInt32(start + 8, ssrc);
    this.#rows[row + PAYLOAD_LOW] = store.addressLow[payload] as number;
    this.#rows[row + PAYLOAD_HIGH] = store.addressHigh[payload] as number;
    this.#stores[this.#count - 1] = store;
  }

  /** `tag` is -1 for a packet that belongs to no stream. Such packets keep their order, and follow all earlier ones. */
  pushCopy(socket: UdpDescriptor, bytes: Uint8Array, to: number, tag: number): void {
    const { length } = bytes;
    if (length > DATAGRAM_BYTES_MAX) throw new RangeError(`${length} bytes exceed the maximum datagram size`);
    this.#addRow(socket, length, 0, to, tag);
    this.#arena.bytes.set(bytes, this.#end - length);
  }

  /** Like `pushCopy` for text that belongs to no stream. It is encoded as UTF-8 directly into the batch. */
  pushText(socket: UdpDescriptor, text: string, to: number): void {
    const bytesMax = UTF8_BYTES_MAX * text.length;
    if (bytesMax > DATAGRAM_BYTES_MAX) return this.pushCopy(socket, Buffer.from(text), to, -1);
    this.#makeRoom(socket, bytesMax);
    this.#addRow(socket, this.#buffer.write(text, this.#end), 0, to, -1);
  }

  /** The packets of the current batch share the result. */
  writeTime(): WriteTime {
    this.#writeTime ??= pendingWriteTime();
    return this.#writeTime;
  }

  flush(): void {
    const count = this.#count;
    if (count === 0) return;
    // Reset before sending, because a failure callback may close a socket, which flushes again.
    this.#count = 0;
    this.#end = COPIES_AT;
    const messages = this.#assignMessages(count);
    for (let message = 0, iov = IOVS_WORD; message < messages; message++) iov = this.#writeMessage(message, iov);
    const writeTime = this.#writeTime;
    this.#writeTime = null;
    if (writeTime !== null) writeTime.atMs = this.#nowMs();
    this.#submit(0, messages);
    if (writeTime !== null) writeTime.uncertaintyMs = this.#nowMs() - writeTime.atMs;
  }

  #makeRoom(socket: UdpDescriptor, ownBytes: number): void {
    if (this.#count === BATCH_PACKETS || socket !== this.#socket || this.#end + ownBytes > COPIES_AT + COPY_BYTES) {
      this.flush();
      this.#socket = socket;
    }
  }

  #addRow(socket: UdpDescriptor, ownBytes: number, payloadBytes: number, to: number, tag: number): number {
    this.#makeRoom(socket, ownBytes);
    if (tag >= this.#streamMessages.length) this.#streamMessages = new Uint16Array(2 * tag + 1);
    const rows = this.#rows;
    const row = this.#count++ * ROW_INTS;
    rows[row + TO] = to;
    rows[row + TAG] = tag;
    rows[row + START] = this.#end;
    rows[row + BYTES] = ownBytes + payloadBytes;
    rows[row + PAYLOAD_BYTES] = payloadBytes;
    this.#end += ownBytes;
    return row;
  }

  /** Appends each packet to a train or begins a message with it. Returns the number of messages. */
  #assignMessages(count: number): number {
    const rows = this.#rows;
    const streamMessages = this.#streamMessages;
    const usesGso = this.#socket.usesGso && !this.#isGsoUnsupported && isGsoEnabled();
    const sharesTrains = usesGso && count >= SHARED_TRAINS_PACKETS_MIN;
    if (sharesTrains) this.#firstTrains.fill(NONE);
    let messages = 0;
    for (let row = 0; row < count * ROW_INTS; row += ROW_INTS) {
      const tag = rows[row + TAG] as number;
      let message = messages;
      if (tag < 0) {
        if (usesGso && messages > 0 && this.#fits(messages - 1, row)) message = messages - 1;
      } else if (sharesTrains) {
        message = this.#trainFor(row, streamMessages[tag] as number, messages);
        streamMessages[tag] = message + 1;
      }
      if (message === messages) {
        this.#firstRows[messages++] = row;
        this.#packets[message] = 0;
      } else rows[(this.#lastRows[message] as number) + NEXT] = row;
      this.#lastRows[message] = row;
      this.#packets[message] = (this.#packets[message] as number) + 1;
    }
    for (let row = 0; sharesTrains && row < count * ROW_INTS; row += ROW_INTS)
      if ((rows[row + TAG] as number) >= 0) streamMessages[rows[row + TAG] as number] = 0;
    return messages;
  }

  /**
   * Returns the oldest train from `earliest` on that a packet fits, or opens `unused`. Several trains stay open, because
   * a stream sends several packets in a row when it catches up, which is when the offload is needed most.
   */
  #trainFor(row: number, earliest: number, unused: number): number {
    const nextTrains = this.#nextTrains;
    let links = this.#firstTrains;
    let at =
      Math.imul(((this.#rows[row + TO] as number) << 11) ^ (this.#rows[row + BYTES] as number), 0x9e3779b1) >>> (32 - TRAIN_SLOT_BITS);
    for (let train = links[at] as number; train !== NONE; train = links[at] as number) {
      if (train < earliest) {
        links = nextTrains;
        at = train;
      } else if (this.#fits(train, row)) return train;
      else links[at] = nextTrains[train] as number;
    }
    links[at] = unused;
    nextTrains[unused] = NONE;
    return unused;
  }

  /** Whether a packet can extend a message. Only the last packet of a train may be shorter than the others. */
  #fits(message: number, row: number): boolean {
    const rows = this.#rows;
    const first = this.#firstRows[message] as number;
    const segmentBytes = rows[first + BYTES] as number;
    const bytes = rows[row + BYTES] as number;
    const packets = this.#packets[message] as number;
    if (rows[first + TO] !== rows[row + TO] || rows[(this.#lastRows[message] as number) + BYTES] !== segmentBytes) return false;
    if (bytes === 0 || bytes > segmentBytes || segmentBytes > SEGMENT_BYTES_MAX) return false;
    if (packets === SEGMENTS_MAX || packets * segmentBytes + bytes > DATAGRAM_BYTES_MAX) return false;
    return (rows[row + TAG] as number) >= 0 || ((rows[first + TAG] as number) < 0 && segmentBytes >= SEGMENT_BYTES_MIN);
  }

  /** Writes a message's header, and its iovecs from a word index on. Returns the index after them. */
  #writeMessage(message: number, firstIov: number): number {
    const { words } = this.#arena;
    const rows = this.#rows;
    const first = this.#firstRows[message] as number;
    const packets = this.#packets[message] as number;
    let iov = firstIov;
    for (let row = first, left = packets, end = NONE; left > 0; row = rows[row + NEXT] as number, left--) {
      const start = rows[row + START] as number;
      const payloadBytes = rows[row + PAYLOAD_BYTES] as number;
      const ownBytes = (rows[row + BYTES] as number) - payloadBytes;
      // Copies that are adjacent in the arena share an iovec.
      if (start === end) words[iov - IOVEC_WORDS + IOV_LEN] = (words[iov - IOVEC_WORDS + IOV_LEN] as number) + ownBytes;
      else {
        writePointer(words, iov, this.#base + start);
        words[iov + IOV_LEN] = ownBytes;
        iov += IOVEC_WORDS;
      }
      end = payloadBytes === 0 ? start + ownBytes : NONE;
      if (payloadBytes === 0) continue;
      words[iov] = rows[row + PAYLOAD_LOW] as number;
      words[iov + 1] = rows[row + PAYLOAD_HIGH] as number;
      words[iov + IOV_LEN] = payloadBytes;
      iov += IOVEC_WORDS;
    }
    const header = message * MMSGHDR_WORDS;
    this.#sockaddrs.writeName(words, header, rows[first + TO] as number);
    writePointer(words, header + MSG_IOV, this.#base + 4 * firstIov);
    words[header + MSG_IOVLEN] = (iov - firstIov) / IOVEC_WORDS;
    words[header + MSG_CONTROLLEN] = packets === 1 ? 0 : SEGMENT_CMSG_BYTES;
    if (packets > 1) words[controlWord(message) + CMSG_DATA] = rows[first + BYTES] as number;
    return iov;
  }

  /**
   * Submits messages [first, end) and returns how many the kernel accepted. ENOBUFS and EAGAIN fail all remaining ones,
   * because a full buffer stays full for this pass.
   */
  #submit(first: number, end: number): number {
    let accepted = 0;
    let message = first;
    while (message < end) {
      const sentCount = this.#calls.sendmmsg(this.#socket.fd, this.#base + message * MMSGHDR_BYTES, end - message, MSG_DONTWAIT);
      if (sentCount > 0) {
        let packets = 0;
        for (const sentEnd = message + sentCount; message < sentEnd; message++) packets += this.#packets[message] as number;
        this.#report.sent(packets);
        accepted += sentCount;
        continue;
      }
      const code = this.#calls.errnoName();
      if (code === 'EINTR') continue;
      for (const failedEnd = code === 'EAGAIN' || code === 'ENOBUFS' ? end : message + 1; message < failedEnd; message++)
        this.#fail(message, code);
    }
    return accepted;
  }

  /** Reports a message's packets, or sends them separately if they failed as a train. */
  #fail(message: number, code: string): void {
    const packets = this.#packets[message] as number;
    const isRetried = packets > 1 && GSO_UNSUPPORTED_CODES.has(code);
    for (let row = this.#firstRows[message] as number, left = packets; left > 0; row = this.#rows[row + NEXT] as number, left--) {
      if (!isRetried) {
        this.#report.failed(this.#rows[row + TAG] as number, code);
        continue;
      }
      this.#firstRows[message] = row;
      this.#packets[message] = 1;
      this.#writeMessage(message, RETRY_IOVS_WORD);
      // If single packets fail too, the destination is at fault and not the offload.
      if (this.#submit(message, message + 1) > 0) this.#isGsoUnsupported = true;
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
