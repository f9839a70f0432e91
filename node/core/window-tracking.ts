// Tracks window delivery for the core (P6). Windows travel outside the core (node/core/delivery), which learns only their
// numbers and uses them to decide when the coordinator has waited long enough to evaluate the run.

import { contiguousUpTo, createNumberSet, highestNumber, holesUpTo } from '../base/number-set.ts';
import { isWithinCoordinatorTimeout } from './coordinator-loss.ts';
import type { HeldWindows, MissingWindows } from './events.ts';
import { departedNodes } from './leader.ts';
import type { NodeId } from './messages.ts';
import { drainMsMax, isTeardownMeasured, teardownWaitMs } from './provisioning.ts';
import type { LeaderState, NodeState } from './state.ts';

const WINDOW_MS = 1000;
/** Within this many heartbeats, every responsive voter has reported its batches to the coordinator. */
const GATHER_HEARTBEATS = 3;

/** A node closes one window per second from when it learns of the manifest, so the length of its spool gives the run's age. */
export function restoreRunAge(state: NodeState, windowLast: number): void {
  state.manifestSeenMs = state.nowMs - WINDOW_MS * windowLast;
  state.windows.isRunAgeUnknown = windowLast === 0;
}

export function onWindowsHeld(state: NodeState, { held, isCaughtUp, handedOverTo }: HeldWindows): void {
  const { windows } = state;
  for (const [node, numbers] of held) windows.held.set(node, numbers);
  windows.isCaughtUp = isCaughtUp;
  windows.behindSinceMs = isCaughtUp ? Number.POSITIVE_INFINITY : Math.min(windows.behindSinceMs, state.nowMs);
  windows.handedOverTo = handedOverTo;
  if (!windows.isRunAgeUnknown) return;
  windows.isRunAgeUnknown = false;
  // Use the median, so that no single node can shorten the run.
  const counts = [...held.values()].map(contiguousUpTo).sort((a, b) => a - b);
  state.manifestSeenMs = Math.min(state.manifestSeenMs, state.bootedMs - WINDOW_MS * (counts[(counts.length - 1) >> 1] ?? 0));
}

/** Returns the windows of `node` that this node lacks. `last` is the number of its last window, or null if unknown. */
export function missingWindowsOf({ windows }: NodeState, node: NodeId, last: number | null): MissingWindows[] {
  const held = windows.held.get(node) ?? createNumberSet();
  const holes = holesUpTo(held, last ?? highestNumber(held)).map((hole) => ({ node, from: hole.first, to: hole.last }));
  return last === null ? [...holes, { node, from: highestNumber(held) + 1, to: null }] : holes;
}

/** Records when a node last finished or departed, because its windows may still be in transit from it or from other voters. */
export function noteDepartures(state: NodeState, leader: LeaderState): void {
  if (state.facts.done.size !== leader.doneCount) [leader.doneCount, leader.doneMs] = [state.facts.done.size, state.nowMs];
  const count = departedNodes(state).size;
  if (count === leader.departedCount) return;
  leader.departedCount = count;
  leader.lastDepartureMs = state.nowMs;
}

/** Returns the windows that will never arrive, or null while some still may. */
export function finalMissingWindows(state: NodeState, leader: LeaderState): MissingWindows[] | null {
  const { flushMs } = state.config.timing;
  // The drain deadline spans terms. A new coordinator, and a node that finishes late, still get half of the flush time.
  const deadlineMs = state.drainingSinceMs + drainMsMax(state) + (isTeardownMeasured(state) ? teardownWaitMs(state) : 0);
  const isPastDeadline = state.nowMs > Math.max(deadlineMs, Math.max(leader.sinceMs, Math.min(leader.doneMs, deadlineMs)) + flushMs / 2);
  const isGathered =
    state.windows.isCaughtUp && state.nowMs - leader.lastDepartureMs >= state.config.timing.heartbeatMs * GATHER_HEARTBEATS;
  const missing: MissingWindows[] = [];
  for (const { node, role } of state.chain.roster.values()) {
    if (role === 'witness') continue;
    const gaps = missingWindowsOf(state, node, state.facts.done.get(node)?.windowLast ?? null);
    const hasDeparted = state.chain.down.has(node) || state.facts.byes.has(node);
    const hasTimeLeft = !isPastDeadline || isWithinCoordinatorTimeout(state, node);
    if (gaps.length > 0 && hasTimeLeft && !(hasDeparted && isGathered)) return null;
    missing.push(...gaps);
  }
  return [...missing, ...strandedNodes(state).flatMap((node) => missingWindowsOf(state, node, null))];
}

/** Returns the joiners that only a deposed coordinator admitted. They claimed load under a void decision, and are not waited for. */
function strandedNodes({ facts, chain }: NodeState): NodeId[] {
  const stranded = new Set<NodeId>();
  for (const authors of facts.claims.values()) for (const node of authors) if (!chain.roster.has(node)) stranded.add(node);
  return [...stranded].filter((node) => facts.hellos.get(node)?.body.role === 'load').sort();
}
