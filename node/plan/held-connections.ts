// What a plan's endpoints need of a machine besides cores, where each holds a connection all the time: open files, of
// which a process has only so many, and ports, of which an address has only so many towards one target. Nodes start their
// workers by it, and `plan` says it before the run. The limits themselves come from outside.

import type { Shard } from './plan-types.ts';
import type { HeldConnections, ValidScenario } from './scenario-types.ts';

/** Of endpoints whose connections do not all go to their first target. */
export interface HeldAtPlaces extends HeldConnections {
  readonly places?: readonly (HeldConnections & { readonly url: string })[];
}

/** Of a node: a process each, with a hundred megabytes of its own. */
export const WORKERS_MAX = 256;

/** Of a worker's open files, for its programs, logs and the calls around connections. */
const FILES_KEPT = 400;

/** What one worker can hold; under a very low limit a quarter of it, or every few endpoints would get a process. */
export const connectionsPerWorker = (openFilesMax: number): number => Math.max(Math.ceil(openFilesMax / 4), openFilesMax - FILES_KEPT);

/** Held at the peak by a shard's endpoints. */
export const connectionsOf = (scenario: ValidScenario, { groupIndex, activeMax }: Shard): number =>
  (scenario.groups[groupIndex]?.connections?.each ?? 0) * activeMax;

/** How many workers it takes to hold these shards, each as a whole; 0 when nothing is held, Infinity when none can. */
export function workersToHold(connections: readonly number[], perWorker: number): number {
  const total = connections.reduce((sum, each) => sum + each, 0);
  const largest = connections.reduce((most, each) => Math.max(most, each), 0);
  if (total <= perWorker) return Math.sign(total);
  if (largest > perWorker) return Number.POSITIVE_INFINITY;
  // What is left over in each is less than a shard.
  return Math.ceil(total / Math.max(largest, perWorker - largest + 1));
}
