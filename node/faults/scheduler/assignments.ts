// A node's side of fault injection: which dispatches it executes, which it rejects, and when it heals early. A fault
// starts at most once, on time, under a valid lease and while the load is running. It is healed when the lease or the
// load ends, on a stop condition, or on the operator's command.

import { hasSwarmTime } from '../../core/clock.ts';
import { type FaultOutcome, type FaultTask, WITHDRAWALS } from '../../core/fault-injection.ts';
import type { NodeState } from '../../core/state.ts';
import { faultLeaseUntilMs } from '../../core/view.ts';
import { faultStateOf, type InjectionRecord, isHealedBy } from './fault-state.ts';
import { isFaultTarget, ownHost, peerContextOf } from './host-selection.ts';
import type { FaultDispatch } from './log-messages.ts';

/** A dispatch that arrives later than this after its start time is rejected, because the fault would occur unexpectedly. */
const LATE_MS_MAX = 5000;

/** State of this process only. A restarted process begins with none. */
export interface FaultAssignments {
  readonly handledIds: Set<string>;
  /** By injection ID: the names of the faults that were passed to the executor and not yet ordered to heal. */
  readonly activeFaults: Map<string, string>;
  readonly seenHealIds: Set<string>;
}

export const createFaultAssignments = (): FaultAssignments => ({ handledIds: new Set(), activeFaults: new Map(), seenHealIds: new Set() });

export type FaultAction =
  | { readonly do: 'apply'; readonly task: FaultTask }
  | { readonly do: 'heal'; readonly id: string; readonly why: string }
  | { readonly do: 'report'; readonly id: string; readonly outcome: FaultOutcome };

const OPERATOR_HEAL_REASON = 'the operator requested healing';

function stopReason(state: NodeState): string | null {
  const { chain, leave } = state;
  if (faultStateOf(state).breach !== null) return 'a stop condition was breached';
  if (leave !== 'no') return WITHDRAWALS.leaving;
  return chain.phase === 'running' ? null : 'the load has ended';
}

function rejectionReason(state: NodeState, record: InjectionRecord, lateMs: number, nowMs: number): string | null {
  const { config, coordinator } = state;
  const isTarget =
    record.fault.actor === 'coordinator'
      ? coordinator?.node === config.self
      : isFaultTarget(state, record.fault, ownHost(state), record.labelRequest);
  if (!isTarget) return "this node does not match the fault's host selection";
  if ([...faultStateOf(state).heals.values()].some((heal) => isHealedBy(record, heal))) return OPERATOR_HEAL_REASON;
  if (lateMs > Math.min(LATE_MS_MAX, record.fault.forMs || LATE_MS_MAX))
    return `this node received the dispatch ${Math.ceil(lateMs / 1000)} s too late`;
  return stopReason(state) ?? (nowMs < faultLeaseUntilMs(state) ? null : 'this node has lost contact with the coordinator');
}

function acceptDispatch(state: NodeState, record: InjectionRecord, dispatch: FaultDispatch, nowMs: number): FaultAction[] {
  const { id, fault } = record;
  const lastOutcome = record.nodes.get(state.config.self)?.at(-1)?.outcome.is;
  // Applied by an earlier process of this node. A node starts only after its journal has been healed.
  if (lastOutcome === 'applied') return [{ do: 'report', id, outcome: { is: 'healed', why: 'this node was restarted' } }];
  if (lastOutcome !== undefined) return [];
  const atMs = dispatch.atSwarmMs - state.clock.offsetMs;
  const reason = rejectionReason(state, record, nowMs - atMs, nowMs);
  if (reason !== null) return [{ do: 'report', id, outcome: { is: 'refused', why: reason } }];
  return [{ do: 'apply', task: { id, fault, atMs, seed: dispatch.seed, peerContext: peerContextOf(state) } }];
}

function dueHeals(state: NodeState, { activeFaults, seenHealIds }: FaultAssignments): FaultAction[] {
  const newHeals = [...faultStateOf(state).heals].filter(([id]) => !seenHealIds.has(id));
  for (const [id] of newHeals) seenHealIds.add(id);
  return [...activeFaults].flatMap(([id, name]): FaultAction[] => {
    const reason = newHeals.some(([, heal]) => (heal.name ?? name) === name) ? OPERATOR_HEAL_REASON : stopReason(state);
    if (reason === null) return [];
    activeFaults.delete(id);
    return [{ do: 'heal', id, why: reason }];
  });
}

/** Returns the actions that have become due since the last call. `nowMs` is on the node's own clock. */
export function dueFaultActions(state: NodeState, assignments: FaultAssignments, nowMs: number): FaultAction[] {
  const due = dueHeals(state, assignments);
  if (!hasSwarmTime(state.clock)) return due;
  for (const record of faultStateOf(state).injections.values()) {
    if (record.dispatch === null || !record.nodes.has(state.config.self) || assignments.handledIds.has(record.id)) continue;
    assignments.handledIds.add(record.id);
    const actions = acceptDispatch(state, record, record.dispatch, nowMs);
    if (actions[0]?.do === 'apply') assignments.activeFaults.set(record.id, record.fault.name);
    due.push(...actions);
  }
  return due;
}
