// Applies the run's node loss policy. A load node is lost if it was declared down without releasing its shards, or if it
// crashed during the load, however quickly it came back.

import type { NodeLossPolicy } from '../../plan/plan-types.ts';
import { nodeList } from '../../stats/trouble-sentences.ts';
import { claimKey } from '../facts.ts';
import { type NodeId, RELEASED_SHARDS } from '../messages.ts';
import type { NodeState } from '../state.ts';
import { nodeName } from '../view.ts';

/** Returns the claims that crashes after the start decision interrupted, by node. */
function interruptedClaims({ facts, chain }: NodeState): Map<NodeId, ReadonlySet<string>> {
  const claimsByNode = new Map<NodeId, ReadonlySet<string>>();
  const start = chain.decisions.find((entry) => entry.kind === 'phase' && entry.body.phase === 'running');
  if (start === undefined) return claimsByNode;
  for (const [node, { crashes }] of facts.troubles) {
    const hadLoad = crashes !== null && crashes.lamport > start.lamport && crashes.claims.size > 0;
    if (hadLoad && chain.roster.get(node)?.role === 'load') claimsByNode.set(node, crashes.claims);
  }
  return claimsByNode;
}

function lostPercent({ plan, assignment }: NodeState, interrupted: ReadonlyMap<NodeId, ReadonlySet<string>>): number {
  if (plan === null || assignment === null) return 0;
  let lostCount = 0;
  let totalCount = 0;
  for (const { id, kind, count } of plan.shards) {
    if (kind !== 'endpoints') continue;
    totalCount += count;
    const owner = assignment.owners[id] ?? null;
    if (owner === null || interrupted.get(owner)?.has(claimKey(id, assignment.epochs[id] ?? 0))) lostCount += count;
  }
  return totalCount === 0 ? 0 : (lostCount / totalCount) * 100;
}

/** Returns why the losses so far end the run, or null if it continues. */
export function nodeLossProblem(state: NodeState, policy: NodeLossPolicy): string | null {
  const { roster, down, silentMs } = state.chain;
  const departed = [...down].filter((node) => roster.get(node)?.role === 'load');
  if (departed.length > 0 && roster.values().every(({ node, role }) => role !== 'load' || down.has(node)))
    return 'every load node was lost';
  if (policy.kind === 'reassign') return null;
  // A node that released its shards before leaving is not a loss, even after a new hello has voided its release.
  const silent = departed.filter((node) => silentMs.get(node) !== RELEASED_SHARDS && roster.get(node)?.exclusion?.work !== 'all');
  const interrupted = interruptedClaims(state);
  const lostCount = new Set([...silent, ...interrupted.keys()]).size;
  if (lostCount === 0) return null;
  const crashedNames = [...interrupted.keys()].map((node) => nodeName(state, node));
  const crashSuffix = crashedNames.length === 0 ? '' : ` (${nodeList(crashedNames)} crashed)`;
  if (policy.kind === 'fail') return `${lostCount} node(s) lost${crashSuffix}, and onNodeLoss is fail`;
  const percent = lostPercent(state, interrupted);
  return percent > policy.percent ? `${percent.toFixed(1)} % of the load is lost${crashSuffix}, ${policy.percent} % is tolerated` : null;
}
