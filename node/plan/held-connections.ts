// Computes what endpoints with persistent connections need besides CPU: file descriptors, which are limited per
// process, and ports, which are limited per source address and target. Nodes use it to size their worker pools, and
// `plan` reports it before the run. The caller supplies the limits.

import { sum } from '../stats/numbers.ts';
import type { Shard } from './plan-types.ts';
import type { HeldConnections, ValidScenario } from './scenario-types.ts';

/** Adds a breakdown by URL, for endpoints whose connections do not all go to their first target. */
export interface HeldConnectionsByUrl extends HeldConnections {
  readonly places?: readonly (HeldConnections & { readonly url: string })[];
}

/** Maximum workers per node. Each is a process that uses about 100 MB. */
export const WORKERS_MAX = 256;

/** File descriptors that a worker reserves for programs, logs and auxiliary HTTP calls. */
const RESERVED_FILES = 400;

/**
 * Returns how many connections one worker can hold. At least a quarter of the limit, or a very low limit would need a
 * process for every few endpoints.
 */
export const connectionsPerWorker = (openFilesMax: number): number => Math.max(Math.ceil(openFilesMax / 4), openFilesMax - RESERVED_FILES);

/** Returns the peak number of connections of a shard's endpoints. */
export const connectionsOf = (scenario: ValidScenario, { groupIndex, activeMax }: Shard): number =>
  (scenario.groups[groupIndex]?.connections?.each ?? 0) * activeMax;

/**
 * Returns how many workers are needed to hold these shards without splitting any. Returns 0 if they hold no
 * connections, and Infinity if one shard exceeds a worker.
 */
export function workersToHold(connections: readonly number[], perWorker: number): number {
  const total = sum(connections);
  const largest = connections.reduce((max, count) => Math.max(max, count), 0);
  if (total <= perWorker) return Math.sign(total);
  if (largest > perWorker) return Number.POSITIVE_INFINITY;
  // Each worker's unused capacity is less than one shard.
  return Math.ceil(total / Math.max(largest, perWorker - largest + 1));
}
