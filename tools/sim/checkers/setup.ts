// Checks the setup and teardown. The setup runs once, and no meeting or load starts on a node whose workers lack its
// result (P4). The teardown follows all load, is repeated only after a loss, and is not skipped while it can run (P5).

import type { Hook } from '../../../node/plan/plan-types.ts';
import type { SimNode, SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

export function checkSetup(world: SimWorld): Checker {
  const { plan, isHarmless } = world.spec;
  if (plan.setup === undefined) return {};
  const runners: Record<Hook, SimNode[]> = { setup: [], teardown: [] };
  const results = new Set<string>();
  const shared = new Map<SimNode, string>();
  const usedResults = new Set<string>();
  /** The first roster of a deposed coordinator is void, and so is the choice of the node for the setup. */
  let firstRosters = 0;
  let isTornDown = false;
  let runningShards = 0;

  const onHook = (node: SimNode, hook: Hook): void => {
    const earlier = runners[hook];
    if (hook === 'setup' && (earlier.includes(node) || earlier.length >= firstRosters)) failGuarantee('P4', `${node.id} repeats the setup`);
    const previous = earlier.at(-1);
    if (hook === 'teardown' && previous !== undefined && world.counts.downs === 0 && previous.incarnation === 1)
      failGuarantee('P5', `${node.id} repeats the teardown without a loss`);
    if (hook === 'teardown' && isHarmless && runningShards > 0)
      failGuarantee('P5', `${node.id} starts the teardown before the load has ended`);
    earlier.push(node);
  };
  const onUse = (node: SimNode, what: string): void => {
    const result = shared.get(node);
    if (result === undefined || !results.has(result)) failGuarantee('P4', `${node.id} starts ${what} without the result of the setup`);
    usedResults.add(result);
    if (usedResults.size > firstRosters) failGuarantee('P4', `${node.id} starts ${what} with another result of the setup`);
  };

  return {
    restarted: (node) => void shared.delete(node),
    runBegins() {
      runningShards += 1;
    },
    runEnds() {
      runningShards -= 1;
    },
    afterStep(node, event, effects) {
      if (event.type === 'hook-finished' && event.hook === 'teardown') isTornDown = true;
      else if (event.type === 'hook-finished' && event.problem === null) results.add(event.data);
      for (const entry of effects.persist) if (entry.kind === 'roster' && entry.body.manifest !== null) firstRosters += 1;
      for (const start of effects.start) {
        if (start.what === 'run-hook') onHook(node, start.hook);
        else if (start.what === 'share-setup') shared.set(node, start.data);
        else if (start.what === 'load' || start.what === 'provision') onUse(node, start.what);
      }
    },
    judges(node) {
      const mustTearDown = plan.setup?.teardownMsMax !== 0 && (isHarmless || world.spec.mustComplete === true);
      if (mustTearDown && !isTornDown) failGuarantee('P5', `${node.id} ends the run before its teardown`);
    },
  };
}
