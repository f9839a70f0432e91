// Tells a stalled coordinator from a lost one. A successor is elected within seconds in both cases, so that leases are
// renewed. The former coordinator then has the coordinator timeout to write a `returned` entry; if it does not, it is
// lost, and a run with the policy `terminate` ends. Each term has its own deadline, which later terms do not move.

import { append } from './append.ts';
import type { Effects } from './events.ts';
import { GAVE_BACK, type NodeId } from './messages.ts';
import type { NodeState } from './state.ts';

/** A coordinator that is back still has to learn of its successor, and its entry has to travel. */
const RETURN_MS = 2000;

const hasReturned = ({ facts }: NodeState, node: NodeId, term: number): boolean => (facts.returned.get(node) ?? 0) >= term;

/** Notes when terms were superseded, and announces that this node is back if it led one of them. */
export function supersededTermsTick(state: NodeState, effects: Effects): void {
  const { coordinator, config } = state;
  if (coordinator === null || state.coordinators.size === 1) return;
  for (const { node, term } of state.coordinators.values()) {
    if (term === coordinator.term) continue;
    if (!state.supersededMs.has(term)) state.supersededMs.set(term, state.nowMs);
    if (node === config.self && !hasReturned(state, node, term)) append(state, effects, 'returned', { term });
  }
}

/** A release is void once its author rejoins; then the decision that removed the node still tells how it left. */
function hasResigned({ chain, facts }: NodeState, node: NodeId, term: number): boolean {
  for (const { kind, body } of chain.decisions) {
    const removed = kind === 'down' && body.term > term ? body.nodes.find((one) => one.node === node) : undefined;
    if (removed !== undefined) return removed.silentMs === GAVE_BACK;
  }
  return facts.leaving.has(node);
}

/** The first term since the start whose coordinator has stayed away for `extraMs` beyond the timeout, if that ends the run. */
export function lostTerm(state: NodeState, extraMs = 0): number | null {
  const { chain, config, nowMs } = state;
  if (chain.manifest?.onCoordinatorLoss !== 'terminate' || chain.startTerm === null) return null;
  for (const { node, term } of state.coordinators.values()) {
    const awayMs = nowMs - (state.supersededMs.get(term) ?? nowMs);
    if (term < chain.startTerm || awayMs <= config.timing.coordinatorTimeoutMs + RETURN_MS + extraMs) continue;
    if (!hasReturned(state, node, term) && !hasResigned(state, node, term)) return term;
  }
  return null;
}
