// Restores a connection quickly after a network outage. TCP backs off exponentially, so after an 8 s outage it may wait
// another 8 s; where Linux allows it, the retransmission timeout is capped at one second (socket.ts). On all platforms,
// either side detects silence after a send and replaces the connection once the peer is reachable at any of its
// addresses. Both sides must try, because a machine that returns with a new address is the only one that knows it.
// A peer whose kernel still accepts connections is only slow or paused and is not redialed right away, because a
// handshake from every node would slow it further.

import { connect, type Socket } from 'node:net';
import type { Connection } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { tcpPartsOf } from '../../base/multiaddr.ts';
import type { NodeId } from '../../core/messages.ts';
import { ping, sleep, socketOf } from './connections.ts';
import type { Libp2pHost } from './host.ts';
import { capRetransmissionTimeout } from './socket.ts';
import type { MeshCounters, MeshLimits } from './types.ts';

/** Interval between dials while the link is down. This and the following times are multiples of `limits.responseMsMax`. */
const DIAL_PERIOD_FACTOR = 0.25;
/** A dial without a response is abandoned after this time. Later dials are already in progress. */
const DIAL_TIMEOUT_FACTOR = 2;
/**
 * A reachable peer that stays silent this long is redialed anyway, because a NAT may have dropped its mapping or changed
 * its address. The accepting side need not wait as long, because few nodes accept a connection from the same peer.
 */
const SLOW_PEER_FACTOR = { outbound: 12, inbound: 3 } as const;
/**
 * An address at which the handshake failed is skipped for this time. A private one can lead to another node, which would cost a
 * handshake in every round. It is not given up, because a voter that all nodes redial at once may only have been too busy.
 */
const FAILED_ADDRESS_FACTOR = 12;
/** Connections opened within this time of each other are a simultaneous dial by both peers. */
const SIMULTANEOUS_DIAL_FACTOR = 2;
/**
 * The accepting side mostly sends responses, to which none is due. It waits for longer than the interval between status
 * reports, or the coordinator of a large swarm would ping every node after each one.
 */
const ACCEPTED_SILENCE_FACTOR = 2.25;
/** A voter accepts a connection from every node, and can lose hundreds at once. It redials this many per `responseMsMax`. */
const ACCEPTED_REDIALS_MAX = 16;
/** A dual-stack listener reports an IPv4 address with this prefix. */
const IPV4_MAPPED_PREFIX = /^::ffff:/;

export interface ConnectionRecoveryInit {
  readonly host: Libp2pHost;
  readonly limits: MeshLimits;
  readonly counters: MeshCounters;
  /** Returns the addresses at which the peer can currently be dialed without a relay. */
  readonly directAddressesOf: (peer: NodeId) => readonly string[];
  /** Whether the peer is a seed or a voter, to which ACCEPTED_REDIALS_MAX does not apply. */
  readonly isRelay: (peer: NodeId) => boolean;
}

/**
 * Returns whether the peer's kernel accepts a connection from the same local address. If not, the link is down or has changed.
 * The listener may come from an address that the peer has announced, for which `connect` can throw.
 */
function isPathIntact({ localAddress }: Socket, listener: { host: string; port: number }, timeoutMs: number): Promise<boolean> {
  return new Promise<boolean>((resolve) => {
    const probe = connect({ ...listener, timeout: timeoutMs }).unref();
    const finish = (isIntact: boolean): void => {
      probe.destroy();
      resolve(isIntact);
    };
    probe.once('connect', () => finish(probe.localAddress === localAddress?.replace(IPV4_MAPPED_PREFIX, '')));
    probe.once('timeout', () => setImmediate(finish, false));
    probe.once('error', () => finish(false));
  }).catch(() => false);
}

export class ConnectionRecovery {
  readonly #init: ConnectionRecoveryInit;
  /** The latest direct connection to each peer, by the side that dialed it. */
  readonly #latest = { outbound: new Map<NodeId, Connection>(), inbound: new Map<NodeId, Connection>() };
  readonly #watched = new Set<NodeId>();
  readonly #outages = new Map<NodeId, Promise<void>>();
  #recentAcceptedRedials = 0;

  constructor(init: ConnectionRecoveryInit) {
    this.#init = init;
    init.host.addEventListener('connection:open', ({ detail }) => this.#onOpen(detail));
    init.host.addEventListener('connection:close', ({ detail }) => {
      const peer = detail.remotePeer.toString();
      const latest = this.#latest[detail.direction];
      if (latest.get(peer) === detail) latest.delete(peer);
    });
  }

  /** Call after queuing a message for `peer`. Starts watching the connection for inbound traffic. */
  expectResponse(peer: NodeId): void {
    const connection = this.#latest.outbound.get(peer) ?? this.#latest.inbound.get(peer);
    if (connection === undefined || this.#watched.has(peer)) return;
    this.#watched.add(peer);
    void this.#watch(peer, connection).finally(() => this.#watched.delete(peer));
  }

  /**
   * If the link to `peer` is down, returns a promise for the end of the outage. Data written until then would be lost
   * with the connection.
   */
  outage(peer: NodeId): Promise<void> | undefined {
    return this.#outages.get(peer);
  }

  /** Closes older connections to the same peer, because a peer redials only after abandoning its previous connection. */
  #onOpen(connection: Connection): void {
    const { host, limits, counters } = this.#init;
    const socket = socketOf(connection);
    if (socket !== undefined) capRetransmissionTimeout(socket);
    if (connection.direct) this.#latest[connection.direction].set(connection.remotePeer.toString(), connection);
    for (const existing of host.getConnections(connection.remotePeer)) {
      // relays.ts replaces a relayed connection with a direct one.
      if (connection.direct && !existing.direct) continue;
      if (connection.timeline.open - existing.timeline.open < SIMULTANEOUS_DIAL_FACTOR * limits.responseMsMax) continue;
      counters.replaced += 1;
      existing.abort(new Error('replaced by a newer connection'));
    }
  }

  /** Returns the peer's addresses, beginning with the one that is most likely to work. */
  #addressesOf({ remotePeer, remoteAddr, direction }: Connection): string[] {
    const known = this.#init.directAddressesOf(remotePeer.toString());
    const remoteAddress = remoteAddr.toString();
    // Nobody can dial the source port of an inbound connection.
    const isOnRemoteHost = (address: string): boolean => tcpPartsOf(address).host === tcpPartsOf(remoteAddress).host;
    const proven = direction === 'outbound' ? [remoteAddress] : known.filter(isOnRemoteHost);
    return [...new Set([...proven, ...known])];
  }

  async #watch(peer: NodeId, connection: Connection): Promise<void> {
    const { responseMsMax } = this.#init.limits;
    const socket = socketOf(connection);
    if (socket === undefined) return;
    const isDialed = connection.direction === 'outbound';
    const readBytes = socket.bytesRead;
    await sleep(isDialed ? responseMsMax : ACCEPTED_SILENCE_FACTOR * responseMsMax);
    const isSilent = (): boolean => connection.status === 'open' && socket.bytesRead === readBytes;
    const [address] = isSilent() ? this.#addressesOf(connection) : [];
    if (address === undefined) return;
    ping(connection);
    await sleep(responseMsMax);
    // A dialed connection may lead to a proxy.
    const listener = isDialed ? { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 } : tcpPartsOf(address);
    if (isSilent() && (await isPathIntact(socket, listener, responseMsMax))) return this.#redialOnce(connection, address, isSilent);
    if (!isSilent()) return;
    const outage = this.#redial(connection, isSilent).finally(() => this.#outages.delete(peer));
    this.#outages.set(peer, outage);
    await outage;
  }

  #takeRedial({ direction, remotePeer }: Connection): boolean {
    if (direction === 'outbound' || this.#init.isRelay(remotePeer.toString())) return true;
    if (this.#recentAcceptedRedials >= ACCEPTED_REDIALS_MAX) return false;
    this.#recentAcceptedRedials += 1;
    void sleep(this.#init.limits.responseMsMax).then(() => this.#recentAcceptedRedials--);
    return true;
  }

  /** Gives a slow peer more time, and then dials it. The dial is aborted if the old connection receives data after all. */
  async #redialOnce(silentConnection: Connection, address: string, isSilent: () => boolean): Promise<void> {
    const { responseMsMax } = this.#init.limits;
    for (let waited = 0; waited < SLOW_PEER_FACTOR[silentConnection.direction] && isSilent(); waited++) await sleep(responseMsMax);
    if (!isSilent() || !this.#takeRedial(silentConnection)) return;
    const dial = new AbortController();
    let hasEnded = false;
    void this.#dial(address, dial.signal, () => {}).then(() => (hasEnded = true));
    while (!hasEnded && isSilent()) await sleep(DIAL_PERIOD_FACTOR * responseMsMax);
    if (!hasEnded && silentConnection.status === 'open') dial.abort();
  }

  /**
   * Dials at a fixed rate until the old connection receives data or closes, because a single dial would back off like
   * the old connection. Each round tries the best address and one of the others in turn, which include those that the
   * peer has announced since. Once the peer responds to one dial, the others are aborted.
   */
  async #redial(silentConnection: Connection, isSilent: () => boolean): Promise<void> {
    const { responseMsMax } = this.#init.limits;
    const pendingDials = new Set<AbortController>();
    const abandon = (dial: AbortController): void => void (pendingDials.delete(dial) && dial.abort());
    const connectedDials = new Set<AbortController>();
    const skippedAddresses = new Set<string>();
    const dialedAddress = silentConnection.direction === 'outbound' ? silentConnection.remoteAddr.toString() : null;
    const startDial = (address: string): void => {
      const dial = new AbortController();
      pendingDials.add(dial);
      void sleep(DIAL_TIMEOUT_FACTOR * responseMsMax).then(() => abandon(dial));
      const onResponse = (): void => {
        if (address !== dialedAddress) skippedAddresses.add(address);
        void sleep(FAILED_ADDRESS_FACTOR * responseMsMax).then(() => skippedAddresses.delete(address));
        pendingDials.delete(dial);
        connectedDials.add(dial);
        pendingDials.forEach(abandon);
      };
      void this.#dial(address, dial.signal, onResponse).then(() => connectedDials.delete(dial));
    };
    const ended = Promise.withResolvers<void>();
    silentConnection.addEventListener('close', () => ended.resolve(), { once: true });
    for (let round = 0; isSilent();) {
      if (connectedDials.size === 0 && this.#takeRedial(silentConnection)) {
        const [best, ...others] = this.#addressesOf(silentConnection).filter((address) => !skippedAddresses.has(address));
        for (const address of [best, others[round++ % others.length]]) if (address !== undefined) startDial(address);
      }
      await Promise.race([sleep(DIAL_PERIOD_FACTOR * responseMsMax), ended.promise]);
    }
    for (const dial of [...pendingDials, ...(silentConnection.status === 'open' ? connectedDials : [])]) dial.abort();
  }

  /** Bypasses the dialer, which would merge concurrent dials to one peer. */
  async #dial(address: string, signal: AbortSignal, onResponse: () => void): Promise<void> {
    const { host, limits, counters } = this.#init;
    counters.redials += 1;
    await host.services.transports
      .dial(multiaddr(address), {
        signal: AbortSignal.any([signal, AbortSignal.timeout(limits.dialMsMax)]),
        onProgress: ({ type }) => void (type === 'upgrader:encrypt-outbound-connection' && onResponse()),
      })
      .catch(() => {});
  }
}
