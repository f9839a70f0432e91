// Decides how far in the future the coordinator sets T0. By then, every node must have received the decision and
// prepared its endpoints. The coordinator measures the delay with extra heartbeats, which take the same path as the
// decision, so a local swarm starts almost immediately and a distant or busy one gets the full lead time.

import type { Effects } from './events.ts';
import { sendHeartbeat } from './leader.ts';
import type { LeaderState, NodeState } from './state.ts';

/** If gossip loses the decision, anti-entropy delivers it after one sync period and one and a half round trips. */
const ROUND_TRIPS = 2;
/** Within one process, the decision cannot be lost. It only has to be stored and passed to the workers. */
const STORE_MS = 25;
/** A worker needs about a third of this to compute the start and stop times of one endpoint session. */
const PREPARE_MS_PER_SESSION = 0.01;
/**
 * Each round also gives every node a clock sample. The first can be 20 ms off because nodes are still warming up, and
 * nodes can start only as simultaneously as their clocks agree.
 */
const PROBE_ROUNDS = 4;
/** The measurement is abandoned after this fraction of the full lead, because waiting longer would gain nothing. */
const PROBE_FRACTION_MAX = 1 / 4;

function prepareMs({ plan, assignment }: NodeState): number {
  const sessions = new Map<string | null | undefined, number>();
  for (const { id, kind, count } of plan?.shards ?? []) {
    const owner = assignment?.owners[id];
    if (kind === 'endpoints') sessions.set(owner, (sessions.get(owner) ?? 0) + count);
  }
  return Math.max(0, ...sessions.values()) * PREPARE_MS_PER_SESSION;
}

function haveAllAcked({ chain, config }: NodeState, leader: LeaderState, sentMs: number): boolean {
  for (const node of chain.roster.keys()) {
    if (node === config.self || chain.down.has(node)) continue;
    if ((leader.ackedMs.get(node) ?? Number.NEGATIVE_INFINITY) < sentMs) return false;
  }
  return true;
}

/** Called while every node is ready. Returns the time from now to T0, or null while the measurement is in progress. */
export function measureStartLeadMs(state: NodeState, effects: Effects, leader: LeaderState): number | null {
  const { startLeadMs, syncMs } = state.config.timing;
  // A fault is dispatched seconds before it is due, and the first one may be due at T0.
  if (state.facts.commands.some(({ signed }) => signed.order.order === 'fault')) return startLeadMs;
  const { probe } = leader;
  if (probe !== null) {
    const roundTripMs = state.nowMs - probe.sentMs;
    if (!haveAllAcked(state, leader, probe.sentMs)) return roundTripMs > startLeadMs * PROBE_FRACTION_MAX ? startLeadMs : null;
    const isLast = probe.round >= (state.config.expectNodes > 1 ? PROBE_ROUNDS : 1);
    const deliveryMs = state.config.isSingleProcess ? Math.max(STORE_MS, roundTripMs) : syncMs + ROUND_TRIPS * roundTripMs;
    if (isLast) return Math.min(startLeadMs, deliveryMs + prepareMs(state));
  }
  leader.probe = { sentMs: state.nowMs, round: (probe?.round ?? 0) + 1 };
  sendHeartbeat(state, effects, leader);
  return null;
}
