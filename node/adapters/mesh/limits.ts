// Default limits of the mesh, with their reasons.

const KIB = 1024;
const MIB = 1024 * KIB;

export const DEFAULT_MESH_LIMITS = {
  /**
   * Fits the largest entry (a roster of thousands of nodes, ENTRY_BYTES_MAX) with its envelope. Each message costs every
   * node its size times the mesh degree, so bulk data uses direct streams.
   */
  gossipBytesMax: 1 * MIB + 64 * KIB,
  /** The most that a peer can make this node buffer per stream. Fits 400 entries (the core's entriesPerMessageMax) or 30 windows. */
  messageBytesMax: 4 * MIB,
  requestBytesMax: 1 * MIB,
  /** Fits the scenario bundle with its data files. */
  responseBytesMax: 64 * MIB,
  /** Maximum number of concurrent requests per peer. */
  requestsPerPeerMax: 16,
  /** About one minute of status reports and anti-entropy for an unreachable peer. Further messages are dropped and counted. */
  queueMessagesMax: 512,
  queueBytesMax: 16 * MIB,
  /** Every node connects directly to the coordinator to send status reports, so this limits the swarm size. */
  connectionsMax: 4096,
  addressBookPeersMax: 8192,
  /** When one machine starts hundreds of nodes concurrently, a handshake can wait seconds for the CPU. */
  dialMsMax: 12_000,
  /**
   * A peer that sends nothing for this long after a direct message is pinged, and then probed (recovery.ts). It is longer
   * than the round-trip time between any two regions.
   */
  responseMsMax: 1_000,
  requestMsMax: 30_000,
  /** Interval of the housekeeping timer. A frame that makes no progress for two intervals is aborted. */
  sweepMs: 5_000,
  /** A connection that receives nothing for this long, not even pings, is closed so that it can be redialed. */
  silenceMsMax: 45_000,
};
