// Builds the nft matches, by hook, for the packets that a fault selects, and rejects a selection that contains no
// packets it may affect. A host's own traffic is matched as its programs see it, before NAT; forwarded traffic is
// matched by the real addresses of both ends. No match uses connection tracking, because enabling it could fill the
// conntrack table of a busy host.

import { ok, type Result } from '../../../base/errors.ts';
import { type DropMode, familyOf, portsText, serviceText, type TrafficSelection } from './options.ts';
import { networkFaultError, type ResolvedTraffic } from './resolve-traffic.ts';

export type NftHook = 'prerouting' | 'input' | 'forward' | 'output';

/** A packet is selected if any match of its hook applies. */
export type NftMatches = Partial<Record<NftHook, readonly string[]>>;

export const nftNameSet = (names: readonly string[]): string => `{ ${names.map((name) => `"${name}"`).join(', ')} }`;

export const nftFamilyOf = (address: string): string => (familyOf(address) === 4 ? 'ip' : 'ip6');

/** Returns the Cartesian product of two lists of matches. */
const product = (firsts: readonly string[], seconds: readonly string[]): string[] =>
  firsts.flatMap((first) => seconds.map((second) => `${first} ${second}`.trim()));

function byAddress(field: 'saddr' | 'daddr', peers: ResolvedTraffic['peers']): string[] {
  if (peers === 'all') return [''];
  return [...Map.groupBy(new Set(peers), nftFamilyOf)].map(([header, addresses]) => `${header} ${field} { ${addresses.join(', ')} }`);
}

function byPort(fields: readonly ('sport' | 'dport')[], { ports, protocol }: TrafficSelection): string[] {
  if (ports === undefined) return [protocol === undefined ? '' : `meta l4proto ${protocol}`];
  return fields.map((field) => `meta l4proto ${protocol ?? '{ tcp, udp }'} th ${field} { ${portsText(ports)} }`);
}

function isOnlySwarmTraffic(
  { ports, protocol }: TrafficSelection,
  peers: ResolvedTraffic['peers'],
  { swarmListeners }: ResolvedTraffic,
): boolean {
  const isSwarmListener = (port: number, address?: string): boolean =>
    swarmListeners.some((listener) => listener.port === port && listener.address === (address ?? listener.address));
  if (ports === undefined || protocol === 'udp') return false;
  return ports.every((port) => (peers === 'all' ? isSwarmListener(port) : peers.every((address) => isSwarmListener(port, address))));
}

const rejectSwarmTraffic = (traffic: TrafficSelection) =>
  networkFaultError(
    `${serviceText(traffic)} is the scout's own connection to the swarm, which faults never affect`,
    'specify the ports or peers of the service; use lose-node or lose-coordinator to disrupt the swarm itself',
  );

/** Matches traffic between this host, or its containers, and the peers. Loopback is included only if it is named. */
export function pathMatches(traffic: TrafficSelection, resolved: ResolvedTraffic): Result<NftMatches> {
  const { direction = 'both' } = traffic;
  const { peers, interfaces, ownAddresses } = resolved;
  if (isOnlySwarmTraffic(traffic, peers, resolved)) return rejectSwarmTraffic(traffic);
  const isHostLocal = peers !== 'all' && peers.every((peer) => ownAddresses.includes(peer) || peer.startsWith('127.'));
  if (interfaces.length === 0 || (isHostLocal && !interfaces.includes('lo')))
    return networkFaultError(
      'none of this traffic leaves the host',
      'add `interfaces: lo` to affect traffic between programs on this host',
    );

  const interfaceMatch = peers === 'all' || traffic.interfaces !== undefined ? nftNameSet(interfaces) : '!= "lo"';
  const service = byPort(['sport', 'dport'], traffic);
  const inbound = direction === 'out' ? [] : product(product([`iifname ${interfaceMatch}`], byAddress('saddr', peers)), service);
  const outbound = direction === 'in' ? [] : product(product([`oifname ${interfaceMatch}`], byAddress('daddr', peers)), service);
  // On loopback a packet passes both output and input, but must be affected only once.
  const passesBothHooks = direction === 'both' && interfaces.includes('lo');
  return ok({
    input: passesBothHooks ? product(['iifname != "lo"'], inbound) : inbound,
    forward: [...inbound, ...outbound],
    output: outbound,
  });
}

/** Returns rules that spare a packet inside a tunnel if the fault also meets it encapsulated. */
export function tunneledAcceptRules({ direction = 'both' }: TrafficSelection, { tunneled }: ResolvedTraffic): string[] {
  const matches = tunneled.flatMap(({ name, peers }) => [
    ...(direction === 'out' ? [] : product([`iifname "${name}"`], byAddress('saddr', peers))),
    ...(direction === 'in' ? [] : product([`oifname "${name}"`], byAddress('daddr', peers))),
  ]);
  return product(matches, ['accept']);
}

/**
 * Matches a service wherever it runs: on another host, on this host or in a container. In refusing mode, responses
 * pass, because the resets are responses too.
 */
export function serviceMatches(traffic: TrafficSelection, mode: DropMode, resolved: ResolvedTraffic): Result<NftMatches> {
  if (isOnlySwarmTraffic(traffic, resolved.peers, resolved)) return rejectSwarmTraffic(traffic);
  const requests = product(byAddress('daddr', resolved.peers), byPort(['dport'], traffic));
  const responses = mode === 'silent' ? product(byAddress('saddr', resolved.peers), byPort(['sport'], traffic)) : [];
  const all = [...requests, ...responses];
  return ok({ prerouting: requests, input: all, forward: all, output: all });
}

/** Matches ports of this host, including those published for containers. */
export function ownPortMatches(traffic: TrafficSelection, mode: DropMode, resolved: ResolvedTraffic): Result<NftMatches> {
  if (resolved.ownAddresses.some((address) => isOnlySwarmTraffic(traffic, [address], resolved))) return rejectSwarmTraffic(traffic);
  const requests = product(['fib daddr type local'], byPort(['dport'], traffic));
  const responses = mode === 'silent' ? byPort(['sport'], traffic) : [];
  return ok({ prerouting: requests, output: [...requests, ...responses] });
}
