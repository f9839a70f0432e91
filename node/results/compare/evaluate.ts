// Evaluates whether a run is worse than another by more than a budget allows. An exceeded budget fails unless sampling
// noise can explain it (interval.ts, or sampling-error.ts without windows). In that case it is only reported,
// because a gate that fails at random is soon disabled. A budget that cannot be evaluated fails: a metric has no
// samples, or a run was stopped, tainted or received no responses.

import { type ExitName, fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { MetricUnit, TypeMetrics } from '../../stats/stats-types.ts';
import { formatCount, formatPercent } from '../../stats/units.ts';
import type { Aggregate } from '../aggregate/aggregate.ts';
import type { RequestSummary, Summary } from '../schemas/summary-types.ts';
import type { Budget } from './budget.ts';
import type { ConfidenceInterval } from './interval.ts';
import { requestSubject, statisticKey } from './profile.ts';
import { exactEstimate, type StatisticEstimate } from './sampling-error.ts';
import { budgetEstimates, failureRateEstimate, latencyEstimate } from './statistics.ts';

export interface BudgetResult {
  /** The selector, such as `http_req_duration{group:shop}`, or a request name with its statistic. */
  readonly what: string;
  readonly budget: string;
  readonly unit: MetricUnit;
  /** Null if there were no samples. */
  readonly first: number | null;
  readonly second: number | null;
  /** The value that the second run is allowed to reach. */
  readonly limit: number | null;
  /** `chance` means that the limit is exceeded, but not significantly: a repeated run could be within it. */
  readonly state: 'pass' | 'fail' | 'chance' | 'no-samples';
  /** The confidence interval of the change, if windows were available. */
  readonly interval?: ConfidenceInterval;
}

export interface BudgetVerdict {
  readonly exit: ExitName;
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
  /** The requests of both runs in pairs. An element is undefined if that run did not make the request. */
  readonly pairs: readonly (readonly [RequestSummary | undefined, RequestSummary | undefined])[];
  /** The metrics of all endpoint types. */
  readonly types: readonly TypeMetrics[];
  /** Returns the interval from the windows for a `statisticKey`, or null if there is none. */
  readonly intervals?: (key: string) => ConfidenceInterval | null;
  /** The aggregates of the first and the second run, if their windows are available. */
  readonly aggregates?: readonly (Aggregate | undefined)[];
}

/** Smaller latency differences are attributed to the machine, however large they are relative to a fast response. */
export const IGNORED_MS = 1;
/** Smaller changes of a failure rate are ignored, however large they are relative to a rate near zero. */
export const IGNORED_RATE = 0.001;

/** Verdict reasons that do not invalidate the measurement. */
const VALID_MEASUREMENT_REASONS: ReadonlySet<string> = new Set(['threshold-failed', 'teardown-failed']);

interface Obstacle {
  readonly text: string;
  readonly exit: ExitName;
}

/** Returns why a run is not a complete measurement, or null if it is one. */
export function incompletenessOf({ verdict }: Summary): string | null {
  const decisive = verdict.reasons.find(({ level }) => level !== 'note');
  return decisive === undefined || VALID_MEASUREMENT_REASONS.has(decisive.code) ? null : decisive.message;
}

function obstacleOf(summary: Summary, position: 'first' | 'second'): Obstacle[] {
  const reason = incompletenessOf(summary);
  if (reason === null) return [];
  // A failure that the target caused in the second run is a regression. Anything else is a missing measurement.
  const isCausedByTarget = position === 'second' && summary.verdict.exit === 'thresholdFailed';
  return [
    {
      text: `the ${position} run is not a complete measurement: ${reason}`,
      exit: isCausedByTarget ? 'thresholdFailed' : 'generatorOverloaded',
    },
  ];
}

interface BudgetRule {
  readonly what: string;
  readonly budget: string;
  readonly unit: MetricUnit;
  readonly isUpperLimit: boolean;
  readonly limitOf: (first: number) => number;
  readonly interval: ConfidenceInterval | null;
}

function evaluate(
  { what, budget, unit, isUpperLimit, limitOf, interval }: BudgetRule,
  first: StatisticEstimate | null,
  second: StatisticEstimate | null,
): BudgetResult {
  const base = {
    what,
    budget,
    unit,
    first: first?.value ?? null,
    second: second?.value ?? null,
    ...(interval === null ? {} : { interval }),
  };
  if (first === null || second === null) return { ...base, limit: first === null ? null : limitOf(first.value), state: 'no-samples' };
  const limit = limitOf(first.value);
  const over = isUpperLimit ? second.value - limit : limit - second.value;
  if (over <= 0) return { ...base, limit, state: 'pass' };
  if (interval !== null) {
    const isSignificant = isUpperLimit ? first.value + interval.low > limit : first.value + interval.high < limit;
    return { ...base, limit, state: isSignificant ? 'fail' : 'chance' };
  }
  // The errors of the two runs are independent, so they add in quadrature.
  const firstError = isUpperLimit ? limitOf(first.value + first.above) - limit : limit - limitOf(first.value - first.below);
  const secondError = isUpperLimit ? second.below : second.above;
  return { ...base, limit, state: over > Math.hypot(firstError, secondError) ? 'fail' : 'chance' };
}

/** A request with at least this count does not disappear by accident, even if endpoints choose their requests at random. */
const MISSING_REQUEST_COUNT_MIN = 10;

/**
 * Evaluates every request. One without any response is evaluated by its failure rate, and a new one must not fail. A
 * request that the same scenario no longer makes is also a regression, because an earlier step must have failed or
 * ended early.
 */
function evaluateRequests({ pairs, first: before, second: after, intervals }: BudgetsInit, worseMax: number): BudgetResult[] {
  const budget = `<+${Number((worseMax * 100).toPrecision(6))}%`;
  const isSameScenario = before.run.planHash === after.run.planHash;
  const ruleFor = ({ name, type }: RequestSummary, what: 'failed' | 'p(95)', unit: MetricUnit, ignored: number): BudgetRule => ({
    what: `${name} ${what}`,
    budget,
    unit,
    isUpperLimit: true,
    limitOf: (value) => value + Math.max(value * worseMax, ignored),
    interval: intervals?.(statisticKey(requestSubject({ name, type }), what === 'failed' ? 'share' : 'p95')) ?? null,
  });
  const failureRuleFor = (row: RequestSummary): BudgetRule => ruleFor(row, 'failed', 'percent', IGNORED_RATE);
  return pairs.flatMap(([first, second]) => {
    if (second === undefined) {
      const isMissing = isSameScenario && first !== undefined && first.count >= MISSING_REQUEST_COUNT_MIN;
      return isMissing ? [evaluate(failureRuleFor(first), failureRateEstimate(first), null)] : [];
    }
    if (first === undefined) {
      const result = evaluate(failureRuleFor(second), exactEstimate(0), failureRateEstimate(second) ?? exactEstimate(0));
      return result.state === 'pass' ? [] : [result];
    }
    const evaluateBoth = (rule: BudgetRule, estimateOf: (row: RequestSummary) => StatisticEstimate | null): BudgetResult[] => {
      const estimates = [estimateOf(first), estimateOf(second)] as const;
      return estimates.includes(null) ? [] : [evaluate(rule, ...estimates)];
    };
    return [
      ...evaluateBoth(ruleFor(first, 'p(95)', 'ms', IGNORED_MS), (row) => latencyEstimate(row, 95)),
      ...evaluateBoth(failureRuleFor(first), failureRateEstimate),
    ];
  });
}

function evaluateBudget(budget: Budget, { first, second, types, intervals, aggregates = [] }: BudgetsInit): Result<BudgetResult> {
  const { selectorText, expressionText, isUpperLimit, change, isPercent } = budget;
  const runs = [first, second].map((summary, index) => ({ summary, aggregate: aggregates[index] }));
  const estimated = budgetEstimates(budget, runs, types);
  if (!estimated.ok) return estimated;
  const { kind, unit, key, before, after } = estimated.value;
  const interval = key === null ? null : (intervals?.(key) ?? null);
  const isRelative = isPercent && kind !== 'rate';
  const limitOf = (value: number): number => (isRelative ? value * (1 + change) : value + change);
  return ok(
    evaluate(
      {
        what: selectorText,
        budget: expressionText,
        unit: kind === 'rate' ? 'percent' : unit,
        isUpperLimit,
        limitOf,
        interval,
      },
      before,
      after,
    ),
  );
}

/** Formats the change as a percentage of the first run's value, or in points for a rate. */
export function budgetChange({ first, second, unit }: BudgetResult): string {
  if (first === null || second === null || first === second) return '';
  const sign = second > first ? '+' : '-';
  if (unit === 'percent') return `${sign}${formatPercent(Math.abs(second - first)).replace(' %', '')} points`;
  const percent = Math.abs(second / first - 1) * 100;
  return first === 0 ? 'new' : `${sign}${percent < 10 ? percent.toFixed(1) : formatCount(percent)} %`;
}

/** Summarizes the verdict and its worst result. */
export function budgetSentence({ exit, obstacles, results }: BudgetVerdict): string {
  const [worst] = results;
  const over = results.filter(({ state }) => state === 'fail').length;
  // The details are printed below the sentence.
  if (obstacles.length > 0) return obstacles[0]!.replace(/:.*/s, '');
  if (worst?.state === 'chance') return `over the budget, but within the noise: ${worst.what}, ${budgetChange(worst)}`;
  if (exit === 'pass' || worst === undefined) return 'no worse than the budget allows';
  if (worst.state === 'no-samples') return `no samples of ${worst.what} to evaluate`;
  return `${over} of ${results.length} budgets exceeded, worst is ${worst.what}: ${budgetChange(worst)}`;
}

const STATE_ORDER: readonly BudgetResult['state'][] = ['fail', 'no-samples', 'chance', 'pass'];

/** Returns the distance from the limit, relative to the limit. */
const excess = ({ second, limit }: BudgetResult): number => Math.abs(((second ?? 0) - (limit ?? 0)) / Math.max(Math.abs(limit ?? 0), 1e-9));

/** Returns problems for budgets that these runs have no data for. */
export function evaluateBudgets(init: BudgetsInit): Result<BudgetVerdict> {
  const evaluated = init.budgets.map((budget) => evaluateBudget(budget, init));
  const problems: readonly Problem[] = evaluated.flatMap((outcome) => (outcome.ok ? [] : outcome.problems));
  if (problems.length > 0) return fail(...problems);
  const requestResults = init.worseMax === null ? [] : evaluateRequests(init, init.worseMax);
  const hasCommon = init.pairs.some(([first, second]) => first !== undefined && second !== undefined);
  const withoutTable = (['first', 'second'] as const).find((position) => init[position].requests === undefined);
  if (init.worseMax !== null && withoutTable !== undefined && init.pairs.length > 0)
    return fail({
      code: 'QUILT_BUDGET',
      message: `the ${withoutTable} run has no table of requests: it made no request, or its summary is from a release without that table`,
      hint: "give its run folder instead of its summary.json, or name a metric: --budget 'ep_join_duration: p(95)<+10%'",
    });
  if (init.worseMax !== null && !hasCommon)
    return fail({
      code: 'QUILT_BUDGET',
      message: 'these runs have no request name in common, so there is nothing to compare',
      hint: "name a metric to compare: --budget 'ep_join_duration: p(95)<+10%'",
    });
  const results = [...evaluated.flatMap((outcome) => (outcome.ok ? [outcome.value] : [])), ...requestResults].sort(
    (left, right) =>
      STATE_ORDER.indexOf(left.state) - STATE_ORDER.indexOf(right.state) || (left.state === 'fail' ? excess(right) - excess(left) : 0),
  );
  const obstacles = [...obstacleOf(init.second, 'second'), ...obstacleOf(init.first, 'first')];
  const isOverBudget = results.some(({ state }) => state === 'fail' || state === 'no-samples');
  const exit = obstacles[0]?.exit ?? (isOverBudget ? 'thresholdFailed' : 'pass');
  return ok({ exit, obstacles: obstacles.map(({ text }) => text), results });
}
