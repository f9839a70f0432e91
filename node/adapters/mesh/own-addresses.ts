// Decides which addresses this node announces: the one that a dial-back verified, then those of its interfaces, which
// serve peers in its own network, and relays if the dial-back failed. The first peer that the node dials is its
// observer. A peer with a public address replaces a private one, because only it sees the node from outside its NAT.
// While the observer is gone, the other peers that the node has dialed take turns in repeating a failed dial-back.

import type { Connection } from '@libp2p/interface';
import { isPrivateIp } from '@libp2p/utils';
import { isLoopbackAddress, tcpPartsOf } from '../../base/multiaddr.ts';
import { sleep, socketOf } from './connections.ts';
import { dialableAddresses } from './dial.ts';
import { type Observation, requestDialBack, showsPeerAddress } from './dial-back.ts';
import type { Libp2pHost } from './host.ts';
import { rankAddresses, readInterfaces } from './interfaces.ts';
import type { MeshInit, MeshLimits } from './types.ts';

/** As many as a ticket holds. */
const DIRECT_ADDRESSES_MAX = 8;
/** Members also try the relays that they are connected to, so these mainly serve newcomers. */
const RELAYED_ADDRESSES_MAX = 2;
/** A failed dial-back is repeated with a growing pause, because the operator may open the port. */
const RETRY_SWEEPS = { first: 2, max: 12 };
/** A token can overtake the response that names it, so a few are remembered. */
const TOKENS_MAX = 8;

export interface OwnAddressesInit {
  readonly init: MeshInit;
  readonly host: Libp2pHost;
  readonly limits: MeshLimits;
  readonly dialBackProtocol: string;
  readonly relayRoutes: () => readonly string[];
}

const isPublic = (connection: Connection): boolean => isPrivateIp(socketOf(connection)?.remoteAddress ?? '') === false;

export class OwnAddresses {
  readonly #context: OwnAddressesInit;
  readonly #settled = Promise.withResolvers<void>();
  #observer: Connection | null = null;
  /** The connection of the latest dial-back, whose outcome alone counts. */
  #asked: Connection | null = null;
  /** Whether the observer saw an address that no interface has. */
  #isBehindNat = false;
  /** Connections that do not cross this node's NAT, and so prove nothing about its public port. */
  readonly #internal = new WeakSet<Connection>();
  #awaited: Observation | null = null;
  #tokens: string[] = [];
  #verifiedAddress: string | null = null;
  /** The address of the interface on which the latest dial-back was requested. */
  #askedFromHost: string | undefined;
  #interfaceAddresses: readonly string[] = [];
  #needsRelay: boolean;
  #retry = { pauseSweeps: RETRY_SWEEPS.first, elapsedSweeps: 0 };
  #reportedKey = '';

  constructor(context: OwnAddressesInit) {
    this.#context = context;
    this.#needsRelay = context.init.relayed === true;
    context.host.addEventListener('connection:open', ({ detail }) => this.#onOpen(detail));
  }

  list(): string[] {
    const self = this.#context.host.peerId.toString();
    return [...this.#directAddresses(), ...this.#relayRoutes()].map((address) => `${address}/p2p/${self}`);
  }

  /** Announces a new interface address at once. The next sweep repeats the dial-back, because a firewall may block it. */
  #onMoved(): void {
    this.#verifiedAddress = null;
    this.#asked = null;
    this.#awaited = null;
    this.#retry = { pauseSweeps: RETRY_SWEEPS.first, elapsedSweeps: RETRY_SWEEPS.first };
    this.#reportChange();
  }

  /** Resolves when the first dial-back has an outcome, or when a node that only dials has a relay. */
  settled(): Promise<void> {
    const { seeds, relayed } = this.#context.init;
    const expectsDialBack = this.#isAutomatic() && !seeds.every(isLoopbackAddress);
    return relayed === true || expectsDialBack ? this.#settled.promise : Promise.resolve();
  }

  onToken(token: string): void {
    this.#tokens = [token, ...this.#tokens].slice(0, TOKENS_MAX);
    if (this.#awaited?.token === token) this.#conclude(this.#awaited.address);
  }

  sweep(): void {
    if (this.#hasMoved()) this.#onMoved();
    else this.#reportChange();
    const observer = this.#observer;
    if (observer === null || this.#verifiedAddress !== null) return;
    this.#retry.elapsedSweeps += 1;
    if (this.#retry.elapsedSweeps < this.#retry.pauseSweeps) return;
    this.#retry = { pauseSweeps: Math.min(2 * this.#retry.pauseSweeps, RETRY_SWEEPS.max), elapsedSweeps: 0 };
    if (observer.status === 'open') void this.#verify(observer);
    else this.#askSubstitute();
  }

  /** Returns whether this machine has lost the interface address for which its public address was verified. */
  #hasMoved(): boolean {
    if (this.#verifiedAddress === null || this.#askedFromHost === undefined) return false;
    return !this.#readInterfaceAddresses().some((address) => tcpPartsOf(address).host === this.#askedFromHost);
  }

  #askSubstitute(): void {
    const dialed = this.#context.host.getConnections().filter(({ direction, status }) => direction === 'outbound' && status === 'open');
    const substitutes = dialed.filter((connection) => showsPeerAddress(connection) && !this.#internal.has(connection));
    const previousIndex = this.#asked === null ? -1 : substitutes.indexOf(this.#asked);
    const substitute = substitutes[previousIndex + 1] ?? substitutes[0];
    if (substitute !== undefined) void this.#verify(substitute);
  }

  #isAutomatic(): boolean {
    const { announce = [], listen } = this.#context.init;
    return announce.length === 0 && ('preferredPort' in listen || listen.length > 0);
  }

  #readInterfaceAddresses(): readonly string[] {
    try {
      const listening = this.#context.host.services.transports.listenAddresses();
      this.#interfaceAddresses = listening.length > 1 ? rankAddresses(listening, readInterfaces()) : listening;
    } catch {
      // Listing the interfaces needs a file descriptor. A node that has run out of them keeps its last addresses.
    }
    return this.#interfaceAddresses;
  }

  #directAddresses(): string[] {
    const { init, host } = this.#context;
    const { announce = [] } = init;
    if (announce.length > 0) return announce.map((address) => address.replace(`/p2p/${host.peerId}`, ''));
    const ranked = this.#readInterfaceAddresses();
    const addresses = new Set(this.#verifiedAddress === null ? ranked : [this.#verifiedAddress, ...ranked]);
    return dialableAddresses([...addresses]).slice(0, DIRECT_ADDRESSES_MAX);
  }

  #relayRoutes(): readonly string[] {
    return this.#needsRelay ? this.#context.relayRoutes().slice(0, RELAYED_ADDRESSES_MAX) : [];
  }

  #onOpen(connection: Connection): void {
    if (connection.direction !== 'outbound') return;
    const observer = this.#observer;
    const isBetterObserver =
      observer === null || observer.remotePeer.equals(connection.remotePeer) || (isPublic(connection) && !isPublic(observer));
    if (isBetterObserver && showsPeerAddress(connection) && this.#isAutomatic()) {
      this.#observer = connection;
      void this.#verify(connection);
    } else if (observer === null) this.#settle();
  }

  async #verify(connection: Connection): Promise<void> {
    const { limits, dialBackProtocol } = this.#context;
    this.#asked = connection;
    const family = socketOf(connection)?.remoteFamily === 'IPv6' ? '/ip6/' : '/ip4/';
    const listenAddress = this.#readInterfaceAddresses().find((address) => address.startsWith(family));
    if (listenAddress === undefined) return this.#conclude(null);
    const localHost = socketOf(connection)?.localAddress;
    this.#askedFromHost = this.#interfaceAddresses.map((address) => tcpPartsOf(address).host).find((host) => host === localHost);
    const stream = await connection.newStream(dialBackProtocol, { signal: AbortSignal.timeout(limits.dialMsMax) }).catch(() => null);
    const observation = stream && (await requestDialBack(stream, tcpPartsOf(listenAddress).port, limits.dialMsMax));
    if (connection !== this.#asked) return;
    if (observation === null) return this.#settle();
    const isTranslated = !this.#interfaceAddresses.includes(observation.address);
    if (connection === this.#observer) this.#isBehindNat = isTranslated;
    else if (this.#isBehindNat && !isTranslated) {
      this.#internal.add(connection);
      return this.#askSubstitute();
    }
    if (this.#tokens.includes(observation.token)) return this.#conclude(observation.address);
    // A token that arrives after this wait still counts.
    this.#awaited = observation;
    await sleep(limits.responseMsMax);
    if (connection === this.#asked && !this.#tokens.includes(observation.token)) this.#conclude(null);
  }

  #conclude(verifiedAddress: string | null): void {
    this.#verifiedAddress = verifiedAddress;
    this.#needsRelay = verifiedAddress === null;
    this.#settle();
  }

  #settle(): void {
    this.#reportChange();
    this.#settled.resolve();
  }

  /** A change of relays is not reported. Each report costs a log entry, and a lost relay would cause one from every node. */
  #reportChange(): void {
    const { init, host } = this.#context;
    const isWithoutRelay = this.#needsRelay && this.#relayRoutes().length === 0;
    if (isWithoutRelay || host.status !== 'started') return;
    const key = [...this.#directAddresses(), this.#needsRelay].join();
    if (key === this.#reportedKey) return;
    this.#reportedKey = key;
    init.handlers.addressesChanged?.(this.list());
  }
}
