// The coordinator's side of fault scheduling. It decides which fault is due, whether the steady state allows it to
// start, whether the target recovered, and whether a search continues. It works from the replicated log, so a new
// coordinator resumes where the previous one stopped. Faults are dispatched slightly ahead, for one instant of swarm
// time, so that all hosts act together.

import { hashString } from '../base/rng.ts';
import type { NodeId } from '../core/messages.ts';
import type { NodeState } from '../core/state.ts';
import { countOfPick, type PlannedFault, type Timetable } from '../plan/fault-types.ts';
import { bookOf, isHealedBy, type Page } from './book.ts';
import { matching, refusalBy, whoText } from './cast.ts';
import { endOf, playOf, wasApplied } from './plays.ts';
import { type Judgement, type RecentJudgements, type Stretch, WINDOW_LAG_MS } from './recent.ts';
import type { Play } from './types.ts';
import type { Cue, Settled } from './words.ts';

/** Time for a dispatch to reach the hosts, and for them to journal the undo and start the watchdog. */
export const LEAD_MS = 2000;
/** Maximum interval between scheduling passes. Faults are dispatched this much earlier so that they are not late. */
export const DIRECT_MS = 1000;
/** Time that a new coordinator needs to receive the windows of the last seconds. */
const GATHER_MS = 10_000;

export interface Direction {
  readonly state: NodeState;
  readonly timetable: Timetable;
  readonly seed: number;
  readonly durationMs: number;
  /**
   * By fault name: the time at which the thresholds that it waits for were met. This is not in the log, so a new
   * coordinator waits for them again.
   */
  readonly heldSinceMs: Map<string, number>;
}

/** All times are swarm time. */
interface Moment extends Direction, RecentJudgements {
  readonly nowMs: number;
  readonly t0Ms: number;
  readonly term: number;
  /** True while missing samples are still expected and do not indicate a failure. */
  readonly isEarly: boolean;
}

const seedOf = ({ seed }: Moment, { fault }: Page): number => hashString(fault.name, seed);

/** Nodes that have rejected the fault are selected last. */
function candidates(moment: Moment, page: Page): NodeId[] {
  const isUnwilling = (node: NodeId): number => Number(refusalBy(moment.state, node, page.fault) !== undefined);
  return matching(moment.state, page.fault, seedOf(moment, page)).sort((a, b) => isUnwilling(a) - isUnwilling(b));
}

function cueOf(moment: Moment, page: Page, dueMs: number, unsteady: string | null, hostsMore = 0): Cue {
  const { id, fault } = page;
  const all = candidates(moment, page);
  const nobody: Play['skipped'] = all.length > 0 ? null : { cause: 'nobody', why: `there is no ${whoText(fault, fault.where)}` };
  const skipped: Play['skipped'] = unsteady === null ? nobody : { cause: 'unsteady', why: unsteady };
  const nodes = skipped === null ? all.slice(0, countOfPick(fault.pick, all.length) + hostsMore) : [];
  const atSwarmMs = Math.round(Math.max(dueMs, moment.nowMs + LEAD_MS));
  return { say: 'cue', term: moment.term, id, atSwarmMs, nodes, seed: seedOf(moment, page), skipped };
}

/** Returns when a round ended, including the wait for the steady state, or null if it has not ended. */
function overMs({ state, timetable }: Moment, page: Page): number | null {
  const play = playOf(state, page);
  return timetable.steady.length > 0 && wasApplied(play) ? (play.settled?.atSwarmMs ?? null) : endOf(play);
}

/**
 * A search ends when it finds the breaking point, reaches its limit or the end of the run, or when a round is
 * disturbed, for example by a heal command.
 */
function goesOn(moment: Moment, { search }: PlannedFault, last: Page, next: Page): boolean {
  const { state, timetable, nowMs, t0Ms, durationMs } = moment;
  const isWhole = playOf(state, last).hosts.every((host) => host.state === 'healed');
  if (last.settled?.isSteady !== true || !isWhole) return false;
  if ([...bookOf(state).heals.values()].some((heal) => isHealedBy(last, heal))) return false;
  if (nowMs + LEAD_MS + next.fault.forMs + timetable.steadyOverMs + WINDOW_LAG_MS > t0Ms + durationMs) return false;
  return search?.grow !== 'hosts' || last.nodes.size < countOfPick(search.pickMax, candidates(moment, next).length);
}

/** Returns the round that was dispatched last and the one that may be dispatched next. */
function roundsOf(moment: Moment, fault: PlannedFault): { last: Page | undefined; next: Page | undefined } {
  const pages = bookOf(moment.state).planned.get(fault.name) ?? [];
  const index = pages.findLastIndex(({ cue }) => cue !== null);
  const [last, next] = [pages[index], pages[index + 1]];
  return { last, next: last === undefined || next === undefined || goesOn(moment, fault, last, next) ? next : undefined };
}

function firstDueMs(moment: Moment, { name, when }: PlannedFault): number | null {
  const { timetable, heldSinceMs, t0Ms } = moment;
  if (when.kind === 'at') return t0Ms + when.atMs;
  if (when.kind === 'after-thresholds') {
    const isNew = !heldSinceMs.has(name) && moment.fromMs > t0Ms && moment.triggers.get(name)?.broken === null;
    if (isNew) heldSinceMs.set(name, moment.nowMs);
    const sinceMs = heldSinceMs.get(name);
    return sinceMs === undefined ? null : sinceMs + when.waitMs;
  }
  const before = timetable.faults.find((other) => other.name === when.fault);
  const rounds = before === undefined ? null : roundsOf(moment, before);
  const endedMs = rounds?.last === undefined || rounds.next !== undefined ? null : overMs(moment, rounds.last);
  return endedMs === null ? null : endedMs + when.waitMs;
}

function maybeCue(moment: Moment, fault: PlannedFault): Cue[] {
  const { last, next } = roundsOf(moment, fault);
  if (next === undefined) return [];
  const dueMs = last === undefined ? firstDueMs(moment, fault) : moment.nowMs;
  if (dueMs === null || dueMs > moment.nowMs + LEAD_MS + DIRECT_MS) return [];
  const { broken } = moment.steady;
  if (broken !== null && moment.isEarly) return [];
  return [cueOf(moment, next, dueMs, broken, fault.search?.grow === 'hosts' ? (next.round ?? 1) - 1 : 0)];
}

const UNSEEN: Judgement = { broken: 'the load ended before recovery could be observed: make the run longer', isSilent: true };

/** Evaluates recovery using only the seconds after healing. The last evaluation is at the end of the run. */
function maybeSettle(moment: Moment, fault: PlannedFault): Settled[] {
  const { state, timetable, fromMs, term } = moment;
  const { last } = roundsOf(moment, fault);
  if (last === undefined || last.settled !== null || timetable.steady.length === 0) return [];
  const play = playOf(state, last);
  const endMs = endOf(play) ?? Number.POSITIVE_INFINITY;
  const isOver = state.chain.endReason === 'completed';
  // The later rounds of a search are not required to recover.
  if (!wasApplied(play) || (fromMs < endMs && (!isOver || (last.round ?? 1) > 1))) return [];
  const { broken, isSilent } = fromMs < endMs ? UNSEEN : moment.steady;
  const isLast = isOver || (fromMs >= endMs + fault.recoverMsMax && !(isSilent && moment.isEarly));
  if (broken !== null && !isLast) return [];
  return [{ say: 'settled', term, id: last.id, isSteady: broken === null, atSwarmMs: Math.round(fromMs), why: broken ?? '' }];
}

/** Returns the most recent interval for which all windows have arrived. */
export function stretchToJudge({ steadyOverMs }: Timetable, t0Ms: number, nowMs: number): Stretch {
  const untilMs = nowMs - WINDOW_LAG_MS;
  return { fromMs: Math.max(t0Ms, untilMs - steadyOverMs), untilMs };
}

/** Returns the messages that the acting coordinator must append now. It returns the same ones until they are in the log. */
export function direct(direction: Direction, judged: RecentJudgements, nowMs: number): (Cue | Settled)[] {
  const { state, timetable } = direction;
  const { leader, chain, clock } = state;
  const t0Ms = chain.t0SwarmMs;
  if (leader === null || t0Ms === null || chain.phase === 'sealed') return [];
  const ledSinceMs = leader.sinceMs + clock.offsetMs;
  const isEarly = judged.fromMs === t0Ms || (ledSinceMs > t0Ms && judged.untilMs + WINDOW_LAG_MS < ledSinceMs + GATHER_MS);
  const moment: Moment = { ...direction, ...judged, nowMs, t0Ms, term: leader.term, isEarly };
  const settled = timetable.faults.flatMap((fault) => maybeSettle(moment, fault));
  if (chain.phase !== 'running') return settled;
  const pages = [...bookOf(state).pages.values()];
  const byHand = pages.filter(({ isByHand, cue }) => isByHand && cue === null).map((page) => cueOf(moment, page, nowMs, null));
  // No further faults are scheduled automatically while one could not be healed.
  const isStuck = pages.some(({ nodes }) => [...nodes.values()].some((said) => said.at(-1)?.outcome.is === 'stuck'));
  return [...settled, ...byHand, ...(isStuck ? [] : timetable.faults.flatMap((fault) => maybeCue(moment, fault)))];
}
