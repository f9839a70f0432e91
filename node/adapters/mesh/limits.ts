// Default limits of the mesh, with their reasons.

import type { MeshLimits } from './types.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

export const DEFAULT_MESH_LIMITS: MeshLimits = {
  // Fits the largest entry (a roster of thousands of nodes, ENTRY_BYTES_MAX) with its envelope. Bulk data uses direct
  // streams.
  gossipBytesMax: 1 * MIB + 64 * KIB,
  // Fits 400 entries (the core's entriesPerMessageMax) or 30 windows.
  messageBytesMax: 4 * MIB,
  requestBytesMax: 1 * MIB,
  // Fits the scenario bundle with its data files.
  responseBytesMax: 64 * MIB,
  requestsPerPeerMax: 16,
  // About one minute of status reports and anti-entropy for an unreachable peer.
  queueMessagesMax: 512,
  queueBytesMax: 16 * MIB,
  connectionsMax: 4096,
  addressBookPeersMax: 8192,
  // When one machine starts hundreds of nodes concurrently, a handshake can wait seconds for the CPU.
  dialMsMax: 12_000,
  // Longer than the round-trip time between any two regions.
  responseMsMax: 1_000,
  requestMsMax: 30_000,
  sweepMs: 5_000,
  silenceMsMax: 45_000,
};
