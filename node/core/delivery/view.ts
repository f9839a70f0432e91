// Derives the delivery view from the core's state: the coordinator, the replicas, and this node's aggregators. In a
// large swarm the coordinator does not aggregate, so that its event loop is free to maintain the lease.

import { hashString } from '../../base/rng.ts';
import { isLargeSwarm } from '../config.ts';
import { hasLeft } from '../leader.ts';
import type { NodeId } from '../messages.ts';
import type { NodeState } from '../state.ts';
import type { DeliveryView } from './messages.ts';

/** A region's voters take up to this multiple of an even split before its nodes use other regions. */
const LOCAL_LOAD_FACTOR_MAX = 1.25;

/** Prefers the voters in this node's region, as long as the load stays roughly even. */
function orderAggregators({ chain, config, facts }: NodeState, voters: readonly NodeId[]): NodeId[] {
  const { region } = config.capabilities.labels;
  const isLocal = (voter: NodeId): boolean => facts.hellos.get(voter)?.body.capabilities.labels.region === region;
  let regionNodeCount = 0;
  for (const { capabilities } of chain.roster.values()) if (capabilities.labels.region === region) regionNodeCount += 1;
  const localSlots = (LOCAL_LOAD_FACTOR_MAX * chain.roster.size * voters.filter(isLocal).length) / voters.length;
  const staysLocal = (hashString(config.self) / 2 ** 32) * regionNodeCount <= localSlots;
  const rank = (voter: NodeId): number => (isLocal(voter) === staysLocal ? 0 : 2 ** 32) + hashString(`${config.self} ${voter}`);
  return voters.toSorted((a, b) => rank(a) - rank(b));
}

export function deliveryViewOf(state: NodeState, isMerging: boolean): DeliveryView {
  const { chain } = state;
  const coordinator = state.coordinator?.node ?? null;
  const coordinatorList = coordinator === null ? [] : [coordinator];
  const voters = [...chain.voters].filter((voter) => voter !== coordinator && !hasLeft(state, voter));
  const available = voters.filter((voter) => !chain.down.has(voter));
  const witnesses = isMerging ? [] : [...chain.roster.values()].filter(({ node, role }) => role === 'witness' && !hasLeft(state, node));
  // Until the load starts, a lone seed and the load nodes that become voters are busy with a handshake from every node.
  const isStarting = chain.phase === 'forming' || chain.phase === 'claiming';
  const isDeferring = isMerging && isStarting && !available.some((voter) => state.facts.hellos.get(voter)?.body.role === 'witness');
  return {
    isDeferring,
    coordinator,
    aggregators: isMerging && available.length > 0 ? orderAggregators(state, available) : coordinatorList,
    replicas: [...new Set([...coordinatorList, ...voters, ...witnesses.map(({ node }) => node)])],
    sources: [...new Set([...coordinatorList, ...chain.votersEver])],
    isMerging,
  };
}

/** Returns whether `self` keeps a batch log: as a replica, or as a former voter whose batches others may lack. */
export const keepsLog = ({ replicas, sources }: DeliveryView, self: NodeId): boolean => replicas.includes(self) || sources.includes(self);

/** Returns a cheap function to call after each step, which returns the view only if it has changed. */
export function watchDeliveryView(state: NodeState, isMerging = isLargeSwarm(state.config)): () => DeliveryView | null {
  let chain: NodeState['chain'] | null = null;
  let coordinator: NodeState['coordinator'] = null;
  let [leavingCount, byeCount, viewJson] = [0, 0, ''];
  return () => {
    const { facts } = state;
    if (chain === state.chain && coordinator === state.coordinator && leavingCount === facts.leaving.size && byeCount === facts.byes.size)
      return null;
    // After the seal, every node appends `bye` and windows no longer matter.
    if (state.chain.phase === 'sealed' && chain !== null) return null;
    [chain, coordinator, leavingCount, byeCount] = [state.chain, state.coordinator, facts.leaving.size, facts.byes.size];
    const view = deliveryViewOf(state, isMerging);
    const previousJson = viewJson;
    viewJson = JSON.stringify(view);
    return viewJson === previousJson ? null : view;
  };
}
