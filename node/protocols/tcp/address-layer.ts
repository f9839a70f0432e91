// Chooses both addresses of a connection. It resolves the host name, starts with the server that the user already has, and
// tries the others if that fails. If a source address has no free port, or the preferred port is in use, it takes another one.

import { isIP, type Socket } from 'node:net';
import type { TimerEntry } from '../../base/clock.ts';
import { networkCause, networkError } from '../../base/network-cause.ts';
import { type AddressFailure, familyOf } from '../dns/address-rotation.ts';
import { Failover } from '../dns/failover.ts';
import { resolverOf } from '../dns/resolver.ts';
import { LookupError } from '../dns/system-lookup.ts';
import type { DialInit, TcpInit } from './dial-init.ts';
import { type Source, sourcesToward } from './source-addresses.ts';
import { type ByteStream, Layer, type StreamData, type StreamListener } from './stream.ts';

/** A connection that is given up sooner says nothing about its server. */
const FROZEN_MS_MIN = 1_000;

type BackEnd = (init: TcpInit, listener: StreamListener) => ByteStream;

interface FailedAttempt {
  readonly address: string;
  readonly error: Error;
}

/** State that is kept until a server accepts. */
interface Search {
  readonly connect: BackEnd;
  init: DialInit;
  /** That of the current attempt. */
  address: string;
  firstAddress: string;
  /** Those without a free port toward the current address. */
  exhausted: readonly Source[];
  /** Set for a host name. */
  failover: Failover | null;
  timer: TimerEntry | null;
  readonly failed: FailedAttempt[];
  attemptStartMs: number;
  /** The time that the attempts on other servers have taken. */
  failedMs: number;
}

/** IPv6 fails on many machines for lack of an address, so it counts only by itself. A limit of this machine is never the target's fault. */
function decisiveError(failed: readonly FailedAttempt[]): Error {
  const overIpv4 = failed.filter(({ address }) => familyOf(address) === 4);
  const errors = (overIpv4.length > 0 ? overIpv4 : failed).map(({ error }) => error);
  return errors.find((error) => networkCause(error).side === 'generator') ?? (errors[0] as Error);
}

export class AddressLayer extends Layer {
  #search: Search | null;
  #source: Source | null = null;
  /** Set from the TCP handshake until the first response to TLS. */
  #unproven: Search | null = null;

  constructor(connect: BackEnd, init: DialInit, listener: StreamListener) {
    super(listener);
    const { host, port, clock, user, observer } = init;
    const search: Search = {
      connect,
      init,
      address: host,
      firstAddress: host,
      exhausted: [],
      failover: null,
      timer: null,
      failed: [],
      attemptStartMs: 0,
      failedMs: 0,
    };
    this.#search = search;
    if (isIP(host) !== 0) {
      observer?.onServer(host);
      this.#attempt(search);
      return;
    }
    const resolver = resolverOf(clock);
    resolver.resolve(host, (result) => {
      if (this.isDestroyed) return;
      if (result instanceof LookupError) return void setImmediate(() => this.isDestroyed || listener.onEnd(result));
      search.failover = new Failover(resolver, host, port, result, user?.serverAddresses?.[host], true);
      search.firstAddress = search.failover.address;
      observer?.onServer(search.failover.address);
      this.#attemptServer(search, search.failover);
    });
  }

  get nodeSocket(): Socket | undefined {
    return this.inner?.nodeSocket;
  }

  tryWrite(data: StreamData): number {
    return this.inner?.tryWrite?.(data) ?? 0;
  }

  discardableBytes(): number | undefined {
    return this.listener.discardableBytes?.();
  }

  onOpen(): void {
    const search = this.#search as Search;
    this.#search = null;
    if (search.timer !== null) search.init.clock.cancel(search.timer);
    if (search.failover !== null) search.init.observer?.onServer(search.address);
    search.failover?.succeed();
    const { init } = search;
    // An impaired link can cause silence too.
    if (init.tls !== undefined && init.user?.tcpLink === undefined) this.#unproven = search;
    (this.inner as ByteStream).timing.waitedMs += search.failedMs;
    this.open();
  }

  override onBytes(bytes: Buffer, atMs: number): void {
    this.#unproven = null;
    this.listener.onBytes(bytes, atMs);
  }

  override onEnd(error: NodeJS.ErrnoException | null): void {
    const search = this.#search;
    if (search === null || error === null) return this.listener.onEnd(error);
    const source = this.#source;
    this.#closeAttempt();
    const hasNoPort = error.code === 'EADDRNOTAVAIL' || error.code === 'EADDRINUSE';
    const { from } = search.init;
    if (hasNoPort && source !== null) void this.#changeSource(search, source, error);
    else if (hasNoPort && from !== undefined && from.port !== 0) this.#changePort(search, from.host);
    else this.#changeServer(search, error, networkCause(error).side === 'target' ? 'refused' : null);
  }

  override destroy(): void {
    this.isDestroyed = true;
    this.#leaveFrozenServer();
    this.#search?.failover?.abandon();
    this.#closeAttempt();
    this.#search = null;
  }

  /** The kernel of a frozen server still accepts connections, so only the silence of TLS shows that it has failed. */
  #leaveFrozenServer(): void {
    const search = this.#unproven;
    this.#unproven = null;
    // node:tls reads the socket itself.
    if (search === null || this.nodeSocket?.bytesRead || !search.failover?.abandon(FROZEN_MS_MIN)) return;
    const { host, user } = search.init;
    if (user?.serverAddresses?.[host] === search.address) delete user.serverAddresses[host];
  }

  /** The user has the address from now on, so that its parallel connections go to the same server. */
  #attemptServer(search: Search, { address }: Failover): void {
    const serverAddresses = search.init.user?.serverAddresses;
    if (serverAddresses !== undefined) serverAddresses[search.init.host] = address;
    search.address = address;
    search.exhausted = [];
    this.#attempt(search);
  }

  #attempt(search: Search): void {
    const { init, address, failover } = search;
    const { port, clock, yieldsToTimers, readBytesMax } = init;
    search.attemptStartMs = clock.nowMs();
    this.#source =
      init.from === undefined
        ? sourcesToward(address, port).take(search.attemptStartMs, init.spreadsEarly === true, search.exhausted)
        : null;
    const from = init.from ?? this.#source?.address;
    const attempt = search.connect({ host: address, port, clock, from, yieldsToTimers, readBytesMax }, this);
    this.inner = attempt;
    if (failover === null || failover.deadlineMs === Infinity) return;
    const giveUp = (): void => {
      if (this.inner !== attempt || this.isConnected) return;
      this.#closeAttempt();
      this.#changeServer(search, networkError('ETIMEDOUT', `connect ETIMEDOUT ${address}:${port}`), 'silent');
    };
    search.timer = clock.at(failover.deadlineMs, giveUp, 'timeout');
  }

  #changePort(search: Search, localHost: string): void {
    search.init = { ...search.init, from: { host: localHost, port: 0 } };
    this.#attempt(search);
  }

  async #changeSource(search: Search, source: Source, error: Error): Promise<void> {
    const sources = sourcesToward(search.address, search.init.port);
    source.markExhausted(search.init.clock.nowMs());
    search.exhausted = [...search.exhausted, source];
    const sourceCount = await sources.count();
    if (this.isDestroyed) return;
    if (search.exhausted.length < sourceCount) this.#attempt(search);
    else this.#changeServer(search, error, null);
  }

  #changeServer(search: Search, error: Error, failure: AddressFailure | null): void {
    const { failover, failed, address, init } = search;
    failed.push({ address, error });
    search.failedMs += init.clock.nowMs() - search.attemptStartMs;
    // A parallel connection of the user may have moved already.
    const serverAddresses = init.user?.serverAddresses;
    // Another server does not help against a limit of this machine, except that it may have no IPv6.
    const mayMove = failure !== null || familyOf(address) === 6;
    if (mayMove && failover?.advance(failure, serverAddresses?.[init.host])) {
      init.observer?.onServer(undefined);
      return this.#attemptServer(search, failover);
    }
    // No other server has accepted either, so the user stays where it was.
    if (failover !== null && serverAddresses !== undefined) serverAddresses[init.host] = search.firstAddress;
    this.#search = null;
    this.listener.onEnd(decisiveError(failed));
  }

  #closeAttempt(): void {
    const search = this.#search;
    if (search?.timer) search.init.clock.cancel(search.timer);
    this.inner?.destroy();
    this.inner = null;
    this.#source?.release();
    this.#source = null;
  }
}
