// Making one TCP connection by system calls, without waiting for it: the socket with its options, an address of this
// machine with a port left, and the kernel on its way. Errors look like those of Node's own sockets; a descriptor never
// leaks.

import { type Arena, createArena } from '../media/arena.ts';
import { type AddressTable, createAddressTable } from '../media/udp-addresses.ts';
import { type LinuxCalls, socketError } from '../media/udp-linux-calls.ts';
import {
  AF_INET,
  AF_INET6,
  IP_BIND_ADDRESS_NO_PORT,
  IPPROTO_IP,
  IPPROTO_TCP,
  SO_TIMESTAMPNS,
  SOCK_CLOEXEC,
  SOCK_NONBLOCK,
  SOCK_STREAM,
  SOCKADDR_BYTES,
  SOL_SOCKET,
  TCP_NODELAY,
} from '../media/udp-linux-layout.ts';
import { writeSockaddr } from '../media/udp-linux-sockaddr.ts';
import { addressesToward, isLoopback, loopbackAddresses, SourceAddresses } from './source-addresses.ts';

/** A connection that is there or on its way. */
export interface Way {
  readonly fd: number;
  readonly address: string;
  readonly port: number;
  /** To be tried when this one does not answer. */
  readonly others: readonly string[];
  readonly sources: SourceAddresses;
  readonly source: number;
}

interface Sources {
  readonly sources: SourceAddresses;
  /** All addresses are among them. */
  readonly found: Promise<void>;
}

const VALUE_AT = SOCKADDR_BYTES;

export class Dialler {
  readonly #calls: LinuxCalls;
  readonly #addresses: AddressTable = createAddressTable();
  readonly #arena: Arena;
  readonly #sources = new Map<string, Sources>();

  constructor(calls: LinuxCalls) {
    this.#calls = calls;
    this.#arena = createArena(calls, SOCKADDR_BYTES + 8);
  }

  /** `address` is an IP literal. */
  dial(address: string, port: number, others: readonly string[]): Way | Error {
    const { sources } = this.#sourcesToward(address, port);
    for (;;) {
      const source = sources.take();
      if (source < 0) {
        sources.forgetFull();
        return Object.assign(new Error(`connect EADDRNOTAVAIL ${address}:${port}`), { code: 'EADDRNOTAVAIL' });
      }
      const fd = this.#connect(address, port, sources.at(source));
      if (typeof fd === 'number') return { fd, address, port, others, sources, source };
      sources.release(source);
      if (fd.code !== 'EADDRNOTAVAIL') return fd;
      sources.noteFull(source);
    }
  }

  /** For who needs more than the usual address from its first connection on. */
  findSources(address: string, port: number): Promise<void> {
    return this.#sourcesToward(address, port).found;
  }

  hangUp({ fd, sources, source }: Way): void {
    this.#calls.close(fd);
    sources.release(source);
  }

  isConnected(fd: number): boolean {
    this.#arena.view.setUint32(VALUE_AT, SOCKADDR_BYTES, true);
    return this.#calls.getpeername(fd, this.#arena.addressOf(0), this.#arena.addressOf(VALUE_AT)) === 0;
  }

  #sourcesToward(address: string, port: number): Sources {
    const key = `${address} ${port}`;
    const known = this.#sources.get(key);
    if (known !== undefined) return known;
    const sources = new SourceAddresses();
    let found = Promise.resolve();
    if (isLoopback(address)) sources.add(address === '::1' ? [] : loopbackAddresses(process.pid));
    // The first is the one that is used anyway; where there is no route, connecting says so.
    else
      found = addressesToward(address, port).then(
        ([, ...others]) => sources.add(others),
        () => {},
      );
    this.#sources.set(key, { sources, found });
    return { sources, found };
  }

  /** The descriptor, or why there is none. */
  #connect(address: string, port: number, from: string | null): number | (Error & { code?: string }) {
    const calls = this.#calls;
    const place = this.#addresses.intern(address, port);
    const fd = calls.socket(place.family === 4 ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return socketError(calls, 'socket', address, port);
    const failed = (syscall: string): Error => {
      const error = socketError(calls, syscall, address, port);
      calls.close(fd);
      return error;
    };
    this.#setOption(fd, SOL_SOCKET, SO_TIMESTAMPNS);
    this.#setOption(fd, IPPROTO_TCP, TCP_NODELAY);
    if (from !== null) {
      this.#setOption(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT);
      if (calls.bind(fd, this.#arena.addressOf(0), this.#write(from, 0)) < 0) return failed('bind');
    }
    const result = calls.connect(fd, this.#arena.addressOf(0), this.#write(address, port));
    return result < 0 && calls.errnoName() !== 'EINPROGRESS' ? failed('connect') : fd;
  }

  #write(address: string, port: number): number {
    return writeSockaddr(this.#arena, 0, this.#addresses, this.#addresses.intern(address, port).index);
  }

  #setOption(fd: number, level: number, option: number): void {
    this.#arena.view.setInt32(VALUE_AT, 1, true);
    this.#calls.setsockopt(fd, level, option, this.#arena.addressOf(VALUE_AT), 4);
  }
}
