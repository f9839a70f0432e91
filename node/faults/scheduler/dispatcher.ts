// The coordinator's side of fault scheduling. It decides which fault is due, whether the steady state allows it to
// start, whether the target recovered, and whether a search continues. It works from the replicated log, so a new
// coordinator resumes where the previous one stopped. Faults are dispatched slightly ahead, for one instant of swarm
// time, so that all hosts act together.

import { hashString } from '../../base/rng.ts';
import type { Injection } from '../../core/fault-injection.ts';
import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import { anchorOf } from '../../plan/fault-times.ts';
import { type FaultSchedule, type PlannedFault, pickCount } from '../../plan/fault-types.ts';
import { missOf } from '../../results/measure/impact/hits.ts';
import { liveRecoveryOf } from '../../results/measure/impact/recovery.ts';
import { LATE_MS, WINDOW_MS } from '../../results/measure/signals/deviations.ts';
import { faultStateOf, type InjectionRecord, isHealedBy } from './fault-state.ts';
import { labelReadersOf, matchingNodes, noHostText, rejectionBy } from './host-selection.ts';
import { injectionEndMs, injectionOf, wasApplied } from './injections.ts';
import {
  type FaultDispatch,
  type LabelRequest,
  RELAPSES_MAX,
  type RecoveryReport,
  type RelapseReport,
  type StopReport,
} from './log-messages.ts';
import { type RecentEvaluations, type RecentThresholdResult, WINDOW_LAG_MS } from './recent-thresholds.ts';
import type { SwarmInterval } from './recent-windows.ts';

/** Time for a dispatch to reach the hosts, and for them to journal the undo and start the watchdog. */
export const DISPATCH_LEAD_MS = 2000;
/** Maximum interval between scheduling passes. Faults are dispatched this much earlier so that they are not late. */
export const DISPATCH_INTERVAL_MS = 1000;
/** A label command is killed after this time. A fault waits for it, so a longer time would delay the fault further. */
export const LABEL_COMMAND_MS_MAX = 3000;
/** A scout that has not reported its labels by then is taken to have none from commands. */
const LABEL_WAIT_MS = LABEL_COMMAND_MS_MAX + 2000;
/** Labels are read again if something else has delayed the dispatch beyond this time. */
const LABEL_AGE_MS_MAX = LABEL_WAIT_MS + 2 * DISPATCH_INTERVAL_MS;
/** Time that a new coordinator needs to receive the windows of the last seconds. */
const WINDOW_CATCH_UP_MS = 10_000;

export interface DispatcherContext {
  readonly state: NodeState;
  readonly faultSchedule: FaultSchedule;
  readonly seed: number;
  readonly durationMs: number;
  /**
   * By fault name: the time at which the thresholds that it waits for were met. This is not in the log, so a new
   * coordinator waits for them again.
   */
  readonly heldSinceMs: Map<string, number>;
}

/** All times are swarm time. */
interface SchedulingPass extends DispatcherContext, RecentEvaluations {
  readonly nowMs: number;
  readonly t0Ms: number;
  readonly term: number;
  /** True while missing samples are still expected and do not indicate a failure. */
  readonly isEarly: boolean;
}

const seedOf = ({ seed }: SchedulingPass, { fault }: InjectionRecord): number => hashString(fault.name, seed);

/** Nodes that have rejected the fault are selected last. */
function candidateNodes(pass: SchedulingPass, record: InjectionRecord): NodeId[] {
  const hasRejected = (node: NodeId): number => Number(rejectionBy(pass.state, node, record.fault) !== undefined);
  return matchingNodes(pass.state, record.fault, seedOf(pass, record), record.labelRequest).sort((a, b) => hasRejected(a) - hasRejected(b));
}

type Dispatches = (FaultDispatch | LabelRequest)[];

/** Returns the dispatch, or the request for labels that must precede it, or nothing while the scouts read them. */
function createDispatch(
  pass: SchedulingPass,
  record: InjectionRecord,
  dueMs: number,
  obstacle: Injection['skipped'],
  extraHosts = 0,
): Dispatches {
  const { id, fault, labelRequest } = record;
  const readers = obstacle === null ? labelReadersOf(pass.state, fault) : [];
  if (readers.length > 0) {
    if (labelRequest === null || pass.nowMs - labelRequest.atSwarmMs > LABEL_AGE_MS_MAX)
      return [{ say: 'read-labels', term: pass.term, id, atSwarmMs: Math.round(pass.nowMs) }];
    if (pass.nowMs - labelRequest.atSwarmMs < LABEL_WAIT_MS && !readers.every((node) => labelRequest.readings.has(node))) return [];
  }
  const matching = candidateNodes(pass, record);
  const noMatch: Injection['skipped'] = matching.length > 0 ? null : { cause: 'nobody', why: noHostText(pass.state, record) };
  const skipped = obstacle ?? noMatch;
  const nodes = skipped === null ? matching.slice(0, pickCount(fault.pick, matching.length) + extraHosts) : [];
  const atSwarmMs = Math.round(Math.max(dueMs, pass.nowMs + DISPATCH_LEAD_MS));
  return [{ say: 'cue', term: pass.term, id, atSwarmMs, nodes, seed: seedOf(pass, record), skipped }];
}

/**
 * Returns when the recovery from a fault that ended at `endMs` can begin. Faults that `during` links with each other
 * cannot recover separately, so it is when the last of them is healed.
 */
function recoveryStartMs(pass: SchedulingPass, fault: PlannedFault, endMs: number): number {
  const { faults } = pass.faultSchedule;
  const { anchor } = anchorOf(fault, faults);
  const linkedEndsMs = faults
    .filter((other) => other !== fault && anchorOf(other, faults).anchor === anchor)
    .flatMap((other) => roundsOf(pass, other).last ?? [])
    .filter(({ nodes }) => nodes.size > 0)
    .map((record) => injectionEndMs(injectionOf(pass.state, record)) ?? Number.POSITIVE_INFINITY);
  return Math.max(endMs, ...linkedEndsMs);
}

/**
 * Returns when a round ended, including the wait for the steady state, or null if it has not ended. Caches and timeouts
 * delay damage, so the steady state must have lasted before another fault may build on it.
 */
function roundEndMs(pass: SchedulingPass, fault: PlannedFault, record: InjectionRecord): number | null {
  const injection = injectionOf(pass.state, record);
  const endMs = injectionEndMs(injection);
  if (endMs === null || pass.faultSchedule.steady.length === 0 || !wasApplied(injection)) return endMs;
  const recovery = liveRecoveryOf(injection);
  if (recovery === null) return null;
  const { isSteady, atSwarmMs } = recovery;
  if (isSteady) return pass.untilMs >= atSwarmMs + LATE_MS ? atSwarmMs : null;
  const deadlineMs = recoveryStartMs(pass, fault, endMs) + fault.recoverMsMax;
  return pass.fromMs >= deadlineMs ? Math.max(atSwarmMs, deadlineMs) : null;
}

/**
 * A search ends when it finds the breaking point, reaches its limit or the end of the run, or when a round is
 * disturbed, for example by a heal command.
 */
function shouldContinueSearch(pass: SchedulingPass, { search }: PlannedFault, last: InjectionRecord, next: InjectionRecord): boolean {
  const { state, faultSchedule, nowMs, t0Ms, durationMs } = pass;
  const injection = injectionOf(state, last);
  const isFullyHealed = injection.hosts.every((host) => host.state === 'healed');
  if (liveRecoveryOf(injection)?.isSteady !== true || !isFullyHealed || missOf(injection) !== undefined) return false;
  if ([...faultStateOf(state).heals.values()].some((heal) => isHealedBy(last, heal))) return false;
  if (nowMs + DISPATCH_LEAD_MS + next.fault.forMs + faultSchedule.steadyWindowMs + WINDOW_LAG_MS > t0Ms + durationMs) return false;
  return search?.grow !== 'hosts' || last.nodes.size < pickCount(search.pickMax, candidateNodes(pass, last).length);
}

/** Returns the round that was dispatched last and the one that may be dispatched next. */
function roundsOf(pass: SchedulingPass, fault: PlannedFault): { last: InjectionRecord | undefined; next: InjectionRecord | undefined } {
  const records = faultStateOf(pass.state).planned.get(fault.name) ?? [];
  const index = records.findLastIndex(({ dispatch }) => dispatch !== null);
  const [last, next] = [records[index], records[index + 1]];
  return { last, next: last === undefined || next === undefined || shouldContinueSearch(pass, fault, last, next) ? next : undefined };
}

function firstDueMs(pass: SchedulingPass, { name, when }: PlannedFault): number | null {
  const { faultSchedule, heldSinceMs, t0Ms } = pass;
  if (when.kind === 'at') return t0Ms + when.atMs;
  if (when.kind === 'after-thresholds') {
    const isNew = !heldSinceMs.has(name) && pass.fromMs > t0Ms && pass.triggers.get(name)?.violation === null;
    if (isNew) heldSinceMs.set(name, pass.nowMs);
    const sinceMs = heldSinceMs.get(name);
    return sinceMs === undefined ? null : sinceMs + when.waitMs;
  }
  const predecessor = faultSchedule.faults.find((other) => other.name === when.fault);
  if (predecessor === undefined) return null;
  const { last, next } = roundsOf(pass, predecessor);
  const endedMs = last === undefined || next !== undefined ? null : roundEndMs(pass, predecessor, last);
  return endedMs === null ? null : endedMs + when.waitMs;
}

const isDueSoon = ({ nowMs }: SchedulingPass, dueMs: number): boolean => dueMs <= nowMs + DISPATCH_LEAD_MS + DISPATCH_INTERVAL_MS;

/** Dispatches a fault once the fault `outerName` is confirmed to be in effect, and skips it if that is no longer possible. */
function maybeDispatchDuring(pass: SchedulingPass, record: InjectionRecord, outerName: string, waitMs: number): Dispatches {
  const outerRecord = faultStateOf(pass.state).planned.get(outerName)?.[0];
  if (!outerRecord?.dispatch) return [];
  const outer = injectionOf(pass.state, outerRecord);
  const skip = (why: string): Dispatches => createDispatch(pass, record, pass.nowMs, { cause: 'no-overlap', why });
  if (!outer.hosts.some(({ state }) => state === 'applied'))
    return injectionEndMs(outer) === null ? [] : skip(`${outerName} ${wasApplied(outer) ? 'is no longer in effect' : 'was not applied'}`);
  const startMs = Math.min(...outer.hosts.flatMap(({ appliedSwarmMs }) => appliedSwarmMs ?? []));
  if (!isDueSoon(pass, startMs + waitMs)) return [];
  const dispatches = createDispatch(pass, record, startMs + waitMs, null);
  return dispatches.every(({ atSwarmMs }) => atSwarmMs <= startMs + outer.forMs)
    ? dispatches
    : skip(`${outerName} ends before this fault could begin`);
}

function maybeDispatch(pass: SchedulingPass, fault: PlannedFault): Dispatches {
  const { last, next } = roundsOf(pass, fault);
  if (next === undefined || (last !== undefined && roundEndMs(pass, fault, last) === null)) return [];
  if (fault.when.kind === 'during-fault') return maybeDispatchDuring(pass, next, fault.when.fault, fault.when.waitMs);
  const dueMs = last === undefined ? firstDueMs(pass, fault) : pass.nowMs;
  if (dueMs === null || !isDueSoon(pass, dueMs)) return [];
  const { violation } = pass.steady;
  if (violation !== null && pass.isEarly) return [];
  const obstacle: Injection['skipped'] = violation === null ? null : { cause: 'unsteady', why: violation };
  return createDispatch(pass, next, dueMs, obstacle, fault.search?.grow === 'hosts' ? (next.round ?? 1) - 1 : 0);
}

const NOT_OBSERVED: RecentThresholdResult = {
  violation: 'the load ended before recovery could be observed: make the run longer',
  hasNoSamples: true,
};

/** Evaluates recovery using only the seconds after healing. The last evaluation is at the end of the run. */
function maybeSettle(pass: SchedulingPass, fault: PlannedFault): RecoveryReport[] {
  const { state, faultSchedule, fromMs, term } = pass;
  const { last } = roundsOf(pass, fault);
  if (last === undefined || last.settled !== null || faultSchedule.steady.length === 0) return [];
  const injection = injectionOf(state, last);
  const endMs = recoveryStartMs(pass, fault, injectionEndMs(injection) ?? Number.POSITIVE_INFINITY);
  const isRunCompleted = state.chain.endReason === 'completed';
  // The later rounds of a search are not required to recover.
  if (!wasApplied(injection) || (fromMs < endMs && (!isRunCompleted || (last.round ?? 1) > 1))) return [];
  const { violation, hasNoSamples } = fromMs < endMs ? NOT_OBSERVED : pass.steady;
  const isFinalEvaluation = isRunCompleted || (fromMs >= endMs + fault.recoverMsMax && !(hasNoSamples && pass.isEarly));
  if (violation !== null && !isFinalEvaluation) return [];
  return [{ say: 'settled', term, id: last.id, isSteady: violation === null, atSwarmMs: Math.round(fromMs), why: violation ?? '' }];
}

/** Keeps evaluating the steady state after it has returned, until the next fault begins or the load ends. */
function maybeRelapse(pass: SchedulingPass, fault: PlannedFault): RelapseReport[] {
  const { state, steady, fromMs, untilMs, term } = pass;
  const { last } = roundsOf(pass, fault);
  if (last?.settled?.isSteady !== true || pass.isEarly) return [];
  const { id, relapses } = last;
  const endMs = recoveryStartMs(pass, fault, injectionEndMs(injectionOf(state, last)) ?? last.settled.atSwarmMs);
  const latest = relapses.at(-1);
  if (latest?.ended === null) {
    if (steady.violation !== null || relapses.length === RELAPSES_MAX) return [];
    const ended = { atSwarmMs: Math.round(fromMs), isInTime: fromMs <= endMs + fault.recoverMsMax };
    return [{ say: 'relapse', term, id, index: relapses.length - 1, relapse: { ...latest, ended } }];
  }
  if (steady.violation === null || untilMs > pass.t0Ms + pass.durationMs) return [];
  if (state.chain.phase !== 'running' && state.chain.endReason !== 'completed') return [];
  // The last window of the interval extends beyond it, and a fault can take effect slightly before its time.
  const hasNextBegun = [...faultStateOf(state).injections.values()].some(
    ({ dispatch, nodes }) =>
      dispatch !== null && nodes.size > 0 && dispatch.atSwarmMs > endMs && dispatch.atSwarmMs < untilMs + 2 * WINDOW_MS,
  );
  const relapse = { atSwarmMs: Math.round(untilMs), why: steady.violation, ended: null };
  return hasNextBegun ? [] : [{ say: 'relapse', term, id, index: relapses.length, relapse }];
}

/** Returns the most recent interval for which all windows have arrived. */
export function evaluationInterval({ steadyWindowMs }: FaultSchedule, t0Ms: number, nowMs: number): SwarmInterval {
  const untilMs = nowMs - WINDOW_LAG_MS;
  return { fromMs: Math.max(t0Ms, untilMs - steadyWindowMs), untilMs };
}

/** Returns the messages that the acting coordinator must append now. It returns the same ones until they are in the log. */
export function scheduleFaults(
  context: DispatcherContext,
  evaluations: RecentEvaluations,
  nowMs: number,
): (FaultDispatch | LabelRequest | RecoveryReport | RelapseReport | StopReport)[] {
  const { state, faultSchedule } = context;
  const { leader, chain, clock } = state;
  const t0Ms = chain.t0SwarmMs;
  if (leader === null || t0Ms === null || chain.phase === 'sealed') return [];
  const leaderSinceMs = leader.sinceMs + clock.offsetMs;
  const isEarly =
    evaluations.fromMs === t0Ms || (leaderSinceMs > t0Ms && evaluations.untilMs + WINDOW_LAG_MS < leaderSinceMs + WINDOW_CATCH_UP_MS);
  const pass: SchedulingPass = { ...context, ...evaluations, nowMs, t0Ms, term: leader.term, isEarly };
  const settled = faultSchedule.faults.flatMap((fault) => [...maybeSettle(pass, fault), ...maybeRelapse(pass, fault)]);
  if (chain.phase !== 'running' || faultStateOf(state).breach !== null) return settled;
  if (evaluations.breach !== null) return [...settled, { say: 'stop', term: leader.term, breach: evaluations.breach }];
  const records = [...faultStateOf(state).injections.values()];
  const manual = records
    .filter(({ isByHand, dispatch }) => isByHand && dispatch === null)
    .flatMap((record) => createDispatch(pass, record, nowMs, null));
  // No further faults are scheduled automatically while one could not be healed.
  const isStuck = records.some(({ nodes }) => [...nodes.values()].some((reports) => reports.at(-1)?.outcome.is === 'stuck'));
  // A relapse must be in the log before the faults that wait for the steady state are considered.
  const isHeld = isStuck || settled.some(({ say }) => say === 'relapse');
  return [...settled, ...manual, ...(isHeld ? [] : faultSchedule.faults.flatMap((fault) => maybeDispatch(pass, fault)))];
}
