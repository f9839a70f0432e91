// Distinguishes a stalled coordinator from a lost one. In both cases a successor is elected within seconds, so that
// leases are renewed. The former coordinator must then write a `returned` entry within the coordinator timeout plus
// RETURN_MARGIN_MS; otherwise it is lost, and a run with the policy `terminate` ends. Each term has a separate
// deadline, which later terms do not extend.

import { formatElapsed } from '../stats/units.ts';
import { append } from './append.ts';
import type { Effects } from './events.ts';
import { type EndReason, type NodeId, RELEASED_SHARDS } from './messages.ts';
import { isSoleVoter } from './quorum.ts';
import type { NodeState } from './state.ts';
import { nodeName } from './view.ts';

/** Allowance for a returning coordinator to learn of its successor, and for its entry to propagate. */
export const RETURN_MARGIN_MS = 2000;

const returnWithinMs = ({ timing }: NodeState['config']): number => timing.coordinatorTimeoutMs + RETURN_MARGIN_MS;

const hasReturned = ({ facts }: NodeState, node: NodeId, term: number): boolean => (facts.returned.get(node) ?? 0) >= term;

/** Records when terms were superseded, and appends `returned` if this node led one of them. */
export function supersededTermsTick(state: NodeState, effects: Effects): void {
  const { coordinator, config } = state;
  if (coordinator === null || state.coordinators.size === 1) return;
  for (const { node, term } of state.coordinators.values()) {
    if (term === coordinator.term) continue;
    if (!state.supersededMs.has(term)) state.supersededMs.set(term, state.nowMs);
    if (node === config.self && !hasReturned(state, node, term)) append(state, effects, 'returned', { term });
  }
}

/** A release is void once its author rejoins. In that case, the `down` decision still records how the node left. */
function hasResigned({ chain, facts }: NodeState, node: NodeId, term: number): boolean {
  for (const { kind, body } of chain.decisions) {
    const removed = kind === 'down' && body.term > term ? body.nodes.find((downNode) => downNode.node === node) : undefined;
    if (removed !== undefined) return removed.silentMs === RELEASED_SHARDS;
  }
  return facts.leaving.has(node);
}

/** Returns the terms whose coordinator was replaced while load was running and has not returned. Empty unless that can end the run. */
export function absentTerms(state: NodeState): number[] {
  const { manifest, startTerm, endTerm, term: currentTerm } = state.chain;
  if (manifest?.onCoordinatorLoss !== 'terminate' || startTerm === null || startTerm === currentTerm) return [];
  return [...state.coordinators.values()]
    .filter(
      ({ node, term }) =>
        term >= startTerm && term < (endTerm ?? currentTerm) && !hasReturned(state, node, term) && !hasResigned(state, node, term),
    )
    .map(({ term }) => term);
}

/** Returns the first absent term whose coordinator has been gone for `extraMs` beyond the timeout. */
export function lostTerm(state: NodeState, extraMs = 0): number | null {
  const { config, nowMs, supersededMs } = state;
  const limitMs = returnWithinMs(config) + extraMs;
  return absentTerms(state).find((term) => nowMs - (supersededMs.get(term) ?? nowMs) > limitMs) ?? null;
}

/**
 * Returns whether `node` coordinated a completed run, and may only have stalled. The drain can be shorter than the
 * coordinator timeout, and must not end before such a node has had time to return and deliver its windows.
 */
export function isWithinCoordinatorTimeout({ chain, config, coordinators, nowMs, supersededMs }: NodeState, node: NodeId): boolean {
  if (chain.endReason !== 'completed') return false;
  const limitMs = returnWithinMs(config);
  return supersededMs.entries().some(([term, sinceMs]) => coordinators.get(term)?.node === node && nowMs - sinceMs <= limitMs);
}

const machineName = (state: NodeState, node: NodeId): string =>
  node === state.config.founder ? "the operator's machine" : nodeName(state, node);

/** Takes a term that `lostTerm` returned. */
export function coordinatorLossEnd(state: NodeState, term: number): { reason: EndReason; message: string } {
  const { config, coordinators } = state;
  const name = machineName(state, coordinators.get(term)!.node);
  const event = `${name} was out of contact with the other nodes for more than ${formatElapsed(returnWithinMs(config))}`;
  return { reason: 'coordinator-lost', message: `${event}; --on-coordinator-loss reelect lets a run continue without it` };
}

/**
 * A sole voter has no successor to detect its absence, so it checks its own stall. Seed-led runs are exempt, because
 * their nodes share the machine and stalled with it.
 */
export function noteOwnStall(state: NodeState, stalledMs: number): void {
  const { chain, config, leader } = state;
  if (leader === null || config.isLedBySeed === true || !isSoleVoter(chain.committee, config.self) || chain.phase !== 'running') return;
  if (chain.manifest?.onCoordinatorLoss !== 'terminate' || stalledMs <= returnWithinMs(config)) return;
  const event = `${machineName(state, config.self)} was suspended or stalled for ${formatElapsed(stalledMs)}`;
  leader.abort ??= { reason: 'coordinator-lost', message: `${event}; a longer --coordinator-timeout lets a run wait for it` };
}
