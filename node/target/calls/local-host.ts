// Selects the local address to advertise in Via, Contact and SDP when the server listens on all interfaces. It prefers
// an address in the peer's subnet, then the first non-loopback address, then loopback.

import { BlockList, isIPv6 } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';

type LocalAddress = Pick<NetworkInterfaceInfo, 'address' | 'family' | 'internal' | 'cidr'>;

/** A socket on :: reports IPv4 peers as IPv4-mapped IPv6 addresses. */
export const unmapIpv4 = (address: string): string => address.replace(/^::ffff:(?=\d+\.)/, '');

function isInSubnet(peer: string, { cidr, family }: LocalAddress): boolean {
  const [network = '', prefix = ''] = (cidr ?? '').split('/');
  const list = new BlockList();
  if (cidr !== null) list.addSubnet(network, Number(prefix), family === 'IPv6' ? 'ipv6' : 'ipv4');
  return list.check(peer, family === 'IPv6' ? 'ipv6' : 'ipv4');
}

export function localHostToward(peer: string, addresses: readonly LocalAddress[]): string {
  const family = isIPv6(peer) ? 'IPv6' : 'IPv4';
  const candidates = addresses.filter((each) => each.family === family);
  const found = candidates.find((each) => isInSubnet(peer, each)) ?? candidates.find(({ internal }) => !internal);
  return found?.address ?? (family === 'IPv6' ? '::1' : '127.0.0.1');
}

/** Returns a function that maps a peer to the local address. A specific listening address is always used as is. */
export function createLocalHosts(listening: string): (peer: string) => string {
  if (listening !== '0.0.0.0' && listening !== '::') return () => listening;
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  return (peer) => localHostToward(peer, addresses);
}
