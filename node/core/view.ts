// Read-only queries on a node's view of the swarm, for the runtime and the simulator's checkers.

import type { MeetingFacts } from '../plan/plan-types.ts';
import { isActingLeader } from './leader.ts';
import type { NodeId } from './messages.ts';
import { provisionedMeetings } from './provisioning.ts';
import { hasQuorum } from './quorum.ts';
import type { NodeState } from './state.ts';

/** Returns how long the coordinator has been silent. 0 while it is responsive or none is expected. */
export function coordinatorSilentMs(state: NodeState, nowMs: number): number {
  const { chain, election, config } = state;
  if (chain.phase === 'forming' || chain.phase === 'sealed' || isActing(state, nowMs)) return 0;
  // A former coordinator received no heartbeats, but it had a majority until one lease before it lost contact.
  const silentMs = nowMs - Math.max(election.lastHeartbeatMs, state.bootedMs, state.orphanSinceMs - config.timing.leaseMs);
  return silentMs < config.timing.leaseMs ? 0 : silentMs;
}

/** Returns whether this node may act as coordinator at local time `nowMs` (P1). */
export function isActing(state: NodeState, nowMs: number): boolean {
  const savedNowMs = state.nowMs;
  state.nowMs = Math.max(savedNowMs, nowMs);
  const acting = isActingLeader(state);
  state.nowMs = savedNowMs;
  return acting;
}

const ID_TAIL_LENGTH = 6;

/** Returns a display name: the `name` label, a scout's host, or else the end of the ID, where PeerIds differ. */
export function nodeName(state: NodeState, node: NodeId): string {
  const hello = state.facts.hellos.get(node)?.body;
  const { name, host } = hello?.capabilities.labels ?? {};
  return name ?? (hello?.role === 'scout' ? host : undefined) ?? node.slice(-ID_TAIL_LENGTH);
}

/** An observer may disconnect at any time, as when the operator's computer sleeps, so its absence is not a loss. */
export const isObserverNode = ({ config, chain }: NodeState, node: NodeId): boolean =>
  node === config.founder && chain.roster.get(node)?.voter === false;

/** Returns whether the live voters have a majority without these nodes. */
export function areDispensable({ chain }: NodeState, nodes: readonly NodeId[]): boolean {
  return hasQuorum(chain.committee, (voter) => !nodes.includes(voter) && !chain.down.has(voter));
}

/** Returns whether the roster has enough eligible voters for a committee that survives the loss of one. */
export const canElectSuccessor = ({ chain }: NodeState): boolean => [...chain.roster.values()].filter(({ voter }) => voter).length >= 3;

/** Faults end this long after the last acknowledged status report, regardless of the length of the owner lease. */
const FAULT_LEASE_MS = 5500;

/** On the coordinator: returns whether a node has been silent long enough to reject a fault. */
export const hasLostFaultLease = ({ config, leader, nowMs }: NodeState, node: NodeId): boolean =>
  leader !== null && node !== config.self && nowMs - (leader.grantedMs.get(node) ?? leader.sinceMs) > FAULT_LEASE_MS;

/** Returns until when this node may keep a fault applied. A fault that isolates the node must heal quickly. */
export const faultLeaseUntilMs = ({ owner, config }: NodeState): number =>
  owner.grantUntilMs - Math.max(0, config.timing.ownerLeaseMs - FAULT_LEASE_MS);

/** Returns every node that has appended a hello, sorted by ID. */
export function nodesOf(state: NodeState) {
  const shards = new Map<NodeId, number>();
  for (const owner of state.assignment?.owners ?? []) if (owner !== null) shards.set(owner, (shards.get(owner) ?? 0) + 1);
  return [...state.facts.hellos.values()]
    .map(({ author: node, body: { role, capabilities } }) => ({
      node,
      role,
      voter: state.chain.voters.has(node),
      inRoster: state.chain.roster.has(node),
      down: state.chain.down.has(node),
      left: state.facts.byes.has(node),
      shards: shards.get(node) ?? 0,
      capabilities,
    }))
    .sort((a, b) => (a.node < b.node ? -1 : 1));
}

export type NodeView = ReturnType<typeof nodesOf>[number];

export const meetingFactsOf = (state: NodeState): MeetingFacts[] =>
  [...provisionedMeetings(state).facts.values()].map(({ facts }) => facts);
