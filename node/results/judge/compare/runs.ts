// Determines which differences between two runs are statistically significant. Each statistic of each request and
// metric gets a confidence interval (interval.ts) and a verdict. The 5 % significance level applies to all
// statistics together (Bonferroni), so a run with many requests has no more false positives than one with few. Without
// windows, the intervals come from sampling-error.ts.

import { type BetterDirection, betterDirectionOf } from '../../../stats/direction.ts';
import { GENERATOR_METRICS, METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { PICTURE_METRICS } from '../../../stats/metrics/picture-metrics.ts';
import { rolesOf } from '../../../stats/metrics/roles-by-name.ts';
import { sum } from '../../../stats/numbers.ts';
import { seriesLabel } from '../../../stats/series.ts';
import type { MetricUnit } from '../../../stats/stats-types.ts';
import { formatElapsed } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { measuredMsOf } from '../../measure/sections/warm-up.ts';
import type { MetricSummary, RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { LATENESS } from '../../schemas/taint-causes.ts';
import { confounderNotes, confounderOf } from './confounders.ts';
import { comparedStreams, deliveryEstimate, deliveryTrials, requestCountOf, streamName, streamSubject } from './delivery.ts';
import { type BudgetsInit, flawOf, GATE_ALPHA, hasAllRequests, hasVanished, IGNORED_MS, IGNORED_RATE, MET_ALPHA } from './evaluate.ts';
import { type ConfidenceInterval, confidenceIntervalOf, confidenceOf } from './interval.ts';
import { isBrieflyLate, rangeOnTime } from './lateness.ts';
import {
  changedMeaningOf,
  generatorDelayNotes,
  type IncomparableValue,
  incomparableNotes,
  isMeaningNoNewer,
  type Quantity,
  requestQuantity,
} from './meaning.ts';
import { mayLeaveOutLateSeconds, type OnTimePart, sampleCountOf } from './on-time.ts';
import { type RunProfile, requestSubject, statisticKey } from './profile.ts';
import { countEstimate, exactEstimate, proportionEstimate, type StatisticEstimate } from './sampling-error.ts';
import { compareServers } from './server-differences.ts';
import type { ServerSeries } from './server-series.ts';
import { failureRateEstimate, latencyEstimate, trendEstimate } from './statistics.ts';

export interface ComparedRun extends OnTimePart {
  /** The run's name as the user gave it. */
  readonly label: string;
  /** For a comparison, it must be the result of `comparedSummary`. The profile and the aggregate never include the warm-up. */
  readonly summary: Summary;
  /** Null if the run's windows are not available. */
  readonly profile: RunProfile | null;
  /** Used for budgets on statistics that a summary lacks. A baseline has no aggregate. */
  readonly aggregate?: Aggregate;
  /** The metrics of scouts, monitoring sources and faults. */
  readonly servers?: readonly ServerSeries[] | undefined;
}

/** In display order. `changed` means that the value differs, but neither direction is better. */
export const VERDICTS = ['worse', 'better', 'changed', 'cannot tell', 'same'] as const;

interface Subject {
  readonly key: string;
  readonly of: 'request' | 'stream' | 'metric';
  readonly name: string;
  readonly statistic: string;
  readonly unit: MetricUnit;
}

/** The latencies that --max-worse limits. */
export const isPrimaryStatistic = ({ of, statistic }: Subject): boolean => of === 'request' && (statistic === 'p50' || statistic === 'p95');

export interface Difference extends Subject {
  /** Null if that run has no samples. */
  readonly first: number | null;
  readonly second: number | null;
  readonly interval: ConfidenceInterval | null;
  readonly method: 'windows' | 'counts';
  readonly verdict: (typeof VERDICTS)[number];
  /** Set for a metric of scouts, monitoring sources or faults. */
  readonly isServer?: boolean | undefined;
  /** Why the second run has no value for such a metric. */
  readonly gap?: string | undefined;
}

export interface RunComparisonResult {
  /** Caveats about the comparison. */
  readonly notes: readonly string[];
  /** Regressions come first, the most serious at the top. */
  readonly differences: readonly Difference[];
}

const ALPHA = 0.05;
/** Smaller relative changes are ignored, even if they are significant. */
const CHANGE_MIN = 0.02;
/** The verdict is `same` if the whole interval lies within this relative change. */
const SAME_MAX = 0.05;
/** A shorter run has too few windows to estimate the error from low frequencies. */
const DURATION_MS_MIN = 10_000;
/** The spread of fewer samples cannot be estimated. */
export const SAMPLES_MIN = 10;

interface Measurement extends Subject {
  readonly better: BetterDirection;
  readonly figure: StatisticEstimate;
  readonly hasFewSamples: boolean;
  readonly subject: string;
  readonly quantity: Quantity;
  readonly failedShare: number;
  /** The number of samples of a request or stream. */
  readonly samples?: number;
}

const failedShareOf = (rows: readonly RequestSummary[]): number =>
  sum(rows.map(({ failed }) => failed)) / Math.max(1, sum(rows.map(({ count }) => count)));

function measureRequest(row: RequestSummary, name: string, seconds: number): Measurement[] {
  const subject = requestSubject(row);
  const all = {
    of: 'request',
    name,
    subject,
    samples: row.count,
    failedShare: failedShareOf([row]),
  } as const;
  const measurement = (
    statistic: string,
    unit: MetricUnit,
    better: BetterDirection,
    figure: StatisticEstimate | null,
    quantity: Quantity,
  ): Measurement[] => {
    const hasFewSamples = (unit === 'ms' ? sampleCountOf(row) : row.count) < SAMPLES_MIN;
    return figure === null
      ? []
      : [{ key: statisticKey(subject, statistic), ...all, statistic, unit, better, figure, quantity, hasFewSamples }];
  };
  return [
    ...[50, 95, 99].flatMap((percentile) =>
      measurement(`p${percentile}`, 'ms', 'less', latencyEstimate(row, percentile), requestQuantity(row, 'latency', percentile)),
    ),
    ...measurement('share', 'percent', 'less', failureRateEstimate(row), requestQuantity(row, 'failed')),
    ...measurement('per s', 'count', null, countEstimate(row.count, 1 / seconds), requestQuantity(row, 'count')),
  ];
}

const measureStreams = (summary: Summary, other: Summary): Measurement[] =>
  comparedStreams(summary, other).map((row) => {
    const [subject, samples] = [streamSubject(row), deliveryTrials([row], requestCountOf(summary))];
    const identity = {
      key: statisticKey(subject, 'share'),
      of: 'stream',
      name: streamName(row),
      quantity: { metric: METRIC.delivered, name: row.stream },
      statistic: 'share',
      unit: 'percent',
    } as const;
    const figure = deliveryEstimate([row], requestCountOf(summary))!;
    return { ...identity, subject, samples, figure, better: 'more', hasFewSamples: samples < SAMPLES_MIN, failedShare: 0 };
  });

function measureSessions({ load: { total } }: Summary): Measurement[] {
  if (total.started === 0) return [];
  const [name, figure] = [METRIC.failed, proportionEstimate(Math.min(total.failed, total.started), total.started)];
  const identity = { key: statisticKey(name, 'share'), of: 'metric', name, statistic: 'share', unit: 'percent' } as const;
  return [
    {
      ...identity,
      subject: name,
      quantity: { metric: name },
      figure,
      better: 'less',
      hasFewSamples: total.started < SAMPLES_MIN,
      failedShare: 0,
    },
  ];
}

/** Returns the time average of a gauge, or undefined if the windows of either run lack it. */
type LevelOf = (name: string) => StatisticEstimate | undefined;

function measureMetric(
  { metric, tags, kind, unit, measures, values }: MetricSummary,
  seconds: number,
  levelOf: LevelOf,
  failedShare: number,
): Measurement[] {
  const name = seriesLabel(metric, tags);
  const better = betterDirectionOf(metric, { kind, unit });
  const all = { of: 'metric', name, subject: name, failedShare, unit: kind === 'rate' ? 'percent' : unit, better } as const;
  const hasFewSamples = values.kind === 'trend' && sampleCountOf(values) < SAMPLES_MIN;
  const measurement = (statistic: string, figure: StatisticEstimate, percentile?: number): Measurement => ({
    quantity: { metric, percentile, statistic },
    key: statisticKey(name, statistic),
    ...all,
    statistic,
    figure,
    hasFewSamples,
  });
  if (GENERATOR_METRICS.includes(metric) || rolesOf({ metric, measures }).measures === 'send-lateness') return [];
  // The size of the video sample depends on the generator's CPU.
  if (PICTURE_METRICS.some((declared) => declared.name === metric)) return [];
  if (values.kind === 'gauge') {
    const level = levelOf(name);
    return [level === undefined ? { ...measurement('max', exactEstimate(values.max)), hasFewSamples: true } : measurement('avg', level)];
  }
  if (values.kind === 'counter') return [measurement('per s', countEstimate(values.sum, 1 / seconds))];
  if (values.kind === 'rate') return [measurement('share', proportionEstimate(values.pass, values.total))];
  return [50, values.low === undefined ? 95 : 5].map((percentile) =>
    measurement(`p${percentile}`, trendEstimate(values, percentile), percentile),
  );
}

function measureRun(comparedRun: ComparedRun, other: ComparedRun): Map<string, Measurement> {
  const { requests, categories } = comparedRun.summary;
  const levelOf: LevelOf = (name) => {
    const key = statisticKey(name, 'avg');
    return other.profile?.[key] === undefined || shorterMs(comparedRun, other) < DURATION_MS_MIN ? undefined : comparedRun.profile?.[key];
  };
  const seconds = Math.max(measuredMsOf(comparedRun.summary), 1) / 1000;
  const rows = requests?.rows.filter(({ group, type, count }) => group === null && type !== '' && count > 0) ?? [];
  const blocks = requests?.blocks?.filter(({ type, count }) => type !== '' && count > 0) ?? [];
  const nameOf = ({ name, type }: RequestSummary): string => (rows.some((other) => other.type !== type) ? `${name} (${type})` : name);
  const all = [
    ...rows.flatMap((row) => measureRequest(row, nameOf(row), seconds)),
    ...blocks.flatMap((row) => measureRequest(row, `${row.name} (${row.type})`, seconds)),
    ...measureStreams(comparedRun.summary, other.summary),
    ...measureSessions(comparedRun.summary),
    ...categories.flatMap(({ category, metrics }) => {
      const failedShare = failedShareOf(rows.filter(({ type }) => type === category || category === 'endpoints'));
      return metrics.flatMap((metric) => measureMetric(metric, seconds, levelOf, failedShare));
    }),
  ];
  return new Map(all.map((measurement) => [measurement.key, measurement]));
}

function verdictOf(
  { unit, statistic, better, figure }: Measurement,
  first: number,
  { low, high }: ConfidenceInterval,
): Difference['verdict'] {
  const ignored = unit === 'percent' ? IGNORED_RATE : unit === 'ms' ? IGNORED_MS : 0;
  // A pass rate of 99 % is measured as a failure rate of 1 %.
  const size = statistic === 'share' ? Math.min(first, 1 - first) : Math.abs(first);
  const isSignificant = (low > 0 || high < 0) && Math.abs(figure.value - first) >= Math.max(ignored, size * CHANGE_MIN);
  if (!isSignificant) return Math.max(-low, high) <= Math.max(ignored, size * SAME_MAX) ? 'same' : 'cannot tell';
  if (better === null) return 'changed';
  return (better === 'less' ? low > 0 : high < 0) ? 'worse' : 'better';
}

/** Returns whether a verdict still holds for every pair of values that generators on time could have measured. */
function holdsOnTime(verdict: Difference['verdict'], left: Measurement, right: Measurement, { low, high }: ConfidenceInterval): boolean {
  const [before, after] = [rangeOnTime(left.figure, right.better), rangeOnTime(right.figure, right.better)];
  const change = right.figure.value - left.figure.value;
  const widened = { low: low - change + after.low - before.high, high: high - change + after.high - before.low };
  return verdictOf(right, left.figure.value, widened) === verdict;
}

const shorterMs = (...runs: readonly ComparedRun[]): number => Math.min(...runs.map(({ summary }) => measuredMsOf(summary)));

function windowIntervals(
  first: ComparedRun,
  second: ComparedRun,
  alpha: number,
  isGate: boolean,
): (key: string) => ConfidenceInterval | null {
  const durationMs = shorterMs(first, second);
  const confidence = confidenceOf(alpha, durationMs);
  return (key) => {
    const [before, after] = [first.profile?.[key], second.profile?.[key]];
    if (before === undefined || after === undefined || durationMs < DURATION_MS_MIN) return null;
    return confidenceIntervalOf(before, after, { ...confidence, isGate, isRate: key.endsWith(' share'), isFarTail: key.endsWith(' p99') });
  };
}

/** Returns the intervals for `evaluateBudgets`. */
export function gateIntervals(first: ComparedRun, second: ComparedRun): NonNullable<BudgetsInit['intervals']> {
  const byClaim = { exceeded: windowIntervals(first, second, GATE_ALPHA, true), met: windowIntervals(first, second, MET_ALPHA, false) };
  return (key, claim) => byClaim[claim](key);
}

/** Returns the keys of the statistics that have too few samples in either run for their difference to be tested. */
export function sparseKeysOf(first: ComparedRun, second: ComparedRun): ReadonlySet<string> {
  const measurements = [...measureRun(first, second).values(), ...measureRun(second, first).values()];
  // The peak of a gauge is a single value, however long the run is.
  return new Set(measurements.filter(({ hasFewSamples, statistic }) => hasFewSamples && statistic !== 'max').map(({ key }) => key));
}

/** Returns a note if the runs belong to different scenarios. */
export function scenarioNotes(first: ComparedRun, second: ComparedRun): string[] {
  const [before, after] = [first, second].map(({ summary }) => summary.run.scenario);
  return before === after ? [] : [`${first.label} belongs to another scenario: ${before}, not ${after}`];
}

function lateSecondsNotes({ label, summary, onTime }: ComparedRun): string[] {
  if (onTime !== undefined)
    return onTime.leftOutS === 0 ? [] : [`the latencies of ${label} leave out ${onTime.leftOutS} s in which the generator was late`];
  const { taintedShare = 0, taintedReasons = {} } = summary.integrity ?? {};
  const hasLateReason = Object.values(LATENESS).some((reason) => reason in taintedReasons);
  return isBrieflyLate(summary) || (mayLeaveOutLateSeconds(summary) && taintedShare > 0 && hasLateReason)
    ? [`the latencies of ${label} include the seconds in which the generator was late`]
    : [];
}

function notesOf(first: ComparedRun, second: ComparedRun): string[] {
  const notes = scenarioNotes(first, second);
  for (const { label, summary } of [first, second]) {
    const flaw = flawOf(summary, summary.verdict.verdict === 'tainted' ? 'is tainted, so no conclusion is possible' : undefined);
    if (flaw !== null) notes.push(`${label} ${flaw}`);
  }
  const warmUps = [first, second].map(({ summary }) => formatElapsed(summary.warmUp?.durationMs ?? 0));
  if (warmUps[0] !== warmUps[1]) notes.push(`the runs leave out different warm-ups: ${warmUps.join(' and ')}`);
  else if (first.summary.warmUp !== undefined) notes.push(`the warm-up, the first ${warmUps[0]} of each run, is left out`);
  notes.push(...[first, second].flatMap(lateSecondsNotes));
  const older = isMeaningNoNewer(first.summary, second.summary) ? first : second;
  notes.push(...generatorDelayNotes([first.summary, second.summary], older.label));
  const withoutAccount = [first, second].filter(({ summary }) => summary.delivery === undefined);
  if (withoutAccount.length === 1) notes.push(`${withoutAccount[0]!.label} has no delivery account, so streams are not compared`);
  const withoutProfile = [first, second].find(({ profile }) => profile === null);
  const byCounts = 'the intervals are based on counts only, assume independent samples, and may be too narrow';
  if (withoutProfile !== undefined) notes.push(`${withoutProfile.label} has no per-window data: ${byCounts}`);
  else if (shorterMs(first, second) < DURATION_MS_MIN)
    notes.push(`a run shorter than ${DURATION_MS_MIN / 1000} s has too few windows: ${byCounts}`);
  return notes;
}

/** Returns the part of a regression that is certain. 1 stands for a value that has doubled, or for one percentage point of a rate. */
function certainChange({ verdict, interval, first, unit, statistic }: Difference): number {
  if (verdict !== 'worse' || interval === null) return 0;
  const scale = statistic === 'share' ? 0.01 : unit === 'percent' ? 1 : first || 1;
  return Math.max(interval.low, -interval.high) / scale;
}

/** Ranks lost service first, then requests before the metrics that sum them up, and what users felt before what servers spent. */
function rankOf(difference: Difference): number {
  const { verdict, statistic, of, second, isServer } = difference;
  if (verdict !== 'worse' || (isServer && second !== null)) return VERDICTS.indexOf(verdict);
  const isLostService = statistic === 'share' && certainChange(difference) >= 1;
  return (second === null ? -6 : isLostService ? -4 : -2) + (of === 'metric' ? 1 : 0);
}

/** A metric improves when its worst samples are missing, so it is not better if the second run lost a request or a stream. */
function withoutSurvivorBias(differences: readonly Difference[]): { differences: Difference[]; notes: string[] } {
  const loss = differences.find(
    ({ of, second, verdict }) => of !== 'metric' && (second === null || (of === 'stream' && verdict === 'worse')),
  );
  const isBiased = ({ of, verdict }: Difference): boolean => loss !== undefined && of === 'metric' && verdict === 'better';
  return {
    differences: differences.map((difference) => (isBiased(difference) ? { ...difference, verdict: 'cannot tell' } : difference)),
    notes: differences.some(isBiased) ? [`some metrics improved, but the second run lacks samples of ${loss?.name}`] : [],
  };
}

/** `comparisons` is the number of runs that are compared with the first. They share the significance level. */
export function compareRuns(first: ComparedRun, second: ComparedRun, comparisons = 1): RunComparisonResult {
  const [before, after] = [measureRun(first, second), measureRun(second, first)];
  const all = [...new Map([...after, ...before]).values()];
  // Half of the significance level goes to the median and p95 of requests, so that a hundred other metrics do not weaken
  // the most important tests.
  const rulesFor = (count: number) => {
    const alpha = ALPHA / 2 / Math.max(1, count * comparisons);
    return {
      byWindows: windowIntervals(first, second, alpha, false),
      byCounts: { ...confidenceOf(alpha, 0), isRate: false, isGate: false },
    };
  };
  const leadingCount = all.filter(isPrimaryStatistic).length;
  const [leadingRules, otherRules] = [rulesFor(leadingCount), rulesFor(all.length - leadingCount)];
  const isTainted = [first, second].some(({ summary }) => summary.verdict.verdict === 'tainted');
  const confounded: { name: string; doubt: string }[] = [];
  const incomparable: IncomparableValue[] = [];
  const tested = all.map(({ key, of, name, statistic, unit }): Difference => {
    const [left, right] = [before.get(key), after.get(key)];
    const base = { key, of, name, statistic, unit, first: left?.figure.value ?? null, second: right?.figure.value ?? null };
    const isAbsent = right === undefined && statistic === 'share' && (of === 'stream' || hasAllRequests(second.summary));
    if (isAbsent && !isTainted && hasVanished(left?.samples ?? 0, first.summary, second.summary))
      return { ...base, interval: null, method: 'counts', verdict: 'worse' };
    const { byWindows, byCounts } = isPrimaryStatistic(base) ? leadingRules : otherRules;
    // The profiles describe the samples on time, so they do not fit a value that includes late ones.
    const includesLate = left?.figure.latenessMax !== undefined || right?.figure.latenessMax !== undefined;
    const windowInterval = includesLate ? null : byWindows(key);
    // Bytes arrive in bursts, so a byte count does not indicate its sampling error.
    const isUncounted = windowInterval === null && statistic === 'per s' && unit !== 'count';
    if (left === undefined || right === undefined || left.hasFewSamples || right.hasFewSamples || isUncounted)
      return { ...base, interval: null, method: 'counts', verdict: 'cannot tell' };
    const { low, high } = windowInterval ?? confidenceIntervalOf(left.figure, right.figure, byCounts);
    // Only a gauge can be negative.
    const lowMin = statistic === 'avg' && Math.min(left.figure.value, right.figure.value) < 0 ? low : -left.figure.value;
    const interval = { low: Math.max(low, lowMin), high: statistic === 'share' ? Math.min(high, 1 - left.figure.value) : high };
    const measured = verdictOf(right, left.figure.value, interval);
    const verdict = isTainted || (includesLate && !holdsOnTime(measured, left, right, interval)) ? 'cannot tell' : measured;
    const reason = changedMeaningOf(right.quantity, first.summary, second.summary, verdict === 'worse');
    if (reason !== null) {
      incomparable.push({ name, reason });
      return { ...base, interval: null, method: 'counts', verdict: 'cannot tell' };
    }
    const isLatencyChange = unit === 'ms' && (verdict === 'worse' || verdict === 'better');
    const confounder = isLatencyChange ? confounderOf(right.subject, { ...first, ...left }, { ...second, ...right }, interval) : null;
    if (confounder !== null) confounded.push({ name, doubt: confounder });
    return {
      ...base,
      interval,
      method: windowInterval === null ? 'counts' : 'windows',
      verdict: confounder === null ? verdict : 'cannot tell',
    };
  });
  const unbiased = withoutSurvivorBias(tested);
  const servers = compareServers(first, second, { alpha: ALPHA / comparisons, sameMax: SAME_MAX, isTainted });
  const [differences, notes] = [
    [...unbiased.differences, ...servers.differences],
    [...unbiased.notes, ...servers.notes],
  ];
  differences.sort((left, right) => rankOf(left) - rankOf(right) || certainChange(right) - certainChange(left));
  return { notes: [...notesOf(first, second), ...incomparableNotes(incomparable), ...confounderNotes(confounded), ...notes], differences };
}
