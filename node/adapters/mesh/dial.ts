// Address book, address parsing and classification of dial errors. The mesh keeps its own small address book because
// libp2p's peer store writes through a datastore. Dial failures are mapped to causes that an operator can act on: no
// listener, a listener without the swarm key, or the wrong node.

import type { PeerId } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr';
import { type Problem, tryOr } from '../../base/errors.ts';
import { hostPortOf, isLoopbackAddress, isRelayedAddress } from '../../base/multiaddr.ts';
import { type NodeId, WIRE_VERSION } from '../../core/messages.ts';

const ADDRESSES_PER_PEER_MAX = 16;
/** libp2p's TCP transport also dials /unix/ paths, with which a member could aim its peers at their local sockets (P7). */
const TCP_ADDRESS = /^\/(ip6zone\/[^/]+\/)?(ip[46]|dns[46]?)\/[^/]+\/tcp\/\d+\/p2p\//;
const NO_ROUTE_ERROR = /ENETUNREACH|EADDRNOTAVAIL|EAFNOSUPPORT/;

/** Parses a node ID, or returns null if it is invalid. IDs come from tickets and from other nodes' log entries. */
export const parsePeer = (peer: NodeId): PeerId | null => tryOr(null, () => peerIdFromString(peer));

const parseAddress = (address: string): Multiaddr | null => tryOr(null, () => multiaddr(address));

/** Returns the valid addresses, each ending in the peer's ID. Skips addresses that do not parse, are not TCP, or name another peer. */
export function parseAddresses(peer: NodeId, addresses: readonly string[]): Multiaddr[] {
  return addresses
    .slice(0, ADDRESSES_PER_PEER_MAX)
    .map((address) => (address.endsWith('/p2p-circuit') || peerOf(address) === null ? `${address}/p2p/${peer}` : address))
    .filter((address) => peerOf(address) === peer && TCP_ADDRESS.test(address))
    .flatMap((address) => parseAddress(address) ?? []);
}

/** Validates addresses from command-line flags. Returns the problem with the first invalid multiaddr, or null. */
export function addressProblem(addresses: readonly string[]): Problem | null {
  const invalidAddress = addresses.find((address) => parseAddress(address) === null);
  if (invalidAddress === undefined) return null;
  const hint = 'use the form /ip4/203.0.113.5/tcp/7000 or /dns4/host.example/tcp/7000; port 0 selects any free port';
  return { code: 'QUILT_ADDRESS', message: `${invalidAddress} is not a valid multiaddr`, hint };
}

/** Validates announced addresses. Like addressProblem, but also rejects port 0, which peers cannot dial. */
export function announceProblem(addresses: readonly string[]): Problem | null {
  const portlessAddress = addresses.find((address) => /\/(tcp|udp)\/0(\/|$)/.test(address));
  if (portlessAddress === undefined) return addressProblem(addresses);
  return {
    code: 'QUILT_ADDRESS',
    message: `the announced address ${portlessAddress} has no port`,
    hint: 'specify the port that peers should dial, and listen on it',
  };
}

/** Returns the destination peer of an address (its last /p2p/ component), or null if it has none. */
export function peerOf(address: string): NodeId | null {
  const parts = address.split('/');
  return parts.at(-2) === 'p2p' ? (parts.at(-1) ?? null) : null;
}

/** Returns the part of a relayed address that leads to the relay. */
export const relayAddressOf = (address: string): string => address.split('/p2p-circuit')[0] ?? '';

/** Omits loopback addresses unless there are no others, because a remote peer would dial itself. */
export function dialableAddresses(addresses: readonly string[]): string[] {
  const remote = addresses.filter((address) => !isLoopbackAddress(address));
  return remote.length > 0 ? remote : [...addresses];
}

/** Creates an address book of at most `peersMax` peers, which evicts the least recently updated one. */
export function createAddressBook(peersMax: number) {
  const book = new Map<NodeId, readonly string[]>();
  return {
    learn(peer: NodeId, addresses: readonly string[]): void {
      if (addresses.length === 0) return;
      book.delete(peer);
      book.set(peer, addresses.slice(0, ADDRESSES_PER_PEER_MAX));
      const oldest = book.size > peersMax ? book.keys().next().value : undefined;
      if (oldest !== undefined) book.delete(oldest);
    },
    lookUp: (peer: NodeId): readonly string[] => book.get(peer) ?? [],
  };
}

export type AddressBook = ReturnType<typeof createAddressBook>;

export const NO_ADDRESS: Problem = {
  code: 'QUILT_DIAL_NO_ADDRESS',
  message: 'no usable address is known for the peer',
  hint: 'it has not announced one yet',
};

/** Returns a problem if the peer's protocols belong to another wire version, otherwise null. */
export function versionProblem(protocols: readonly string[]): Problem | null {
  const versions = protocols.flatMap((protocol) => /^\/quilt\/(\d{1,9})\//.exec(protocol)?.[1] ?? []);
  if (versions.length === 0 || versions.includes(String(WIRE_VERSION))) return null;
  return {
    code: 'QUILT_WIRE_VERSION',
    message: `the swarm uses wire version ${versions[0]}, but this program uses version ${WIRE_VERSION}`,
    hint: 'run the same version of quilt-swarm on every node; quilt-swarm bundle packages the version that the seed runs',
  };
}

export interface DialFailure {
  readonly address: string;
  readonly error: unknown;
  /** Whether the connection was accepted, so that the failure is in a higher layer. */
  readonly wasAccepted: boolean;
}

export const isRefused = ({ error }: DialFailure): boolean => describeError(error).includes('ECONNREFUSED');

const describeAddress = (address: string): string => `${isRelayedAddress(address) ? 'the relay at ' : ''}${hostPortOf(address)}`;

/**
 * Explains a failed dial by the peer's best address that this machine has a route to, and lists the others. Those may be
 * private addresses that lead to another machine here, so their errors would mislead.
 */
export function dialProblem(addresses: readonly string[], failures: readonly DialFailure[]): Problem {
  const outcomes = addresses.map(
    (address) => failures.find((each) => each.address === address) ?? { address, error: 'timeout', wasAccepted: false },
  );
  const main = outcomes.find(({ error }) => !NO_ROUTE_ERROR.test(describeError(error))) ?? outcomes[0];
  if (main === undefined) return NO_ADDRESS;
  const others = addresses.filter((address) => address !== main.address).map(describeAddress);
  const alsoTried = others.length > 0 ? `; also tried ${others.join(', ')}` : '';
  const cause = causeOf(main);
  const proxyReason = main.error instanceof Error && 'proxyReason' in main.error ? `, and ${main.error.proxyReason}` : '';
  return { ...cause, message: `${cause.message} (${describeAddress(main.address)}${alsoTried})${proxyReason}` };
}

function causeOf(failure: DialFailure): Problem {
  const { error, wasAccepted } = failure;
  const text = describeError(error);
  if (/UnexpectedPeer|expected peer|identity key/i.test(text)) {
    return {
      code: 'QUILT_DIAL_WRONG_PEER',
      message: 'a different node responded at that address',
      hint: 'the address has been reused: the ticket or the data folder is older than the node that listens there',
    };
  }
  if (wasAccepted) {
    return {
      code: 'QUILT_DIAL_HANDSHAKE',
      message: 'connected, but the handshake failed: the peer does not have this swarm key, or is not a quilt-swarm node',
      hint: 'use a ticket for this swarm; a node from another run may be listening on that port',
    };
  }
  if (isRefused(failure)) {
    return {
      code: 'QUILT_DIAL_REFUSED',
      message: 'nothing is listening at that address',
      hint: 'check that the seed is running, and that its port matches the ticket',
    };
  }
  return {
    code: 'QUILT_DIAL_UNREACHABLE',
    message: NO_ROUTE_ERROR.test(text) ? 'this machine has no route to that address' : 'the peer could not be reached in time',
    hint: 'check routes, firewalls and security groups for the TCP port in the ticket',
  };
}

/** Returns the names and messages of an error and its causes. Used only for classification. */
export function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const inner = error instanceof AggregateError ? error.errors.map(describeError).join(' ') : '';
  return `${error.name} ${error.message} ${inner} ${error.cause === undefined ? '' : describeError(error.cause)}`;
}
