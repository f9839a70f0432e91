// Inspects libp2p multiaddresses as text, for code that must not depend on libp2p.

/** Returns whether the address goes through a circuit relay, as that of a node behind NAT does. */
export const isRelayedAddress = (address: string): boolean => address.includes('/p2p-circuit');
