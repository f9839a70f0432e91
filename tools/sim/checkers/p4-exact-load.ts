// Checks P4 (exact load): a run does not start before every shard has an owner, and without faults each shard runs
// exactly once, in full and on time. report.ts checks that the report shows any load that did not run, and
// p4-progress.ts that a shard moves with its progress.

import type { SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';
import { checkProgress } from './p4-progress.ts';

/** Offset estimation is off by half the asymmetry of a round trip, and clocks drift while a shard waits for its start. */
const START_ERROR_MS = 400;
const START_ERROR_RATIO = 0.012;

export function checkExactLoad(world: SimWorld): Checker {
  const { plan } = world.spec;
  let t0TrueMs = -1;
  let endReason: string | null = null;

  const checkStart = (shardId: number): void => {
    const shard = plan.shards[shardId]!;
    const runs = world.runs[shardId]!;
    if (runs.length !== 1) failGuarantee('P4', `shard ${shardId} ran ${runs.length} times in a run without faults`);
    const [run] = runs;
    const lateMs = run!.beginMs - (t0TrueMs + shard.startMs);
    if (Math.abs(lateMs) > START_ERROR_MS + shard.startMs * START_ERROR_RATIO)
      failGuarantee('P4', `shard ${shardId} began ${Math.round(lateMs)} ms after it was due`);
    if (!run!.isFinished) failGuarantee('P4', `shard ${shardId} was stopped before its end in a run without faults`);
  };

  return {
    afterStep(node, _event, effects) {
      for (const entry of effects.persist) {
        if (entry.kind !== 'phase') continue;
        if (entry.body.phase === 'running') {
          t0TrueMs = (entry.body.atSwarmMs - node.clock.offsetMs) / node.clock.rate;
          const owned = world.core.ownersOf(node.state!).size;
          const allowsUnowned = world.spec.manifest.onNodeLoss.kind === 'tolerate' && world.counts.downs > 0;
          if (owned !== plan.shards.length && !allowsUnowned)
            failGuarantee('P4', `${node.id} starts the run with ${owned} of ${plan.shards.length} shards owned`);
        }
      }
    },
    runBegins: (node, claim) => checkProgress(world, node, claim),
    judges(_node, evaluation) {
      endReason = evaluation.reason;
    },
    atEnd() {
      if (!world.spec.isFaultFree) return;
      if (endReason !== 'completed') failGuarantee('P4', `a run without faults ended with ${endReason ?? 'nothing'}`);
      for (const shard of plan.shards) if (shard.kind === 'endpoints') checkStart(shard.id);
    },
  };
}
