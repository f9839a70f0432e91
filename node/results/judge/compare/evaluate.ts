// Evaluates whether a run is worse than another by more than a budget allows. A budget fails if the confidence interval
// of the change lies beyond it, and is met if the interval lies within it (interval.ts, or sampling-error.ts without
// windows). Otherwise it is undecided, and the gate is inconclusive. A budget that cannot be evaluated fails: a metric has
// no samples, or a run was stopped, tainted or received no responses.

import { type ExitName, ok, type Result } from '../../../base/errors.ts';
import { allResults } from '../../../base/results.ts';
import { betterDirectionOf } from '../../../stats/direction.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import type { MetricUnit, TypeMetrics } from '../../../stats/stats-types.ts';
import { percentileOf } from '../../measure/aggregate-query.ts';
import { measuredMsOf } from '../../measure/sections/warm-up.ts';
import { planIdentityOf } from '../../schemas/plan-identity.ts';
import type { RequestSummary, StreamDelivery, Summary } from '../../schemas/summary-types.ts';
import { type Budget, budgetProblem } from './budget.ts';
import { comparedStreams, deliveryEstimate, deliveryTrials, requestCountOf, streamName, streamSubject } from './delivery.ts';
import type { ConfidenceInterval } from './interval.ts';
import { rangeOnTime } from './lateness.ts';
import { changedMeaningOf, type Quantity, requestQuantity } from './meaning.ts';
import { requestSubject, statisticKey } from './profile.ts';
import { exactEstimate, STANDARD_ERRORS, type StatisticEstimate } from './sampling-error.ts';
import { isServerBudget, type ServerBudgetEstimates, serverBudgetEstimates } from './server-budgets.ts';
import type { ServerRun } from './server-selection.ts';
import { type BudgetRun, budgetEstimates, failureRateEstimate, latencyEstimate } from './statistics.ts';

/** What it would take to decide a budget. */
export interface Undecided {
  /** The smallest change that would have failed the budget, in the unit of the metric. Null if a run has no samples. */
  readonly detectableChange: number | null;
  /** The length of runs that would probably decide it. Null if no length would. */
  readonly neededMs: number | null;
  /** Set if the releases of the two runs measure the value differently, and says how. */
  readonly changedMeaning?: string;
  /** Set if the value of one run includes late samples, and the generator's lateness could explain the result. */
  readonly isAllLate?: true;
}

export interface BudgetResult {
  /** The selector, such as `http_req_duration{group:shop}`, or a request name with its statistic. */
  readonly what: string;
  /** The two parts of `what`, for the budgets of --max-worse. */
  readonly name?: string;
  readonly statistic?: string;
  readonly budget: string;
  readonly unit: MetricUnit;
  /** Null if there were no samples. */
  readonly first: number | null;
  readonly second: number | null;
  /** The value that the second run is allowed to reach. */
  readonly limit: number | null;
  /** `chance` means that the limit is exceeded, but not significantly: a repeated run could be within it. */
  readonly state: 'pass' | 'fail' | 'chance' | 'no-samples';
  /** The `key` of the same value among the differences, if it can have one. */
  readonly key?: string;
  /** The confidence interval of the change for the claim that the budget is exceeded, if windows were available. */
  readonly interval?: ConfidenceInterval;
  /**
   * The interval of the change that decided the budget: wholly beyond it, wholly within it, or across it. Its better end
   * has the confidence that a failure needs, and its worse end the confidence that a pass needs. Absent if no interval decided.
   */
  readonly decidingInterval?: ConfidenceInterval;
  /** Set if the runs show neither that the budget is exceeded nor that it is met. `state` is then `chance` or `pass`. */
  readonly undecided?: Undecided;
  /** Set if there are too few samples to test the difference. The budget applies nevertheless. */
  readonly hasFewSamples?: boolean;
  /** Why a metric of the servers has no value, if the run measured it. */
  readonly gap?: string;
}

export interface BudgetVerdict {
  readonly exit: ExitName;
  /** Nothing failed, but at least one budget is undecided. */
  readonly isInconclusive: boolean;
  /** Reasons why the runs cannot be compared. With any of them, the verdict is not a pass. */
  readonly obstacles: readonly string[];
  /** Sorted with the worst result first. */
  readonly results: readonly BudgetResult[];
}

export interface BudgetsInit {
  readonly first: Summary;
  readonly second: Summary;
  readonly budgets: readonly Budget[];
  /** The fraction by which each request may be worse; null without --max-worse. */
  readonly worseMax: number | null;
  /** An inconclusive gate gets its own exit code instead of that of a pass. */
  readonly failsInconclusive?: boolean;
  /** The requests of both runs in pairs. An element is undefined if that run did not make the request. */
  readonly pairs: readonly (readonly [RequestSummary | undefined, RequestSummary | undefined])[];
  /** The metrics of all endpoint types. */
  readonly types: readonly TypeMetrics[];
  /** Returns the interval from the windows for a `statisticKey`, or null if there is none. Each claim has its own confidence. */
  readonly intervals?: (key: string, claim: 'exceeded' | 'met') => ConfidenceInterval | null;
  /** The `statisticKey` of each statistic that has few samples. */
  readonly sparseKeys?: ReadonlySet<string>;
  /** The two runs with their windows and servers. By default, only their summaries are available. */
  readonly runs?: readonly [BudgetRun & ServerRun, BudgetRun & ServerRun];
}

/** Smaller latency differences are attributed to the machine, however large they are relative to a fast response. */
export const IGNORED_MS = 1;
/** Smaller changes of a failure rate are ignored, however large they are relative to a rate near zero. */
export const IGNORED_RATE = 0.001;

/** Matches sampling-error.ts: a one-sided risk of 1 in 160 for a false failure. */
export const GATE_ALPHA = 1 / 80;
/** A budget is met if the change is within it at a one-sided confidence of 95 %. */
export const MET_ALPHA = 0.1;
/** The critical value of the normal distribution for MET_ALPHA. */
const MET_STANDARD_ERRORS = 1.645;
/** A request or stream with this many samples does not disappear by accident, even if endpoints choose their requests at random. */
const VANISHED_SAMPLES_MIN = 10;

/** Verdict reasons that do not invalidate the measurement. */
const VALID_MEASUREMENT_REASONS: ReadonlySet<string> = new Set(['threshold-failed', 'requests-failed', 'teardown-failed']);

export const INCOMPLETE = 'is not a complete measurement';

interface Obstacle {
  readonly text: string;
  readonly exit: ExitName;
}

/** Says why a run is no valid side of a comparison, in words that follow the run's name. Returns null if it is valid. */
export function flawOf({ verdict, warmUp }: Summary, incomplete = INCOMPLETE): string | null {
  const decisive = verdict.reasons.find(({ level }) => level !== 'note');
  if (decisive !== undefined && !VALID_MEASUREMENT_REASONS.has(decisive.code))
    return `${verdict.exit === 'thresholdFailed' ? 'failed' : incomplete}: ${decisive.message}`;
  return warmUp !== undefined && warmUp.after === undefined ? `${incomplete}: it ended during its warm-up` : null;
}

function obstacleOf(summary: Summary, position: 'first' | 'second'): Obstacle[] {
  const flaw = flawOf(summary);
  if (flaw === null) return [];
  // A failure that the target caused in the second run is a regression. Anything else is a missing measurement.
  const isCausedByTarget = position === 'second' && summary.verdict.exit === 'thresholdFailed';
  return [{ text: `the ${position} run ${flaw}`, exit: isCausedByTarget ? 'thresholdFailed' : 'generatorOverloaded' }];
}

interface BudgetRule extends Pick<BudgetResult, 'what' | 'name' | 'statistic' | 'budget' | 'unit'> {
  readonly isUpperLimit: boolean;
  readonly limitOf: (first: number) => number;
  /** The `statisticKey` in the profiles of both runs. */
  readonly key: string | null;
  readonly quantity: Quantity;
}

/** Returns how far the true value may be from the second run's, toward the better and toward the worse side. */
function marginsOf(
  { isUpperLimit, limitOf, key }: BudgetRule,
  first: StatisticEstimate,
  second: StatisticEstimate,
  { intervals }: BudgetsInit,
): { better: number; worse: number } {
  const marginOf = (claim: 'exceeded' | 'met', isDownward: boolean): number => {
    const interval = key === null ? null : (intervals?.(key, claim) ?? null);
    const change = second.value - first.value;
    if (interval !== null) return isDownward ? change - interval.low : interval.high - change;
    // The errors of the two runs are independent, so they add in quadrature.
    const firstError = limitOf(first.value + (isDownward ? first.above : -first.below)) - limitOf(first.value);
    const margin = Math.hypot(firstError, isDownward ? second.below : second.above);
    return claim === 'met' ? (margin * MET_STANDARD_ERRORS) / STANDARD_ERRORS : margin;
  };
  return { better: marginOf('exceeded', isUpperLimit), worse: marginOf('met', !isUpperLimit) };
}

/**
 * Margins shrink with the square root of the run's length. They must shrink to the measured distance from the limit, but
 * only to half of the budget, because no run decides a change that is exactly at the limit.
 */
function neededMsOf(margin: number, distance: number, { first, second }: BudgetsInit): number | null {
  const durationMs = Math.min(measuredMsOf(first), measuredMsOf(second));
  return distance === 0 ? null : Math.round((second.warmUp?.durationMs ?? 0) + durationMs * Math.max(2, (margin / distance) ** 2));
}

/** Returns the interval that the margins span. No measurement is better than zero, or than 100 % of a rate. */
function intervalOfMargins(
  { isUpperLimit, unit }: BudgetRule,
  first: number,
  second: number,
  better: number,
  worse: number,
): ConfidenceInterval {
  const room = isUpperLimit ? second : unit === 'percent' ? 1 - second : better;
  const [toBetter, toWorse] = [Math.max(0, Math.min(better, room)), Math.max(0, worse)];
  const change = second - first;
  return isUpperLimit ? { low: change - toBetter, high: change + toWorse } : { low: change - toWorse, high: change + toBetter };
}

/** Returns the least and the most by which the second run would be beyond the limit if both generators had been on time. */
function excessOnTime(
  { isUpperLimit, limitOf, quantity, unit }: BudgetRule,
  first: StatisticEstimate,
  second: StatisticEstimate,
): { least: number; most: number } {
  const better = betterDirectionOf(quantity.metric, { kind: 'trend', unit });
  const [before, after] = [rangeOnTime(first, better), rangeOnTime(second, better)];
  const [low, high] = [after.low - limitOf(before.high), after.high - limitOf(before.low)];
  return isUpperLimit ? { least: low, most: high } : { least: -high, most: -low };
}

function evaluate(rule: BudgetRule, first: StatisticEstimate | null, second: StatisticEstimate | null, given: BudgetsInit): BudgetResult {
  // The intervals from the windows describe the samples on time, so they do not fit a value that includes late ones.
  const includesLate = first?.latenessMax !== undefined || second?.latenessMax !== undefined;
  const init = includesLate ? { ...given, intervals: undefined } : given;
  const { isUpperLimit, limitOf, key, quantity, ...described } = rule;
  const interval = key === null ? null : (init.intervals?.(key, 'exceeded') ?? null);
  const base = {
    ...described,
    first: first?.value ?? null,
    second: second?.value ?? null,
    ...(key === null ? {} : { key }),
    ...(interval === null ? {} : { interval }),
    ...(key !== null && init.sparseKeys?.has(key) ? { hasFewSamples: true } : {}),
  };
  if (first === null || second === null) return { ...base, limit: first === null ? null : limitOf(first.value), state: 'no-samples' };
  const limit = limitOf(first.value);
  const direction = isUpperLimit ? 1 : -1;
  const over = direction * (second.value - limit);
  const { better, worse } = marginsOf(rule, first, second, init);
  const isExceeded = over > Math.max(0, better);
  const changedMeaning = changedMeaningOf(quantity, init.first, init.second, isExceeded);
  if (changedMeaning !== null)
    return { ...base, limit, state: 'chance', undecided: { detectableChange: null, neededMs: null, changedMeaning } };
  const { least, most } = excessOnTime(rule, first, second);
  const isMet = (excess: number): boolean => excess <= 0 && excess + worse <= 0;
  if (isExceeded ? least <= Math.max(0, better) : isMet(over) && !isMet(most))
    return {
      ...base,
      limit,
      state: isExceeded ? 'chance' : 'pass',
      undecided: { detectableChange: null, neededMs: null, isAllLate: true },
    };
  const decidingInterval = intervalOfMargins(rule, first.value, second.value, better, worse);
  if (isExceeded) return { ...base, limit, decidingInterval, state: 'fail' };
  if (isMet(over)) return { ...base, limit, decidingInterval, state: 'pass' };
  // No number of samples proves that a failure never happens, so a run without any meets the budget.
  const isFlawless = rule.unit === 'percent' && second.value === (isUpperLimit ? 0 : 1);
  if (over <= 0 && isFlawless) return { ...base, limit, state: 'pass' };
  const distance = Math.max(Math.abs(over), Math.abs(limit - first.value) / 2);
  const undecided = {
    detectableChange: limit - first.value + direction * better,
    neededMs: neededMsOf(Math.max(better, worse), distance, init),
  };
  return { ...base, limit, decidingInterval, state: over > 0 ? 'chance' : 'pass', undecided };
}

/**
 * Returns whether the absence of a request or stream from the second run is a regression. In the same scenario, an earlier
 * step must have failed or ended early. Otherwise the runs cannot tell.
 */
export const hasVanished = (samples: number, first: Summary, second: Summary): boolean =>
  planIdentityOf(first, second) === 'same' && samples >= VANISHED_SAMPLES_MIN;

/** The table of requests has a limited length. Its absence shows that there were no requests only if the run has a delivery account. */
export const hasAllRequests = ({ requests, delivery }: Summary): boolean =>
  requests === undefined ? delivery !== undefined : requests.leftOut === 0;

function evaluateAbsent(rule: BudgetRule, first: StatisticEstimate | null, samples: number, init: BudgetsInit): BudgetResult {
  const result = evaluate(rule, first, null, init);
  return hasVanished(samples, init.first, init.second)
    ? result
    : { ...result, state: 'chance', undecided: { detectableChange: null, neededMs: null } };
}

/** Evaluates a request or stream that only the second run has. It is reported only if it is not flawless. */
function evaluateNew(rule: BudgetRule, second: StatisticEstimate | null, init: BudgetsInit): BudgetResult[] {
  const flawless = exactEstimate(rule.isUpperLimit ? 0 : 1);
  const result = evaluate(rule, flawless, second ?? flawless, init);
  return result.state === 'pass' ? [] : [result];
}

const percentText = (fraction: number): string => `${Number((fraction * 100).toPrecision(6))}%`;

/** Evaluates the median, the p95 and the failure rate of every request. One without any response has only a failure rate. */
function evaluateRequests(init: BudgetsInit, worseMax: number): BudgetResult[] {
  const ruleFor = (row: RequestSummary, percentile?: number): BudgetRule => {
    const statistic = percentile === undefined ? 'failed' : `p(${percentile})`;
    return {
      what: `${row.name} ${statistic}`,
      name: row.name,
      statistic,
      budget: `<+${percentText(worseMax)}`,
      unit: percentile === undefined ? 'percent' : 'ms',
      isUpperLimit: true,
      limitOf: (value) => value + Math.max(value * worseMax, percentile === undefined ? IGNORED_RATE : IGNORED_MS),
      quantity: requestQuantity(row, percentile === undefined ? 'failed' : 'latency', percentile),
      key: statisticKey(requestSubject(row), percentile === undefined ? 'share' : `p${percentile}`),
    };
  };
  return init.pairs.flatMap(([first, second]) => {
    if (first === undefined) return evaluateNew(ruleFor(second!), failureRateEstimate(second!), init);
    if (second === undefined) return evaluateAbsent(ruleFor(first), failureRateEstimate(first), first.count, init);
    return [50, 95, undefined].flatMap((percentile) => {
      const estimateOf = (row: RequestSummary) => (percentile === undefined ? failureRateEstimate(row) : latencyEstimate(row, percentile));
      const estimates = [estimateOf(first), estimateOf(second)] as const;
      return estimates.includes(null) ? [] : evaluate(ruleFor(first, percentile), ...estimates, init);
    });
  });
}

/** Evaluates every stream of every group. Its undelivered time is limited like a failure rate. */
function evaluateStreams(init: BudgetsInit, worseMax: number): BudgetResult[] {
  const { first, second } = init;
  const [before, after] = [comparedStreams(first, second), comparedStreams(second, first)];
  return [...Map.groupBy([...before, ...after], streamSubject)].flatMap(([subject, rows]) => {
    const name = streamName(rows[0]!);
    const rule: BudgetRule = {
      what: `${name} delivered`,
      name,
      statistic: 'delivered',
      budget: `loss<+${percentText(worseMax)}`,
      unit: 'percent',
      isUpperLimit: false,
      limitOf: (value) => value - Math.max((1 - value) * worseMax, IGNORED_RATE),
      quantity: { metric: METRIC.delivered, name: rows[0]!.stream },
      key: statisticKey(subject, 'share'),
    };
    const isOfStream = (row: StreamDelivery): boolean => streamSubject(row) === subject;
    const earlier = deliveryEstimate(before.filter(isOfStream), requestCountOf(first));
    const later = deliveryEstimate(after.filter(isOfStream), requestCountOf(second));
    if (earlier === null) return evaluateNew(rule, later, init);
    return later === null
      ? evaluateAbsent(rule, earlier, deliveryTrials(rows, requestCountOf(first)), init)
      : evaluate(rule, earlier, later, init);
  });
}

function evaluateBudget(budget: Budget, init: BudgetsInit): Result<BudgetResult> {
  const { selectorText, expressionText, isUpperLimit, change, isPercent } = budget;
  const summaryAlone = (summary: Summary) => ({ summary, profile: null });
  const runs = init.runs ?? ([summaryAlone(init.first), summaryAlone(init.second)] as const);
  const estimated: Result<ServerBudgetEstimates> = isServerBudget(budget, runs, init.types)
    ? serverBudgetEstimates(budget, runs[0], runs[1])
    : budgetEstimates(budget, runs, init.types);
  if (!estimated.ok) return estimated;
  const { kind, unit, key, before, after, gap, intervalAt } = estimated.value;
  const isRelative = isPercent && kind !== 'rate';
  const limitOf = (value: number): number => (isRelative ? value * (1 + change) : value + change);
  const rule = { what: selectorText, budget: expressionText, unit: kind === 'rate' ? 'percent' : unit, isUpperLimit, limitOf, key };
  const { metric, tags, aggregation } = budget;
  const quantity = { metric, name: tags.name ?? tags.stream, percentile: percentileOf(aggregation), statistic: aggregation.name };
  const intervals: BudgetsInit['intervals'] =
    intervalAt === undefined
      ? init.intervals
      : (_key, claim) => (claim === 'met' ? intervalAt(MET_ALPHA, false) : intervalAt(GATE_ALPHA, true));
  return ok({ ...evaluate({ ...rule, quantity }, before, after, { ...init, intervals }), ...(gap !== undefined && { gap }) });
}

const STATE_ORDER: readonly BudgetResult['state'][] = ['fail', 'no-samples', 'chance', 'pass'];

/** Returns the distance from the limit, relative to the limit. */
const excess = ({ second, limit }: BudgetResult): number => Math.abs(((second ?? 0) - (limit ?? 0)) / Math.max(Math.abs(limit ?? 0), 1e-9));

/** Returns the measured change as a fraction of the change that would have failed an undecided budget. */
const nearness = ({ first, second, undecided }: BudgetResult): number =>
  first === null || second === null ? 1 : (second - first) / (undecided?.detectableChange || 1);

function worstFirst(left: BudgetResult, right: BudgetResult): number {
  const rankOf = ({ state, undecided }: BudgetResult): number => STATE_ORDER.indexOf(undecided === undefined ? state : 'chance');
  if (rankOf(left) !== rankOf(right)) return rankOf(left) - rankOf(right);
  return left.state === 'fail' ? excess(right) - excess(left) : left.undecided === undefined ? 0 : nearness(right) - nearness(left);
}

/** Returns problems for budgets that these runs have no data for. */
export function evaluateBudgets(init: BudgetsInit): Result<BudgetVerdict> {
  const evaluated = allResults(init.budgets.map((budget) => evaluateBudget(budget, init)));
  if (!evaluated.ok) return evaluated;
  const streamResults = init.worseMax === null ? [] : evaluateStreams(init, init.worseMax);
  const requestResults = init.worseMax === null ? [] : evaluateRequests(init, init.worseMax);
  const hasCommon = streamResults.length > 0 || init.pairs.some(([first, second]) => first !== undefined && second !== undefined);
  const withoutTable = (['first', 'second'] as const).find((position) => !init[position].requests?.rows.length);
  if (init.worseMax !== null && withoutTable !== undefined && init.pairs.length > 0 && init[withoutTable].delivery === undefined)
    return budgetProblem(
      `the ${withoutTable} run has no table of requests: it made no request, or its summary lacks that table`,
      "give its run folder instead of its summary.json, or name a metric: --budget 'ep_join_duration: p(95)<+10%'",
    );
  if (init.worseMax !== null && !hasCommon)
    return budgetProblem(
      'these runs have no request name or stream in common, so there is nothing to compare',
      "name a metric to compare: --budget 'ep_join_duration: p(95)<+10%'",
    );
  const results = [...evaluated.value, ...requestResults, ...streamResults].sort(worstFirst);
  const obstacles = [...obstacleOf(init.second, 'second'), ...obstacleOf(init.first, 'first')];
  const isOverBudget = results.some(({ state }) => state === 'fail' || state === 'no-samples');
  const failure = obstacles[0]?.exit ?? (isOverBudget ? 'thresholdFailed' : null);
  const isInconclusive = failure === null && results.some(({ undecided }) => undecided !== undefined);
  const exit = failure ?? (isInconclusive && init.failsInconclusive ? 'inconclusive' : 'pass');
  return ok({ exit, isInconclusive, obstacles: obstacles.map(({ text }) => text), results });
}
