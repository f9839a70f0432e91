// Inspects libp2p multiaddresses as text, for code that must not depend on libp2p.

/** Returns whether the address goes through a circuit relay, as that of a node behind NAT does. */
export const isRelayedAddress = (address: string): boolean => address.includes('/p2p-circuit');

export const isLoopbackAddress = (address: string): boolean => /^\/ip4\/127\.|^\/ip6\/::1\//.test(address);

/** Returns HOST:PORT for messages. For a relayed address, these are the relay's. Other forms are returned unchanged. */
export function hostPortOf(address: string): string {
  const [, protocol, host, port] = /^\/(ip[46]|dns[46]?)\/([^/]+)\/tcp\/(\d+)/.exec(address) ?? [];
  if (host === undefined) return address;
  return protocol === 'ip6' ? `[${host}]:${port}` : `${host}:${port}`;
}
