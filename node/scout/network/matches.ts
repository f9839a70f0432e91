// Builds the nft matches, by hook, for the packets that a fault selects, and rejects a selection that contains no
// packets it may affect. A host's own traffic is matched as its programs see it, before NAT; forwarded traffic is
// matched by the real addresses of both ends. No match uses connection tracking, because enabling it could fill the
// conntrack table of a busy host.

import { ok, type Result } from '../../base/errors.ts';
import { familyOf, type Mode, portsText, serviceText, type Traffic } from './options.ts';
import { refuse, type Site } from './site.ts';

export type Hook = 'prerouting' | 'input' | 'forward' | 'output';

/** A packet is selected if any match of its hook applies. */
export type Matches = Partial<Record<Hook, readonly string[]>>;

export const namesSet = (names: readonly string[]): string => `{ ${names.map((name) => `"${name}"`).join(', ')} }`;

export const headerOf = (address: string): string => (familyOf(address) === 4 ? 'ip' : 'ip6');

/** Returns the Cartesian product of two lists of matches. */
const both = (firsts: readonly string[], seconds: readonly string[]): string[] =>
  firsts.flatMap((first) => seconds.map((second) => `${first} ${second}`.trim()));

function byAddress(field: 'saddr' | 'daddr', peers: Site['peers']): string[] {
  if (peers === 'all') return [''];
  return [...Map.groupBy(new Set(peers), headerOf)].map(([header, addresses]) => `${header} ${field} { ${addresses.join(', ')} }`);
}

function byPort(fields: readonly ('sport' | 'dport')[], { ports, protocol }: Traffic): string[] {
  if (ports === undefined) return [protocol === undefined ? '' : `meta l4proto ${protocol}`];
  return fields.map((field) => `meta l4proto ${protocol ?? '{ tcp, udp }'} th ${field} { ${portsText(ports)} }`);
}

function isOnlyLifeline({ ports, protocol }: Traffic, at: Site['peers'], { lifelines }: Site): boolean {
  const isLifeline = (port: number, address?: string): boolean =>
    lifelines.some((line) => line.port === port && line.address === (address ?? line.address));
  if (ports === undefined || protocol === 'udp') return false;
  return ports.every((port) => (at === 'all' ? isLifeline(port) : at.every((address) => isLifeline(port, address))));
}

const refuseLifeline = (traffic: Traffic) =>
  refuse(
    `${serviceText(traffic)} is the scout's own connection to the swarm, which faults never affect`,
    'specify the ports or peers of the service; use lose-node or lose-coordinator to disrupt the swarm itself',
  );

/** Matches traffic between this host, or its containers, and the peers. Loopback is included only if it is named. */
export function pathMatches(traffic: Traffic, site: Site): Result<Matches> {
  const { direction = 'both' } = traffic;
  const { peers, interfaces, ownAddresses } = site;
  if (isOnlyLifeline(traffic, peers, site)) return refuseLifeline(traffic);
  const isWithin = peers !== 'all' && peers.every((peer) => ownAddresses.includes(peer) || peer.startsWith('127.'));
  if (interfaces.length === 0 || (isWithin && !interfaces.includes('lo')))
    return refuse('none of this traffic leaves the host', 'add `interfaces: lo` to affect traffic between programs on this host');

  const through = peers === 'all' || traffic.interfaces !== undefined ? namesSet(interfaces) : '!= "lo"';
  const service = byPort(['sport', 'dport'], traffic);
  const arriving = direction === 'out' ? [] : both(both([`iifname ${through}`], byAddress('saddr', peers)), service);
  const leaving = direction === 'in' ? [] : both(both([`oifname ${through}`], byAddress('daddr', peers)), service);
  // On loopback a packet passes both output and input, but must be affected only once.
  const isTwice = direction === 'both' && interfaces.includes('lo');
  return ok({ input: isTwice ? both(['iifname != "lo"'], arriving) : arriving, forward: [...arriving, ...leaving], output: leaving });
}

/**
 * Matches a service wherever it runs: on another host, on this host or in a container. In refusing mode, responses
 * pass, because the resets are responses too.
 */
export function serviceMatches(traffic: Traffic, mode: Mode, site: Site): Result<Matches> {
  if (isOnlyLifeline(traffic, site.peers, site)) return refuseLifeline(traffic);
  const requests = both(byAddress('daddr', site.peers), byPort(['dport'], traffic));
  const answers = mode === 'silent' ? both(byAddress('saddr', site.peers), byPort(['sport'], traffic)) : [];
  const all = [...requests, ...answers];
  return ok({ prerouting: requests, input: all, forward: all, output: all });
}

/** Matches ports of this host, including those published for containers. */
export function ownPortMatches(traffic: Traffic, mode: Mode, site: Site): Result<Matches> {
  if (site.ownAddresses.some((address) => isOnlyLifeline(traffic, [address], site))) return refuseLifeline(traffic);
  const requests = both(['fib daddr type local'], byPort(['dport'], traffic));
  const answers = mode === 'silent' ? byPort(['sport'], traffic) : [];
  return ok({ prerouting: requests, output: [...requests, ...answers] });
}
