// Holds the events of the mesh until the node exists. The mesh starts first, because the node's hello carries the
// addresses that it finds, and a seed sends the first part of its log as soon as it is connected.

import type { MeshHandlers } from '../../core/ports.ts';

/** Further messages are dropped, and anti-entropy repairs the loss. */
const EARLY_MESSAGES_MAX = 8;

export function bufferedHandlers(): MeshHandlers & { bind(handlers: MeshHandlers): void } {
  let target: MeshHandlers | null = null;
  let latestAddresses: readonly string[] | null = null;
  const isRelayedByPeer = new Map<string, boolean>();
  const earlyMessages: { readonly from: string; readonly bytes: Uint8Array }[] = [];
  return {
    bind(handlers) {
      target = handlers;
      for (const [peer, isRelayed] of isRelayedByPeer) handlers.peerUp(peer, isRelayed);
      for (const { from, bytes } of earlyMessages.splice(0)) handlers.message(from, bytes);
      if (latestAddresses !== null) handlers.addressesChanged?.(latestAddresses);
    },
    gossip: (from, topic, bytes) => target?.gossip(from, topic, bytes),
    message(from, bytes) {
      if (target === null && earlyMessages.length < EARLY_MESSAGES_MAX) earlyMessages.push({ from, bytes });
      return target?.message(from, bytes);
    },
    delivery: (from, bytes) => target?.delivery?.(from, bytes),
    request: (from, protocol, bytes) => target?.request(from, protocol, bytes) ?? Promise.reject(new Error('not ready')),
    peerUp: (peer, isRelayed) => (target === null ? isRelayedByPeer.set(peer, isRelayed) : target.peerUp(peer, isRelayed)),
    peerDown: (peer) => (target === null ? isRelayedByPeer.delete(peer) : target.peerDown(peer)),
    peerUnreachable: (peer) => target?.peerUnreachable?.(peer),
    addressesChanged(addresses) {
      latestAddresses = addresses;
      target?.addressesChanged?.(addresses);
    },
  };
}
