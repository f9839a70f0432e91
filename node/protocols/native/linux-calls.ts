// Binds the Linux system calls for UDP and TCP through koffi. A call adds
// about 30 ns to the kernel's time, because only numbers are passed. Memory lives in ArrayBuffers outside the
// JavaScript heap, whose addresses stay valid while they are referenced. The layouts are those of 64-bit little-endian
// Linux; elsewhere `linuxCalls` returns null and node:dgram is used.

import { createRequire } from 'node:module';
import { constants, endianness } from 'node:os';
import type Koffi from 'koffi';
import { assert } from '../../base/assert.ts';
import { defineFastPath } from '../../base/fast-paths/fast-path.ts';
import * as layout from './linux-layout.ts';

export interface PollHandle {
  start(): void;
  stop(): void;
  close(): void;
}

/**
 * All calls take and return plain numbers; a 47-bit address fits in a double exactly. After a result of -1,
 * `errnoName()` gives the error.
 */
export interface LinuxCalls {
  socket(domain: number, type: number, protocol: number): number;
  socketpair(domain: number, type: number, protocol: number, fdsAt: number): number;
  accept4(fd: number, address: number, lengthAt: number, flags: number): number;
  bind(fd: number, address: number, length: number): number;
  connect(fd: number, address: number, length: number): number;
  getpeername(fd: number, address: number, lengthAt: number): number;
  getsockname(fd: number, address: number, lengthAt: number): number;
  setsockopt(fd: number, level: number, option: number, valueAt: number, length: number): number;
  getsockopt(fd: number, level: number, option: number, valueAt: number, lengthAt: number): number;
  shutdown(fd: number, how: number): number;
  close(fd: number): number;
  send(fd: number, bytes: number, length: number, flags: number): number;
  recvmsg(fd: number, message: number, flags: number): number;
  sendmmsg(fd: number, messages: number, count: number, flags: number): number;
  recvmmsg(fd: number, messages: number, count: number, flags: number, timeout: number): number;
  epollCreate(flags: number): number;
  epollCtl(epollFd: number, operation: number, fd: number, event: number): number;
  epollWait(epollFd: number, events: number, count: number, timeoutMs: number): number;
  clockGettime(clock: number, timespec: number): number;
  timerfdCreate(clock: number, flags: number): number;
  timerfdSettime(fd: number, flags: number, value: number, oldValue: number): number;
  errnoName(): string;
  /** Returns the memory address of an ArrayBuffer. */
  addressOf(buffer: ArrayBuffer): number;
  /** Watches a descriptor on the process's event loop. */
  poll(fd: number, callback: () => void): PollHandle;
}

const architectures = new Set(['x64', 'arm64', 'riscv64', 'loong64']);

export const systemCallsFastPath = defineFastPath('packets', () => {
  const calls = bindCalls();
  selfTest(calls);
  return calls;
});

/** Returns null if the caller must use Node's sockets instead. */
export const linuxCalls = systemCallsFastPath.get;

const isKnownLayout = (): boolean => process.platform === 'linux' && architectures.has(process.arch) && endianness() === 'LE';

/** Throws if koffi has no addon for this machine, or if the platform's layouts are unknown. Call it from a fast path. */
export function loadKoffi(): typeof Koffi {
  if (!isKnownLayout()) throw new Error('native calls require 64-bit Linux');
  try {
    // Uses require, because a static import would crash the process if the addon is missing. It also lets a bundle find
    // the package next to itself.
    return createRequire(import.meta.url)('koffi') as typeof Koffi;
  } catch (cause) {
    throw new Error('koffi or its native addon cannot be loaded', { cause });
  }
}

function bindCalls(): LinuxCalls {
  const koffi = loadKoffi();
  const libc = koffi.load(null);
  const errnoNames = new Map(Object.entries(constants.errno).map(([name, number]) => [number as number, name]));
  return {
    socket: libc.func('socket', 'int', ['int', 'int', 'int']),
    socketpair: libc.func('socketpair', 'int', ['int', 'int', 'int', 'int64']),
    accept4: libc.func('accept4', 'int', ['int', 'int64', 'int64', 'int']),
    bind: libc.func('bind', 'int', ['int', 'int64', 'uint32']),
    connect: libc.func('connect', 'int', ['int', 'int64', 'uint32']),
    getpeername: libc.func('getpeername', 'int', ['int', 'int64', 'int64']),
    getsockname: libc.func('getsockname', 'int', ['int', 'int64', 'int64']),
    setsockopt: libc.func('setsockopt', 'int', ['int', 'int', 'int', 'int64', 'uint32']),
    getsockopt: libc.func('getsockopt', 'int', ['int', 'int', 'int', 'int64', 'int64']),
    shutdown: libc.func('shutdown', 'int', ['int', 'int']),
    close: libc.func('close', 'int', ['int']),
    send: libc.func('send', 'int64', ['int', 'int64', 'size_t', 'int']),
    recvmsg: libc.func('recvmsg', 'int64', ['int', 'int64', 'int']),
    sendmmsg: libc.func('sendmmsg', 'int', ['int', 'int64', 'uint32', 'int']),
    recvmmsg: libc.func('recvmmsg', 'int', ['int', 'int64', 'uint32', 'int', 'int64']),
    epollCreate: libc.func('epoll_create1', 'int', ['int']),
    epollCtl: libc.func('epoll_ctl', 'int', ['int', 'int', 'int', 'int64']),
    epollWait: libc.func('epoll_wait', 'int', ['int', 'int64', 'int', 'int']),
    clockGettime: libc.func('clock_gettime', 'int', ['int', 'int64']),
    timerfdCreate: libc.func('timerfd_create', 'int', ['int', 'int']),
    timerfdSettime: libc.func('timerfd_settime', 'int', ['int', 'int', 'int64', 'int64']),
    errnoName: () => errnoNames.get(koffi.errno()) ?? `errno ${koffi.errno()}`,
    addressOf: (buffer) => Number(koffi.address(buffer)),
    poll: (fd, callback) => poll(koffi, fd, callback),
  };
}

/** Passes one byte through a pair of sockets. This fails if a sandbox forbids a call, or if a structure has another layout. */
function selfTest(calls: LinuxCalls): void {
  // The structures share one buffer, so that none is collected while another points to it.
  const memory = new ArrayBuffer(256);
  let usedBytes = 0;
  const allocate = (length: number) => {
    const bytes = Buffer.from(memory, usedBytes, length);
    usedBytes += 8 * Math.ceil(length / 8);
    return { bytes, at: calls.addressOf(memory) + bytes.byteOffset };
  };
  const check = (isOk: boolean, name: string): void => assert(isOk, `${name} does not work as expected (${calls.errnoName()})`);
  const payload = allocate(1);
  const vector = allocate(layout.IOVEC_BYTES);
  vector.bytes.writeBigUInt64LE(BigInt(payload.at), 4 * layout.IOV_BASE);
  vector.bytes.writeInt32LE(1, 4 * layout.IOV_LEN);
  const message = allocate(layout.MMSGHDR_BYTES);
  message.bytes.writeBigUInt64LE(BigInt(vector.at), 4 * layout.MSG_IOV);
  message.bytes.writeInt32LE(1, 4 * layout.MSG_IOVLEN);
  const event = allocate(layout.EPOLL_EVENT_BYTES);
  event.bytes.writeInt32LE(layout.EPOLLIN);
  const pair = allocate(8);
  check(calls.socketpair(layout.AF_UNIX, layout.SOCK_DGRAM | layout.SOCK_CLOEXEC, 0, pair.at) === 0, 'socketpair');
  const [sender, receiver] = [pair.bytes.readInt32LE(0), pair.bytes.readInt32LE(4)];
  const epoll = calls.epollCreate(layout.EPOLL_CLOEXEC);
  try {
    check(calls.epollCtl(epoll, layout.EPOLL_CTL_ADD, receiver, event.at) === 0, 'epoll_ctl');
    payload.bytes[0] = 1;
    check(calls.sendmmsg(sender, message.at, 1, layout.MSG_DONTWAIT) === 1, 'sendmmsg');
    payload.bytes.fill(0);
    check(calls.epollWait(epoll, event.at, 1, 0) === 1, 'epoll_wait');
    check(calls.recvmmsg(receiver, message.at, 1, layout.MSG_DONTWAIT, 0) === 1 && payload.bytes[0] === 1, 'recvmmsg');
    calls.poll(epoll, () => undefined).close();
  } finally {
    for (const fd of [epoll, sender, receiver]) calls.close(fd);
  }
}

function poll(koffi: typeof Koffi, fd: number, callback: () => void): PollHandle {
  const onReadable = (): void => {
    // koffi does not run the promise jobs that a callback queues. Node would run them only after its next own callback.
    setImmediate(() => {});
    try {
      callback();
    } catch (error) {
      // koffi would hold the exception back until some later call, instead of reporting it as uncaught.
      process.nextTick(() => {
        throw error;
      });
    }
  };
  const handle = koffi.node.poll(fd, onReadable);
  return { start: () => handle.start(onReadable), stop: () => handle.stop(), close: () => handle.close() };
}

/** Creates an error like those of Node's sockets, with `code`, `syscall` and the address in the message. */
export function socketError(calls: LinuxCalls, syscall: string, host: string, port: number): Error {
  const code = calls.errnoName();
  return Object.assign(new Error(`${syscall} ${code} ${host}:${port}`), { code, syscall, address: host, port });
}
