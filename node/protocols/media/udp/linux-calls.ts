// Binds the Linux system calls for UDP (and for the HTTP and WebSocket clients' TCP connections) through koffi. A call adds
// about 30 ns to the kernel's time, because only numbers are passed. Memory lives in ArrayBuffers outside the
// JavaScript heap, whose addresses stay valid while they are referenced. The layouts are those of 64-bit little-endian
// Linux; elsewhere `linuxCalls` returns null and node:dgram is used.

import { createRequire } from 'node:module';
import { constants, endianness } from 'node:os';
import type Koffi from 'koffi';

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
  bind(fd: number, address: number, length: number): number;
  connect(fd: number, address: number, length: number): number;
  getpeername(fd: number, address: number, lengthAt: number): number;
  getsockname(fd: number, address: number, lengthAt: number): number;
  setsockopt(fd: number, level: number, option: number, valueAt: number, length: number): number;
  getsockopt(fd: number, level: number, option: number, valueAt: number, lengthAt: number): number;
  shutdown(fd: number, how: number): number;
  close(fd: number): number;
  send(fd: number, bytes: number, length: number, flags: number): number;
  recv(fd: number, bytes: number, length: number, flags: number): number;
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
let cachedCalls: LinuxCalls | null | undefined;

/** Returns null if koffi has no addon for this machine, or if the platform's layouts are unknown. */
export function linuxCalls(): LinuxCalls | null {
  if (cachedCalls === undefined) cachedCalls = load();
  return cachedCalls;
}

const isKnownLayout = (): boolean => process.platform === 'linux' && architectures.has(process.arch) && endianness() === 'LE';

/** Returns null in the same cases as `linuxCalls`. */
export function loadKoffi(): typeof Koffi | null {
  if (!isKnownLayout()) return null;
  try {
    // Uses require, because a static import would crash the process if the addon is missing. It also lets a bundle find
    // the package next to itself.
    return createRequire(import.meta.url)('koffi') as typeof Koffi;
  } catch {
    return null;
  }
}

function load(): LinuxCalls | null {
  const koffi = loadKoffi();
  if (koffi === null) return null;
  const libc = koffi.load(null);
  const errnoNames = new Map(Object.entries(constants.errno).map(([name, number]) => [number as number, name]));
  return {
    socket: libc.func('socket', 'int', ['int', 'int', 'int']),
    bind: libc.func('bind', 'int', ['int', 'int64', 'uint32']),
    connect: libc.func('connect', 'int', ['int', 'int64', 'uint32']),
    getpeername: libc.func('getpeername', 'int', ['int', 'int64', 'int64']),
    getsockname: libc.func('getsockname', 'int', ['int', 'int64', 'int64']),
    setsockopt: libc.func('setsockopt', 'int', ['int', 'int', 'int', 'int64', 'uint32']),
    getsockopt: libc.func('getsockopt', 'int', ['int', 'int', 'int', 'int64', 'int64']),
    shutdown: libc.func('shutdown', 'int', ['int', 'int']),
    close: libc.func('close', 'int', ['int']),
    send: libc.func('send', 'int64', ['int', 'int64', 'size_t', 'int']),
    recv: libc.func('recv', 'int64', ['int', 'int64', 'size_t', 'int']),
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

function poll(koffi: typeof Koffi, fd: number, callback: () => void): PollHandle {
  const onReadable = (): void => {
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
