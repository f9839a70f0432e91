// Checks that a node never takes on work that its defect keeps it from (P4), and that the report names it.

import type { StartEffect } from '../../../node/core/events.ts';
import { troublesOf } from '../../../node/core/trouble/trouble-facts.ts';
import { HOOK_WORK, includesWork } from '../../../node/core/trouble/work.ts';
import { defectOf } from '../spec.ts';
import type { SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

export function checkDefects(world: SimWorld): Checker {
  const { spec } = world;
  if (spec.nodes.every(({ defect }) => defect === undefined)) return {};
  const workOf = (start: StartEffect): number[] => {
    if (start.what === 'run-hook') return [HOOK_WORK];
    const claims = start.what === 'prepare' ? start.claims : 'claim' in start ? [start.claim] : [];
    return claims.map(({ shard }) => spec.plan.shards[shard]!.groupIndex);
  };
  return {
    afterStep(node, _event, effects) {
      const work = defectOf(spec, node)?.work ?? [];
      const wrong = effects.start.find((start) => workOf(start).some((part) => includesWork(work, part)));
      if (wrong !== undefined) failGuarantee('P4', `${node.id} starts ${wrong.what} for work that it cannot do`);
    },
    judges({ id, state }) {
      if (!spec.isHarmless) return;
      for (const member of state!.chain.originals) {
        const node = world.nodeById.get(member);
        if (node !== undefined && defectOf(spec, node) !== undefined && troublesOf(state!.facts, member).length === 0)
          failGuarantee('P4', `${id} writes a report that does not name the defect of ${member}`);
      }
    },
  };
}
