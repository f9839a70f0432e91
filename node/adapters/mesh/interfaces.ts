// Ranks the addresses of this machine by how likely another machine is to reach them. A host that runs containers can
// have dozens, most of which also exist on every other such host.

import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { tryOr } from '../../base/errors.ts';
import { tcpPartsOf } from '../../base/multiaddr.ts';
import { dialableAddresses } from './dial.ts';

export interface InterfaceTable {
  readonly byName: Readonly<Record<string, readonly { readonly address: string; readonly family: string }[] | undefined>>;
  /** The names of the interfaces that have a default route. */
  readonly uplinks: readonly string[];
}

const HOST_ONLY_INTERFACE = /^(docker|br-|bridge|veth|virbr|vmnet|vboxnet|lx[cd]br|podman|cni|flannel|cali|cilium|kube-)/;
const LINK_LOCAL_ADDRESS = /^\/ip4\/169\.254\.|^\/ip6\/fe[89ab]\w:|^\/ip6zone\//;
/** Each pattern captures the interface of a default route in one of Linux's routing tables. */
const DEFAULT_ROUTES = { '/proc/net/route': /^(\S+)\t0{8}\t/gm, '/proc/net/ipv6_route': /^0{32} 00 .* (\S+)$/gm };

export function readInterfaces(): InterfaceTable {
  const uplinks = Object.entries(DEFAULT_ROUTES).flatMap(([path, pattern]) => {
    // Other systems are ranked by the names of their interfaces alone.
    const routes = tryOr('', () => readFileSync(path, 'utf8'));
    return [...routes.matchAll(pattern)].map(([, name = '']) => name);
  });
  return { byName: networkInterfaces(), uplinks };
}

/** Returns the multiaddrs best first. The first address of each interface and family precedes any second one. */
export function rankAddresses(addresses: readonly string[], { byName, uplinks }: InterfaceTable): string[] {
  const ranked = dialableAddresses(addresses).map((address) => {
    const { host } = tcpPartsOf(address);
    const [name = '', assigned = []] = Object.entries(byName).find(([, list]) => list?.some((each) => each.address === host)) ?? [];
    const family = address.startsWith('/ip6') ? 'IPv6' : 'IPv4';
    const isUplink = uplinks.includes(name);
    const isHostOnly = LINK_LOCAL_ADDRESS.test(address) || (!isUplink && HOST_ONLY_INTERFACE.test(name));
    const position = assigned.filter((each) => each.family === family).findIndex((each) => each.address === host);
    return { address, isHostOnly, position, isUplink };
  });
  ranked.sort((a, b) => Number(a.isHostOnly) - Number(b.isHostOnly) || a.position - b.position || Number(b.isUplink) - Number(a.isUplink));
  return [...new Set(ranked.map(({ address }) => address))];
}
