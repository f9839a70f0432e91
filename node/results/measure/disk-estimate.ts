// Estimates the disk space that the statistics and logs of a run need, so that machines can be sized before they exist.
// The sizes were measured with a mixed SIP, WebRTC and HTTP scenario. They grow with the number of distinct series,
// which is unknown before the run, so the estimate includes a margin.

import type { Manifest } from '../../core/messages.ts';

export interface DiskPlan {
  /** Number of load nodes. */
  readonly nodes: number;
  readonly durationMs: number;
  /** Number of groups in the scenario. */
  readonly groups: number;
  /** A node then keeps a second copy of its windows until they are uploaded. */
  readonly hasArtifactStore: boolean;
}

/** Without the operating system, the program, and packet captures. */
export interface DiskEstimate {
  readonly loadNodeBytes: number;
  /** Add `loadNodeBytes` for a voter that also carries load. */
  readonly voterBytes: number;
}

/** Larger swarms merge their windows. */
const UNMERGED_NODES_MAX = 50;
const RAW_BYTES_PER_GROUP = 4000;
/** Includes the proof of the author, which only the log of batches holds. */
const REMAINDER_BYTES = 400;
const REMAINDER_BYTES_PER_GROUP = 200;
const CARRIER_BYTES_PER_GROUP = 20_000;
/** Maximum number of carriers per second. Each aggregator creates up to two for each location whose nodes it serves. */
const CARRIERS_MAX = 24;
const NODES_PER_CARRIER = 10;
/** The log of batches, and windows.bin. */
const VOTER_COPIES = 2;
/** Entries of the swarm's log, in the store and in entries.jsonl. */
const LOG_BYTES_PER_NODE = 20_000;
/** The scenario's files, text logs, the report and its checkpoints. */
const FIXED_BYTES = { loadNode: 200e6, voter: 1e9 } as const;
const MARGIN = 1.5;
/** Even if one node uses this up at each of five voters, it fits in the fixed part of a voter's disk. */
const BUDGET_FIXED_BYTES = 64e6;
/** The 2,000 series of a worker with a few samples in every second, and eight times the usual size for each group. */
const BUDGET_BYTES_PER_S = { node: 256_000, group: 8 * RAW_BYTES_PER_GROUP } as const;

/**
 * Returns the number of bytes that one voter accepts from one node during the whole run (P7). It depends only on the
 * manifest, so all voters agree.
 */
export function windowBudgetBytes(manifest: Pick<Manifest, 'wallMsMax' | 'stripes'> | null): number {
  const bytesPerS = BUDGET_BYTES_PER_S.node + BUDGET_BYTES_PER_S.group * (manifest?.stripes?.length ?? 1);
  return BUDGET_FIXED_BYTES + (bytesPerS * (manifest?.wallMsMax ?? 0)) / 1000;
}

export function estimateDiskBytes({ nodes, durationMs, groups, hasArtifactStore }: DiskPlan): DiskEstimate {
  const seconds = durationMs / 1000;
  const rawBytes = groups * RAW_BYTES_PER_GROUP;
  const carriers = Math.min(CARRIERS_MAX, nodes / NODES_PER_CARRIER);
  const mergedBytes = nodes * (REMAINDER_BYTES + groups * REMAINDER_BYTES_PER_GROUP) + carriers * groups * CARRIER_BYTES_PER_GROUP;
  const voterBytesPerS = nodes <= UNMERGED_NODES_MAX ? nodes * rawBytes : mergedBytes;
  const logBytes = nodes * LOG_BYTES_PER_NODE;
  return {
    loadNodeBytes: Math.ceil(FIXED_BYTES.loadNode + logBytes + MARGIN * seconds * rawBytes * (hasArtifactStore ? 2 : 1)),
    voterBytes: Math.ceil(FIXED_BYTES.voter + logBytes + MARGIN * seconds * voterBytesPerS * VOTER_COPIES),
  };
}
