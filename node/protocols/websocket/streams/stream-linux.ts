// TCP streams on direct Linux system calls, with one epoll instance, one buffer and one loop for all connections of a
// worker. An idle connection costs only a small object outside the kernel. While data is arriving, the loop sleeps
// between polls so that one wake-up serves many connections; timestamps come from the kernel and are not affected. A
// `prompt` loop never sleeps, and is for endpoints whose next request depends on a response.

import { isIP } from 'node:net';
import type { Clock, TimerEntry } from '../../../base/clock.ts';
import { Failover } from '../../dns/failover.ts';
import { type Resolver, resolverOf } from '../../dns/resolver.ts';
import { LookupError } from '../../dns/system-lookup.ts';
import { type Arena, createArena, writePointer } from '../../media/udp/arena.ts';
import { Epoll } from '../../media/udp/epoll.ts';
import { createKernelTimestamps, type KernelTimestamps } from '../../media/udp/kernel-timestamps.ts';
import type { LinuxCalls, PollHandle } from '../../media/udp/linux-calls.ts';
import { socketError } from '../../media/udp/linux-calls.ts';
import {
  CONTROL_BYTES,
  EPOLL_CTL_ADD,
  EPOLL_CTL_MOD,
  EPOLLERR,
  EPOLLHUP,
  EPOLLIN,
  EPOLLOUT,
  IOV_LEN,
  IOVEC_BYTES,
  MMSGHDR_BYTES,
  MSG_CONTROL,
  MSG_CONTROLLEN,
  MSG_DONTWAIT,
  MSG_IOV,
  MSG_IOVLEN,
  MSG_NOSIGNAL,
  SHUT_WR,
  TIMESTAMP_CMSG_WORD,
} from '../../media/udp/linux-layout.ts';
import { type DialedSocket, LinuxDialer } from './dial-linux.ts';
import type { ByteStream, ByteStreamFactory, ByteStreamInit, ByteStreamListener } from './stream.ts';

/** Events per epoll call, which are handled without yielding. One that completes a TLS handshake takes half a millisecond. */
const EVENTS_PER_WAIT = 64;
/** A turn of the loop yields after this time. */
const TURN_MS_MAX = 5;
/** Sleep between polls, which is also the maximum delay of a reply to the target. */
export const POLL_INTERVAL_MS = 20;
/** A shorter sleep while connections are opening. */
const POLL_INTERVAL_MS_OPENING = 2;
const BUFFER_BYTES = 65_536;

const HEADER_AT = 0;
const IOVEC_AT = HEADER_AT + MMSGHDR_BYTES;
const CONTROL_AT = IOVEC_AT + IOVEC_BYTES;
const IN_AT = CONTROL_AT + CONTROL_BYTES;
const OUT_AT = IN_AT + BUFFER_BYTES;

class LinuxStream implements ByteStream {
  readonly listener: ByteStreamListener;
  readonly #streams: LinuxStreams;
  /** Null before the socket is created and after it is closed. */
  socket: DialedSocket | null = null;
  /** Set while connecting to a host name. */
  failover: Failover | null = null;
  address: string | undefined;
  /** Until the socket is closed, the kernel is asked, which saves a string for each idle connection. */
  localAtClose: string | undefined;
  keepsDefaultSource = false;
  hasFailedOver = false;
  isConnected = false;
  /** True until the first bytes are received. */
  isOpening = true;
  isOver = false;
  /** Outgoing data that the kernel has not accepted yet. */
  waiting: Buffer | null = null;

  constructor(streams: LinuxStreams, listener: ByteStreamListener) {
    this.#streams = streams;
    this.listener = listener;
  }
  get bufferedBytes(): number {
    return this.waiting?.length ?? 0;
  }
  get local(): string | undefined {
    return this.localAtClose ?? this.#streams.localAddressOf(this);
  }
  get server(): string | undefined {
    return this.isConnected || !this.hasFailedOver ? this.address : undefined;
  }
  write(bytes: Buffer): void {
    this.#streams.write(this, bytes);
  }
  finish(): void {
    this.#streams.finish(this);
  }
  destroy(): void {
    this.#streams.close(this);
  }
}

export class LinuxStreams implements ByteStreamFactory {
  readonly #calls: LinuxCalls;
  readonly #clock: Clock;
  readonly #isPrompt: boolean;
  readonly #pollIntervalMs: number;
  readonly #arena: Arena;
  readonly #buffer: Buffer;
  readonly #timestamps: KernelTimestamps;
  readonly #resolver: Resolver;
  readonly #dialer: LinuxDialer;
  /** Indexed by file descriptor. */
  readonly #streams: (LinuxStream | undefined)[] = [];
  #openCount = 0;
  #openingCount = 0;
  readonly #urgent = new Set<LinuxStream>();
  readonly #epoll: Epoll;
  #handle: PollHandle | null = null;
  #isWatching = false;
  /** Set when a turn left events or bytes unread. Sleeping then would apply backpressure to the target and count as its latency. */
  #hasMore = false;
  #pollTimer: TimerEntry | null = null;

  constructor(calls: LinuxCalls, clock: Clock, pace: 'batched' | 'prompt', pollIntervalMs = POLL_INTERVAL_MS) {
    this.#pollIntervalMs = pollIntervalMs;
    this.#calls = calls;
    this.#clock = clock;
    this.#isPrompt = pace === 'prompt';
    this.#epoll = new Epoll(calls, EVENTS_PER_WAIT);
    this.#arena = createArena(calls, OUT_AT + BUFFER_BYTES);
    this.#buffer = Buffer.from(this.#arena.bytes.buffer);
    this.#timestamps = createKernelTimestamps(calls, clock.nowMs);
    this.#resolver = resolverOf(clock);
    this.#dialer = new LinuxDialer(calls);
    const { words } = this.#arena;
    writePointer(words, HEADER_AT / 4 + MSG_IOV, this.#arena.addressOf(IOVEC_AT));
    words[HEADER_AT / 4 + MSG_IOVLEN] = 1;
    writePointer(words, HEADER_AT / 4 + MSG_CONTROL, this.#arena.addressOf(CONTROL_AT));
    writePointer(words, IOVEC_AT / 4, this.#arena.addressOf(IN_AT));
    words[IOVEC_AT / 4 + IOV_LEN] = BUFFER_BYTES;
  }

  open({ host, port, first, keepsDefaultSource = false }: ByteStreamInit, listener: ByteStreamListener): ByteStream {
    const stream = new LinuxStream(this, listener);
    stream.waiting = first;
    stream.keepsDefaultSource = keepsDefaultSource;
    this.#openingCount++;
    if (listener.isUrgent) this.#urgent.add(stream);
    if (isIP(host) === 0) this.#dialName(stream, host, port);
    else this.#dial(stream, host, port);
    return stream;
  }

  #dialName(stream: LinuxStream, name: string, port: number): void {
    this.#resolver.resolve(name, (result) => {
      if (stream.isOver) return;
      if (result instanceof LookupError) return this.#failLater(stream, result);
      stream.failover = new Failover(this.#resolver, name, port, result);
      this.#dial(stream, stream.failover.address, port);
    });
  }

  #dial(stream: LinuxStream, address: string, port: number, hasAllSources = false): void {
    const socket = this.#dialer.dial(address, port, stream.keepsDefaultSource);
    if (socket instanceof Error) {
      const hasNoPort = (socket as NodeJS.ErrnoException).code === 'EADDRNOTAVAIL';
      if (hasNoPort && !hasAllSources) void this.#dialFromAllSources(stream, address, port);
      else if (stream.failover?.advance('refused')) this.#dial(stream, stream.failover.address, port);
      else this.#failLater(stream, socket);
      return;
    }
    stream.socket = socket;
    stream.hasFailedOver = stream.address !== undefined;
    stream.address = address;
    this.#streams[socket.fd] = stream;
    this.#openCount++;
    // A connection to the same machine is established immediately.
    if (this.#dialer.isConnected(socket.fd)) this.#connected(stream);
    const failedCall = this.#updateInterest(stream, EPOLL_CTL_ADD);
    if (failedCall !== null) {
      const error = socketError(this.#calls, failedCall, address, port);
      this.#closeSocket(stream, socket);
      return this.#failLater(stream, error);
    }
    if (stream.failover !== null) this.#limitAttempt(stream, socket, stream.failover);
    if (this.#maySleep) this.#wakeIn(POLL_INTERVAL_MS_OPENING);
    else this.#wakeWhenReady();
  }

  /** Other processes may have used up the default address before this one has discovered the others. */
  async #dialFromAllSources(stream: LinuxStream, address: string, port: number): Promise<void> {
    await this.#dialer.findSources(address, port);
    if (!stream.isOver) this.#dial(stream, address, port, true);
  }

  #limitAttempt(stream: LinuxStream, socket: DialedSocket, failover: Failover): void {
    if (failover.deadlineMs === Infinity) return;
    this.#clock.at(failover.deadlineMs, () => {
      // The kernel is asked, because a busy loop may not have seen the connection open yet.
      if (stream.socket !== socket || stream.isConnected || this.#dialer.isConnected(socket.fd)) return;
      failover.advance('silent');
      this.#closeSocket(stream, socket);
      this.#dial(stream, failover.address, socket.port);
    });
  }

  #failLater(stream: LinuxStream, error: Error): void {
    this.#clock.at(this.#clock.nowMs(), () => this.#fail(stream, error));
  }

  #fail(stream: LinuxStream, error: Error | null): void {
    if (stream.isOver) return;
    this.close(stream);
    stream.listener.onEnd(error);
  }

  /** Returns the name of the call that failed, or null. */
  #updateInterest({ socket, waiting }: LinuxStream, operation: number): string | null {
    return socket === null ? null : this.#epoll.control(operation, socket.fd, waiting === null ? EPOLLIN : EPOLLIN | EPOLLOUT);
  }

  #connected(stream: LinuxStream): void {
    stream.isConnected = true;
    stream.failover?.succeed();
    stream.failover = null;
    this.#flush(stream);
  }

  write(stream: LinuxStream, bytes: Buffer): void {
    if (stream.isOver) return;
    const wasWaiting = stream.waiting !== null;
    stream.waiting = stream.waiting === null ? bytes : Buffer.concat([stream.waiting, bytes]);
    if (wasWaiting) return;
    this.#flush(stream);
    if (stream.waiting !== null) this.#updateInterest(stream, EPOLL_CTL_MOD);
  }

  /** Send errors are reported by the next read. */
  #flush(stream: LinuxStream): void {
    const { socket } = stream;
    while (socket !== null && stream.waiting !== null) {
      const length = stream.waiting.copy(this.#buffer, OUT_AT, 0, BUFFER_BYTES);
      const sent = this.#calls.send(socket.fd, this.#arena.addressOf(OUT_AT), length, MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent < 0) return;
      stream.waiting = sent === stream.waiting.length ? null : stream.waiting.subarray(sent);
    }
  }

  finish({ socket, waiting }: LinuxStream): void {
    // Data that the kernel has not accepted yet is lost, because the target is not reading.
    if (socket !== null && waiting === null) this.#calls.shutdown(socket.fd, SHUT_WR);
  }

  localAddressOf({ socket, isConnected }: LinuxStream): string | undefined {
    return socket !== null && isConnected ? this.#dialer.localAddressOf(socket.fd) : undefined;
  }

  close(stream: LinuxStream): void {
    if (stream.isOver) return;
    stream.localAtClose = this.localAddressOf(stream);
    stream.isOver = true;
    stream.failover?.abandon();
    stream.waiting = null;
    if (stream.isOpening) this.#openingCount--;
    this.#urgent.delete(stream);
    if (stream.socket !== null) this.#closeSocket(stream, stream.socket);
    if (this.#openCount === 0) this.#releaseEpoll();
  }

  #closeSocket(stream: LinuxStream, socket: DialedSocket): void {
    stream.socket = null;
    this.#streams[socket.fd] = undefined;
    this.#dialer.close(socket);
    this.#openCount--;
  }

  /** Releases the epoll instance when no connection is open, so that the process can exit. */
  #releaseEpoll(): void {
    if (this.#epoll.fd < 0) return;
    this.#handle?.close();
    this.#handle = null;
    this.#isWatching = false;
    this.#epoll.close();
    if (this.#pollTimer !== null) this.#clock.cancel(this.#pollTimer);
    this.#pollTimer = null;
  }

  readonly #runTurn = (): void => {
    this.#pollTimer = null;
    this.#hasMore = false;
    const untilMs = this.#clock.nowMs() + TURN_MS_MAX;
    let ready = this.#pollOnce();
    const wasIdle = ready === 0;
    while (ready === EVENTS_PER_WAIT && this.#clock.nowMs() < untilMs) ready = this.#pollOnce();
    if (this.#openCount === 0) return;
    this.#hasMore ||= ready === EVENTS_PER_WAIT;
    if (wasIdle || !this.#maySleep) this.#wakeWhenReady();
    else this.#wakeIn(this.#openingCount > 0 ? POLL_INTERVAL_MS_OPENING : this.#pollIntervalMs);
  };

  get #maySleep(): boolean {
    return !this.#isPrompt && !this.#hasMore && this.#urgent.size === 0;
  }

  /** In a busy worker, a timer would wait behind all overdue starts, while the open connections time out. */
  #wakeWhenReady(): void {
    if (this.#pollTimer !== null) this.#clock.cancel(this.#pollTimer);
    this.#pollTimer = null;
    this.#watch(true);
  }

  #wakeIn(ms: number): void {
    const atMs = this.#clock.nowMs() + ms;
    if (this.#pollTimer !== null && this.#pollTimer.atMs <= atMs) return;
    if (this.#pollTimer !== null) this.#clock.cancel(this.#pollTimer);
    this.#watch(false);
    this.#pollTimer = this.#clock.at(atMs, this.#runTurn);
  }

  /** Waits for the kernel to signal readiness instead of polling. */
  #watch(isWatching: boolean): void {
    if (isWatching === this.#isWatching) return;
    this.#isWatching = isWatching;
    if (!isWatching) this.#handle?.stop();
    else if (this.#handle === null) this.#handle = this.#calls.poll(this.#epoll.fd, this.#runTurn);
    else this.#handle.start();
  }

  /** Handles the ready connections and returns their number. */
  #pollOnce(): number {
    const epoll = this.#epoll;
    const ready = epoll.findReady();
    if (ready > 0) this.#timestamps.begin();
    for (let index = 0; index < ready; index++) {
      const stream = this.#streams[epoll.idAt(index)];
      if (stream !== undefined) this.#handleEvents(stream, epoll.eventsAt(index));
    }
    return ready;
  }

  #handleEvents(stream: LinuxStream, events: number): void {
    if (stream.waiting !== null && (events & EPOLLOUT) !== 0 && (events & (EPOLLERR | EPOLLHUP)) === 0) {
      this.#connected(stream);
      if (stream.waiting === null) this.#updateInterest(stream, EPOLL_CTL_MOD);
    }
    if ((events & (EPOLLIN | EPOLLERR | EPOLLHUP)) !== 0) this.#read(stream);
  }

  #read(stream: LinuxStream): void {
    const { socket } = stream;
    if (socket === null) return;
    const { words } = this.#arena;
    words[HEADER_AT / 4 + MSG_CONTROLLEN] = CONTROL_BYTES;
    const length = this.#calls.recvmsg(socket.fd, this.#arena.addressOf(HEADER_AT), MSG_DONTWAIT);
    if (length < 0) return this.#readFailed(stream, socket);
    if (length === 0) return this.#fail(stream, null);
    if (length === BUFFER_BYTES) this.#hasMore = true;
    if (stream.isOpening) {
      stream.isOpening = false;
      this.#openingCount--;
    }
    const atMs = this.#timestamps.receivedAtMs(words, CONTROL_AT / 4 + TIMESTAMP_CMSG_WORD);
    stream.listener.onBytes(this.#buffer.subarray(IN_AT, IN_AT + length), atMs);
    if (this.#urgent.size > 0 && !stream.listener.isUrgent) this.#urgent.delete(stream);
  }

  #readFailed(stream: LinuxStream, socket: DialedSocket): void {
    const { address, port } = socket;
    const error = socketError(this.#calls, stream.isConnected ? 'read' : 'connect', address, port) as Error & { code?: string };
    if (error.code === 'EAGAIN' || error.code === 'EINTR') return;
    if (!stream.failover?.advance('refused')) return this.#fail(stream, error);
    this.#closeSocket(stream, socket);
    this.#dial(stream, stream.failover.address, port);
  }
}
