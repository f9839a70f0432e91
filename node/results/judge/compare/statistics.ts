// Looks up the statistics that a budget refers to. The summary is tried first, because a baseline has nothing else.
// Other statistics are selected from the run's windows, as for a threshold. In this file, null means that there were no
// samples, which fails a budget; undefined means that the value is not available, which is a usage error and not a
// regression.

import { fail, ok, type Result } from '../../../base/errors.ts';
import { suggestion } from '../../../base/suggest.ts';
import { metricsNamed, recordedNames } from '../../../stats/call-metric-aliases.ts';
import type { Histogram } from '../../../stats/histogram.ts';
import { BUILTIN_METRICS, DERIVED_METRICS, METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { FAULT_METRICS } from '../../../stats/metrics/fault-metrics.ts';
import { HOST_METRICS } from '../../../stats/metrics/host-metrics.ts';
import { matchesTags, seriesLabel } from '../../../stats/series.ts';
import type { MetricDeclaration, TypeMetrics } from '../../../stats/stats-types.ts';
import { type Aggregation, checkExpression, type MetricSelector } from '../../../stats/threshold-syntax.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { percentileOf, selectMetric } from '../../measure/aggregate-query.ts';
import { rowsWithBlocks, rulesWithBlocks } from '../../measure/request-tally.ts';
import { metricValuesOf, UNCATEGORIZED_METRICS } from '../../measure/sections/metrics.ts';
import { measuredMsOf } from '../../measure/sections/warm-up.ts';
import type { MetricValues, RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { type Budget, budgetProblem } from './budget.ts';
import { deliveryEstimate, requestCountOf, streamSubject } from './delivery.ts';
import { comparedEstimate, isBrieflyLate, longestDelayMsOf } from './lateness.ts';
import { type ComparedRow, type OnTimePart, sampleCountOf } from './on-time.ts';
import { requestSubject, statisticKey } from './profile.ts';
import {
  countEstimate,
  exactEstimate,
  histogramPoints,
  meanEstimate,
  type PercentilePoints,
  percentileEstimate,
  percentilePointsOf,
  proportionEstimate,
  type StatisticEstimate,
} from './sampling-error.ts';

const requestPointsOf = ({ p50, p95, p99, max }: RequestSummary): PercentilePoints | null =>
  p50 === null || p95 === null || p99 === null || max === null
    ? null
    : [
        [0, 0],
        [50, p50],
        [95, p95],
        [99, p99],
        [100, max],
      ];

export function failureRateEstimate({ failed, count, judged = count }: RequestSummary): StatisticEstimate | null {
  return judged === 0 ? null : proportionEstimate(Math.min(failed, judged), judged);
}

/** Estimates a percentile or the mean of a row. One late sample moves a mean by only its share of the delay. */
function rowEstimate<Row extends ComparedRow<Row>>(
  row: Row,
  estimate: (of: Row, samples: number) => StatisticEstimate,
  isMean = false,
): StatisticEstimate {
  const { count, onTimeCount = count, recorded, delayMs } = row;
  const own = estimate(row, sampleCountOf(row));
  if (onTimeCount === 0) return comparedEstimate(null, own, delayMs);
  if (recorded === undefined || delayMs === undefined) return own;
  return comparedEstimate(own, estimate(recorded, count), isMean ? delayMs * (1 - onTimeCount / count) : delayMs);
}

export const latencyEstimate = (row: RequestSummary, percentile: number): StatisticEstimate | null =>
  requestPointsOf(row) === null
    ? null
    : rowEstimate(row, (of, samples) => percentileEstimate(requestPointsOf(of) ?? requestPointsOf(row)!, samples, percentile));

type TrendValues = Extract<MetricValues, { kind: 'trend' }>;

/** `percentile` must be one that a summary has. */
export const trendEstimate = (values: TrendValues, percentile: number): StatisticEstimate =>
  rowEstimate(values, (of, samples) => percentileEstimate(percentilePointsOf(of), samples, percentile));

/** The summary's data for a selector: the values of a metric, the row of one request, or a delivered fraction. */
type SummaryEntry =
  | { readonly values: MetricValues; readonly subject: string }
  | { readonly delivered: StatisticEstimate | null; readonly subject: string }
  | { readonly row: RequestSummary; readonly part: 'latency' | 'count' | 'share' };

const SESSION_COUNTERS = new Map<string, 'started' | 'finished' | 'failed'>([
  [METRIC.started, 'started'],
  [METRIC.finished, 'finished'],
  [METRIC.failed, 'failed'],
]);

/** Returns a counter from the load and error tables. */
function tableCount({ load, errors }: Summary, { metric, tags }: MetricSelector): number | null | undefined {
  const group = tags.group === undefined ? load.total : load.groups.find((entry) => entry.group === tags.group);
  if (group === undefined) return null;
  const field = SESSION_COUNTERS.get(metric);
  if (field !== undefined) return group[field];
  // A summary lists only a limited number of causes, and a baseline lists none.
  if (metric !== METRIC.errors || Object.keys(tags).some((tag) => tag !== 'side')) return undefined;
  const countForSide = (side: string, count: number): number => (matchesTags({ side }, tags) ? count : 0);
  return countForSide('target', errors.targetTotal) + countForSide('generator', errors.generatorTotal);
}

function findInSummary(summary: Summary, { metric, tags }: MetricSelector, types: readonly TypeMetrics[]): SummaryEntry | null | undefined {
  const subject = seriesLabel(metric, tags);
  if (metric === METRIC.delivered) {
    const rows = summary.delivery?.filter(({ group, stream }) => matchesTags({ group, stream }, tags));
    return (
      rows && { delivered: deliveryEstimate(rows, requestCountOf(summary)), subject: rows.length === 1 ? streamSubject(rows[0]!) : subject }
    );
  }
  if (UNCATEGORIZED_METRICS.includes(metric)) {
    const sum = tableCount(summary, { metric, tags });
    return typeof sum === 'number' ? { values: metricValuesOf({ kind: 'counter', sum }, measuredMsOf(summary))!, subject } : sum;
  }
  const names = Object.keys(tags);
  for (const { category, metrics } of summary.categories) {
    const exact = metrics.find((candidate) => seriesLabel(candidate.metric, candidate.tags) === subject);
    if (exact !== undefined) return { values: exact.values, subject };
    const untagged = metrics.find((candidate) => candidate.metric === metric && Object.keys(candidate.tags).length === 0);
    if (untagged === undefined || names.length !== 1 || tags.group === undefined) continue;
    const group = untagged.groups.find((entry) => entry.group === tags.group);
    if (group !== undefined) return { values: group.values, subject };
    // A single group is not listed separately, because it equals the total.
    const candidateGroups = summary.load.groups.filter(({ type }) => type === category || !types.some((entry) => entry.type === category));
    if (untagged.groups.length === 0 && candidateGroups.length === 1 && candidateGroups[0]!.group === tags.group)
      return { values: untagged.values, subject: metric };
    // The summary does not record which of several groups it was.
    if (untagged.groups.length === 0 && summary.load.groups.some((entry) => entry.group === tags.group)) return undefined;
  }
  const isRecorded = summary.categories.some(({ metrics }) => metrics.some((candidate) => candidate.metric === metric));
  const isListed = names.length === 1 && (names[0] === 'group' || names[0] === 'check');
  const request = findRequest(summary, { metric, tags }, types);
  return isRecorded && !isListed ? request : (request ?? null);
}

function findRequest(
  { requests }: Summary,
  { metric, tags }: MetricSelector,
  types: readonly TypeMetrics[],
): SummaryEntry | null | undefined {
  const { group = null, ...others } = tags;
  const [[by, name] = [], ...extraTags] = Object.entries(others);
  const rules = rulesWithBlocks(types, metric).filter(({ rows }) => rows.by === by);
  if (rules.length === 0 || extraTags.length > 0) return undefined;
  const rowsWithName = rowsWithBlocks(requests).filter((entry) => entry.name === name && entry.count > 0);
  for (const { type, part } of rules) {
    const row = rowsWithName.find((entry) => entry.type === type && entry.group === group);
    if (row !== undefined) return { row, part: part === 'latency' || part === 'count' ? part : 'share' };
  }
  return rowsWithName.length === 0 && requests?.leftOut === 0 ? null : undefined;
}

function estimateOf(found: SummaryEntry, aggregation: Aggregation, seconds: number): StatisticEstimate | null | undefined {
  const percentile = percentileOf(aggregation);
  if ('delivered' in found) return found.delivered;
  if ('row' in found) {
    const { row, part } = found;
    if (part === 'share') return aggregation.name === 'rate' ? failureRateEstimate(row) : undefined;
    if (part === 'count') return countOf(row.count, aggregation, seconds);
    return percentile === 50 || percentile === 95 || percentile === 99 ? latencyEstimate(row, percentile) : undefined;
  }
  const { values } = found;
  switch (values.kind) {
    case 'trend': {
      if (percentile !== undefined)
        return percentilePointsOf(values).some(([known]) => known === percentile) ? trendEstimate(values, percentile) : undefined;
      if (aggregation.name === 'avg')
        return rowEstimate(values, (of, samples) => meanEstimate(percentilePointsOf(of), samples, of.avg), true);
      return aggregation.name === 'count' ? countEstimate(values.count) : undefined;
    }
    case 'counter':
      return countOf(values.sum, aggregation, seconds);
    case 'rate':
      return values.total === 0 ? null : proportionEstimate(values.pass, values.total);
    case 'gauge':
      return aggregation.name === 'value' || aggregation.name === 'min' || aggregation.name === 'max'
        ? exactEstimate(values[aggregation.name])
        : undefined;
  }
}

const countOf = (sum: number, { name }: Aggregation, seconds: number): StatisticEstimate | undefined =>
  name === 'count' ? countEstimate(sum) : name === 'rate' ? countEstimate(sum, 1 / Math.max(seconds, 0.001)) : undefined;

/** Returns the key in a profile, or null for one group's part of a request. */
function keyOf(found: SummaryEntry | null, aggregation: Aggregation, isShare: boolean): string | null {
  if (found === null || ('row' in found && found.row.group !== null)) return null;
  const subject = 'row' in found ? requestSubject(found.row) : found.subject;
  if (aggregation.name === 'p') return statisticKey(subject, `p${aggregation.percentile}`);
  if (aggregation.name === 'rate') return statisticKey(subject, isShare ? 'share' : 'per s');
  return statisticKey(subject, aggregation.name === 'med' ? 'p50' : aggregation.name);
}

export interface BudgetRun extends OnTimePart {
  readonly summary: Summary;
  readonly aggregate?: Aggregate | undefined;
}

interface HistogramRow extends ComparedRow<HistogramRow> {
  readonly histogram: Histogram;
}

function fromWindows(
  { summary, aggregate, onTimeAggregate }: BudgetRun,
  { metric, tags, aggregation }: Budget,
  names: readonly string[],
  seconds: number,
  isTime: boolean,
): StatisticEstimate | null | undefined {
  if (aggregate === undefined) return undefined;
  const selected = selectMetric(aggregate, metric, tags, names);
  const values = metricValuesOf(selected, seconds * 1000);
  // A masked value that selects nothing is not a zero, because stored windows may spell out an unknown secret.
  if (values === null) return Object.values(tags).some((value) => value.includes('...')) ? undefined : null;
  if (selected?.kind !== 'trend' || aggregation.name === 'count') return estimateOf({ values, subject: metric }, aggregation, seconds);
  const onTime = onTimeAggregate ? selectMetric(onTimeAggregate, metric, tags, names) : isBrieflyLate(summary) ? null : selected;
  const recorded = { count: selected.histogram.count, histogram: selected.histogram };
  const row: HistogramRow = {
    ...recorded,
    ...(onTime?.kind === 'trend' ? { histogram: onTime.histogram, onTimeCount: onTime.histogram.count } : { onTimeCount: 0 }),
    ...(isTime && { recorded, delayMs: onTimeAggregate?.delayMs ?? longestDelayMsOf(summary) }),
  };
  const estimate = ({ histogram }: HistogramRow, samples: number): StatisticEstimate =>
    aggregation.name === 'p'
      ? percentileEstimate(histogramPoints(histogram, aggregation.percentile), samples, aggregation.percentile)
      : estimateOf({ values: metricValuesOf({ kind: 'trend', histogram }, seconds * 1000)!, subject: metric }, aggregation, seconds)!;
  return rowEstimate(row, estimate, aggregation.name === 'avg');
}

function declarationOf({ metric, tags, aggregation }: Budget, declared: readonly MetricDeclaration[]): Result<MetricDeclaration> {
  const [known] = metricsNamed(metric, declared);
  if (known === undefined) {
    const names = [...declared, ...FAULT_METRICS, ...HOST_METRICS].map(({ name }) => name);
    return budgetProblem(`neither run has a metric '${metric}'`, suggestion(metric, [...new Set(names)]));
  }
  const problem = checkExpression({ ...known, name: metric }, { aggregation, operator: '<', limit: 0 });
  if (problem !== null) return fail(problem);
  if (known.kind === 'trend' && (aggregation.name === 'min' || aggregation.name === 'max'))
    return budgetProblem(
      `the ${aggregation.name} of ${metric} is a single sample, so a change cannot be distinguished from noise`,
      'use a percentile',
    );
  const allowedTags = ['group', ...(known.tags ?? [])];
  const unknownTag = Object.keys(tags).find((tag) => DERIVED_METRICS.has(metric) && !allowedTags.includes(tag));
  return unknownTag === undefined ? ok(known) : budgetProblem(`${metric} has no tag '${unknownTag}'`, suggestion(unknownTag, allowedTags));
}

export interface BudgetEstimates extends Pick<MetricDeclaration, 'kind' | 'unit'> {
  readonly before: StatisticEstimate | null;
  readonly after: StatisticEstimate | null;
  /** The key of the statistic in the profiles of both runs. */
  readonly key: string | null;
}

export function budgetEstimates(budget: Budget, runs: readonly BudgetRun[], types: readonly TypeMetrics[]): Result<BudgetEstimates> {
  const { metric, tags, aggregation, selectorText, expressionText, isUpperLimit } = budget;
  const recorded = runs
    .flatMap(({ summary }) => summary.categories.flatMap(({ metrics }) => metrics))
    .map(({ metric: name, kind, unit, help }) => ({ name, kind, unit, help }));
  const declaredBy = (someTypes: readonly TypeMetrics[]) => [
    ...recorded,
    ...BUILTIN_METRICS,
    ...someTypes.flatMap(({ metrics }) => metrics),
  ];
  const known = declarationOf(budget, declaredBy(types));
  if (!known.ok) return known;
  const { kind, unit } = known.value;
  const names = [...new Set(recordedNames(metric, declaredBy(types)))];
  const perRun = runs.map((run, index) => {
    const { summary } = run;
    const seconds = measuredMsOf(summary) / 1000;
    // The summaries of two metrics, such as sip_mos and h323_mos, cannot be merged.
    const matches = names.map((name) => findInSummary(summary, { metric: name, tags }, types)).filter((entry) => entry !== null);
    const found = matches.length === 0 ? null : matches.length === 1 ? matches[0] : undefined;
    const fromSummary = found && estimateOf(found, aggregation, seconds);
    const statistic = fromSummary === undefined ? fromWindows(run, budget, names, seconds, unit === 'ms') : fromSummary;
    // A counter that a group could have incremented but did not is zero. This does not apply to the first run under a
    // lower limit, because such a budget would always pass.
    const usedTypes = types.filter(({ type }) =>
      summary.load.groups.some((entry) => entry.type === type && entry.group === (tags.group ?? entry.group)),
    );
    const isZero =
      kind === 'counter' && usedTypes.length > 0 && metricsNamed(metric, declaredBy(usedTypes)).length > 0 && (isUpperLimit || index > 0);
    return { figure: statistic === null && isZero ? exactEstimate(0) : statistic, key: keyOf(found ?? null, aggregation, kind === 'rate') };
  });
  const [before, after] = perRun;
  if (before?.figure === undefined || after?.figure === undefined)
    return budgetProblem(
      `the ${before?.figure === undefined ? 'first' : 'second'} run's summary has no ${expressionText.replace(/\s*[<>].*/, '')} of ${selectorText}`,
      'compare run folders, which include the windows; a summary or baseline has only p(50), p(95), p(99), counts and rates of one metric, group or request',
    );
  return ok({ kind, unit, before: before.figure, after: after.figure, key: before.key === after.key ? before.key : null });
}
