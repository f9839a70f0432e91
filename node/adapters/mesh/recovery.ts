// Restores a connection quickly after a network outage. TCP backs off exponentially, so after an 8 s outage it may wait
// another 8 s; where Linux allows it, the retransmission timeout is capped at one second (socket.ts). On all platforms,
// the dialing side detects silence after a send and replaces the connection once the peer is reachable. A peer whose
// kernel still accepts connections is only slow or paused and is not redialed right away, because a handshake from
// every node would slow it further.

import { connect, type Socket } from 'node:net';
import type { Connection } from '@libp2p/interface';
import type { NodeId } from '../../core/messages.ts';
import { ping, sleep, socketOf } from './connections.ts';
import type { Libp2pHost } from './host.ts';
import { capRetransmissionTimeout } from './socket.ts';
import type { MeshCounters, MeshLimits } from './types.ts';

/** Interval between dials while the link is down. This and the following times are multiples of `limits.responseMsMax`. */
const DIAL_PERIOD_FACTOR = 0.25;
/** A dial without a response is abandoned after this time. Later dials are already in progress. */
const DIAL_TIMEOUT_FACTOR = 2;
/** A reachable peer that stays silent this long is redialed anyway, because a NAT may have dropped its mapping. */
const SLOW_PEER_FACTOR = 12;
/** Connections opened within this time of each other are a simultaneous dial by both peers. */
const SIMULTANEOUS_DIAL_FACTOR = 2;

/** Returns whether the peer's kernel accepts a connection from the same local address. If not, the link is down or has changed. */
function isPathIntact({ remoteAddress = '', remotePort = 0, localAddress }: Socket, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = connect({ host: remoteAddress, port: remotePort, timeout: timeoutMs }).unref();
    const finish = (isIntact: boolean): void => {
      probe.destroy();
      resolve(isIntact);
    };
    probe.once('connect', () => finish(probe.localAddress === localAddress));
    probe.once('timeout', () => setImmediate(finish, false));
    probe.once('error', () => finish(false));
  });
}

export class ConnectionRecovery {
  readonly #host: Libp2pHost;
  readonly #limits: MeshLimits;
  readonly #counters: MeshCounters;
  /** The latest connection that this node dialed to each peer. */
  readonly #dialed = new Map<NodeId, Connection>();
  readonly #watched = new Set<NodeId>();
  readonly #outages = new Map<NodeId, Promise<void>>();

  constructor(host: Libp2pHost, limits: MeshLimits, counters: MeshCounters) {
    this.#host = host;
    this.#limits = limits;
    this.#counters = counters;
    host.addEventListener('connection:open', ({ detail }) => this.#onOpen(detail));
    host.addEventListener('connection:close', ({ detail }) => {
      const peer = detail.remotePeer.toString();
      if (this.#dialed.get(peer) === detail) this.#dialed.delete(peer);
    });
  }

  /** Call after queuing a message for `peer`. Starts watching the connection for inbound traffic. */
  expectResponse(peer: NodeId): void {
    const connection = this.#dialed.get(peer);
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
    const socket = socketOf(connection);
    if (socket !== undefined) capRetransmissionTimeout(socket);
    if (connection.direct && connection.direction === 'outbound') this.#dialed.set(connection.remotePeer.toString(), connection);
    for (const existing of this.#host.getConnections(connection.remotePeer)) {
      // relays.ts replaces a relayed connection with a direct one.
      if (connection.direct && !existing.direct) continue;
      if (connection.timeline.open - existing.timeline.open < SIMULTANEOUS_DIAL_FACTOR * this.#limits.responseMsMax) continue;
      this.#counters.replaced += 1;
      existing.abort(new Error('replaced by a newer connection'));
    }
  }

  async #watch(peer: NodeId, connection: Connection): Promise<void> {
    const { responseMsMax } = this.#limits;
    const socket = socketOf(connection);
    if (socket === undefined) return;
    const readBytes = socket.bytesRead;
    await sleep(responseMsMax);
    const isSilent = (): boolean => connection.status === 'open' && socket.bytesRead === readBytes;
    if (!isSilent()) return;
    ping(connection);
    await sleep(responseMsMax);
    if (isSilent() && (await isPathIntact(socket, responseMsMax))) {
      for (let waited = 0; waited < SLOW_PEER_FACTOR && isSilent(); waited++) await sleep(responseMsMax);
      if (isSilent()) await this.#dial(connection, new AbortController().signal, () => {});
      return;
    }
    if (!isSilent()) return;
    const outage = this.#redial(connection, isSilent).finally(() => this.#outages.delete(peer));
    this.#outages.set(peer, outage);
    await outage;
  }

  /**
   * Dials at a fixed rate until the old connection receives data or closes, because a single dial would back off like
   * the old connection. Once the peer responds to one dial, the others are aborted.
   */
  async #redial(silentConnection: Connection, isSilent: () => boolean): Promise<void> {
    const { responseMsMax } = this.#limits;
    const pendingDials = new Set<AbortController>();
    const abandon = (dial: AbortController): void => void (pendingDials.delete(dial) && dial.abort());
    const connectedDials = new Set<AbortController>();
    const ended = Promise.withResolvers<void>();
    silentConnection.addEventListener('close', () => ended.resolve(), { once: true });
    while (isSilent()) {
      if (connectedDials.size === 0) {
        const dial = new AbortController();
        pendingDials.add(dial);
        void sleep(DIAL_TIMEOUT_FACTOR * responseMsMax).then(() => abandon(dial));
        const onResponse = (): void => {
          pendingDials.delete(dial);
          connectedDials.add(dial);
          pendingDials.forEach(abandon);
        };
        void this.#dial(silentConnection, dial.signal, onResponse).then(() => connectedDials.delete(dial));
      }
      await Promise.race([sleep(DIAL_PERIOD_FACTOR * responseMsMax), ended.promise]);
    }
    for (const dial of [...pendingDials, ...(silentConnection.status === 'open' ? connectedDials : [])]) dial.abort();
  }

  /** Bypasses the dialer, which would merge concurrent dials to one peer. */
  async #dial({ remoteAddr }: Connection, signal: AbortSignal, onResponse: () => void): Promise<void> {
    this.#counters.redials += 1;
    await this.#host.services.transports
      .dial(remoteAddr, {
        signal: AbortSignal.any([signal, AbortSignal.timeout(this.#limits.dialMsMax)]),
        onProgress: ({ type }) => void (type === 'upgrader:encrypt-outbound-connection' && onResponse()),
      })
      .catch(() => {});
  }
}
