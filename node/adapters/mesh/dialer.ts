// Connects to peers: at their direct addresses first, and through relays if none of those accepts a connection soon.
// A dial succeeds as soon as any connection to the peer opens, including one that the peer made. Its direct attempts
// continue after a relayed connection has opened.

import type { Connection } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { fail, ok, type Result } from '../../base/errors.ts';
import { isRelayedAddress } from '../../base/multiaddr.ts';
import type { NodeId } from '../../core/messages.ts';
import { AddressRace, type AddressRaceInit } from './address-race.ts';
import { bestConnection, sleep } from './connections.ts';
import { dialProblem, isRefused, NO_ADDRESS, parseAddresses, parsePeer, peerOf, relayAddressOf } from './dial.ts';
import type { RelaysInit } from './relays.ts';

/** Eight addresses are all tried within a second. This and the following times are multiples of `limits.responseMsMax`. */
const STAGGER_FACTOR = 0.125;
/** The head start of the direct addresses of a peer that announces a relay. They work only within its own network. */
const PRIVATE_ADDRESS_FACTOR = 0.25;
/** A kernel accepts connections even if its machine is busy. This time allows for one lost SYN. */
const UNREACHABLE_FACTOR = 2;

export interface DialerInit extends RelaysInit {
  readonly tunnels: readonly string[];
  /** Returns the addresses, ending in /p2p-circuit, of the relays that are connected. */
  readonly relayRoutes: () => readonly string[];
  readonly onUnreachable: (peer: NodeId) => void;
}

interface Dial {
  readonly peer: NodeId;
  readonly direct: AddressRace;
  readonly relayed: AddressRace;
  readonly result: PromiseWithResolvers<Result<null>>;
  addresses: readonly string[];
  isUnreachable: boolean;
}

export class Dialer {
  readonly #init: DialerInit;
  readonly #dials = new Map<NodeId, Dial>();

  constructor(init: DialerInit) {
    this.#init = init;
    init.host.addEventListener('connection:open', ({ detail }) => this.#onOpen(detail));
  }

  /** Concurrent dials of one peer are merged, because the core repeats its requests every round. New addresses are tried at once. */
  dial(peer: NodeId, addresses = this.#init.addressBook.lookUp(peer)): Promise<Result<null>> {
    const { host, onUnreachable } = this.#init;
    const connection = bestConnection(host, peer);
    if (connection?.direct === true) return Promise.resolve(ok(null));
    const isOtherNode = parsePeer(peer)?.equals(host.peerId) === false;
    if (!isOtherNode || host.status !== 'started') return Promise.resolve(fail(NO_ADDRESS));
    const targets = this.#targetsOf(peer, addresses);
    const dial = this.#dials.get(peer) ?? this.#start(peer, targets);
    if (dial.isUnreachable && !dial.direct.isAccepted) onUnreachable(peer);
    dial.addresses = targets;
    dial.direct.add(targets.filter((address) => !isRelayedAddress(address)));
    this.#advance(dial);
    return connection === undefined ? dial.result.promise : Promise.resolve(ok(null));
  }

  directAddressesOf(peer: NodeId): string[] {
    return this.#targetsOf(peer, this.#init.addressBook.lookUp(peer)).filter((address) => !isRelayedAddress(address));
  }

  /** Call when the last connection to the peer has closed, so that the next dial tries the relays again. */
  forget(peer: NodeId): void {
    const dial = this.#dials.get(peer);
    if (dial !== undefined) this.#fail(dial);
  }

  stop(): void {
    for (const dial of this.#dials.values()) this.#fail(dial);
  }

  #targetsOf(peer: NodeId, addresses: readonly string[]): string[] {
    const tunnelTargets = parseAddresses(peer, this.#init.tunnels);
    return (tunnelTargets.length > 0 ? tunnelTargets : parseAddresses(peer, addresses)).map(String);
  }

  #start(peer: NodeId, addresses: readonly string[]): Dial {
    const { host, limits, counters } = this.#init;
    const { responseMsMax, dialMsMax } = limits;
    const raceOf = (connect: AddressRaceInit['connect'], staggerMs: number): AddressRace =>
      new AddressRace({ connect, staggerMs, attemptMsMax: dialMsMax, onFailure: () => this.#advance(dial) });
    const dial: Dial = {
      peer,
      direct: raceOf(host.services.transports.dialInSteps, STAGGER_FACTOR * responseMsMax),
      relayed: raceOf((...attempt) => this.#connectThroughRelay(...attempt), responseMsMax),
      result: Promise.withResolvers(),
      addresses,
      isUnreachable: false,
    };
    this.#dials.set(peer, dial);
    if (addresses.length === 0) return dial;
    counters.dials += 1;
    const after = (ms: number, action: () => void): void => void sleep(ms).then(() => this.#isPending(dial) && action());
    if (addresses.some(isRelayedAddress)) after(PRIVATE_ADDRESS_FACTOR * responseMsMax, () => this.#tryRelays(dial));
    after(UNREACHABLE_FACTOR * responseMsMax, () => this.#giveUpWaiting(dial));
    after(dialMsMax, () => this.#fail(dial));
    return dial;
  }

  #isPending(dial: Dial): boolean {
    return this.#dials.get(dial.peer) === dial;
  }

  #advance(dial: Dial): void {
    if (!this.#isPending(dial) || !dial.direct.hasFailed) return;
    this.#giveUpWaiting(dial);
    if (dial.relayed.hasFailed || bestConnection(this.#init.host, dial.peer) !== undefined) this.#fail(dial);
  }

  #giveUpWaiting(dial: Dial): void {
    if (dial.direct.isAccepted) return;
    if (!dial.isUnreachable) this.#init.onUnreachable(dial.peer);
    dial.isUnreachable = true;
    this.#tryRelays(dial);
  }

  #tryRelays({ peer, addresses, direct, relayed }: Dial): void {
    const { host, relayRoutes } = this.#init;
    if (addresses.length === 0 || direct.isAccepted || bestConnection(host, peer) !== undefined) return;
    const announcedRoutes = addresses.filter(isRelayedAddress);
    // A node that needs no relay and refuses connections has exited. A whole swarm would otherwise ask every voter for it.
    const hasExited = announcedRoutes.length === 0 && direct.failures.some((each) => each.address === addresses[0] && isRefused(each));
    if (hasExited) return;
    // Connected relays come first, because a dial to a dead one can last until its timeout.
    const routes = parseAddresses(peer, [...relayRoutes(), ...announcedRoutes]).map(String);
    relayed.add(routes.filter((route) => peerOf(relayAddressOf(route)) !== peer));
  }

  async #connectThroughRelay(route: string, signal: AbortSignal, onAccepted: () => Promise<void>): Promise<void> {
    const { host, addressBook } = this.#init;
    const relayAddress = relayAddressOf(route);
    const relay = peerOf(relayAddress) ?? '';
    if (bestConnection(host, relay) === undefined) await this.dial(relay, [relayAddress, ...addressBook.lookUp(relay)]);
    signal.throwIfAborted();
    if (bestConnection(host, relay)?.direct !== true) throw new Error('the relay is not connected');
    await host.services.transports.dial(multiaddr(route), {
      signal,
      onProgress: ({ type }) => void (type === 'upgrader:encrypt-outbound-connection' && onAccepted()),
    });
  }

  #onOpen({ remotePeer, direct }: Connection): void {
    const dial = this.#dials.get(remotePeer.toString());
    if (dial === undefined) return;
    dial.result.resolve(ok(null));
    if (direct || dial.direct.hasFailed) this.#end(dial);
    else dial.relayed.cancel();
  }

  #fail(dial: Dial): void {
    const { peer, addresses, direct, relayed, result } = dial;
    const { host, counters } = this.#init;
    if (addresses.length > 0 && bestConnection(host, peer) === undefined) counters.dialsFailed += 1;
    result.resolve(fail(dialProblem(addresses, [...direct.outcomes, ...relayed.outcomes])));
    this.#end(dial);
  }

  #end({ peer, direct, relayed }: Dial): void {
    this.#dials.delete(peer);
    direct.cancel();
    relayed.cancel();
  }
}
