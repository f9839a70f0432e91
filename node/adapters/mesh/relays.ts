// Chooses the relays through which this node reaches others, and keeps relayed connections from outliving their use.
// A relayed connection is closed once a direct one exists, or when its relay falls silent and another is available.
// Its streams would otherwise stay on it, and fail with a third machine.

import type { Connection } from '@libp2p/interface';
import { CODE_P2P } from '@multiformats/multiaddr';
import { isRelayedAddress } from '../../base/multiaddr.ts';
import type { NodeId } from '../../core/messages.ts';
import { bestConnection, ping, sleep, socketOf } from './connections.ts';
import { type AddressBook, dialableAddresses, peerOf, relayAddressOf } from './dial.ts';
import { carriesGossip, reopenGossip } from './gossip.ts';
import type { Libp2pHost } from './host.ts';
import type { MeshCounters, MeshLimits } from './types.ts';

/** As many as a committee has voters. A dial to a dead node may ask each of them. */
const ROUTES_MAX = 5;
/** The time in which a relay must respond to a ping, as a multiple of `limits.responseMsMax`. */
const SILENT_RELAY_FACTOR = 2;

export interface RelaysInit {
  readonly host: Libp2pHost;
  readonly limits: MeshLimits;
  readonly counters: MeshCounters;
  readonly addressBook: AddressBook;
}

export class Relays {
  readonly #init: RelaysInit;
  /** The most recently added come first, so that voters are preferred to the seed. */
  #relays: NodeId[] = [];
  readonly #relayedConnections = new Map<NodeId, Connection>();
  readonly #watched = new Set<NodeId>();

  constructor(init: RelaysInit) {
    this.#init = init;
    init.host.addEventListener('connection:open', ({ detail }) => this.#onOpen(detail));
    init.host.addEventListener('connection:close', ({ detail }) => this.#onClose(detail));
  }

  add(relay: NodeId): void {
    if (!this.has(relay)) this.#relays = [relay, ...this.#relays].slice(0, this.#init.limits.addressBookPeersMax);
  }

  has(peer: NodeId): boolean {
    return this.#relays.includes(peer);
  }

  /** Returns an address, ending in /p2p-circuit, for each relay that is connected directly. */
  routes(): string[] {
    const routes = this.#relays.values().flatMap((relay) => this.#routeThrough(relay));
    return routes.take(ROUTES_MAX).toArray();
  }

  /** Call after queuing a message for `peer`. If it goes through a relay, starts watching that relay for inbound traffic. */
  expectResponse(peer: NodeId): void {
    const connection = this.#relayedConnections.get(peer);
    const relay = connection === undefined ? null : relayOf(connection);
    if (relay === null || this.#watched.has(relay)) return;
    this.#watched.add(relay);
    void this.#watch(relay).finally(() => this.#watched.delete(relay));
  }

  #routeThrough(relay: NodeId): string[] {
    const connection = bestConnection(this.#init.host, relay);
    if (connection?.direct !== true) return [];
    const remoteAddress = connection.remoteAddr.decapsulateCode(CODE_P2P).toString();
    const announced = this.#init.addressBook.lookUp(relay).filter((address) => !isRelayedAddress(address));
    // Nobody can dial the source port of an inbound connection, or the local end of a tunnel.
    const [address = remoteAddress] = dialableAddresses(connection.direction === 'outbound' ? [remoteAddress, ...announced] : announced);
    return [`${address.split('/p2p/')[0]}/p2p/${relay}/p2p-circuit`];
  }

  async #watch(relay: NodeId): Promise<void> {
    const { host, limits, counters } = this.#init;
    const connection = bestConnection(host, relay);
    const socket = connection && socketOf(connection);
    if (connection === undefined || socket === undefined) return;
    const readBytes = socket.bytesRead;
    await sleep(limits.responseMsMax);
    if (socket.bytesRead > readBytes) return;
    ping(connection);
    await sleep(SILENT_RELAY_FACTOR * limits.responseMsMax);
    if (socket.bytesRead > readBytes || this.routes().every((route) => route.includes(relay))) return;
    this.#relays = [...this.#relays.filter((other) => other !== relay), relay];
    for (const relayed of host.getConnections().filter((each) => !each.direct && relayOf(each) === relay)) {
      counters.cutSilent += 1;
      relayed.abort(new Error('the relay does not respond'));
    }
  }

  #onOpen(connection: Connection): void {
    if (!connection.direct) this.#relayedConnections.set(connection.remotePeer.toString(), connection);
    const connections = this.#init.host.getConnections(connection.remotePeer);
    const direct = connections.find((each) => each.direct);
    if (direct === undefined) return;
    for (const relayed of connections.filter((each) => !each.direct)) void this.#replace(relayed, direct);
  }

  /** Waits first, so that the peer has finished its side of the direct handshake and never finds itself disconnected. */
  async #replace(relayed: Connection, direct: Connection): Promise<void> {
    const { limits, counters } = this.#init;
    await sleep(limits.responseMsMax);
    if (relayed.status !== 'open' || direct.status !== 'open') return;
    counters.replaced += 1;
    relayed.abort(new Error('replaced by a direct connection'));
  }

  #onClose(connection: Connection): void {
    if (connection.direct) return;
    const { host } = this.#init;
    const peer = connection.remotePeer.toString();
    if (this.#relayedConnections.get(peer) === connection) this.#relayedConnections.delete(peer);
    const remaining = bestConnection(host, peer);
    if (remaining === undefined) return;
    if (!remaining.direct) this.#relayedConnections.set(peer, remaining);
    if (!carriesGossip(remaining)) reopenGossip(host.services.gossip, remaining);
  }
}

const relayOf = ({ remoteAddr }: Connection): NodeId | null => peerOf(relayAddressOf(remoteAddr.toString()));
