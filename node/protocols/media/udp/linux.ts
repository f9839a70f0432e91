// Implements UDP on Linux with direct system calls: epoll for signaling and for media sockets, batched recvmmsg and sendmmsg,
// and kernel receive times and drop counts. Entering the kernel costs more than processing a packet (1.4 µs on a
// virtual machine), so the design minimizes system calls. It supports thousands of sockets, up to the descriptor limit
// (EMFILE).

import type { Stalls } from '../../../base/clock.ts';
import { type LinuxCalls, socketError } from '../../native/linux-calls.ts';
import { NetworkLoop } from '../network-loop.ts';
import {
  type NetworkTask,
  type PacketNetwork,
  type PacketSink,
  type PacketSocket,
  type PacketSocketInit,
  type PayloadStore,
  RECEIVE_BATCH_PACKETS,
} from '../packet-batch.ts';
import { type AddressTable, createAddressTable } from './addresses.ts';
import { EpollGroup, EVENTS_MAX, type KernelTimer, openKernelTimer } from './linux-poll.ts';
import { type BatchReceiver, createBatchReceiver } from './linux-receive.ts';
import { SendBatch, storeInArena } from './linux-send.ts';
import { createSockaddrTable } from './linux-sockaddr.ts';
import { openUdpDescriptor, type UdpDescriptor, type UdpDescriptorInit } from './linux-socket.ts';
import type { NetAddress, UdpCounters, UdpSocket, UdpSocketInit } from './udp.ts';

/** Maximum number of packets received per pass before sending resumes. This is 1 to 2 ms of work. */
const PACKETS_PER_PASS = 1_024;
/** Buffer space that a millisecond of packets takes at one core's maximum rate. A smaller buffer has to be read sooner. */
const BUFFER_BYTES_PER_MS = 512 * 1024;
/** The responses to this many requests are read together, instead of waking the process for the first ones. */
const BURST_PACKETS = 4;
const MEDIA_SLOTS = RECEIVE_BATCH_PACKETS;
const MEDIA_SLOT_BYTES = 2_048;
const PLAIN_SLOTS = 16;
const PLAIN_SLOT_BYTES = 65_536;

interface OpenSocket extends UdpDescriptor {
  readonly id: number;
  /** Set for engine sockets only. */
  readonly tag: number;
  /** Null for engine sockets. */
  readonly onPacket: UdpSocketInit['onPacket'] | null;
  readonly group: EpollGroup;
  isOpen: boolean;
  drops: number;
}

export class LinuxNetwork implements PacketNetwork {
  readonly kind = 'mmsg';
  readonly received: Uint8Array;
  readonly #calls: LinuxCalls;
  readonly #nowMs: () => number;
  readonly #addresses: AddressTable = createAddressTable();
  readonly #failures = new Map<string, number>();
  readonly #batch: SendBatch;
  readonly #mediaReceiver: BatchReceiver;
  readonly #mediaOffsets: Int32Array;
  readonly #mediaSenders = new Int32Array(MEDIA_SLOTS);
  /** Created with the first plain socket. */
  #plainReceiver: BatchReceiver | null = null;
  readonly #plainGroup: EpollGroup;
  readonly #mediaGroup: EpollGroup;
  readonly #loop: NetworkLoop;
  readonly #sockets: (OpenSocket | undefined)[] = [];
  readonly #freeIds: number[] = [];
  #stalls: Stalls | undefined;
  #openCount = 0;
  #sink: PacketSink | null = null;
  #packetsSent = 0;
  #packetsReceived = 0;
  #receiveDrops = 0;
  #timer: KernelTimer | null = null;
  #receiveDelayMs = 1;
  #mediaBufferBytes = Number.POSITIVE_INFINITY;
  #isFlushScheduled = false;
  #queuedPlainPackets = 0;

  constructor(calls: LinuxCalls, nowMs: () => number) {
    this.#calls = calls;
    this.#nowMs = nowMs;
    const sockaddrs = createSockaddrTable(calls, this.#addresses);
    const report = {
      sent: (count: number): void => {
        this.#packetsSent += count;
      },
      failed: (packetTag: number, code: string): void => {
        this.#failures.set(code, (this.#failures.get(code) ?? 0) + 1);
        if (packetTag >= 0) this.#sink?.unsent(packetTag, code);
      },
    };
    this.#batch = new SendBatch(calls, sockaddrs, report, nowMs);
    this.#mediaReceiver = this.#createReceiver(MEDIA_SLOTS, MEDIA_SLOT_BYTES, 'leave');
    this.#mediaOffsets = Int32Array.from({ length: MEDIA_SLOTS }, (_, slot) => this.#mediaReceiver.offsetAt(slot));
    this.received = this.#mediaReceiver.bytes;
    this.#plainGroup = new EpollGroup(calls, this.runPass);
    this.#mediaGroup = new EpollGroup(calls, this.runPass);
    this.#loop = new NetworkLoop({ nowMs, work: () => this.#work(), groups: [this.#plainGroup, this.#mediaGroup] });
  }

  readonly address = (host: string, port: number): NetAddress => this.#addresses.intern(host, port);
  readonly addressAt = (index: number): NetAddress => this.#addresses.at(index);
  readonly wake = (): void => this.#loop.wake();
  readonly runPass = (): void => this.#loop.runPass();

  senderAt(offset: number): NetAddress | null {
    const index = this.#mediaReceiver.addSender(offset);
    return index < 0 ? null : this.#addresses.at(index);
  }

  storePayloads(payloads: readonly Uint8Array[]): PayloadStore {
    return storeInArena(this.#calls, payloads);
  }

  addTask(task: NetworkTask): () => void {
    return this.#loop.addTask(task);
  }

  setSink(sink: PacketSink): void {
    this.#sink = sink;
  }

  setReceiveDelay(delayMs: number): void {
    this.#receiveDelayMs = delayMs;
    this.#mediaGroup.delayMs = Math.min(delayMs, Math.max(1, this.#mediaBufferBytes / BUFFER_BYTES_PER_MS));
  }

  counters(): UdpCounters {
    return {
      packetsSent: this.#packetsSent,
      packetsReceived: this.#packetsReceived,
      sendFailures: this.#failures,
      receiveDrops: this.#receiveDrops,
    };
  }

  open(init: UdpSocketInit): UdpSocket {
    this.#stalls ??= init.stalls;
    this.#plainReceiver ??= this.#createReceiver(PLAIN_SLOTS, PLAIN_SLOT_BYTES, 'add');
    const socket = this.#open(init, -1, init.onPacket);
    return {
      local: socket.local,
      send: (message, to) => this.#send(socket, message, to, -1),
      writeTime: () => this.#batch.writeTime(),
      flush: () => this.#flush(),
      close: () => this.#close(socket),
    };
  }

  async openPackets(init: PacketSocketInit): Promise<PacketSocket> {
    const socket = this.#open(init, init.tag, null);
    this.#mediaBufferBytes = Math.min(this.#mediaBufferBytes, socket.receiveBufferBytes);
    this.setReceiveDelay(this.#receiveDelayMs);
    const batch = this.#batch;
    return {
      local: socket.local,
      push: (markerAndType, sequence, timestamp, ssrc, store, payload, to, packetTag) =>
        batch.pushRtp(socket, markerAndType, sequence, timestamp, ssrc, store, payload, to, packetTag),
      send: (bytes, to, packetTag = -1) => this.#send(socket, bytes, to, packetTag),
      drops: () => socket.drops,
      close: () => this.#close(socket),
    };
  }

  close(): void {
    for (const socket of this.#sockets) if (socket !== undefined) this.#close(socket);
  }

  #createReceiver(slots: number, slotBytes: number, unknownSenders: 'add' | 'leave'): BatchReceiver {
    return createBatchReceiver({ calls: this.#calls, addresses: this.#addresses, nowMs: this.#nowMs, slots, slotBytes, unknownSenders });
  }

  #open(init: UdpDescriptorInit, tag: number, onPacket: UdpSocketInit['onPacket'] | null): OpenSocket {
    const calls = this.#calls;
    const descriptor = openUdpDescriptor(calls, this.#addresses, init);
    const id = this.#freeIds.pop() ?? this.#sockets.length;
    const group = onPacket === null ? this.#mediaGroup : this.#plainGroup;
    const socket: OpenSocket = { ...descriptor, id, tag, onPacket, group, isOpen: true, drops: 0 };
    this.#sockets[id] = socket;
    this.#loop.setOpen(++this.#openCount);
    const failedCall = group.add(socket.fd, id);
    if (failedCall !== null) {
      const error = socketError(calls, failedCall, init.host, init.port);
      this.#close(socket);
      throw error;
    }
    if (this.#timer === null) this.#setTimer(openKernelTimer(calls, this.#loop.onTimer));
    return socket;
  }

  #close(socket: OpenSocket): void {
    if (!socket.isOpen) return;
    this.#flush();
    socket.isOpen = false;
    this.#sockets[socket.id] = undefined;
    this.#freeIds.push(socket.id);
    this.#calls.close(socket.fd);
    socket.group.remove();
    if (--this.#openCount === 0) {
      this.#setTimer(null);
      this.#stalls?.setUnread(this, null);
    }
    this.#loop.setOpen(this.#openCount);
  }

  #setTimer(timer: KernelTimer | null): void {
    this.#loop.setTimer(timer);
    this.#timer?.close();
    this.#timer = timer;
  }

  #send(socket: OpenSocket, message: Uint8Array | string, to: NetAddress, packetTag: number): void {
    if (!socket.isOpen) throw new Error('the socket is closed');
    if (typeof message === 'string') this.#batch.pushText(socket, message, to.index);
    else this.#batch.pushCopy(socket, message, to.index, packetTag);
    if (this.#loop.isInPass) return;
    if (socket.onPacket !== null) this.#queuedPlainPackets += 1;
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    process.nextTick(this.#flushBetweenPasses);
  }

  readonly #flushBetweenPasses = (): void => {
    const isBurst = this.#queuedPlainPackets >= BURST_PACKETS;
    this.#queuedPlainPackets = 0;
    this.#flush();
    if (isBurst) this.#loop.expectBurst(this.#plainGroup);
  };

  #flush(): void {
    this.#isFlushScheduled = false;
    this.#batch.flush();
  }

  #work(): boolean {
    // Due packets are sent before receiving, and responses afterwards.
    this.#flush();
    const hasMorePlain = this.#receive(this.#plainGroup);
    this.#flush();
    const hasMoreMedia = this.#receive(this.#mediaGroup);
    this.#flush();
    this.#stalls?.setUnread(this, hasMorePlain ? this.#stalls.unreadSinceMs(this.#nowMs()) : null);
    return hasMorePlain || hasMoreMedia;
  }

  #receive(group: EpollGroup): boolean {
    const ready = group.sockets.findReady();
    let total = 0;
    for (let event = 0; event < ready && total < PACKETS_PER_PASS; event++) {
      const socket = this.#sockets[group.sockets.idAt(event)];
      if (socket === undefined) continue;
      total += socket.onPacket === null ? this.#receiveMedia(socket) : this.#receivePlain(socket, socket.onPacket);
    }
    group.passPackets = total;
    this.#packetsReceived += total;
    return total >= PACKETS_PER_PASS || ready === EVENTS_MAX;
  }

  #receiveMedia(socket: OpenSocket): number {
    const { fd, tag } = socket;
    const media = this.#mediaReceiver;
    const offsets = this.#mediaOffsets;
    const senders = this.#mediaSenders;
    const sink = this.#sink as PacketSink;
    let total = 0;
    for (let count = MEDIA_SLOTS; count === MEDIA_SLOTS && total < PACKETS_PER_PASS && socket.isOpen; total += count) {
      count = media.receive(fd);
      if (count > 0) this.#recordDrops(socket, media.dropsAt(count - 1));
      for (let slot = 0; slot < count; slot++) senders[slot] = media.fromAt(slot);
      if (count > 1) sink.prefetch?.(tag, offsets, senders, count);
      for (let slot = 0; slot < count; slot++) {
        // An earlier packet of the batch may have made an unknown sender known.
        const from = (senders[slot] as number) < 0 ? media.fromAt(slot) : (senders[slot] as number);
        sink.packet(tag, offsets[slot] as number, media.lengthAt(slot), from, media.receivedAtMs(slot));
      }
    }
    return total;
  }

  #receivePlain(socket: OpenSocket, onPacket: UdpSocketInit['onPacket']): number {
    const plain = this.#plainReceiver as BatchReceiver;
    let total = 0;
    for (let count = PLAIN_SLOTS; count === PLAIN_SLOTS && total < PACKETS_PER_PASS && socket.isOpen; total += count) {
      count = plain.receive(socket.fd);
      if (count > 0) this.#recordDrops(socket, plain.dropsAt(count - 1));
      for (let slot = 0; slot < count && socket.isOpen; slot++) {
        const from = plain.fromAt(slot);
        if (from < 0) continue;
        const atMs = plain.receivedAtMs(slot);
        onPacket(plain.packetAt(slot), this.#addresses.at(from), atMs, atMs < plain.readMs);
      }
    }
    return total;
  }

  #recordDrops(socket: OpenSocket, drops: number): void {
    if (drops < 0) return;
    this.#receiveDrops += (drops - socket.drops) >>> 0;
    socket.drops = drops;
  }
}
