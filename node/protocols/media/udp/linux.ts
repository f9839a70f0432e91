// Implements UDP on Linux with direct system calls: one epoll instance for all sockets, batched recvmmsg and sendmmsg,
// and kernel receive times and drop counts. Entering the kernel costs more than processing a packet (1.4 µs on a
// virtual machine), so the design minimizes system calls. It supports thousands of sockets, up to the descriptor limit
// (EMFILE).

import { createNetworkLoop, type NetworkLoop } from '../network-loop.ts';
import type { NetworkTask, PacketNetwork, PacketSink, PacketSocket, PacketSocketInit, PayloadStore } from '../packet-batch.ts';
import { type AddressTable, createAddressTable } from './addresses.ts';
import { type Arena, createArena } from './arena.ts';
import type { LinuxCalls, PollHandle } from './linux-calls.ts';
import { socketError } from './linux-calls.ts';
import { EPOLL_CLOEXEC, EPOLL_CTL_ADD, EPOLL_DATA_BYTE, EPOLL_EVENT_BYTES, EPOLLIN } from './linux-layout.ts';
import { type BatchReceiver, createBatchReceiver } from './linux-receive.ts';
import { CopyBatch, createRtpBatch, type RtpBatch, storeInArena } from './linux-send.ts';
import { createSockaddrTable } from './linux-sockaddr.ts';
import { openUdpDescriptor, type UdpDescriptor, type UdpDescriptorInit } from './linux-socket.ts';
import type { NetAddress, UdpCounters, UdpSocket, UdpSocketInit } from './udp.ts';

/** Maximum number of sockets handled per pass. */
const EVENTS_MAX = 256;
/** Maximum number of packets received per pass before sending resumes. This is 1 to 2 ms of work. */
const PACKETS_PER_PASS = 1_024;
const MEDIA_SLOTS = 64;
const MEDIA_SLOT_BYTES = 2_048;
const PLAIN_SLOTS = 16;
const PLAIN_SLOT_BYTES = 65_536;

interface OpenSocket extends UdpDescriptor {
  readonly id: number;
  /** Set for engine sockets only. */
  readonly tag: number;
  /** Null for engine sockets. */
  readonly onPacket: UdpSocketInit['onPacket'] | null;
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
  readonly #rtpBatch: RtpBatch;
  readonly #copyBatch: CopyBatch;
  readonly #mediaReceiver: BatchReceiver;
  /** Created with the first plain socket. */
  #plainReceiver: BatchReceiver | null = null;
  readonly #events: Arena;
  readonly #loop: NetworkLoop;
  readonly #sockets: (OpenSocket | undefined)[] = [];
  readonly #freeIds: number[] = [];
  #openCount = 0;
  #sink: PacketSink | null = null;
  #packetsSent = 0;
  #packetsReceived = 0;
  #receiveDrops = 0;
  #epollFd = -1;
  #pollHandle: PollHandle | null = null;
  #isFlushScheduled = false;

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
    this.#rtpBatch = createRtpBatch(calls, sockaddrs, report);
    this.#copyBatch = new CopyBatch(calls, sockaddrs, report);
    this.#mediaReceiver = this.#createReceiver(MEDIA_SLOTS, MEDIA_SLOT_BYTES, 'leave');
    this.received = this.#mediaReceiver.bytes;
    this.#events = createArena(calls, EVENTS_MAX * EPOLL_EVENT_BYTES);
    this.#loop = createNetworkLoop({
      nowMs,
      work: () => this.#work(),
      packets: () => this.#packetsSent + this.#packetsReceived,
      watch: (isWatching) => this.#watch(isWatching),
    });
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

  counters(): UdpCounters {
    return {
      packetsSent: this.#packetsSent,
      packetsReceived: this.#packetsReceived,
      sendFailures: this.#failures,
      receiveDrops: this.#receiveDrops,
    };
  }

  open(init: UdpSocketInit): UdpSocket {
    this.#plainReceiver ??= this.#createReceiver(PLAIN_SLOTS, PLAIN_SLOT_BYTES, 'add');
    const socket = this.#open(init, -1, init.onPacket);
    return {
      local: socket.local,
      send: (bytes, to) => this.#send(socket, bytes, to),
      flush: () => this.#flush(),
      close: () => this.#close(socket),
    };
  }

  async openPackets(init: PacketSocketInit): Promise<PacketSocket> {
    const socket = this.#open(init, init.tag, null);
    const { fd } = socket;
    // A stream's packets go through both batches, so each is flushed before the other is used, to keep their order.
    const rtp = this.#rtpBatch;
    const copies = this.#copyBatch;
    return {
      local: socket.local,
      push: (markerAndType, sequence, timestamp, ssrc, store, payload, to, packetTag) => {
        copies.flush();
        rtp.push(fd, markerAndType, sequence, timestamp, ssrc, store, payload, to, packetTag);
      },
      send: (bytes, to) => {
        rtp.flush();
        this.#send(socket, bytes, to);
      },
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
    if (this.#epollFd < 0) this.#epollFd = calls.epollCreate(EPOLL_CLOEXEC);
    if (this.#epollFd < 0) throw socketError(calls, 'epoll_create1', init.host, init.port);
    const { fd, local, usesGso } = openUdpDescriptor(calls, this.#addresses, init);
    const id = this.#freeIds.pop() ?? this.#sockets.length;
    this.#events.view.setUint32(0, EPOLLIN, true);
    this.#events.view.setInt32(EPOLL_DATA_BYTE, id, true);
    if (calls.epollCtl(this.#epollFd, EPOLL_CTL_ADD, fd, this.#events.addressOf(0)) < 0) {
      const error = socketError(calls, 'epoll_ctl', init.host, init.port);
      calls.close(fd);
      this.#freeIds.push(id);
      throw error;
    }
    const socket: OpenSocket = { fd, id, local, usesGso, tag, onPacket, isOpen: true, drops: 0 };
    this.#sockets[id] = socket;
    this.#loop.setOpen(++this.#openCount);
    return socket;
  }

  #close(socket: OpenSocket): void {
    if (!socket.isOpen) return;
    this.#flush();
    socket.isOpen = false;
    this.#sockets[socket.id] = undefined;
    this.#freeIds.push(socket.id);
    this.#calls.close(socket.fd);
    this.#loop.setOpen(--this.#openCount);
    if (this.#openCount > 0) return;
    this.#pollHandle?.close();
    this.#pollHandle = null;
    this.#calls.close(this.#epollFd);
    this.#epollFd = -1;
  }

  #send(socket: OpenSocket, bytes: Uint8Array, to: NetAddress): void {
    if (!socket.isOpen) throw new Error('the socket is closed');
    this.#copyBatch.push(socket.fd, bytes, to.index, socket.usesGso);
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    setImmediate(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushScheduled = false;
    this.#rtpBatch.flush();
    this.#copyBatch.flush();
  }

  #watch(isWatching: boolean): void {
    if (!isWatching) this.#pollHandle?.stop();
    else if (this.#pollHandle === null) this.#pollHandle = this.#calls.poll(this.#epollFd, this.runPass);
    else this.#pollHandle.start({ readable: true }, this.runPass);
  }

  #work(): boolean {
    // Due packets are sent before receiving, and responses afterwards.
    this.#flush();
    const hasMore = this.#receive();
    this.#flush();
    return hasMore;
  }

  #receive(): boolean {
    if (this.#epollFd < 0) return false;
    const { view } = this.#events;
    const ready = this.#calls.epollWait(this.#epollFd, this.#events.addressOf(0), EVENTS_MAX, 0);
    let total = 0;
    for (let event = 0; event < ready && total < PACKETS_PER_PASS; event++) {
      const socket = this.#sockets[view.getInt32(event * EPOLL_EVENT_BYTES + EPOLL_DATA_BYTE, true)];
      if (socket === undefined) continue;
      total += socket.onPacket === null ? this.#receiveMedia(socket) : this.#receivePlain(socket, socket.onPacket);
    }
    this.#packetsReceived += total;
    return total >= PACKETS_PER_PASS || ready === EVENTS_MAX;
  }

  #receiveMedia(socket: OpenSocket): number {
    const { fd, tag } = socket;
    const media = this.#mediaReceiver;
    const sink = this.#sink as PacketSink;
    let total = 0;
    for (let count = MEDIA_SLOTS; count === MEDIA_SLOTS && total < PACKETS_PER_PASS && socket.isOpen; total += count) {
      count = media.receive(fd);
      if (count > 0) this.#recordDrops(socket, media.dropsAt(count - 1));
      for (let slot = 0; slot < count; slot++)
        sink.packet(tag, media.offsetAt(slot), media.lengthAt(slot), media.fromAt(slot), media.receivedAtMs(slot));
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
        const offset = plain.offsetAt(slot);
        if (from < 0) continue;
        onPacket(plain.bytes.subarray(offset, offset + plain.lengthAt(slot)), this.#addresses.at(from), plain.receivedAtMs(slot));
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
