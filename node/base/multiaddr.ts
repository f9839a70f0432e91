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

/** Splits an address of the form /ip4/HOST/tcp/PORT or /ip6/HOST/tcp/PORT. An empty one gives no host and port 0. */
export function tcpPartsOf(address: string): { readonly host: string; readonly port: number } {
  const [, , host = '', , port = 0] = address.split('/');
  return { host, port: Number(port) };
}
