// Reads and writes a connected TCP socket with direct Linux system calls. Node enters JavaScript and runs the promise
// callbacks once for each read, whereas here one entry serves all sockets that are ready. Bytes that nobody needs are
// discarded in the kernel (MSG_TRUNC in tcp(7)). Node still connects and closes the socket, reports its errors, and
// takes the socket back if the kernel does not accept a write at once.

import type { Socket } from 'node:net';
import { descriptorFastPath, descriptorOf } from '../../base/fast-paths/socket-handle.ts';
import { type Arena, createArena } from '../media/udp/arena.ts';
import { Epoll } from '../media/udp/epoll.ts';
import { type LinuxCalls, linuxCalls, type PollHandle } from '../media/udp/linux-calls.ts';
import {
  EPOLL_CTL_ADD,
  EPOLL_CTL_DEL,
  EPOLL_CTL_MOD,
  EPOLLIN,
  EPOLLOUT,
  MSG_DONTWAIT,
  MSG_NOSIGNAL,
  MSG_TRUNC,
} from '../media/udp/linux-layout.ts';

export interface DirectSocketListener {
  /** The bytes are valid only during the call. */
  onBytes(bytes: Buffer): void;
  /** Returns how many of the next bytes are only counted. `onBytes` then receives their number, with arbitrary content. */
  discardableBytes(): number;
  /** The peer has closed its side. This replaces the socket's 'end' event. */
  onPeerEnd(socket: Socket): void;
}

export interface PolledSocket {
  onReady(): void;
}

/** As many as libuv handles in one call, so that reading keeps up with the timers that send. */
const EVENTS_MAX = 1024;
export const READ_BYTES_MAX = 256 * 1024;
/** Per socket and turn of the event loop, as in libuv. With fewer, a busy loop prolongs responses; with more, other sockets starve. */
export const READS_MAX = 32;
/** The first read after a write is short, so that the listener can tell from it whether the rest is needed. */
const FIRST_READ_BYTES_MAX = 8 * 1024;
/** Longer texts are left to Node. */
const WRITE_BYTES_MAX = 16 * 1024;

export class DirectSocket implements PolledSocket {
  readonly #poller: SocketPoller;
  readonly #socket: Socket;
  readonly #fd: number;
  readonly #listener: DirectSocketListener;
  #bytesSent = 0;
  #bytesReceived = 0;
  #isHandedBack = false;
  #readBytesMax = FIRST_READ_BYTES_MAX;

  constructor(poller: SocketPoller, socket: Socket, fd: number, listener: DirectSocketListener) {
    this.#poller = poller;
    this.#socket = socket;
    this.#fd = fd;
    this.#listener = listener;
  }

  /** Includes what the Node socket has read. */
  get bytesRead(): number {
    return this.#bytesReceived + this.#socket.bytesRead;
  }

  /** Includes what was written to the Node socket. */
  get bytesWritten(): number {
    return this.#bytesSent + this.#socket.bytesWritten;
  }

  /** Writes one byte for each character. It may be mixed with writes to the Node socket. */
  write(text: string): void {
    const socket = this.#socket;
    this.#readBytesMax = FIRST_READ_BYTES_MAX;
    // The descriptor of a destroyed socket may already belong to another one.
    const isDirect = !socket.destroyed && socket.writableLength === 0 && text.length <= WRITE_BYTES_MAX;
    const sent = isDirect ? this.#poller.send(this.#fd, text) : 0;
    if (sent < 0 && this.#failUnlessBusy('write')) return;
    if (sent > 0) this.#bytesSent += sent;
    if (sent < text.length) socket.write(text.slice(Math.max(0, sent)), 'latin1');
  }

  /**
   * Call this after writing. If Node has queued data, it also reads the socket from now on, and reports through the
   * socket's own events. Node reads before it continues a write, whereas with two readiness lists the write could fail
   * first, and the response of a peer that has rejected the data would be lost.
   */
  handBackIfQueued(): void {
    if (this.#socket.writableLength === 0 || this.#isHandedBack || this.#socket.destroyed) return;
    this.#isHandedBack = true;
    this.#poller.unwatch(this.#fd);
    this.#socket.resume();
  }

  onReady(): void {
    for (let reads = 0; reads < READS_MAX; reads++) if (!this.#read()) return;
  }

  /** Returns true if more data is likely to be waiting. */
  #read(): boolean {
    if (this.#isHandedBack || this.#socket.destroyed) return false;
    const discardable = Math.min(READ_BYTES_MAX, this.#listener.discardableBytes());
    // A few bytes are not worth a system call of their own.
    const isDiscarded = discardable >= FIRST_READ_BYTES_MAX;
    const bytesMax = isDiscarded ? discardable : this.#readBytesMax;
    const length = this.#poller.receive(this.#fd, bytesMax, isDiscarded ? MSG_TRUNC : 0);
    if (length > 0) {
      this.#bytesReceived += length;
      this.#readBytesMax = READ_BYTES_MAX;
      this.#listener.onBytes(this.#poller.received(length));
    } else if (length === 0) {
      this.#poller.unwatch(this.#fd);
      this.#listener.onPeerEnd(this.#socket);
    } else this.#failUnlessBusy('read');
    return length === bytesMax;
  }

  /** Destroys the socket with the error of the last call. Returns false if the call can be repeated. */
  #failUnlessBusy(syscall: 'read' | 'write'): boolean {
    const error = this.#poller.lastError(syscall);
    if (error !== null) this.#socket.destroy(error);
    return error !== null;
  }
}

/** The epoll instance and the buffers that all direct sockets of a process share. */
export class SocketPoller {
  readonly calls: LinuxCalls;
  /** For the small arguments of one system call. */
  readonly scratch: Arena;
  readonly #epoll: Epoll;
  readonly #in: Buffer;
  readonly #out: Buffer;
  readonly #inAddress: number;
  readonly #outAddress: number;
  /** Indexed by file descriptor. */
  readonly #sockets: (PolledSocket | undefined)[] = [];
  #openCount = 0;
  #handle: PollHandle | null = null;
  /** Consecutive reads often have the same length, and consecutive writes the same text. */
  #lastReceived: Buffer;
  #lastSent = '';

  constructor(calls: LinuxCalls) {
    this.calls = calls;
    this.scratch = createArena(calls, 64);
    this.#epoll = new Epoll(calls, EVENTS_MAX);
    const { bytes, addressOf } = createArena(calls, READ_BYTES_MAX + WRITE_BYTES_MAX);
    this.#in = Buffer.from(bytes.buffer, 0, READ_BYTES_MAX);
    this.#out = Buffer.from(bytes.buffer, READ_BYTES_MAX, WRITE_BYTES_MAX);
    this.#inAddress = addressOf(0);
    this.#outAddress = addressOf(READ_BYTES_MAX);
    this.#lastReceived = this.#in;
  }

  /** Call this from the socket's 'connect' listener. Returns null, and leaves the socket to Node, if the kernel cannot watch it. */
  takeOver(socket: Socket, listener: DirectSocketListener): DirectSocket | null {
    const fd = descriptorOf(socket);
    const direct = new DirectSocket(this, socket, fd, listener);
    if (!this.add(fd, direct, EPOLLIN)) return null;
    socket.pause();
    socket.on('close', () => this.remove(fd, direct));
    return direct;
  }

  /** Returns false if the kernel cannot watch the descriptor. */
  add(fd: number, socket: PolledSocket, events: number): boolean {
    if (this.#epoll.control(EPOLL_CTL_ADD, fd, events) !== null) return false;
    this.#handle ??= this.calls.poll(this.#epoll.fd, () => this.#readAll());
    if (this.#sockets[fd] === undefined && this.#openCount++ === 0) this.#handle.start();
    this.#sockets[fd] = socket;
    return true;
  }

  /** Call this after closing the descriptor, which removes it from the epoll instance. Its number may already be in use again. */
  remove(fd: number, socket: PolledSocket): void {
    if (this.#sockets[fd] !== socket) return;
    this.#sockets[fd] = undefined;
    // An active handle would keep the process from exiting.
    if (--this.#openCount === 0) this.#handle?.stop();
  }

  /** A descriptor without any interest leaves the epoll instance, which would otherwise keep reporting its errors. */
  setInterest(fd: number, isReading: boolean, isWriting: boolean): void {
    const events = (isReading ? EPOLLIN : 0) | (isWriting ? EPOLLOUT : 0);
    if (events === 0) this.unwatch(fd);
    else if (this.#epoll.control(EPOLL_CTL_MOD, fd, events) !== null) this.#epoll.control(EPOLL_CTL_ADD, fd, events);
  }

  /** Returns the error that Node would report for the call that has just failed, or null if the call can be repeated. */
  lastError(syscall: string): Error | null {
    const code = this.calls.errnoName();
    if (code === 'EAGAIN' || code === 'EWOULDBLOCK' || code === 'EINTR') return null;
    return Object.assign(new Error(`${syscall} ${code}`), { code, syscall });
  }

  unwatch(fd: number): void {
    this.#epoll.control(EPOLL_CTL_DEL, fd, 0);
  }

  send(fd: number, text: string): number {
    if (text !== this.#lastSent) this.#out.write(text, 'latin1');
    this.#lastSent = text;
    return this.sendFrom(fd, this.#outAddress, text.length);
  }

  sendFrom(fd: number, address: number, length: number): number {
    return this.calls.send(fd, address, length, MSG_DONTWAIT | MSG_NOSIGNAL);
  }

  receive(fd: number, bytesMax: number, flags: number): number {
    return this.calls.recv(fd, this.#inAddress, bytesMax, MSG_DONTWAIT | flags);
  }

  /** Returns the bytes of the last `receive`. */
  received(length: number): Buffer {
    if (this.#lastReceived.length !== length) this.#lastReceived = this.#in.subarray(0, length);
    return this.#lastReceived;
  }

  #readAll(): void {
    const ready = this.#epoll.findReady();
    for (let index = 0; index < ready; index++) this.#sockets[this.#epoll.idAt(index)]?.onReady();
  }
}

let poller: SocketPoller | null | undefined;

/** Returns null where direct system calls are unavailable. The first call takes milliseconds, so it must not delay a request. */
export function socketPoller(): SocketPoller | null {
  if (poller === undefined) {
    const calls = linuxCalls();
    poller = calls === null || descriptorFastPath.get() === null ? null : new SocketPoller(calls);
  }
  return poller;
}
