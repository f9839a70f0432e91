// What the checkers read from a node's state. The two digests check P2: nodes with equal sets of entries must have equal views.

import type { NodeId } from '../../node/core/messages.ts';
import { provisionedMeetings, setupProgress } from '../../node/core/provisioning.ts';
import { redundancyWarning } from '../../node/core/reachability/warning.ts';
import type { NodeState } from '../../node/core/state.ts';
import { troublesOf } from '../../node/core/trouble/trouble-facts.ts';
import type { ShardId } from '../../node/plan/plan-types.ts';

/** Returns the owners by shard under the effective chain. Empty until the plan is loaded and the roster is sealed. */
export function ownersOf(state: NodeState): Map<ShardId, { owner: NodeId; epoch: number }> {
  const owners = new Map<ShardId, { owner: NodeId; epoch: number }>();
  state.assignment?.owners.forEach((owner, shard) => {
    if (owner !== null) owners.set(shard, { owner, epoch: state.assignment?.epochs[shard] ?? 0 });
  });
  return owners;
}

/** Returns a canonical serialization of all state derived from the log. */
export function viewDigest(state: NodeState): string {
  const { chain, coordinator, facts } = state;
  const meetings = provisionedMeetings(state);
  const setup = setupProgress(state);
  return JSON.stringify([
    coordinator,
    state.chainComplete ? chain.decisions.map((entry) => entry.hash) : null,
    state.chainComplete
      ? [chain.phase, chain.t0SwarmMs, chain.endReason, chain.exit, [...chain.down].sort(), [...chain.roster.keys()].sort()]
      : null,
    [...facts.claims].map(([key, authors]) => `${key}:${[...authors].sort().join('+')}`).sort(),
    [...facts.accepted].map(([node, { term, length }]) => `${node}:${term}.${length}`).sort(),
    [...facts.returned].map(([node, term]) => `${node}:${term}`).sort(),
    [...facts.changedAddresses].sort(),
    redundancyWarning(state),
    [...facts.releases].sort(),
    [...facts.yields].sort(),
    [...meetings.facts].map(([meeting, { author, lamport }]) => `${meeting}:${author}:${lamport}`).sort(),
    [...meetings.torndown].sort(),
    state.chainComplete ? [setup.isStarted, setup.result, setup.teardown] : null,
    [...facts.done].map(([node, done]) => `${node}:${done.windowLast}`).sort(),
    [...facts.leaving].sort(),
    [...facts.byes].sort(),
    [...facts.troubles.keys()].sort().map((node) => [node, troublesOf(facts, node)]),
    facts.commands.map(({ entry }) => entry.hash),
    facts.ignored,
  ]);
}

/** Returns a digest that is equal for equal sets of entries. */
export const entrySetDigest = (state: NodeState): string => `${state.log.size}:${state.log.digest >>> 0}`;
