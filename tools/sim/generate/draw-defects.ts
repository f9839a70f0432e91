// Gives some load nodes a defect that keeps them from a part of the run. In a seed whose outcome is known, the other
// nodes can do all the work, so the checkers still expect the exact load.

import { canRun } from '../../../node/core/assign.ts';
import { HOOK_WORK } from '../../../node/core/trouble/work.ts';
import { createSimRandom, RANDOM_STREAM } from '../random.ts';
import type { NodeDefect, SimSpec } from '../spec.ts';

export function withDefects(spec: SimSpec): SimSpec {
  const random = createSimRandom(spec.seed, RANDOM_STREAM.defects);
  if (!random.bernoulli(0.15) || spec.mustComplete === true) return spec;
  const parts = [HOOK_WORK, ...new Set(spec.plan.shards.map(({ groupIndex }) => groupIndex))];
  const nodes = spec.nodes.map((node) => {
    if (node.role !== 'load' || !random.bernoulli(0.35)) return node;
    const work = random.bernoulli(0.4) ? 'all' : parts.filter(() => random.bernoulli(0.5));
    // A coordinator without the plan ends the run.
    const lacksPlan = work === 'all' && !(spec.isHarmless && node.voter) && random.bernoulli(0.5);
    const defect: NodeDefect = {
      work,
      lacksPlan,
      checkMs: random.skewedLow(0, 3000),
      when: random.pick(['always', 'until-restart', 'after-restart']),
    };
    return { ...node, defect };
  });
  const firstNodes = nodes
    .filter(({ role }) => role === 'load')
    .sort((a, b) => a.bornMs - b.bornMs)
    .slice(0, spec.minNodes ?? spec.expectNodes);
  const isCovered = spec.plan.shards.every((shard) =>
    firstNodes.some(({ defect, capabilities }) => defect === undefined && canRun(shard, capabilities)),
  );
  return spec.isHarmless && !isCovered ? spec : { ...spec, nodes };
}
