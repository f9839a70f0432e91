// State machine that searches for the highest load at which the thresholds hold: each input second produces at most one
// load change. The load doubles until a step fails (trial.ts), then the gap is bisected, and the result is confirmed
// with a longer step. After an overload, the load stays below the last good load until the thresholds hold again, so
// that no step fails because of another step's backlog. The search assumes that a target that fails at one load fails
// at every higher load.

import { isCertainMiss } from '../../measure/uncertainty.ts';
import { driftOf } from './steady-state.ts';
import { absentUserCount, addTrialSecond, beginTrial, isTargetSilent, type Trial, tryConcludeTrial } from './trial.ts';
import type { LoadChange, SearchConfig, SearchEndReason, SearchPorts, SearchStep, SwarmSecond } from './types.ts';

export interface SearchState {
  readonly rules: SearchConfig;
  readonly steps: SearchStep[];
  trial: Trial;
  /** The load to test after the recovery phase, or null outside a recovery phase. */
  afterRecovery: number | null;
  ending: SearchEndReason | null;
}

/** A failure at one eighth of the initial load is not caused by load. */
const STEPS_DOWN_MAX = 3;
/** If fewer requests are expected in an interval, it can have none by chance. */
const STEADY_REQUESTS_MIN = 10;

export function createSearchState(rules: SearchConfig, change: LoadChange): SearchState {
  const trial = beginTrial({
    rules,
    load: rules.from,
    change,
    mustConfirm: false,
    mayBeBacklog: false,
    hasSteadyTraffic: false,
    previousThresholds: [],
  });
  return { rules, steps: [], trial, afterRecovery: null, ending: null };
}

/** Returns the last step at each load. */
export const latestStepPerLoad = (steps: readonly SearchStep[]): SearchStep[] => [
  ...new Map(steps.map((step) => [step.load, step])).values(),
];

/** Returns the steps that held at a load that later failed. A limit of the generator says nothing about the target. */
export const refutedSteps = (steps: readonly SearchStep[]): SearchStep[] =>
  steps.filter(
    ({ load, outcome }) =>
      outcome === 'held' && steps.some((other) => other.load === load && other.outcome !== 'held' && other.outcome !== 'generator'),
  );

export function bracketOf(steps: readonly SearchStep[]): { carries: SearchStep | null; limit: SearchStep | null } {
  const sorted = latestStepPerLoad(steps).sort((a, b) => a.load - b.load);
  return {
    carries: sorted.findLast(({ outcome }) => outcome === 'held') ?? null,
    limit: sorted.find(({ outcome }) => outcome !== 'held') ?? null,
  };
}

export const roundLoad = (load: number, isEndpointCount: boolean): number =>
  isEndpointCount ? Math.max(1, Math.round(load)) : Number(load.toPrecision(3));

function untriedLoad({ steps, rules: { from, upTo, isWhole: isEndpointCount, precision } }: SearchState): number | null {
  const { carries, limit } = bracketOf(steps);
  const low = carries?.load ?? 0;
  if (limit === null) return low < upTo ? Math.min(upTo, low * 2) : null;
  if (limit.outcome === 'unjudged' || (carries === null && steps.filter(({ load }) => load < from).length >= STEPS_DOWN_MAX)) return null;
  const middle = roundLoad((low + limit.load) / 2, isEndpointCount);
  return limit.load - low > precision * low && middle > low && middle < limit.load ? middle : null;
}

/** Whether a load failed after passing an interval. From then on, every step must be confirmed. */
const hadLateFailure = ({ steps, rules }: SearchState): boolean =>
  steps.some(({ outcome, isConfirmation, fromS, untilS }) => outcome === 'broke' && (isConfirmation || untilS - fromS > rules.holdS));

/** Whether the generator fell behind for the first time at a load, although it has kept up with a higher one. */
function wasGeneratorDisturbed({ steps }: SearchState, { load, outcome }: SearchStep): boolean {
  const isFirstTime = steps.filter((step) => step.load === load && step.outcome === 'generator').length === 1;
  return outcome === 'generator' && isFirstTime && steps.some((step) => step.load > load && step.outcome === 'broke');
}

function nextLoad(search: SearchState): number | null {
  const { carries } = bracketOf(search.steps);
  const unconfirmed = carries?.isConfirmation === false ? carries.load : null;
  return hadLateFailure(search) ? (unconfirmed ?? untriedLoad(search)) : (untriedLoad(search) ?? unconfirmed);
}

function moveTo(search: SearchState, load: number, afterRecovery: number | null, ports: SearchPorts): void {
  const { rules, steps, trial } = search;
  const { carries } = bracketOf(steps);
  const lastStepHeld = search.afterRecovery === null && steps.at(-1) === carries;
  const wasSteady = trial.counted.every(({ throughputPerS }) => throughputPerS * rules.holdS >= STEADY_REQUESTS_MIN);
  search.afterRecovery = afterRecovery;
  search.trial = beginTrial({
    rules,
    load,
    change: ports.setLoad(load),
    mustConfirm: load === carries?.load || hadLateFailure(search),
    mayBeBacklog: carries === null,
    hasSteadyTraffic: trial.hasSteadyTraffic || (lastStepHeld && wasSteady),
    previousThresholds: carries?.thresholds ?? [],
  });
}

/** Returns the load for the recovery phase, or null to go directly to the next load. */
function recoveryLoad({ rules, steps, trial }: SearchState, { outcome, load, thresholds }: SearchStep, next: number): number | null {
  const { carries } = bracketOf(steps);
  // Users that join once and stay produce samples only when they join, so a large part of them must join again.
  const needsRejoin = rules.isWhole && next < 2 * load && (thresholds.some(({ isRare }) => isRare) || absentUserCount(trial) > 0);
  if (carries === null) return needsRejoin ? 0 : null;
  return outcome !== 'held' || needsRejoin ? roundLoad(carries.load / 2, rules.isWhole) : null;
}

function advanceRecovery(search: SearchState, next: number, untilS: number, ports: SearchPorts): void {
  const { trial, rules } = search;
  const isHealthy = !isTargetSilent(trial) && !ports.evaluate(untilS - rules.holdS, untilS).some(isCertainMiss);
  const hasTimedOut = untilS - trial.change.fullS >= rules.patienceS;
  // Users that the overload disconnected are not replaced, so all users leave and join again.
  if (trial.load > 0 && absentUserCount(trial) > 0) moveTo(search, 0, next, ports);
  else if (trial.load === 0 || (isHealthy && (hasTimedOut || driftOf(trial.interval) === null))) moveTo(search, next, null, ports);
  else if (hasTimedOut) search.ending = trial.interval.some(({ tainted }) => tainted.length > 0) ? 'swarm-failed' : 'not-recovered';
}

/** Processes the second `atS` after T0. Returns the step that it completes, if any. */
export function advanceSearch(search: SearchState, atS: number, second: SwarmSecond, ports: SearchPorts): SearchStep | null {
  if (search.ending !== null || !addTrialSecond(search.trial, atS, second)) return null;
  if (search.afterRecovery !== null) {
    advanceRecovery(search, search.afterRecovery, atS + 1, ports);
    return null;
  }
  const step = tryConcludeTrial(search.trial, atS + 1, ports);
  if (step === null) return null;
  search.steps.push(step);
  const next = wasGeneratorDisturbed(search, step) ? step.load : nextLoad(search);
  if (next === null) search.ending = 'done';
  else {
    const recovery = recoveryLoad(search, step, next);
    moveTo(search, recovery ?? next, recovery === null ? null : next, ports);
  }
  return step;
}
