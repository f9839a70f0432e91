// The Linux back end: one TCP socket on direct system calls. An idle one costs only this object outside the kernel, and bytes
// that nobody needs are discarded in the kernel (MSG_TRUNC in tcp(7)).

import type { TimerEntry } from '../../base/clock.ts';
import { type LinuxCalls, socketError } from '../native/linux-calls.ts';
import { EPOLLIN, EPOLLOUT, EPOLLRDHUP, MSG_PEEK, MSG_TRUNC, SHUT_WR } from '../native/linux-layout.ts';
import type { TcpInit } from './dial-init.ts';
import { KEEP_ALIVE_START_MS } from './keep-alive.ts';
import { type LinuxLoop, loopFor, type PolledSocket } from './linux-loop.ts';
import { COPIED_BYTES_MAX, LinuxSockets, READ_BYTES_MAX } from './linux-sockets.ts';
import type { ByteStream, SocketAddress, StreamData, StreamListener } from './stream.ts';
import { StreamTiming } from './stream-timing.ts';

/** Per socket and turn of an eager loop, as in libuv. With fewer, a busy loop prolongs responses; with more, other sockets starve. */
const EAGER_READS_MAX = 32;
/** A loop that yields to timers makes one read of this size for each event. */
const YIELDING_READ_BYTES_MAX = 64 * 1024;
/** For a listener that can discard bytes, the first read after a write is short, so that it can tell whether the rest is needed. */
const FIRST_READ_BYTES_MAX = 8 * 1024;
/** Asking the kernel about reordering costs a system call, so a timestamp that is no older than this is accepted. */
const RECENT_MS = 1;

let sockets: LinuxSockets;

/** Exists only while a writer waits, or after a write has failed. */
interface Backlog {
  chunks: Buffer[];
  bytes: number;
  error: Error | null;
  onDrained: (() => void) | null;
  isFinishing: boolean;
}

export class LinuxStream implements ByteStream, PolledSocket {
  readonly timing: StreamTiming;
  readonly #listener: StreamListener;
  readonly #readBytesMax: number;
  #loop: LinuxLoop;
  /** Negative without a socket. */
  #fd = -1;
  /** Set until the socket is connected. */
  #destination: SocketAddress | null;
  #events = 0;
  #reading: 'on' | 'paused' | 'ended' = 'on';
  #hasJustWritten = false;
  /** Set while the waiting bytes were not available at the time of their timestamps, because of a pause or a missing segment. */
  #wasHeldBack = false;
  #reorderedCount = 0;
  #backlog: Backlog | null = null;
  #keepAliveTimer: TimerEntry | null = null;
  #isDestroyed = false;

  constructor(calls: LinuxCalls, init: TcpInit, listener: StreamListener) {
    if (sockets?.calls !== calls) sockets = new LinuxSockets(calls);
    this.#listener = listener;
    this.#readBytesMax = init.readBytesMax ?? (init.yieldsToTimers ? YIELDING_READ_BYTES_MAX : READ_BYTES_MAX);
    this.#loop = loopFor(calls, init.clock, init.yieldsToTimers ? 0 : 'eager');
    this.#destination = init;
    this.timing = new StreamTiming(init.clock.nowMs());
    const fd = sockets.connect(init);
    if (typeof fd !== 'number') this.#failLater(fd);
    else {
      this.#fd = fd;
      this.#watch(EPOLLOUT);
    }
  }

  get isConnected(): boolean {
    return this.#destination === null;
  }
  get isWritable(): boolean {
    return !this.#backlog?.error;
  }
  get local(): SocketAddress | undefined {
    return this.isConnected ? sockets.localAddressOf(this.#fd) : undefined;
  }
  get bufferedBytes(): number {
    return this.#backlog?.bytes ?? 0;
  }

  tryWrite(data: StreamData): number {
    this.timing.writtenMs = this.#loop.clock.nowMs();
    // Nothing more can be sent, so the bytes are dropped.
    if (this.#fd < 0 || !this.isWritable) return data.length;
    this.#hasJustWritten = true;
    return this.bufferedBytes === 0 ? this.#send(data) : 0;
  }

  write(data: StreamData): void {
    const sent = this.tryWrite(data);
    if (sent === data.length) return;
    const backlog = this.#requireBacklog();
    if (backlog.error !== null) return;
    const rest = typeof data === 'string' ? Buffer.from(data.slice(sent), 'latin1') : data.subarray(sent);
    // Each small slice of Node's buffer pool would retain a whole pool.
    const isJoined = (backlog.chunks.at(-1)?.length ?? Infinity) + rest.length <= COPIED_BYTES_MAX;
    backlog.chunks.push(isJoined ? Buffer.concat([backlog.chunks.pop() as Buffer, rest]) : rest);
    backlog.bytes += rest.length;
  }

  whenDrained(callback: () => void): void {
    this.#requireBacklog().onDrained = callback;
  }

  finish(): void {
    if (this.#backlog === null) sockets.calls.shutdown(this.#fd, SHUT_WR);
    else this.#backlog.isFinishing = true;
  }

  setPaused(isPaused: boolean): void {
    this.#wasHeldBack ||= isPaused;
    if (this.#reading !== 'ended') this.#reading = isPaused ? 'paused' : 'on';
    this.#updateEvents();
  }

  batchReads(intervalMs: number): void {
    this.#watch(0);
    this.#loop = loopFor(sockets.calls, this.#loop.clock, intervalMs);
    this.#updateEvents();
  }

  destroy(): void {
    this.#isDestroyed = true;
    this.#backlog = null;
    if (this.#keepAliveTimer !== null) this.#loop.clock.cancel(this.#keepAliveTimer);
    if (this.#fd < 0) return;
    this.#loop.forget(this.#fd);
    sockets.calls.close(this.#fd);
    this.#fd = -1;
  }

  /** Reads first, because a server that has rejected a request makes the next write fail. */
  onReady(events: number): boolean {
    if (this.#destination !== null) {
      this.#checkConnection(this.#destination);
      return false;
    }
    const backlog = this.#backlog;
    const readsMax = events === EPOLLOUT ? 0 : this.#loop.isEager ? EAGER_READS_MAX : 1;
    let hasMore = readsMax > 0;
    for (let reads = 0; reads < readsMax && hasMore; reads++) hasMore = this.#read(events);
    if (backlog !== null && !this.#isDestroyed && !(hasMore && backlog.error !== null)) this.#flush(backlog);
    return hasMore;
  }

  #checkConnection({ host, port }: SocketAddress): void {
    // A server may also have accepted, sent something and reset the connection.
    if (sockets.isConnected(this.#fd) || sockets.receive(this.#fd, 1, MSG_PEEK) >= 0) {
      const { timing } = this;
      const handshakeMs = sockets.handshakeMs(this.#fd);
      timing.noteArrival(Math.min(this.#loop.clock.nowMs(), timing.writtenMs + (handshakeMs ?? Infinity)), handshakeMs !== null);
      this.#destination = null;
      this.#keepAliveTimer = this.#loop.clock.at(timing.writtenMs + KEEP_ALIVE_START_MS, () => this.#startKeepAlive());
      this.#updateEvents();
      this.#listener.onOpen?.('');
    } else if (sockets.lastError('connect') !== null) this.#listener.onEnd(socketError(sockets.calls, 'connect', host, port));
  }

  #startKeepAlive(): void {
    this.#keepAliveTimer = null;
    sockets.startKeepAlive(this.#fd);
  }

  /** Returns true if more data is likely to be waiting. */
  #read(events: number): boolean {
    // After a failed write, this is the last chance to read.
    if (this.#reading === 'ended' || (this.#reading === 'paused' && this.isWritable) || this.#isDestroyed) return false;
    const discardable = this.#listener.discardableBytes?.();
    // A few bytes are not worth a system call of their own.
    const isDiscarded = discardable !== undefined && discardable >= FIRST_READ_BYTES_MAX;
    const isShort = discardable !== undefined && this.#hasJustWritten;
    const bytesMax = Math.min(this.#readBytesMax, isDiscarded ? discardable : isShort ? FIRST_READ_BYTES_MAX : READ_BYTES_MAX);
    const length = sockets.receive(this.#fd, bytesMax, isDiscarded ? MSG_TRUNC : 0);
    if (length > 0) {
      this.#hasJustWritten = false;
      this.#listener.onBytes(sockets.received(length), this.#noteArrival(events, length === bytesMax));
      return length === bytesMax;
    }
    const error = length === 0 ? null : sockets.lastError('read');
    // The error of a write says more than the end that follows it.
    if ((length < 0 && error === null) || !this.isWritable) return false;
    this.#reading = 'ended';
    this.#updateEvents();
    this.#listener.onEnd(error);
    return false;
  }

  /** Returns the arrival time of the bytes that have just been read. */
  #noteArrival(events: number, hasMore: boolean): number {
    const { timestamps, polledMs, sleepMs } = this.#loop;
    const ageMs = polledMs - sockets.receivedAtMs(timestamps);
    const isOld = ageMs > RECENT_MS + 2 * sleepMs;
    // The clocks were compared before the poll, which is enough for a timestamp from just before it.
    const readMs = isOld || ageMs <= 0 || this.#wasHeldBack ? timestamps.begin() : polledMs;
    if (isOld) {
      const reorderedCount = sockets.reorderedCount(this.#fd);
      this.#wasHeldBack ||= reorderedCount !== this.#reorderedCount;
      this.#reorderedCount = reorderedCount;
    }
    const atMs = this.#wasHeldBack ? readMs : sockets.receivedAtMs(timestamps);
    this.#wasHeldBack &&= hasMore;
    // The bytes take the time of a FIN that follows them, and the events say nothing about one that came after the poll.
    const mayBeMerged = hasMore || (events & EPOLLRDHUP) !== 0 || atMs >= polledMs;
    this.timing.noteArrival(atMs, !mayBeMerged);
    return atMs;
  }

  /** Returns the number of bytes that the kernel has accepted. */
  #send(data: StreamData): number {
    const sent = sockets.send(this.#fd, data);
    const error = sent < 0 ? sockets.lastError('write') : null;
    if (error !== null) this.#requireBacklog().error = error;
    return Math.max(0, sent);
  }

  /** A failed write is reported in the next turn, after one more read. */
  #flush(backlog: Backlog): void {
    if (backlog.error !== null) return this.#listener.onEnd(backlog.error);
    for (let bytes = backlog.chunks[0]; bytes !== undefined; bytes = backlog.chunks[0]) {
      const sent = this.#send(bytes);
      backlog.bytes -= sent;
      if (sent < bytes.length) return void backlog.chunks.splice(0, 1, bytes.subarray(sent));
      backlog.chunks.shift();
    }
    this.#backlog = null;
    if (backlog.isFinishing) this.finish();
    backlog.onDrained?.();
    this.#updateEvents();
  }

  #requireBacklog(): Backlog {
    this.#backlog ??= { chunks: [], bytes: 0, error: null, onDrained: null, isFinishing: false };
    this.#updateEvents();
    return this.#backlog;
  }

  #updateEvents(): void {
    this.#watch((this.#reading === 'on' ? EPOLLIN | EPOLLRDHUP : 0) | (this.#backlog === null ? 0 : EPOLLOUT));
  }

  #watch(events: number): void {
    if (events === this.#events || this.#fd < 0) return;
    this.#events = events;
    const failedCall = this.#loop.watch(this.#fd, this, events);
    if (failedCall !== null) this.#failLater(sockets.lastError(failedCall) ?? new Error(`${failedCall} has failed`));
  }

  #failLater(error: Error): void {
    setImmediate(() => this.#isDestroyed || this.#listener.onEnd(error));
  }
}
