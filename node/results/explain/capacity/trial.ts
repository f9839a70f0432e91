// Decides whether the target sustains one load. During warm-up, the evaluated interval slides forward until it is
// steady and passes. From then on every second counts, so that a single lucky interval cannot decide the result. A load
// is held longer if it must be confirmed, if it failed during warm-up, or if a rate is within sampling noise of its
// limit.

import { LOST_SESSIONS_LIMIT } from '../../../stats/default-thresholds.ts';
import { mean, sum } from '../../../stats/numbers.ts';
import { formatMeasured, formatNumber } from '../../../stats/units.ts';
import { whyUncertain } from '../../judge/breaches.ts';
import { proportionEstimate } from '../../judge/compare/sampling-error.ts';
import { VERDICT_LIMITS } from '../../judge/limits.ts';
import { isCertainMiss } from '../../measure/uncertainty.ts';
import { deliveryShortfall } from './delivery.ts';
import { driftOf } from './steady-state.ts';
import type {
  EvaluatedThreshold,
  LoadChange,
  SearchConfig,
  SearchPorts,
  SearchStep,
  SearchStepOutcome,
  StepLosses,
  SwarmSecond,
} from './types.ts';

export interface TrialInit {
  readonly rules: SearchConfig;
  readonly load: number;
  readonly change: LoadChange;
  readonly mustConfirm: boolean;
  /** Until a load has held, a failure may be caused by the backlog of the previous step. */
  readonly mayBeBacklog: boolean;
  /** Even the quietest second of a load that held had so many requests that an interval without any is no accident. */
  readonly hasSteadyTraffic: boolean;
  /** Threshold results of the highest load that held. */
  readonly previousThresholds: readonly EvaluatedThreshold[];
}

export interface Trial extends TrialInit {
  /** The last `holdS` seconds at this load. */
  readonly interval: SwarmSecond[];
  /** Taint reasons of all seconds since the load change began. */
  readonly taints: Set<string>;
  /** The seconds from `sinceS` on. */
  counted: SwarmSecond[];
  failedUsers: number;
  /** The second from which all samples count, or null during warm-up. */
  sinceS: number | null;
  /** The first failure during warm-up. */
  warmUpFailure: string | null;
}

interface Evaluation {
  readonly thresholds: readonly EvaluatedThreshold[];
  readonly losses: StepLosses | undefined;
}

/** Null means that it is too early to decide. */
type Verdict = readonly [outcome: SearchStepOutcome, why: string] | null;

/** Number of intervals that confirm a load. By default this is one minute, after which unanswered calls have timed out. */
const CONFIRMING_HOLDS = 6;

export function beginTrial(init: TrialInit): Trial {
  return { ...init, interval: [], counted: [], taints: new Set(), failedUsers: 0, sinceS: null, warmUpFailure: null };
}

/** Adds the second `atS` after T0. Returns whether a full interval at this load is available. */
export function addTrialSecond(trial: Trial, atS: number, second: SwarmSecond): boolean {
  const { change, interval, rules } = trial;
  if (atS < change.beginS) return false;
  for (const reason of second.tainted) trial.taints.add(reason);
  if (trial.sinceS !== null) trial.counted.push(second);
  trial.failedUsers += second.failed;
  if (atS >= change.fullS && interval.push(second) > rules.holdS) interval.shift();
  return interval.length === rules.holdS;
}

export function formatEvaluatedThreshold({ selector, expression, observed, limit, unit, samples }: EvaluatedThreshold): string {
  const samplesText = samples === undefined ? '' : ` of ${formatNumber(samples)}`;
  return `${selector} ${expression}, ${observed === null ? 'no samples' : `observed ${formatMeasured(observed, limit, unit)}${samplesText}`}`;
}

/**
 * For a rate: whether its limit lies within the confidence interval for this sample count. Limits of 0 and 1 are
 * exempt, because no sample count can prove "never" or "always".
 */
export function hasTooFewSamples({ observed, limit, samples }: EvaluatedThreshold): boolean {
  if (observed === null || samples === undefined || limit <= 0 || limit >= 1) return false;
  const { below, above } = proportionEstimate(observed * samples, samples);
  return observed - below < limit && limit < observed + above;
}

/** There are too few samples, and waiting will provide more. */
export const needsMoreSamples = (evaluated: EvaluatedThreshold): boolean => hasTooFewSamples(evaluated) && evaluated.isRare !== true;

/** A target that hangs produces no samples, and therefore fails no threshold. */
export const isTargetSilent = ({ interval, hasSteadyTraffic }: Trial): boolean =>
  hasSteadyTraffic && interval.every(({ throughputPerS }) => throughputPerS === 0);

export const absentUserCount = ({ interval }: Trial): number => Math.round(mean(interval.map(({ absent }) => absent)));

/**
 * A metric that has samples only when endpoints start is evaluated on the endpoints started for this step. If they
 * produced no samples, the earlier result is kept.
 */
function thresholdsOf(
  { rules, change, sinceS, previousThresholds }: Trial,
  untilS: number,
  { evaluate }: SearchPorts,
): readonly EvaluatedThreshold[] {
  const recent = evaluate(untilS - rules.holdS, untilS);
  const counted = sinceS === null ? recent : evaluate(sinceS, untilS);
  // With an arrival rate, samples keep coming, however slowly.
  const samplesMin = rules.isWhole ? rules.holdS : 0;
  const areRare = recent.map(({ state, samples = samplesMin }) => state === 'no-samples' || samples < samplesMin);
  if (!areRare.includes(true)) return counted;
  return evaluate(change.beginS, untilS).map((sinceChange, index) => {
    if (!areRare[index]) return counted[index]!;
    return sinceChange.state === 'no-samples' && previousThresholds[index]?.isRare
      ? previousThresholds[index]
      : { ...sinceChange, isRare: true };
  });
}

const generatorVerdict = (reasons: Iterable<string>): Verdict => ['generator', [...new Set(reasons)].join(', ')];

export const taintedSecondsOf = (seconds: readonly SwarmSecond[]): number =>
  sum(seconds.map(({ tainted, taintedFraction = 1 }) => (tainted.length > 0 ? taintedFraction : 0)));

/** The limit of a run applies to the interval during warm-up, and then to the time that confirms a load. */
function isTainted({ interval, counted, sinceS, rules }: Trial): boolean {
  const durationS = sinceS === null ? interval.length : Math.max(counted.length, CONFIRMING_HOLDS * rules.holdS);
  return taintedSecondsOf(sinceS === null ? interval : counted) > VERDICT_LIMITS.taintedFractionMax * durationS;
}

/** Returns the current problem with this load, whether it is transient or not. */
function findProblem(trial: Trial, { thresholds, losses }: Evaluation, isFinal: boolean): Verdict {
  const { interval, taints } = trial;
  const users = trial.load * (trial.rules.meetingSize ?? 1);
  const failed = thresholds.filter((threshold) => isCertainMiss(threshold) && (isFinal || !needsMoreSamples(threshold)));
  const persistent = failed.find(({ isRare }) => !isRare);
  const shortfall = deliveryShortfall(interval, losses) ?? losses?.failingRequests ?? null;
  const recentTaints = interval.flatMap(({ tainted }) => tainted);
  // The search never returns to a load that broke, so the target is not blamed while the generator lags at all.
  const mayBreak = persistent !== undefined || shortfall !== null || isTargetSilent(trial);
  if (recentTaints.length > 0 && (mayBreak || isTainted(trial))) return generatorVerdict(recentTaints);
  if (persistent !== undefined) return ['broke', formatEvaluatedThreshold(persistent)];
  if (isTargetSilent(trial)) return ['broke', 'no request succeeds'];
  const failedUsersMax = (losses?.userLimit ?? LOST_SESSIONS_LIMIT) * users;
  const hasFailedUsers = trial.failedUsers > failedUsersMax;
  const allowed = hasFailedUsers && losses?.allowsFailedUsers(users) ? Math.round(trial.failedUsers) : 0;
  const absent = absentUserCount(trial) - allowed;
  const lost = Math.min(absent, Math.round(trial.failedUsers) - allowed);
  if (failed.length > 0 || lost > failedUsersMax) {
    if (taints.size > 0) return generatorVerdict(taints);
    return ['broke', failed[0] === undefined ? `${lost} of the users failed` : formatEvaluatedThreshold(failed[0])];
  }
  if (shortfall !== null) return ['broke', shortfall];
  const uncertain = thresholds.find(({ isUncertain }) => isUncertain);
  if (uncertain !== undefined) return ['generator', `${formatEvaluatedThreshold(uncertain)}, but ${whyUncertain(uncertain)}`];
  const empty = thresholds.find(({ state }) => state === 'no-samples');
  if (empty !== undefined) return ['unjudged', formatEvaluatedThreshold(empty)];
  return absent > Math.max(1, VERDICT_LIMITS.missingLoadFractionMax * users)
    ? ['unsettled', `${absent} users had failed or finished`]
    : null;
}

function warmUp(trial: Trial, evaluation: Evaluation, untilS: number): Verdict {
  const { interval, rules, change, mayBeBacklog } = trial;
  const elapsedS = untilS - change.fullS;
  const drift = driftOf(interval);
  const problem: Verdict = findProblem(trial, evaluation, false) ?? (drift === null ? null : ['unsettled', `${drift} after ${elapsedS} s`]);
  if (problem === null) {
    trial.sinceS = untilS - rules.holdS;
    trial.counted = [...interval];
    return hold(trial, evaluation, untilS, rules.holdS);
  }
  const [outcome, why] = problem;
  if (outcome === 'broke') trial.warmUpFailure ??= why;
  const mayRecover = mayBeBacklog || isTargetSilent(trial) || drift === 'latency falls' || drift === 'throughput rises';
  const isConclusive =
    outcome === 'broke' ? !mayRecover : interval.filter(({ tainted }) => tainted.length > 0).length > interval.length / 2;
  // Wait two intervals. The search never goes above a load that failed, so a single glitch could otherwise halve the
  // result.
  return elapsedS >= (isConclusive ? 2 * rules.holdS : rules.patienceS) ? problem : null;
}

function hold(trial: Trial, evaluation: Evaluation, untilS: number, heldS: number): Verdict {
  const { rules, change, mustConfirm, warmUpFailure } = trial;
  const confirmingS = CONFIRMING_HOLDS * rules.holdS;
  const isFinal = heldS >= (mustConfirm ? 2 : 1) * confirmingS;
  const problem = findProblem(trial, evaluation, isFinal);
  if (problem?.[0] === 'generator' && untilS - change.fullS < rules.patienceS) {
    trial.sinceS = null;
    return null;
  }
  if (problem !== null) return problem;
  if ((mustConfirm || warmUpFailure !== null) && heldS < confirmingS) return null;
  // While the load is still rising, a rate without failures needs no statistical proof, because a higher load will
  // provide it.
  const isInconclusive = (threshold: EvaluatedThreshold): boolean =>
    needsMoreSamples(threshold) && (mustConfirm || threshold.state === 'fail' || !Number.isInteger(threshold.observed));
  if (!isFinal && evaluation.thresholds.some(isInconclusive)) return null;
  const absent = absentUserCount(trial);
  const caveats = [
    warmUpFailure === null ? [] : `not during warm-up: ${warmUpFailure}`,
    absent === 0 ? [] : `without ${absent} of the users`,
  ];
  return ['held', caveats.flat().join('; ')];
}

/** Returns the finished step, or null while the trial continues. The trial must have a full interval. */
export function tryConcludeTrial(trial: Trial, untilS: number, ports: SearchPorts): SearchStep | null {
  const { rules, load, interval, sinceS } = trial;
  // Evaluate once per interval. Each evaluation reads all windows so far, and is another opportunity to pass by luck.
  if (sinceS !== null && (untilS - sinceS) % rules.holdS !== 0) return null;
  const thresholds = thresholdsOf(trial, untilS, ports);
  const evaluation = { thresholds, losses: ports.losses?.(trial.change.beginS, untilS - rules.holdS, untilS) };
  const verdict = sinceS === null ? warmUp(trial, evaluation, untilS) : hold(trial, evaluation, untilS, untilS - sinceS);
  if (verdict === null) return null;
  const [outcome, why] = verdict;
  const latencies = interval.flatMap(({ latencyMs }) => latencyMs ?? []);
  const causes = outcome === 'broke' ? (evaluation.losses?.errorCauses?.() ?? []) : [];
  return {
    load,
    outcome,
    why,
    ...(causes.length > 0 && { causes }),
    isConfirmation: trial.mustConfirm,
    fromS: sinceS ?? untilS - rules.holdS,
    untilS,
    throughputPerS: mean(interval.map(({ throughputPerS }) => throughputPerS)),
    latencyMs: latencies.length === 0 ? null : mean(latencies),
    cpuCores: mean(interval.map(({ cpuCores }) => cpuCores)),
    thresholds,
  };
}
