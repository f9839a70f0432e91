// A small fault-free cluster, drawn from a fixed seed, to which a test adds the faults that it needs. All its endpoint
// shards run from T0 (about 6 s) for half a minute, so that every fault hits running load.

import type { Shard } from '../../node/plan/plan-types.ts';
import { drawPlainSpec } from '../../tools/sim/generate/draw-spec.ts';
import type { FaultKind, FaultSpec, SimFaultTarget, SimSpec } from '../../tools/sim/spec.ts';

const DURATION_MS = 30_000;

function firstFaultFreeSeed(): number {
  for (let seed = 1; ; seed++) {
    const { isFaultFree, nodes, expectWitnesses, plan } = drawPlainSpec(seed);
    if (isFaultFree && nodes.length >= 6 && nodes.length <= 9 && expectWitnesses === 0 && plan.shards.length < 60) return seed;
  }
}

export function faultFreeSpec(changes: Partial<SimSpec> = {}): SimSpec {
  const spec = drawPlainSpec(firstFaultFreeSeed());
  const isChanged = (changes.faults?.length ?? 0) > 0;
  const shards = spec.plan.shards.map((shard): Shard => ({ ...shard, startMs: 0, stopMs: DURATION_MS }));
  const plan = { ...spec.plan, shards, durationMs: DURATION_MS };
  return {
    ...spec,
    plan,
    isFaultFree: !isChanged,
    isHarmless: !isChanged,
    manifest: { ...spec.manifest, onNodeLoss: { kind: 'reassign' }, onCoordinatorLoss: 'reelect' },
    ...changes,
  };
}

export const fault = (kind: FaultKind, atMs: number, target: SimFaultTarget, durationMs = 0, amount = 0): FaultSpec => ({
  kind,
  atMs,
  target,
  durationMs,
  amount,
});
