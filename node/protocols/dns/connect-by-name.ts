// Connects one of Node's TCP or TLS sockets through the shared resolver. Node tries the addresses in the order that it
// is given, and the outcome of each attempt is fed back into the rotation.

import { isIP, type LookupFunction, type Socket, type TcpSocketConnectOpts } from 'node:net';
import { networkCause } from '../../base/network-cause.ts';
import { type AddressOrder, ATTEMPT_MS_MIN, familyOf } from './address-rotation.ts';
import type { Resolver } from './resolver.ts';
import { LookupError } from './system-lookup.ts';

/** The longest time that Node's timers accept. */
const TIMER_MS_MAX = 2 ** 31 - 1;

type Destination = { readonly host: string; readonly port: number };
type ConnectOptions = Destination & Pick<TcpSocketConnectOpts, 'lookup' | 'autoSelectFamily' | 'autoSelectFamilyAttemptTimeout'>;

export interface DialObserver {
  /** Receives the address that a failure would now be due to. After a failover, there is none until one accepts, because all may be down. */
  onServer(address: string | undefined): void;
}

/** `open` passes the options, with any of its own, to the `connect` of node:net or node:tls. */
export function connectByName<S extends Socket>(
  resolver: Resolver,
  { host, port }: Destination,
  open: (options: ConnectOptions) => S,
  observer?: DialObserver,
): S {
  if (isIP(host) !== 0) return open({ host, port });
  const { promise, resolve, reject } = Promise.withResolvers<AddressOrder>();
  let attemptMsMax = ATTEMPT_MS_MIN;
  resolver.resolve(host, (result) => {
    if (result instanceof LookupError) return reject(result);
    const order = resolver.rotationOf(host, port).next(result);
    attemptMsMax = Math.min(TIMER_MS_MAX, order.attemptMsMax);
    resolve(order);
  });
  const answer = promise.then(
    ({ addresses }) => ({ error: null, found: addresses.map((address) => ({ address, family: familyOf(address) })) }),
    (error: LookupError) => ({ error, found: [] }),
  );
  const lookup: LookupFunction = (_host, _options, callback) => void answer.then(({ error, found }) => callback(error, found));
  const socket = open({ host, port, lookup, autoSelectFamily: true, autoSelectFamilyAttemptTimeout: attemptMsMax });
  observeAttempts(socket, resolver, { host, port }, observer);
  return socket;
}

function observeAttempts(socket: Socket, resolver: Resolver, { host, port }: Destination, observer?: DialObserver): void {
  let current: string | null = null;
  let startedMs = 0;
  let isPending = false;
  socket.on('connectionAttempt', (address: string) => {
    if (current !== null) resolver.observer?.onFailover(current);
    observer?.onServer(current === null ? address : undefined);
    current = address;
    startedMs = resolver.nowMs();
    isPending = true;
  });
  socket.on('connectionAttemptTimeout', (address: string) => resolver.recordFailure(host, port, address, 'silent'));
  socket.on('connectionAttemptFailed', (address: string, _port: number, _family: number, error: Error) => {
    if (socket.destroyed) return;
    isPending = false;
    if (networkCause(error).side === 'target') resolver.recordFailure(host, port, address, 'refused');
  });
  // The last address has no time limit of its own, so its silence shows only when the client gives up.
  const onClose = (): void => {
    if (isPending && resolver.nowMs() - startedMs >= ATTEMPT_MS_MIN) resolver.recordFailure(host, port, current as string, 'silent');
  };
  socket.once('close', onClose);
  socket.once('connect', () => {
    socket.off('close', onClose);
    observer?.onServer(current ?? undefined);
    resolver.rotationOf(host, port).recordSuccess(current as string, resolver.nowMs() - startedMs);
  });
}
