// The state of the reachability measurement: what each node knows about its own connections, and the coordinator's
// survey of the other nodes.

import type { NodeId } from '../messages.ts';

/** probe.ts: the attempt to connect directly to one peer. */
export interface Probe {
  /** Since when this node has tried without success. Infinity while it is connected or has not dialed. */
  sinceMs: number;
  dialedMs: number;
  /** The direct addresses of the last dial, joined into one string. */
  dialedAddresses: string | null;
  hasFailed: boolean;
}

export interface ReachabilityState {
  /** This node's current addresses. */
  addresses: readonly string[];
  /** When they are next compared with those in the log, and when this node last appended a change. */
  announceAtMs: number;
  announcedMs: number;
  announcements: number;
  /** The peers with a connection that no third node relays. */
  readonly direct: Set<NodeId>;
  probes: Map<NodeId, Probe>;
  /** When the probes are next examined. */
  checkAtMs: number;
  /** The result that the coordinator has. Null after each request, which must be answered. */
  sentResult: string | null;
}

export const createReachabilityState = (addresses: readonly string[]): ReachabilityState => ({
  addresses,
  announceAtMs: Number.POSITIVE_INFINITY,
  announcedMs: Number.NEGATIVE_INFINITY,
  announcements: 0,
  direct: new Set(),
  probes: new Map(),
  checkAtMs: Number.POSITIVE_INFINITY,
  sentResult: null,
});
