// A tunneled packet passes the firewall and the queues twice: at the tunnel's interface, and encapsulated at the
// interface that carries the tunnel. This module finds the traffic that a fault selects in both forms, so that the fault
// can spare the inner one. Packets are not marked instead, because marks belong to the host's routing, and WireGuard and
// tunnels in user space do not preserve them.

import * as z from 'zod';
import type { HostFaultContext, HostProbe } from '../../fault.ts';
import { covers } from '../fault-policy.ts';
import { familyOf, INTERFACE_NAME, type TrafficSelection } from './options.ts';

/** A row of `ip -d -j address show`. */
export const linkSchema = z.object({
  ifname: z.string().default(''),
  /** The interface below a VLAN or the like. */
  link: z.string().nullish(),
  /** Set if the interface below is in another network namespace. */
  link_netnsid: z.number().optional(),
  master: z.string().optional(),
  linkinfo: z
    .object({
      info_kind: z.string().optional(),
      info_data: z.object({ remote: z.string(), remote6: z.string(), port: z.number(), link: z.string() }).partial().catch({}),
    })
    .optional(),
  addr_info: z.array(z.object({ local: z.string().default(''), scope: z.string().optional() })).default([]),
});
export type Link = z.output<typeof linkSchema>;

/** A tun device is assumed to be carried over UDP, as most VPNs are. */
const UDP_TUNNELS = ['vxlan', 'geneve', 'wireguard', 'tun'];
const IP_TUNNELS = ['gre', 'gretap', 'ip6gre', 'ip6gretap', 'ipip', 'sit', 'ip6tnl', 'vti', 'vti6', 'xfrm'];

/** The traffic of an interface whose encapsulated packets the fault selects as well. */
export interface TunneledTraffic {
  readonly name: string;
  readonly peers: readonly string[] | 'all';
}

const kindOf = ({ linkinfo }: Link): string => linkinfo?.info_kind ?? '';

/** Returns the tunnels through which an interface reaches other hosts: itself, or those below a VLAN, bond or bridge. */
function tunnelsOf(link: Link, links: readonly Link[]): Link[] {
  if (link.link_netnsid !== undefined || kindOf(link) === 'veth') return [];
  if ([...UDP_TUNNELS, ...IP_TUNNELS].includes(kindOf(link))) return [link];
  // The veth and tap ports of a bridge lead to the host's own containers and virtual machines.
  const others = links.filter((other) => other !== link);
  const lower = others
    .filter((other) => other.ifname === link.link || (other.master === link.ifname && !['veth', 'tun'].includes(kindOf(other))))
    .map((other) => tunnelsOf(other, others));
  return lower.some(({ length }) => length === 0) ? [] : lower.flat();
}

/** Returns the UDP ports to which this host's tunnels send, as far as the kernel tells. */
export const tunnelPortsOf = (links: readonly Link[]): number[] => [
  ...new Set(links.flatMap((link) => (UDP_TUNNELS.includes(kindOf(link)) ? link.linkinfo?.info_data.port || [] : []))),
];

function isServiceSelected(tunnel: Link, { ports, protocol }: TrafficSelection): boolean {
  if (ports === undefined && protocol === undefined) return true;
  if (protocol === 'tcp' || !UDP_TUNNELS.includes(kindOf(tunnel))) return false;
  return ports === undefined || tunnelPortsOf([tunnel]).some((port) => ports.includes(port));
}

/** Returns the addresses of a tunnel's other ends, or none if they are unknown. */
async function remotesOf(host: HostProbe, tunnel: Link): Promise<string[]> {
  const { remote = '', remote6 = '' } = tunnel.linkinfo?.info_data ?? {};
  const listed = async (run: string[], pattern: RegExp): Promise<string[]> => (await host.query({ run })).out.match(pattern) ?? [];
  const remotes = [remote, remote6];
  if (kindOf(tunnel) === 'vxlan') remotes.push(...(await listed(['bridge', 'fdb', 'show', 'dev', tunnel.ifname], /(?<= dst )\S+/g)));
  if (kindOf(tunnel) === 'wireguard')
    remotes.push(...(await listed(['wg', 'show', tunnel.ifname, 'endpoints'], /(?<=\t\[?)[\da-f.:]+(?=\]?:\d+$)/gm)));
  return remotes.filter((address) => familyOf(address) !== 0);
}

/** Returns whether the encapsulated packets leave through one of `interfaces`. `carriers` are the possible ways out. */
async function isCarriedBy(host: HostProbe, tunnel: Link, interfaces: readonly string[], carriers: readonly string[]): Promise<boolean> {
  const areSelected = (names: readonly string[]): boolean => names.length > 0 && names.every((name) => interfaces.includes(name));
  const below = tunnel.linkinfo?.info_data.link ?? tunnel.link;
  if (below) return areSelected([below]);
  if (areSelected(carriers)) return true;
  const input = [...new Set(await remotesOf(host, tunnel))].map((remote) => `route get ${remote}\n`).join('');
  return input !== '' && areSelected((await host.query({ run: ['ip', '-batch', '-'], input })).out.match(/(?<= dev )\S+/g) ?? []);
}

/** `selected` holds the fault's resolved peers and interfaces. Traffic that is not known to be selected twice is left out. */
export async function tunneledTrafficOf(
  links: readonly Link[],
  traffic: TrafficSelection,
  selected: { readonly peers: TunneledTraffic['peers']; readonly interfaces: readonly string[] },
  externalInterfaces: readonly string[],
  { host, peers: nodes }: HostFaultContext,
): Promise<TunneledTraffic[]> {
  const { peers, interfaces } = selected;
  const carriers = externalInterfaces.filter((name) => links.some((link) => link.ifname === name && tunnelsOf(link, links).length === 0));
  const found: TunneledTraffic[] = [];
  for (const link of links.filter(({ ifname }) => INTERFACE_NAME.test(ifname))) {
    const tunnels = tunnelsOf(link, links);
    if (tunnels.length === 0 || !tunnels.every((tunnel) => isServiceSelected(tunnel, traffic))) continue;
    if ((await Promise.all(tunnels.map((tunnel) => isCarriedBy(host, tunnel, interfaces, carriers)))).includes(false)) continue;
    const remotes = peers === 'all' ? [] : (await Promise.all(tunnels.map((tunnel) => remotesOf(host, tunnel)))).flat();
    const hit = remotes.filter((remote) => peers !== 'all' && peers.some((peer) => covers(peer, remote)));
    // If only some ends are selected, the inner addresses behind them are known for the nodes of the swarm.
    const inner = nodes.flatMap(({ addresses }) => (addresses.some((address) => hit.includes(address)) ? addresses : []));
    if (peers === 'all' || (hit.length > 0 && hit.length === remotes.length)) found.push({ name: link.ifname, peers: 'all' });
    else if (inner.length > 0) found.push({ name: link.ifname, peers: inner.filter((address) => familyOf(address) !== 0) });
  }
  return found;
}
