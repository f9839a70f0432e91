// The system calls of the Linux back end, and the memory that all its sockets share. Errors look like those of Node's sockets.

import { type Arena, createArena, writePointer } from '../native/arena.ts';
import type { KernelTimestamps } from '../native/kernel-timestamps.ts';
import { type LinuxCalls, socketError } from '../native/linux-calls.ts';
import * as layout from '../native/linux-layout.ts';
import type { TcpInit } from './dial-init.ts';
import { KEEP_ALIVE_MS } from './keep-alive.ts';
import { readSocketAddress, socketFamilyOf, writeSocketAddress } from './socket-address.ts';
import type { SocketAddress, StreamData } from './stream.ts';

export const READ_BYTES_MAX = 256 * 1024;
/** Copying this much costs less than finding the address of a buffer. */
export const COPIED_BYTES_MAX = 16 * 1024;

/** The memory begins with a sockaddr. */
const VALUE_AT = layout.SOCKADDR_BYTES;
const HEADER_AT = VALUE_AT + 8;
const IOVEC_AT = HEADER_AT + layout.MMSGHDR_BYTES;
const CONTROL_AT = IOVEC_AT + layout.IOVEC_BYTES;
const INFO_AT = CONTROL_AT + layout.CONTROL_BYTES;
const IN_AT = INFO_AT + layout.TCP_INFO_BYTES;
const OUT_AT = IN_AT + READ_BYTES_MAX;

export class LinuxSockets {
  readonly calls: LinuxCalls;
  readonly #arena: Arena;
  readonly #in: Buffer;
  readonly #out: Buffer;
  readonly #info: Int32Array;
  readonly #inAddress: number;
  readonly #outAddress: number;
  /** Consecutive reads often have the same length, and consecutive writes the same text. */
  #lastReceived: Buffer;
  #lastText = '';

  constructor(calls: LinuxCalls) {
    this.calls = calls;
    this.#arena = createArena(calls, OUT_AT + COPIED_BYTES_MAX);
    const { bytes, words, addressOf } = this.#arena;
    this.#in = Buffer.from(bytes.buffer, IN_AT, READ_BYTES_MAX);
    this.#out = Buffer.from(bytes.buffer, OUT_AT, COPIED_BYTES_MAX);
    this.#info = new Int32Array(bytes.buffer, INFO_AT, layout.TCP_INFO_BYTES / 4);
    this.#inAddress = addressOf(IN_AT);
    this.#outAddress = addressOf(OUT_AT);
    this.#lastReceived = this.#in;
    writePointer(words, HEADER_AT / 4 + layout.MSG_IOV, addressOf(IOVEC_AT));
    words[HEADER_AT / 4 + layout.MSG_IOVLEN] = 1;
    writePointer(words, HEADER_AT / 4 + layout.MSG_CONTROL, addressOf(CONTROL_AT));
    writePointer(words, IOVEC_AT / 4, this.#inAddress);
    // The kernel takes timestamps only while some socket asks for them, and needs milliseconds to turn them on again.
    this.#setOption(calls.socket(layout.AF_INET, layout.SOCK_DGRAM | layout.SOCK_CLOEXEC, 0), layout.SOL_SOCKET, layout.SO_TIMESTAMPNS);
  }

  /** Starts to connect, and returns the descriptor. */
  connect({ host, port, from }: TcpInit): number | Error {
    const { calls } = this;
    const addressAt = this.#arena.addressOf(0);
    const fd = calls.socket(socketFamilyOf(host), layout.SOCK_STREAM | layout.SOCK_NONBLOCK | layout.SOCK_CLOEXEC, 0);
    if (fd < 0) return socketError(calls, 'connect', host, port);
    this.#setOption(fd, layout.IPPROTO_TCP, layout.TCP_NODELAY);
    this.#setOption(fd, layout.SOL_SOCKET, layout.SO_TIMESTAMPNS);
    if (from?.port === 0) this.#setOption(fd, layout.IPPROTO_IP, layout.IP_BIND_ADDRESS_NO_PORT);
    else if (from !== undefined) this.#setOption(fd, layout.SOL_SOCKET, layout.SO_REUSEADDR);
    const isBound = from === undefined || calls.bind(fd, addressAt, writeSocketAddress(this.#arena, from.host, from.port)) === 0;
    const isConnected = isBound && calls.connect(fd, addressAt, writeSocketAddress(this.#arena, host, port)) === 0;
    if (isConnected || (isBound && calls.errnoName() === 'EINPROGRESS')) return fd;
    const error = isBound ? socketError(calls, 'connect', host, port) : socketError(calls, 'bind', from.host, from.port);
    calls.close(fd);
    return error;
  }

  /** In this order, the kernel counts the time for which the connection has been idle already. */
  startKeepAlive(fd: number): void {
    this.#setOption(fd, layout.SOL_SOCKET, layout.SO_KEEPALIVE);
    this.#setOption(fd, layout.IPPROTO_TCP, layout.TCP_KEEPIDLE, KEEP_ALIVE_MS / 1000);
    this.#setOption(fd, layout.IPPROTO_TCP, layout.TCP_KEEPINTVL, KEEP_ALIVE_MS / 1000);
  }

  isConnected(fd: number): boolean {
    return this.#readName('getpeername', fd);
  }

  /** Returns the round trip of a new connection's handshake, or null if the kernel cannot tell, as after a retransmission. */
  handshakeMs(fd: number): number | null {
    const info = this.#readInfo(fd);
    const rttUs = info[layout.TCPI_RTT] as number;
    return rttUs > 0 && info[layout.TCPI_TOTAL_RETRANS] === 0 ? rttUs / 1000 : null;
  }

  /** Returns how many segments have arrived out of order. */
  reorderedCount(fd: number): number {
    return this.#readInfo(fd)[layout.TCPI_RCV_OOOPACK] as number;
  }

  localAddressOf(fd: number): SocketAddress | undefined {
    return this.#readName('getsockname', fd) ? readSocketAddress(this.#arena) : undefined;
  }

  /** Returns the number of bytes that the kernel has accepted, or -1. */
  send(fd: number, data: StreamData): number {
    const flags = layout.MSG_DONTWAIT | layout.MSG_NOSIGNAL;
    if (data.length > COPIED_BYTES_MAX) {
      const bytes = typeof data === 'string' ? Buffer.from(data, 'latin1') : data;
      return this.calls.send(fd, this.calls.addressOf(bytes.buffer as ArrayBuffer) + bytes.byteOffset, bytes.length, flags);
    }
    if (typeof data !== 'string') this.#out.set(data);
    else if (data !== this.#lastText) this.#out.write(data, 'latin1');
    this.#lastText = typeof data === 'string' ? data : '';
    return this.calls.send(fd, this.#outAddress, data.length, flags);
  }

  receive(fd: number, bytesMax: number, flags: number): number {
    const { words, addressOf } = this.#arena;
    words[IOVEC_AT / 4 + layout.IOV_LEN] = bytesMax;
    words[HEADER_AT / 4 + layout.MSG_CONTROLLEN] = layout.CONTROL_BYTES;
    // Segments that arrive before the kernel has turned timestamps on have none, and must not get that of an earlier read.
    words[CONTROL_AT / 4 + layout.TIMESTAMP_CMSG_WORD + layout.CMSG_LEVEL] = 0;
    return this.calls.recvmsg(fd, addressOf(HEADER_AT), layout.MSG_DONTWAIT | flags);
  }

  /** Returns the time of the last `receive`. */
  receivedAtMs(timestamps: KernelTimestamps): number {
    return timestamps.receivedAtMs(this.#arena.words, CONTROL_AT / 4 + layout.TIMESTAMP_CMSG_WORD);
  }

  /** Returns the bytes of the last read. */
  received(length: number): Buffer {
    if (this.#lastReceived.length !== length) this.#lastReceived = this.#in.subarray(0, length);
    return this.#lastReceived;
  }

  /** Returns the error of the call that has just failed, or null if the call can be repeated. */
  lastError(syscall: string): Error | null {
    const code = this.calls.errnoName();
    if (code === 'EAGAIN' || code === 'EWOULDBLOCK' || code === 'EINTR') return null;
    return Object.assign(new Error(`${syscall} ${code}`), { code, syscall });
  }

  #setOption(fd: number, level: number, option: number, value = 1): void {
    this.#arena.view.setInt32(VALUE_AT, value, true);
    this.calls.setsockopt(fd, level, option, this.#arena.addressOf(VALUE_AT), 4);
  }

  #readInfo(fd: number): Int32Array {
    const { view, addressOf } = this.#arena;
    view.setInt32(VALUE_AT, layout.TCP_INFO_BYTES, true);
    const hasFailed = this.calls.getsockopt(fd, layout.IPPROTO_TCP, layout.TCP_INFO, addressOf(INFO_AT), addressOf(VALUE_AT)) !== 0;
    return hasFailed ? this.#info.fill(0) : this.#info;
  }

  /** Returns true if the call has left a sockaddr in the memory. */
  #readName(call: 'getsockname' | 'getpeername', fd: number): boolean {
    this.#arena.view.setInt32(VALUE_AT, layout.SOCKADDR_BYTES, true);
    return this.calls[call](fd, this.#arena.addressOf(0), this.#arena.addressOf(VALUE_AT)) === 0;
  }
}
