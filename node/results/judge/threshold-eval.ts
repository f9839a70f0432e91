// Evaluates thresholds against the aggregate. Percentiles come from the merged histogram of all matching series, never
// from an average, and a counter's `rate` is its sum per second of the run, as in k6.
//
// A trend, rate or gauge without samples fails at the end, because a run that measured nothing proves nothing (k6
// treats an empty trend as 0 and lets `p(95)<200` pass). A counter without samples is 0. Missing samples never abort a
// run in progress. The thresholds of a k6 script follow k6 instead, so that they give the verdict that its users know.

import { unreachable } from '../../base/assert.ts';
import { metricsNamed, recordedNames } from '../../stats/call-metric-aliases.ts';
import { exactStatsOf, type Histogram, UNITS_PER_VALUE, valueAtPercentile } from '../../stats/histogram.ts';
import { HOOK_DURATION, METRIC, SEGMENT_DURATION } from '../../stats/metrics/builtin-metrics.ts';
import { FAULT_METRICS } from '../../stats/metrics/fault-metrics.ts';
import { HOST_METRICS } from '../../stats/metrics/host-metrics.ts';
import { MEETING_METRIC } from '../../stats/metrics/meeting-metrics.ts';
import { VIDEO_METRIC } from '../../stats/metrics/meeting-video-metrics.ts';
import { PICTURE_METRIC } from '../../stats/metrics/picture-metrics.ts';
import { effectiveLimit } from '../../stats/percent-limit.ts';
import type { MetricDeclaration, MetricUnit } from '../../stats/stats-types.ts';
import { type Aggregation, satisfiesThreshold, type Threshold } from '../../stats/threshold-syntax.ts';
import type { Aggregate } from '../measure/aggregate.ts';
import {
  mayLackSamples,
  mergeSeriesTotals,
  percentileOf,
  type SelectedValues,
  selectMetric,
  seriesOf,
} from '../measure/aggregate-query.ts';
import type { MeasuredInjection } from '../measure/impact/measure.ts';
import { faultSamples } from '../measure/impact/samples.ts';
import { stageTime } from '../measure/stages.ts';
import { isCertainMiss, isMissUncertain } from '../measure/uncertainty.ts';
import { partAfterWarmUp } from '../measure/warm-up.ts';
import type { ThresholdResult } from '../schemas/summary-types.ts';
import { allowanceExplanation } from './network-allowance.ts';

export interface ThresholdContext {
  /** Time for which the load has run since T0. */
  readonly elapsedMs: number;
  readonly metrics: readonly MetricDeclaration[];
  /** Samples from this time after T0 are left out. */
  readonly warmUpMs?: number | undefined;
  /** The measured impact of faults. Omitted while the run is in progress. */
  readonly measured?: readonly MeasuredInjection[];
}

/** A scenario's metric with the same name takes precedence. */
const OTHER_METRICS = new Map([...FAULT_METRICS, ...HOST_METRICS].map((declaration) => [declaration.name, declaration]));

/** These counters are 0 only if the check that feeds them has run, which the samples of `metric` show. */
const EVIDENCE = new Map<string, { readonly metric: string; readonly why: string }>([
  [MEETING_METRIC.crosstalk, { metric: MEETING_METRIC.heard, why: 'no listener was verified' }],
  [MEETING_METRIC.echo, { metric: MEETING_METRIC.heard, why: 'no listener was verified' }],
  [VIDEO_METRIC.foreign, { metric: VIDEO_METRIC.delay, why: 'no viewer was verified' }],
  [PICTURE_METRIC.excerpts, { metric: PICTURE_METRIC.excerpts, why: 'no picture was checked' }],
]);

function whyUnchecked(aggregate: Aggregate, { metric, tags: { picture: _, ...tags } }: Threshold): string | null {
  const evidence = EVIDENCE.get(metric);
  return evidence !== undefined && selectMetric(aggregate, evidence.metric, tags) === null ? evidence.why : null;
}

function trendValue(selected: Extract<SelectedValues, { kind: 'trend' }>, aggregation: Aggregation): number | null {
  const { histogram } = selected;
  if (aggregation.name === 'count') return histogram.count;
  if (histogram.count === 0) return null;
  const percentile = percentileOf(aggregation);
  if (percentile !== undefined) return valueAtPercentile(histogram, percentile);
  if (aggregation.name === 'avg') return histogram.sumUnits / histogram.count / UNITS_PER_VALUE;
  return aggregation.name === 'min' || aggregation.name === 'max' ? exactStatsOf(histogram)[aggregation.name] : null;
}

/** Returns the value of an aggregation. Returns null without samples, or for a combination that validation rejects before the run. */
export function observedValue(selected: SelectedValues | null, aggregation: Aggregation, elapsedMs: number): number | null {
  if (selected === null) return null;
  switch (selected.kind) {
    case 'trend':
      return trendValue(selected, aggregation);
    case 'counter':
      if (aggregation.name === 'count') return selected.sum;
      return aggregation.name === 'rate' ? (elapsedMs > 0 ? selected.sum / (elapsedMs / 1000) : 0) : null;
    case 'rate':
      return aggregation.name === 'rate' && selected.total > 0 ? selected.pass / selected.total : null;
    case 'gauge':
      return aggregation.name === 'value' || aggregation.name === 'min' || aggregation.name === 'max' ? selected[aggregation.name] : null;
    default:
      return unreachable(selected);
  }
}

/**
 * Returns the sample at an index of the sorted samples. A histogram reads 50 as 49.999, which would fail `med>=50`, so a round
 * number within its resolution is preferred.
 */
function sampleAt(histogram: Histogram, index: number): number {
  const value = valueAtPercentile(histogram, ((index + 0.5) / histogram.count) * 100);
  const round = Number(value.toPrecision(3));
  const isExact = index === 0 || index === histogram.count - 1;
  return !isExact && Math.abs(round - value) <= value / 2048 ? round : value;
}

/** k6 interpolates linearly between the two nearest samples. */
function interpolatedPercentile(histogram: Histogram, percentile: number): number {
  const position = (percentile / 100) * (histogram.count - 1);
  const below = sampleAt(histogram, Math.floor(position));
  return below + (sampleAt(histogram, Math.ceil(position)) - below) * (position % 1);
}

/** Returns how long k6 ran, with its setup, graceful stop and teardown, but no idle time. Undefined until all segments have ended. */
export function k6DurationMs(aggregate: Aggregate, { tags: { group } }: Pick<Threshold, 'tags'>): number | undefined {
  const select = (metric: string): SelectedValues | null => selectMetric(aggregate, metric, group === undefined ? {} : { group });
  const countOf = (metric: string): number => observedValue(select(metric), { name: 'count' }, 0) ?? 0;
  if (countOf(METRIC.finished) + countOf(METRIC.failed) < countOf(METRIC.started)) return undefined;
  const loadMs = observedValue(select(SEGMENT_DURATION), { name: 'max' }, 0);
  return loadMs === null ? undefined : loadMs + countOf(HOOK_DURATION);
}

/** k6 reads every limit as written. Without samples, it skips a rate and takes anything else as 0. */
function withK6Rules(result: ThresholdResult, threshold: Threshold, selected: SelectedValues | null, isRate: boolean): ThresholdResult {
  const { aggregation, operator, limit } = threshold;
  const percentile = percentileOf(aggregation);
  const isInterpolated = percentile !== undefined && selected?.kind === 'trend' && result.observed !== null;
  const observed = isInterpolated ? interpolatedPercentile(selected.histogram, percentile) : result.observed;
  const isMet = (observed === null && isRate) || satisfiesThreshold(operator, observed ?? 0, limit);
  const tableValue = isInterpolated ? { nearestRank: valueAtPercentile(selected.histogram, percentile) } : {};
  if (observed !== null) return { ...result, ...tableValue, observed, limit, state: isMet ? 'pass' : 'fail' };
  return isMet ? { ...result, limit, state: 'pass', why: 'no samples, which k6 accepts' } : { ...result, limit };
}

/** A chain of redirects is recorded under its last status, so a selector for the status of a followed redirect reads the hops. */
function selectedNames(aggregate: Aggregate, { metric, tags }: Threshold, { metrics }: ThresholdContext): readonly string[] {
  const names = recordedNames(metric, metrics);
  const hops = metrics.find(({ redirectsOf }) => redirectsOf === metric);
  return hops === undefined || tags.status === undefined || seriesOf(aggregate, names, tags).length > 0 ? names : [hops.name];
}

function evaluateOne(aggregate: Aggregate, threshold: Threshold, context: ThresholdContext): ThresholdResult {
  const declared = metricsNamed(threshold.metric, context.metrics)[0] ?? OTHER_METRICS.get(threshold.metric);
  const { operator } = threshold;
  if (declared !== undefined && FAULT_METRICS.includes(declared)) {
    const samples = faultSamples(context.measured, threshold);
    if (!('why' in samples)) return resultOf(threshold, declared, samples, context);
    const stateIfInfinite = satisfiesThreshold(operator, Number.POSITIVE_INFINITY, threshold.limit) ? 'pass' : 'fail';
    return {
      ...resultOf(threshold, declared, null, context),
      state: samples.kind === 'endless' ? stateIfInfinite : 'no-samples',
      why: samples.why,
    };
  }
  const { metric, tags, nodeLabels, selectorText } = threshold;
  const labeled = aggregate.byLabels?.get(selectorText);
  // A misspelled region must not pass as a count of 0.
  if (nodeLabels !== undefined && labeled === undefined)
    return { ...resultOf(threshold, declared, null, context), why: 'no node with these labels had load' };
  const names = selectedNames(aggregate, threshold, context);
  const found =
    (nodeLabels ?? threshold.stage) === undefined
      ? selectMetric(aggregate, metric, tags, names)
      : mergeSeriesTotals(aggregate, labeled ? [labeled] : []);
  const why = found === null && !threshold.isK6 ? whyUnchecked(aggregate, threshold) : null;
  if (why !== null) return { ...resultOf(threshold, declared, null, context), why };
  // Without scout data, a host counter is unknown, not zero.
  const isZero = declared?.kind === 'counter' && (aggregate.hosts !== null || !HOST_METRICS.includes(declared));
  const k6Ms = threshold.isK6 && context.warmUpMs === undefined ? k6DurationMs(aggregate, threshold) : undefined;
  const selected = found ?? (isZero ? ({ kind: 'counter', sum: 0 } as const) : null);
  const plain = resultOf(threshold, declared, selected, { ...context, elapsedMs: k6Ms ?? context.elapsedMs });
  const result = threshold.isK6 ? withK6Rules(plain, threshold, found, declared?.kind === 'rate') : plain;
  if (result.state === 'fail' && found?.kind === 'trend' && isMissUncertain(aggregate, threshold, found.histogram, names))
    return { ...result, isUncertain: true };
  if (result.state === 'fail' && found !== null && declared !== undefined) {
    const explanation = allowanceExplanation(aggregate, { ...threshold, limit: result.limit }, declared, found);
    if (explanation !== null) return { ...result, isUncertain: true, why: explanation };
  }
  if (result.state === 'fail' || !mayLackSamples(aggregate, recordedNames(metric, context.metrics), tags)) return result;
  return { ...result, observed: null, state: 'no-samples', why: 'unknown, because samples lost their tags to a cardinality limit' };
}

function resultOf(
  threshold: Threshold,
  declared: MetricDeclaration | undefined,
  selected: SelectedValues | null,
  { elapsedMs }: ThresholdContext,
): ThresholdResult {
  const observed = observedValue(selected, threshold.aggregation, elapsedMs);
  const observedMax = observedValue(selected, { name: 'max' }, elapsedMs) ?? observed;
  const unit = unitOf(declared, threshold.aggregation);
  const limit = declared === undefined ? threshold.limit : effectiveLimit(declared, threshold, observedMax);
  const state = observed === null ? 'no-samples' : satisfiesThreshold(threshold.operator, observed, limit) ? 'pass' : 'fail';
  return {
    selector: threshold.selectorText,
    expression: threshold.expressionText,
    unit,
    observed,
    limit,
    state,
    abortOnFail: threshold.abortOnFail,
  };
}

function unitOf(declared: MetricDeclaration | undefined, aggregation: Aggregation): MetricUnit {
  if (declared?.kind === 'rate') return 'percent';
  return aggregation.name === 'count' && declared?.kind === 'trend' ? 'count' : (declared?.unit ?? 'count');
}

/** Returns the time of the threshold's stage, in the groups that it selects. */
function timeOfStage({ init }: Aggregate, { stage = '', tags }: Threshold, elapsedMs: number): ReturnType<typeof stageTime> {
  const groups = init.stages?.()?.groups.filter(({ group }) => group === (tags.group ?? group)) ?? [];
  return stageTime(groups, stage, elapsedMs);
}

/** The warm-up does not apply, because the threshold names its own period. */
function evaluateInStage(aggregate: Aggregate, threshold: Threshold, context: ThresholdContext): ThresholdResult {
  const { durationMs } = timeOfStage(aggregate, threshold, context.elapsedMs);
  const result = evaluateOne(aggregate, threshold, { ...context, elapsedMs: durationMs });
  return durationMs > 0 ? result : { ...result, observed: null, state: 'no-samples', why: 'the stage was not reached' };
}

/** Evaluates all thresholds, in the scenario's order. */
export function evaluateThresholds(aggregate: Aggregate, thresholds: readonly Threshold[], context: ThresholdContext): ThresholdResult[] {
  const { warmUpMs, elapsedMs } = context;
  const part = warmUpMs === undefined ? undefined : partAfterWarmUp(aggregate, warmUpMs, elapsedMs);
  return thresholds.map((threshold) => {
    if (threshold.stage !== undefined) return evaluateInStage(aggregate, threshold, context);
    if (part === undefined) return evaluateOne(aggregate, threshold, context);
    const result = evaluateOne(part?.aggregate ?? aggregate, threshold, { ...context, elapsedMs: part?.elapsedMs ?? elapsedMs });
    if (part === null) return { ...result, observed: null, state: 'no-samples', why: 'the load did not outlast the warm-up' };
    return result.state === 'no-samples' ? { why: 'no samples after the warm-up', ...result } : result;
  });
}

/** A value that only grows may still reach its lower limit, so it does not fail before the end. */
function mayYetBeMet({ aggregation }: Threshold, { state, observed, limit }: ThresholdResult): boolean {
  return state === 'fail' && (aggregation.name === 'count' || aggregation.name === 'max') && observed !== null && observed < limit;
}

/** Returns the results that can already be decided while the load is running. */
export function evaluateSettled(aggregate: Aggregate, thresholds: readonly Threshold[], context: ThresholdContext): ThresholdResult[] {
  return evaluateThresholds(aggregate, thresholds, context).filter((result, index) => !mayYetBeMet(thresholds[index]!, result));
}

/**
 * Returns the first threshold that aborts the run: it is certainly crossed, has abortOnFail, and its delay has passed. The
 * coordinator calls this once per second.
 */
export function abortingThreshold(
  aggregate: Aggregate,
  thresholds: readonly Threshold[],
  context: ThresholdContext,
): ThresholdResult | null {
  const startMsOf = (threshold: Threshold): number => (threshold.stage === undefined ? 0 : timeOfStage(aggregate, threshold, 0).fromMs);
  const due = thresholds.filter((each) => each.abortOnFail && context.elapsedMs >= startMsOf(each) + each.delayAbortEvalMs);
  return evaluateSettled(aggregate, due, context).find(isCertainMiss) ?? null;
}
