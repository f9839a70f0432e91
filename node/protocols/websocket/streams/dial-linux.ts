// Starts a non-blocking TCP connection with direct system calls. It creates the socket, sets its options and binds a
// source address that has a free port. Errors look like those of Node's own sockets, and descriptors are closed on
// every error path.

import { addressText } from '../../../base/host-port.ts';
import { type Arena, createArena } from '../../media/udp/arena.ts';
import { type LinuxCalls, socketError } from '../../media/udp/linux-calls.ts';
import {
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
} from '../../media/udp/linux-layout.ts';
import { readSocketAddress, socketFamilyOf, writeSocketAddress } from '../../tcp/socket-address.ts';
import { addressesToward, isLoopback, loopbackAddresses, SourceAddresses } from './source-addresses.ts';

/** A socket that is connected or connecting. */
export interface DialedSocket {
  readonly fd: number;
  readonly address: string;
  readonly port: number;
  readonly sources: SourceAddresses;
  readonly source: number;
}

interface Sources {
  readonly sources: SourceAddresses;
  /** Resolves when all source addresses have been discovered. */
  readonly found: Promise<void>;
}

const VALUE_AT = SOCKADDR_BYTES;

export class LinuxDialer {
  readonly #calls: LinuxCalls;
  readonly #arena: Arena;
  readonly #sources = new Map<string, Sources>();

  constructor(calls: LinuxCalls) {
    this.#calls = calls;
    this.#arena = createArena(calls, SOCKADDR_BYTES + 8);
  }

  /** `address` is an IP literal. */
  dial(address: string, port: number, keepsDefaultSource = false): DialedSocket | Error {
    const { sources } = this.#sourcesToward(address, port);
    for (;;) {
      const source = sources.take(keepsDefaultSource);
      if (source < 0) {
        sources.clearExhausted();
        return Object.assign(new Error(`connect EADDRNOTAVAIL ${address}:${port}`), { code: 'EADDRNOTAVAIL' });
      }
      const fd = this.#connect(address, port, sources.at(source));
      if (typeof fd === 'number') return { fd, address, port, sources, source };
      sources.release(source);
      if (fd.code !== 'EADDRNOTAVAIL') return fd;
      sources.markExhausted(source);
    }
  }

  /** Discovers the additional source addresses, for callers that need them from their first connection. */
  findSources(address: string, port: number): Promise<void> {
    return this.#sourcesToward(address, port).found;
  }

  close({ fd, sources, source }: DialedSocket): void {
    this.#calls.close(fd);
    sources.release(source);
  }

  isConnected(fd: number): boolean {
    this.#arena.view.setUint32(VALUE_AT, SOCKADDR_BYTES, true);
    return this.#calls.getpeername(fd, this.#arena.addressOf(0), this.#arena.addressOf(VALUE_AT)) === 0;
  }

  localAddressOf(fd: number): string | undefined {
    this.#arena.view.setUint32(VALUE_AT, SOCKADDR_BYTES, true);
    const result = this.#calls.getsockname(fd, this.#arena.addressOf(0), this.#arena.addressOf(VALUE_AT));
    return result === 0 ? addressText(readSocketAddress(this.#arena)) : undefined;
  }

  #sourcesToward(address: string, port: number): Sources {
    const key = `${address} ${port}`;
    const cached = this.#sources.get(key);
    if (cached !== undefined) return cached;
    const sources = new SourceAddresses();
    let found = Promise.resolve();
    if (isLoopback(address)) sources.add(address === '::1' ? [] : loopbackAddresses(process.pid));
    // The first address is the default one. If there is no route, connect() reports it.
    else
      found = addressesToward(address, port).then(
        ([, ...others]) => sources.add(others),
        () => {},
      );
    this.#sources.set(key, { sources, found });
    return { sources, found };
  }

  /** Returns the descriptor, or an error. */
  #connect(address: string, port: number, from: string | null): number | (Error & { code?: string }) {
    const calls = this.#calls;
    const fd = calls.socket(socketFamilyOf(address), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return socketError(calls, 'socket', address, port);
    const closeWithError = (syscall: string): Error => {
      const error = socketError(calls, syscall, address, port);
      calls.close(fd);
      return error;
    };
    this.#enableOption(fd, SOL_SOCKET, SO_TIMESTAMPNS);
    this.#enableOption(fd, IPPROTO_TCP, TCP_NODELAY);
    if (from !== null) {
      this.#enableOption(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT);
      if (calls.bind(fd, this.#arena.addressOf(0), writeSocketAddress(this.#arena, from, 0)) < 0) return closeWithError('bind');
    }
    const result = calls.connect(fd, this.#arena.addressOf(0), writeSocketAddress(this.#arena, address, port));
    return result < 0 && calls.errnoName() !== 'EINPROGRESS' ? closeWithError('connect') : fd;
  }

  #enableOption(fd: number, level: number, option: number): void {
    this.#arena.view.setInt32(VALUE_AT, 1, true);
    this.#calls.setsockopt(fd, level, option, this.#arena.addressOf(VALUE_AT), 4);
  }
}
