// Opens a TCP connection with direct system calls, and owns its descriptor. It does what dns/connect-by-name.ts does
// with one of Node's sockets, but costs less, and reports the same errors.

import { isIP } from 'node:net';
import type { TimerEntry } from '../../base/clock.ts';
import { networkCause } from '../../base/network-cause.ts';
import type { DialObserver } from '../dns/connect-by-name.ts';
import { Failover } from '../dns/failover.ts';
import type { Resolver } from '../dns/resolver.ts';
import { LookupError } from '../dns/system-lookup.ts';
import { socketError } from '../media/udp/linux-calls.ts';
import * as layout from '../media/udp/linux-layout.ts';
import type { PolledSocket, SocketPoller } from './direct-socket.ts';
import { readSocketAddress, socketFamilyOf, writeSocketAddress } from './socket-address.ts';

export interface DirectConnectionInit {
  readonly poller: SocketPoller;
  readonly resolver: Resolver;
  readonly host: string;
  readonly port: number;
  readonly observer?: DialObserver | undefined;
}

/** `onReady` is called only after `onConnected`. */
export interface DirectConnectionListener extends PolledSocket {
  onConnected(): void;
  /** It can be called before `open` returns. */
  onConnectFailed(error: Error): void;
}

/** The poller's scratch memory holds a sockaddr, and then an int. */
const VALUE_AT = layout.SOCKADDR_BYTES;
const MSG_PEEK = 2;

export class DirectConnection implements PolledSocket {
  /** Negative while there is no socket. Every system call rejects that value. */
  fd = -1;
  remoteAddress = '';
  readonly #init: DirectConnectionInit;
  readonly #listener: DirectConnectionListener;
  #state: 'connecting' | 'connected' | 'closed' = 'connecting';
  /** Set while connecting to a host name. */
  #failover: Failover | null = null;
  #attemptTimer: TimerEntry | null = null;
  readonly #errors: NodeJS.ErrnoException[] = [];

  constructor(init: DirectConnectionInit, listener: DirectConnectionListener) {
    this.#init = init;
    this.#listener = listener;
  }

  open(): void {
    const { resolver, host, port, observer } = this.#init;
    if (isIP(host) !== 0) return this.#attempt(host);
    resolver.resolve(host, (result) => {
      if (this.#state === 'closed') return;
      if (result instanceof LookupError) return this.#listener.onConnectFailed(result);
      this.#failover = new Failover(resolver, host, port, result);
      observer?.onServer(this.#failover.address);
      this.#attempt(this.#failover.address);
    });
  }

  close(): void {
    this.#state = 'closed';
    this.#failover?.abandon();
    this.#failover = null;
    this.#closeSocket();
  }

  local(): { readonly host: string; readonly port: number } | undefined {
    if (!this.#readName('getsockname')) return undefined;
    return readSocketAddress(this.#init.poller.scratch);
  }

  onReady(): void {
    if (this.#state === 'connected') return this.#listener.onReady();
    const { poller, observer } = this.#init;
    if (!this.#readName('getpeername') && poller.receive(this.fd, 1, MSG_PEEK) < 0) {
      // The event may have been for an earlier socket with the same descriptor.
      if (poller.lastError('connect') !== null) this.#failAttempt();
      return;
    }
    this.#state = 'connected';
    this.#cancelTimer();
    if (this.#failover !== null) observer?.onServer(this.remoteAddress);
    this.#failover?.succeed();
    this.#failover = null;
    poller.setInterest(this.fd, true, false);
    this.#listener.onConnected();
  }

  #attempt(address: string): void {
    const { poller, resolver, port } = this.#init;
    const { calls, scratch } = poller;
    this.remoteAddress = address;
    this.fd = calls.socket(socketFamilyOf(address), layout.SOCK_STREAM | layout.SOCK_NONBLOCK | layout.SOCK_CLOEXEC, 0);
    if (this.fd < 0) return this.#failAttempt();
    scratch.view.setInt32(VALUE_AT, 1, true);
    calls.setsockopt(this.fd, layout.IPPROTO_TCP, layout.TCP_NODELAY, scratch.addressOf(VALUE_AT), 4);
    const length = writeSocketAddress(scratch, address, port);
    const hasStarted = calls.connect(this.fd, scratch.addressOf(0), length) === 0 || calls.errnoName() === 'EINPROGRESS';
    if (!hasStarted || !poller.add(this.fd, this, layout.EPOLLOUT)) return this.#failAttempt();
    const deadlineMs = this.#failover?.deadlineMs ?? Infinity;
    if (deadlineMs !== Infinity) this.#attemptTimer = resolver.clock.at(deadlineMs, () => this.#onAttemptTimeout());
  }

  #onAttemptTimeout(): void {
    this.#attemptTimer = null;
    // The kernel is asked, because a busy loop may not have seen the connection open yet.
    if (this.#readName('getpeername')) return;
    this.#advance(Object.assign(new Error(`connect ETIMEDOUT ${this.remoteAddress}:${this.#init.port}`), { code: 'ETIMEDOUT' }), 'silent');
  }

  /** Call this straight after the system call that failed. */
  #failAttempt(): void {
    const error = socketError(this.#init.poller.calls, 'connect', this.remoteAddress, this.#init.port);
    this.#advance(error, networkCause(error).side === 'target' ? 'refused' : null);
  }

  #advance(error: Error, failure: Parameters<Failover['advance']>[0]): void {
    const errors = this.#errors;
    errors.push(error);
    this.#closeSocket();
    if (this.#failover?.advance(failure)) {
      this.#init.observer?.onServer(undefined);
      return this.#attempt(this.#failover.address);
    }
    this.#failover = null;
    this.#listener.onConnectFailed(errors.length === 1 ? error : Object.assign(new AggregateError(errors), { code: errors[0]?.code }));
  }

  /** Returns true if the call has left a sockaddr in the scratch memory. */
  #readName(call: 'getsockname' | 'getpeername'): boolean {
    const { calls, scratch } = this.#init.poller;
    scratch.view.setInt32(VALUE_AT, layout.SOCKADDR_BYTES, true);
    return calls[call](this.fd, scratch.addressOf(0), scratch.addressOf(VALUE_AT)) === 0;
  }

  #cancelTimer(): void {
    if (this.#attemptTimer !== null) this.#init.resolver.clock.cancel(this.#attemptTimer);
    this.#attemptTimer = null;
  }

  #closeSocket(): void {
    this.#cancelTimer();
    if (this.fd < 0) return;
    this.#init.poller.calls.close(this.fd);
    this.#init.poller.remove(this.fd, this);
    this.fd = -1;
  }
}
