// Checks the part of P4 that concerns restarts. A shard never resumes beyond the work that was done, and a checkpoint is final
// only if no work followed it, because the worker reports possible repetitions only otherwise. If nodes do nothing worse
// than leave, no work is repeated at all.

import { claimKey } from '../../../node/core/facts.ts';
import type { Claim } from '../../../node/core/messages.ts';
import { isGracefulLeave } from '../faults.ts';
import { positionOf } from '../progress.ts';
import type { ShardRun, SimNode, SimWorld } from '../world.ts';
import { failGuarantee } from './checker.ts';

const endPositionOf = ({ checkpoint, beginMs, endMs }: ShardRun): number => positionOf(checkpoint) + (endMs - beginMs);

/** Nothing can reveal load that ran under a void decision on a node whose claim has not arrived. */
function isKnowable(world: SimWorld, { state }: SimNode, { claim, nodeIndex }: ShardRun): boolean {
  const key = claimKey(claim.shard, claim.epoch);
  const { id } = world.nodes[nodeIndex]!;
  return state?.assignmentState?.holders.get(key) === id || state?.facts.claims.get(key)?.has(id) === true;
}

/** Call when a run has begun. */
export function checkProgress(world: SimWorld, node: SimNode, { shard }: Claim): void {
  const runs = world.runs[shard]!;
  const { checkpoint } = runs.at(-1)!;
  const earlier = runs.slice(0, -1);
  const position = positionOf(checkpoint);
  const skipped = position - Math.max(0, ...earlier.map(endPositionOf));
  if (skipped > 0) failGuarantee('P4', `${node.id} skips ${Math.ceil(skipped)} ms of the work of shard ${shard}`);
  const previous = earlier.findLast((run) => isKnowable(world, node, run));
  if (previous === undefined) return;
  const repeated = endPositionOf(previous) - position;
  if (repeated <= 0) return;
  const repetition = `${node.id} repeats ${Math.ceil(repeated)} ms of the work of shard ${shard}`;
  if (checkpoint.isFinal) failGuarantee('P4', `${repetition} without reporting it`);
  // The crashes of a large swarm are not part of its spec.
  const isUndisturbed = world.counts.lapses === 0 && world.counts.crashes === 0;
  if (world.spec.faults.every(isGracefulLeave) && isUndisturbed) failGuarantee('P4', `${repetition} after a graceful handover`);
}
