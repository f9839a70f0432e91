// Computes a scenario's trend from the summaries of its runs: selects the comparable runs, extracts their metrics, and
// finds step changes and drifts (steps.ts, drift.ts). The newest valid run defines the plan. Runs that failed their
// thresholds are included, because they are what the analysis looks for.

import type { ExitName } from '../../../base/errors.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import type { MetricSelector } from '../../../stats/threshold-syntax.ts';
import { formatElapsed } from '../../../stats/units.ts';
import { deliveryTrials, requestCountOf, streamName } from '../../judge/compare/delivery.ts';
import { hasAllRequests, hasVanished } from '../../judge/compare/evaluate.ts';
import { isBrieflyLate } from '../../judge/compare/lateness.ts';
import {
  changedMeaningOf,
  generatorDelayNotes,
  type IncomparableValue,
  incomparableNotes,
  type Quantity,
  requestQuantity,
} from '../../judge/compare/meaning.ts';
import { serverLabel } from '../../judge/compare/server-selection.ts';
import type { ServerSeries } from '../../judge/compare/server-series.ts';
import { rowsWithBlocks } from '../../measure/request-tally.ts';
import { measuredMsOf, withoutWarmUp } from '../../measure/sections/warm-up.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { fitTrendModel, Z_95 } from './drift.ts';
import { SERVER_METRICS_MAX, serverMetricOf, type TestedMetric, trendSelectorsOf } from './servers.ts';
import type { ExcludedRun, Trend, TrendChange, TrendChanges, TrendDrift, TrendMetric, TrendRun, TrendStep } from './types.ts';
import { DIFFERENCE_MIN, isThroughput, throughputName, watchedMetrics } from './watched-metrics.ts';

export interface FoundRun {
  readonly where: string;
  readonly summary: Summary;
  /** Submission time, which orders the run if it never started. */
  readonly orderedWallMs?: number;
  /** The metrics of scouts, monitoring sources and faults. */
  readonly servers?: readonly ServerSeries[];
}

/** A run without a readable summary, with whatever else is known about it. */
export interface UnreadRun extends ExcludedRun {
  readonly orderedWallMs?: number;
  readonly scenario?: string;
}

export interface TrendInit {
  /** The runs of one scenario, in any order. */
  readonly found: readonly FoundRun[];
  readonly unreadable: readonly UnreadRun[];
  readonly isSamePlan: (left: Summary, other: Summary) => boolean;
  /** Minimum change to report, as a fraction. */
  readonly stepMin: number;
  readonly runsMax: number;
  readonly keepsTainted: boolean;
  /** The metrics of the servers whose rise counts as a regression. */
  readonly namedMetrics?: readonly MetricSelector[];
}

const METHOD =
  "E-divisive means proposes steps and Student's t-test confirms them, as in Apache Otava, but on logarithms. A p-value is " +
  'multiplied by the number of positions and metrics tested, and must stay below 0.05. A single outlier is not a step. A drift is ' +
  'reported where the Mann-Kendall test finds one, and its Theil-Sen line fits the runs better than steps do.';
/** Minimum samples for a percentile. With fewer, it is just one slow response. */
const SAMPLES_MIN = { p50: 5, p95: 20 } as const;

function exclusionReasonOf(summary: Summary, keepsTainted: boolean): string | null {
  const { run, verdict, warmUp } = summary;
  if (run.startedWallMs === null) return 'it never started';
  if (run.end !== 'completed') return `ended early: ${run.end} after ${formatElapsed(run.durationMs)}`;
  if (warmUp !== undefined && warmUp.after === undefined) return 'it ended during its warm-up';
  const taint = verdict.reasons.find(({ level }) => level === 'taint');
  if (keepsTainted) return null;
  if (taint !== undefined) return `tainted: ${taint.message}`;
  // A summary includes the late seconds, which could look like a step or hide one.
  return isBrieflyLate(summary) ? 'the generator was briefly late, which may have changed its results' : null;
}

type MetricSample = Omit<TrendMetric, 'values' | 'wholes'> & {
  readonly value: number | null;
  readonly quantity: Quantity;
  readonly whole?: number;
  /** Set for the one reading that stands for a request or stream. */
  readonly subject?: string;
};

function* metricReadings(summary: Summary): Generator<MetricSample> {
  const of = 'metric';
  for (const { metric, unit, better, values: whole, groups } of watchedMetrics(summary)) {
    for (const { group, values } of [{ group: null, values: whole }, ...groups]) {
      const groupSuffix = group === null ? '' : ` of ${group}`;
      if (values.kind === 'rate')
        yield {
          what: `${metric}${groupSuffix}`,
          quantity: { metric },
          of,
          unit: 'percent',
          better,
          value: values.pass / values.total,
          whole: values.total,
        };
      if (values.kind !== 'trend') continue;
      if (values.count >= SAMPLES_MIN.p50)
        yield { what: `${metric} p50${groupSuffix}`, quantity: { metric, percentile: 50 }, of, unit, better, value: values.p50 };
      const [tail, value = null] = better === 'less' ? ['p95', values.p95] : ['p5', values.low?.p5];
      if (values.count >= SAMPLES_MIN.p95)
        yield { what: `${metric} ${tail}${groupSuffix}`, quantity: { metric, percentile: 95 }, of, unit, better, value };
    }
  }
  for (const { metric, measures, tags, values } of summary.categories.flatMap(({ metrics }) => metrics))
    if (isThroughput({ metric, measures }) && Object.keys(tags).length === 0 && 'ratePerS' in values)
      yield { what: throughputName(metric), quantity: { metric }, of, unit: 'count', better: 'more', value: values.ratePerS };
  const seconds = measuredMsOf(summary) / 1000;
  yield {
    what: 'errors/s',
    quantity: { metric: METRIC.errors },
    of,
    unit: 'count',
    better: 'less',
    value: summary.errors.targetTotal / seconds,
    whole: seconds,
  };
}

function* requestReadings({ requests }: Summary): Generator<MetricSample> {
  const rows = rowsWithBlocks(requests).filter(({ group, type, count }) => group === null && type !== '' && count > 0);
  for (const row of rows) {
    const name = rows.some((other) => other !== row && other.name === row.name) ? `${row.name} (${row.type})` : row.name;
    for (const key of ['p50', 'p95'] as const)
      if (row.count >= SAMPLES_MIN[key])
        yield {
          what: `${name} ${key}`,
          quantity: requestQuantity(row, 'latency', key === 'p50' ? 50 : 95),
          of: 'request',
          unit: 'ms',
          better: 'less',
          value: row[key],
        };
    const whole = row.judged ?? row.count;
    yield {
      what: `${name} failed`,
      quantity: requestQuantity(row, 'failed'),
      of: 'request',
      unit: 'percent',
      better: 'less',
      value: row.failed / whole,
      whole,
      subject: name,
    };
  }
}

function* streamReadings(summary: Summary): Generator<MetricSample> {
  for (const row of summary.delivery ?? []) {
    const [subject, whole] = [streamName(row), deliveryTrials([row], requestCountOf(summary))];
    yield {
      what: `${subject} delivered`,
      quantity: { metric: METRIC.delivered, name: row.stream },
      of: 'metric',
      unit: 'percent',
      better: 'more',
      value: row.deliveredMs / row.expectedMs,
      whole,
      subject,
    };
  }
}

/** Throws if the summary is incomplete. */
export const readingsOf = (summary: Summary): MetricSample[] =>
  [metricReadings, requestReadings, streamReadings]
    .flatMap((read) => [...read(withoutWarmUp(summary))])
    .filter(({ value }) => Number.isFinite(value));

/** Returns a metric for each request or stream that vanished from the newest run: 0 in runs that have it, and 1 afterward. */
function absencesOf(runs: readonly FoundRun[], readingsByRun: readonly ReadonlyMap<string, MetricSample>[]): TrendMetric[] {
  const newest = runs.at(-1)?.summary;
  const lastReadings = new Map(
    readingsByRun.flatMap((readings, run) => [...readings].map(([what, reading]) => [what, { ...reading, run }])),
  );
  return [...lastReadings.values()].flatMap(({ what, of, subject, whole = 0, run: lastRun }) => {
    if (newest === undefined || subject === undefined || lastRun === runs.length - 1) return [];
    const isListed = of === 'request' ? hasAllRequests(newest) : newest.delivery !== undefined;
    if (!isListed || !hasVanished(whole, runs[lastRun]!.summary, newest)) return [];
    const values = readingsByRun.map((readings, run) => (run > lastRun ? 1 : readings.has(what) ? 0 : null));
    return { what: `${subject} missing`, of, unit: 'percent', better: 'less', values } as const;
  });
}

/** Uses the metrics of the newest run, and the requests and streams that vanished from it. */
function metricsOf(runs: readonly FoundRun[]): { figures: TrendMetric[]; notes: string[] } {
  const readingsByRun = runs.map(({ summary }) => new Map(readingsOf(summary).map((reading) => [reading.what, reading])));
  const incomparable: IncomparableValue[] = [];
  for (const { what, quantity } of readingsByRun.at(-1)?.values() ?? []) {
    for (const [index, { summary }] of runs.entries()) {
      const reason = changedMeaningOf(quantity, summary, runs.at(-1)!.summary);
      if (reason !== null && readingsByRun[index]!.delete(what)) incomparable.push({ name: what, reason });
    }
  }
  const present = [...(readingsByRun.at(-1)?.values() ?? [])].map(({ value: _, subject: __, quantity: ___, whole, ...statistic }) => ({
    ...statistic,
    values: readingsByRun.map((readings) => readings.get(statistic.what)?.value ?? null),
    ...(whole === undefined ? {} : { wholes: readingsByRun.map((readings) => readings.get(statistic.what)?.whole ?? 0) }),
  }));
  const notes = incomparableNotes(incomparable, 'their earlier values are left out, so they need a new baseline of runs');
  const summaries = runs.map(({ summary }) => summary);
  notes.push(...generatorDelayNotes(summaries, 'the older runs'));
  return { figures: [...present, ...absencesOf(runs, readingsByRun)], notes };
}

type Sized<Change> = Change & { readonly size: number };

interface Changes {
  readonly steps: readonly Sized<TrendStep>[];
  readonly drifts: readonly Sized<TrendDrift>[];
}

/**
 * Returns the sampling variance of these runs' level. One event is added, because zero observed events do not imply a
 * zero rate (Agresti and Caffo, 2000).
 */
function countingVariance({ unit, values, wholes }: TrendMetric, runs: readonly number[]): number {
  if (wholes === undefined) return 0;
  const whole = sum(runs.map((run) => wholes[run]!));
  const events = sum(runs.map((run) => values[run]! * wholes[run]!)) + 1;
  return unit === 'percent' ? (events * (whole + 2 - events)) / (whole + 2) ** 3 : events / whole ** 2;
}

const isSignificant = ({ interval: [low, high] }: TrendChange): boolean => low > 0 || high < 0;

function detectChanges(statistic: TrendMetric, metricCount: number, stepMin: number, differenceMin: number): Changes {
  const { what, unit, better, values, wholes } = statistic;
  const valueMax = unit === 'percent' && wholes !== undefined ? 1 : Number.POSITIVE_INFINITY;
  const clamp = (value: number): number => Math.min(valueMax, Math.max(0, value));
  // A success rate is compared by its failure fraction: checks that drop from 100% to 97% have changed by far more than 3%.
  const flip = (value: number): number =>
    unit === 'percent' && better === 'more' && Math.max(...values.map(Number)) <= 1 ? 1 - value : value;
  const fromLogarithm = (logarithm: number): number => Number((Math.exp(logarithm) - differenceMin).toFixed(9));
  const isRelevant = (before: number, after: number): boolean =>
    Math.abs(fromLogarithm(after) - fromLogarithm(before)) >= Math.max(differenceMin, stepMin * fromLogarithm(before));
  const runs = [...values.keys()].filter((run) => values[run] !== null);
  const logarithms = runs.map((run) => Math.log(flip(values[run]!) + differenceMin));
  const toChange = (change: Pick<TrendChange, 'before' | 'after' | 'p'>, ends: readonly number[], marginMin = 0): Sized<TrendChange> => {
    const before = clamp(flip(fromLogarithm(change.before)));
    const after = clamp(flip(fromLogarithm(change.after)));
    const differences = [...ends.map(fromLogarithm).map(flip), after - marginMin, after + marginMin].map((end) => clamp(end) - before);
    const interval = [Math.min(...differences), Math.max(...differences)] as const;
    const isWorse = after > before === (better === 'less');
    return { what, unit, before, after, interval, p: change.p, isWorse, size: Math.abs(change.after - change.before) };
  };
  const { steps: found, drift } = fitTrendModel(logarithms, { metricCount, isRelevant });
  const isReverted = ({ before, after }: Pick<TrendChange, 'before' | 'after'>, level: number): boolean =>
    (level - before) * (after - before) < 0 || !isRelevant(before, level);
  const steps = found.map((step, index): Sized<TrendStep> => {
    const later = [...found.slice(index + 1), ...(drift !== null && drift.from >= step.at ? [drift] : [])];
    const levels = [runs.slice(found[index - 1]?.at, step.at), runs.slice(step.at, found[index + 1]?.at)];
    const marginMin = Z_95 * Math.sqrt(sum(levels.map((level) => countingVariance(statistic, level))));
    return {
      ...toChange(step, [step.after - step.margin, step.after + step.margin], marginMin),
      run: runs[step.at]!,
      runBefore: runs[step.at - 1]!,
      state: later.some(({ after }) => isReverted(step, after)) ? 'undone' : step.at === runs.length - 1 ? 'unconfirmed' : 'stands',
    };
  });
  if (drift === null) return { steps, drifts: [] };
  const laterStepsSum = sum(found.filter(({ at }) => at > drift.from).map(({ before, after }) => after - before));
  const state = isReverted(drift, drift.after + laterStepsSum) ? 'undone' : 'stands';
  return { steps, drifts: [{ ...toChange(drift, drift.interval), fromRun: runs[drift.from]!, toRun: runs[drift.to]!, state }] };
}

const labelRuns = (runs: readonly FoundRun[]): TrendRun[] =>
  runs.map(({ where, summary }) => {
    const { runId, startedWallMs, tags } = summary.run;
    const own = Object.entries(tags).filter(([name, value]) => runs.some((other) => other.summary.run.tags[name] !== value));
    return { where, runId, startedWallMs: startedWallMs ?? 0, tags, label: own.map((tag) => tag.join('=')).join(' ') || `run ${runId}` };
  });

const startOf = ({ summary, orderedWallMs }: FoundRun): number => summary.run.startedWallMs ?? orderedWallMs ?? 0;

/** Returns the newest run, or undefined if that has no summary. A run with an unknown scenario may belong to this one. */
function newestRunOf({ found, unreadable }: Pick<TrendInit, 'found' | 'unreadable'>): FoundRun | undefined {
  const last = found.toSorted((left, right) => startOf(left) - startOf(right)).at(-1);
  if (last === undefined) return undefined;
  const own = last.summary.run.scenario;
  return unreadable.some(({ scenario = own, orderedWallMs = 0 }) => scenario === own && orderedWallMs > startOf(last)) ? undefined : last;
}

/** Each family of metrics has its own significance level, so that adding a scout does not hide a step in latency. */
function changesOf(families: readonly (readonly TestedMetric[])[], stepMin: number): TrendChanges {
  const changes = families.flatMap((family) => {
    const varying = family.filter(({ figure }) => new Set(figure.values).size > 1);
    return varying.map(({ figure, differenceMin }) => detectChanges(figure, varying.length, stepMin, differenceMin));
  });
  const steps = changes.flatMap((metricChanges) => metricChanges.steps).filter(isSignificant);
  const drifts = changes.flatMap((metricChanges) => metricChanges.drifts);
  return {
    figures: families.flat().map(({ figure }) => figure),
    steps: steps.sort((left, right) => right.run - left.run || right.size - left.size).map(({ size: _, ...step }) => step),
    drifts: drifts.sort((left, right) => right.size - left.size).map(({ size: _, ...drift }) => drift),
  };
}

export function trendOf({ found, unreadable, isSamePlan, stepMin, runsMax, keepsTainted, namedMetrics = [] }: TrendInit): Trend {
  const byRunId = new Map(found.map((run) => [run.summary.run.runId, run]));
  const ordered = [...byRunId.values()].sort((left, right) => startOf(left) - startOf(right)).slice(-runsMax);
  const newest = ordered.findLast(({ summary }) => exclusionReasonOf(summary, keepsTainted) === null);
  const leftOut = unreadable.map(({ where, why }) => ({ where, why }));
  const runs: FoundRun[] = [];
  for (const run of ordered) {
    const exclusionReason = exclusionReasonOf(run.summary, keepsTainted);
    if (exclusionReason === null && isSamePlan(newest!.summary, run.summary)) runs.push(run);
    else leftOut.push({ where: run.where, why: exclusionReason ?? 'planned differently from the newest run' });
  }
  const { figures, notes } = metricsOf(runs);
  const ofLoad = figures.map((figure) => ({ figure, differenceMin: DIFFERENCE_MIN[figure.unit] }));
  const serverRuns = runs.map(({ summary, servers }) => ({ summary: withoutWarmUp(summary), profile: null, servers }));
  const named = namedMetrics.map((selector) => serverMetricOf(serverRuns, selector, true));
  const unmeasured = namedMetrics.filter((_, index) => (named[index]?.figure.values.at(-1) ?? null) === null).map(serverLabel);
  const selectors = trendSelectorsOf(serverRuns);
  const others = selectors.slice(0, SERVER_METRICS_MAX).flatMap((selector) => serverMetricOf(serverRuns, selector, false) ?? []);
  if (selectors.length > SERVER_METRICS_MAX)
    notes.push(`only ${SERVER_METRICS_MAX} of the ${selectors.length} metrics of the servers are analyzed; name others with --metric`);
  return {
    trendVersion: 1,
    scenario: found[0]?.summary.run.scenario ?? '',
    method: METHOD,
    runs: labelRuns(runs),
    leftOut,
    isNewestLeftOut: newest === undefined || newest !== newestRunOf({ found: ordered, unreadable }),
    ...(notes.length > 0 && { notes }),
    ...changesOf([ofLoad, named.filter((metric) => metric !== null)], stepMin),
    ...(others.length > 0 && { servers: changesOf([others], stepMin) }),
    ...(unmeasured.length > 0 && { unmeasured }),
  };
}

/** Returns the regressing steps that persist and began within the last `withinRuns` runs. */
export const regressionsOf = ({ steps, runs }: Trend, withinRuns = runs.length): TrendStep[] =>
  steps.filter(({ isWorse, state, run }) => isWorse && state !== 'undone' && run >= runs.length - withinRuns);

/** Returns the regressing drifts that persist and extend into the last `withinRuns` runs. */
export const regressingDriftsOf = ({ drifts, runs }: Trend, withinRuns = runs.length): TrendDrift[] =>
  drifts.filter(({ isWorse, state, toRun }) => isWorse && state !== 'undone' && toRun >= runs.length - withinRuns);

export const hasRegressed = (trend: Trend, withinRuns?: number): boolean =>
  regressionsOf(trend, withinRuns).length + regressingDriftsOf(trend, withinRuns).length > 0;

/** As with the budgets of `compare`, a newest run that could not be evaluated does not pass, because it may be the worst. */
export function gateExit(trend: Trend, history: Pick<TrendInit, 'found' | 'unreadable'>, withinRuns: number): ExitName {
  if (hasRegressed(trend, withinRuns) || (trend.unmeasured !== undefined && !trend.isNewestLeftOut)) return 'thresholdFailed';
  if (!trend.isNewestLeftOut) return 'pass';
  return newestRunOf(history)?.summary.verdict.exit === 'thresholdFailed' ? 'thresholdFailed' : 'generatorOverloaded';
}
