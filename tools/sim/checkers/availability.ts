// Checks availability (P4). Harmless faults, such as a coordinator that stalls within its timeout or a disconnected
// observer, must stop no shard, and the observer must receive the verdict. A swarm that loses its nodes one at a time
// must replace its voters and complete the run.

import type { EndReason } from '../../../node/core/messages.ts';
import { observerOf } from '../spec.ts';
import type { SimNode, SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

/** Time for an observer to reconnect and catch up. */
const RETURN_MS = 15_000;

export function checkAvailability({ spec, runs, nodes }: SimWorld): Checker {
  let endReason: EndReason | null = null;
  const faults = (): string => spec.faults.map(({ kind }) => kind).join(', ') || 'nothing';
  /** The nodes that decided a start, in order. */
  const starters: SimNode[] = [];
  /**
   * A coordinator that was isolated just as it decided the start has started alone, and restarts with the others. It can
   * stop before its successor has decided the new start, so this is evaluated at the end.
   */
  let stopOnFirstStarter: string | null = null;
  return {
    afterStep(node, _event, effects) {
      for (const entry of effects.persist) if (entry.kind === 'phase' && entry.body.phase === 'running') starters.push(node);
    },
    runEnds(node, { shard }) {
      if (!spec.isHarmless || runs[shard]!.at(-1)!.isFinished) return;
      const problem = `shard ${shard} stopped early on ${node.id}, and all that happened was ${faults()}`;
      if (starters[0] !== node) failGuarantee('P4', problem);
      stopOnFirstStarter ??= problem;
    },
    judges(_node, { reason }) {
      endReason = reason;
    },
    atEnd() {
      if (stopOnFirstStarter !== null && starters.length === 1) failGuarantee('P4', stopOnFirstStarter);
      const observer = nodes[observerOf(spec)?.index ?? -1];
      const sealedMs = Math.min(...nodes.map(({ ghost }) => ghost.sealedMs).filter((atMs) => atMs >= 0));
      const isBackInTime = spec.healMs + RETURN_MS < sealedMs + spec.timing.observerWaitMs;
      if (spec.isHarmless && observer !== undefined && isBackInTime && observer.exit !== 'pass')
        failGuarantee('P4', `the observer left with ${observer.exit}, although it was back in time for the verdict`);
      if (spec.mustComplete === true && endReason !== 'completed')
        failGuarantee('P4', `the run ended with ${endReason ?? 'no verdict'}, although every lost node had been replaced`);
    },
  };
}
