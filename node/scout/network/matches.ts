// Which packets a fault means, as matches of nft by hook, and when it means none that it may touch. A host's own traffic is
// matched as its programs see it, before any NAT; what it forwards, by the real addresses of both ends. Nothing here asks
// for connection tracking: that would switch it on, and a busy host would fill its table.

import { ok, type Result } from '../../base/errors.ts';
import { familyOf, type Mode, portsText, serviceText, type Traffic } from './options.ts';
import { refuse, type Site } from './site.ts';

export type Hook = 'prerouting' | 'input' | 'forward' | 'output';

/** A packet is meant when any match of its hook holds. */
export type Matches = Partial<Record<Hook, readonly string[]>>;

export const namesSet = (names: readonly string[]): string => `{ ${names.map((name) => `"${name}"`).join(', ')} }`;

export const headerOf = (address: string): string => (familyOf(address) === 4 ? 'ip' : 'ip6');

/** Each of the first with each of the second. */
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
    `${serviceText(traffic)} is the scout's own connection to the swarm, which no fault touches`,
    'name the ports or peers of the service; lose-node and lose-coordinator break the swarm itself',
  );

/** What travels between this host, or its containers, and the peers. Loopback only where it is named. */
export function pathMatches(traffic: Traffic, site: Site): Result<Matches> {
  const { direction = 'both' } = traffic;
  const { peers, interfaces, ownAddresses } = site;
  if (isOnlyLifeline(traffic, peers, site)) return refuseLifeline(traffic);
  const isWithin = peers !== 'all' && peers.every((peer) => ownAddresses.includes(peer) || peer.startsWith('127.'));
  if (interfaces.length === 0 || (isWithin && !interfaces.includes('lo')))
    return refuse('none of this traffic leaves the host', 'add `interfaces: lo` for what its programs send to each other');

  const through = peers === 'all' || traffic.interfaces !== undefined ? namesSet(interfaces) : '!= "lo"';
  const service = byPort(['sport', 'dport'], traffic);
  const arriving = direction === 'out' ? [] : both(both([`iifname ${through}`], byAddress('saddr', peers)), service);
  const leaving = direction === 'in' ? [] : both(both([`oifname ${through}`], byAddress('daddr', peers)), service);
  // On loopback a packet leaves and arrives, and must meet the fault once.
  const isTwice = direction === 'both' && interfaces.includes('lo');
  return ok({ input: isTwice ? both(['iifname != "lo"'], arriving) : arriving, forward: [...arriving, ...leaving], output: leaving });
}

/** A service wherever it runs: elsewhere, on this host, in a container. Of one that refuses the answers pass: resets are such. */
export function serviceMatches(traffic: Traffic, mode: Mode, site: Site): Result<Matches> {
  if (isOnlyLifeline(traffic, site.peers, site)) return refuseLifeline(traffic);
  const requests = both(byAddress('daddr', site.peers), byPort(['dport'], traffic));
  const answers = mode === 'silent' ? both(byAddress('saddr', site.peers), byPort(['sport'], traffic)) : [];
  const all = [...requests, ...answers];
  return ok({ prerouting: requests, input: all, forward: all, output: all });
}

/** Ports of this host, also those that it publishes for containers. */
export function ownPortMatches(traffic: Traffic, mode: Mode, site: Site): Result<Matches> {
  if (site.ownAddresses.some((address) => isOnlyLifeline(traffic, [address], site))) return refuseLifeline(traffic);
  const requests = both(['fib daddr type local'], byPort(['dport'], traffic));
  const answers = mode === 'silent' ? byPort(['sport'], traffic) : [];
  return ok({ prerouting: requests, output: [...requests, ...answers] });
}
