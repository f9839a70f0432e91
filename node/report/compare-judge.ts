// Whether a run is worse than another by more than a budget allows. What is over it fails, unless chance explains it
// (compare-interval.ts, or without windows compare-chance.ts): then it is told and fails nothing, since a gate that
// fails by chance is soon switched off. What cannot be judged fails: a metric without samples, and a run that was
// stopped, tainted, or not answered.

import { type ExitName, fail, ok, type Problem, type Result } from '../base/errors.ts';
import type { Aggregate } from './aggregate.ts';
import type { Budget } from './compare-budget.ts';
import { exactly, type Figure } from './compare-chance.ts';
import { answers, budgetFigures, failures } from './compare-figures.ts';
import type { Interval } from './compare-interval.ts';
import { figureKey, requestSubject } from './compare-profile.ts';
import type { MetricUnit, TypeMetrics } from './stats-types.ts';
import type { RequestSummary, Summary } from './summary-types.ts';
import { formatCount, formatPercent } from './units.ts';

export interface BudgetResult {
  /** `http_req_duration{group:shop} p(95)`, or a request and what of it. */
  readonly what: string;
  readonly budget: string;
  readonly unit: MetricUnit;
  /** Null = no samples. */
  readonly first: number | null;
  readonly second: number | null;
  /** What the second run could come to. */
  readonly limit: number | null;
  /** chance: over the limit, by so little or of so few samples that a run like it may be under it. */
  readonly state: 'pass' | 'fail' | 'chance' | 'no-samples';
  /** Of the change, where windows told it. */
  readonly interval?: Interval;
}

export interface BudgetVerdict {
  readonly exit: ExitName;
  /** Why these runs cannot be judged by each other; with one of them nothing passes. */
  readonly obstacles: readonly string[];
  /** The worst first. */
  readonly results: readonly BudgetResult[];
}

export interface BudgetsInit {
  readonly first: Summary;
  readonly second: Summary;
  readonly budgets: readonly Budget[];
  /** Share by which every request may be worse; null = nobody asked for that. */
  readonly worseMax: number | null;
  /** Requests of both runs, each beside itself; undefined = that run did not make it. */
  readonly pairs: readonly (readonly [RequestSummary | undefined, RequestSummary | undefined])[];
  /** Of all endpoint types. */
  readonly types: readonly TypeMetrics[];
  /** From the windows, by `figureKey`; null = they do not tell. */
  readonly intervals?: (key: string) => Interval | null;
  /** Of the first and the second run, where its windows are at hand. */
  readonly aggregates?: readonly (Aggregate | undefined)[];
}

/** Such a difference is the machine's, whatever share of a quick answer it is. */
export const FREE_MS = 1;
/** And this share of failures is nobody's alarm, however many times none it is. */
export const FREE_SHARE = 0.001;

/** Reasons of a verdict that say nothing against the measurement. */
const MEASURED: ReadonlySet<string> = new Set(['threshold-failed', 'teardown-failed']);

interface Obstacle {
  readonly text: string;
  readonly exit: ExitName;
}

/** Why a run is no whole measurement; null = it is one. */
export function flawOf({ verdict }: Summary): string | null {
  const decisive = verdict.reasons.find(({ level }) => level !== 'note');
  return decisive === undefined || MEASURED.has(decisive.code) ? null : decisive.message;
}

function obstacleOf(summary: Summary, which: 'first' | 'second'): Obstacle[] {
  const flaw = flawOf(summary);
  if (flaw === null) return [];
  // What the target did to the newer run is the target's failure; all else is a measurement that is missing.
  const isTargets = which === 'second' && summary.verdict.exit === 'thresholdFailed';
  return [{ text: `the ${which} run is no whole measurement: ${flaw}`, exit: isTargets ? 'thresholdFailed' : 'generatorOverloaded' }];
}

interface Compared {
  readonly what: string;
  readonly budget: string;
  readonly unit: MetricUnit;
  readonly isMost: boolean;
  readonly limitOf: (first: number) => number;
  readonly interval: Interval | null;
}

function judge({ what, budget, unit, isMost, limitOf, interval }: Compared, first: Figure | null, second: Figure | null): BudgetResult {
  const told = {
    what,
    budget,
    unit,
    first: first?.value ?? null,
    second: second?.value ?? null,
    ...(interval === null ? {} : { interval }),
  };
  if (first === null || second === null) return { ...told, limit: first === null ? null : limitOf(first.value), state: 'no-samples' };
  const limit = limitOf(first.value);
  const over = isMost ? second.value - limit : limit - second.value;
  if (over <= 0) return { ...told, limit, state: 'pass' };
  if (interval !== null) {
    const isSure = isMost ? first.value + interval.low > limit : first.value + interval.high < limit;
    return { ...told, limit, state: isSure ? 'fail' : 'chance' };
  }
  // Both may have been lucky or unlucky, rarely both at once and as much.
  const ofFirst = isMost ? limitOf(first.value + first.above) - limit : limit - limitOf(first.value - first.below);
  const ofSecond = isMost ? second.below : second.above;
  return { ...told, limit, state: over > Math.hypot(ofFirst, ofSecond) ? 'fail' : 'chance' };
}

/** So many are not missing by chance, where users choose what they do. */
const GONE_MIN = 10;

/**
 * Every request. One without a single answer has failures to be judged by; a new one may not fail. That the same
 * scenario no longer makes one is worse, too: what leads there fails, or ends early.
 */
function judgeRequests({ pairs, first: before, second: after, intervals }: BudgetsInit, worseMax: number): BudgetResult[] {
  const budget = `<+${Number((worseMax * 100).toPrecision(6))}%`;
  const isSameScenario = before.run.planHash === after.run.planHash;
  const compared = ({ name, type }: RequestSummary, what: 'failed' | 'p(95)', unit: MetricUnit, free: number): Compared => ({
    what: `${name} ${what}`,
    budget,
    unit,
    isMost: true,
    limitOf: (value) => value + Math.max(value * worseMax, free),
    interval: intervals?.(figureKey(requestSubject({ name, type }), what === 'failed' ? 'share' : 'p95')) ?? null,
  });
  const failing = (row: RequestSummary): Compared => compared(row, 'failed', 'percent', FREE_SHARE);
  return pairs.flatMap(([first, second]) => {
    if (second === undefined) {
      const isMissed = isSameScenario && first !== undefined && first.count >= GONE_MIN;
      return isMissed ? [judge(failing(first), failures(first), null)] : [];
    }
    if (first === undefined) {
      const result = judge(failing(second), exactly(0), failures(second) ?? exactly(0));
      return result.state === 'pass' ? [] : [result];
    }
    const judgeBoth = (rule: Compared, figureOf: (row: RequestSummary) => Figure | null): BudgetResult[] => {
      const figures = [figureOf(first), figureOf(second)] as const;
      return figures.includes(null) ? [] : [judge(rule, ...figures)];
    };
    return [...judgeBoth(compared(first, 'p(95)', 'ms', FREE_MS), (row) => answers(row, 95)), ...judgeBoth(failing(first), failures)];
  });
}

function judgeBudget(budget: Budget, { first, second, types, intervals, aggregates = [] }: BudgetsInit): Result<BudgetResult> {
  const { selectorText, expressionText, isMost, change, isPercent } = budget;
  const runs = [first, second].map((summary, index) => ({ summary, aggregate: aggregates[index] }));
  const read = budgetFigures(budget, runs, types);
  if (!read.ok) return read;
  const { kind, unit, key, before, after } = read.value;
  const interval = key === null ? null : (intervals?.(key) ?? null);
  const isOfFirst = isPercent && kind !== 'rate';
  const limitOf = (value: number): number => (isOfFirst ? value * (1 + change) : value + change);
  return ok(
    judge(
      { what: selectorText, budget: expressionText, unit: kind === 'rate' ? 'percent' : unit, isMost, limitOf, interval },
      before,
      after,
    ),
  );
}

/** How the second run differs: a part of the first one's figure, and points of a share. */
export function budgetChange({ first, second, unit }: BudgetResult): string {
  if (first === null || second === null || first === second) return '';
  const sign = second > first ? '+' : '-';
  if (unit === 'percent') return `${sign}${formatPercent(Math.abs(second - first)).replace(' %', '')} points`;
  const percent = Math.abs(second / first - 1) * 100;
  return first === 0 ? 'new' : `${sign}${percent < 10 ? percent.toFixed(1) : formatCount(percent)} %`;
}

/** What the comparison came to, and what is worst. */
export function budgetSentence({ exit, obstacles, results }: BudgetVerdict): string {
  const [worst] = results;
  const over = results.filter(({ state }) => state === 'fail').length;
  // Why stands below it.
  if (obstacles.length > 0) return obstacles[0]!.replace(/:.*/s, '');
  if (worst?.state === 'chance') return `over the budget, which may be chance: ${worst.what}, ${budgetChange(worst)}`;
  if (exit === 'pass' || worst === undefined) return 'no worse than the budget allows';
  if (worst.state === 'no-samples') return `no samples of ${worst.what} to judge by`;
  return `${over} of ${results.length} over the budget, ${worst.what} most: ${budgetChange(worst)}`;
}

const ORDER: readonly BudgetResult['state'][] = ['fail', 'no-samples', 'chance', 'pass'];

/** By how much of what was allowed; null where nothing was measured. */
const excess = ({ second, limit }: BudgetResult): number => Math.abs(((second ?? 0) - (limit ?? 0)) / Math.max(Math.abs(limit ?? 0), 1e-9));

/** Problems: budgets that these runs cannot answer. */
export function judgeBudgets(init: BudgetsInit): Result<BudgetVerdict> {
  const judged = init.budgets.map((budget) => judgeBudget(budget, init));
  const problems: readonly Problem[] = judged.flatMap((each) => (each.ok ? [] : each.problems));
  if (problems.length > 0) return fail(...problems);
  const ofRequests = init.worseMax === null ? [] : judgeRequests(init, init.worseMax);
  const hasCommon = init.pairs.some(([first, second]) => first !== undefined && second !== undefined);
  const withoutTable = (['first', 'second'] as const).find((which) => init[which].requests === undefined);
  if (init.worseMax !== null && withoutTable !== undefined && init.pairs.length > 0)
    return fail({
      code: 'QUILT_BUDGET',
      message: `the ${withoutTable} run has no table of requests: it made no request, or its summary is from a release without that table`,
      hint: "give its run folder instead of its summary.json, or name a metric: --budget 'ep_join_duration: p(95)<+10%'",
    });
  if (init.worseMax !== null && !hasCommon)
    return fail({
      code: 'QUILT_BUDGET',
      message: 'these runs made no request of the same name, so there is nothing that could be worse',
      hint: "name what to judge: --budget 'ep_join_duration: p(95)<+10%'",
    });
  const results = [...judged.flatMap((each) => (each.ok ? [each.value] : [])), ...ofRequests].sort(
    (left, right) => ORDER.indexOf(left.state) - ORDER.indexOf(right.state) || (left.state === 'fail' ? excess(right) - excess(left) : 0),
  );
  const obstacles = [...obstacleOf(init.second, 'second'), ...obstacleOf(init.first, 'first')];
  const isOver = results.some(({ state }) => state === 'fail' || state === 'no-samples');
  const exit = obstacles[0]?.exit ?? (isOver ? 'thresholdFailed' : 'pass');
  return ok({ exit, obstacles: obstacles.map(({ text }) => text), results });
}
