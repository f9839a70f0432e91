// Converts the merged results of a k6 group to the argument of `handleSummary()`, and that to the older format of
// `--summary-export`.

import { createHash } from 'node:crypto';
import { evaluateThresholds, k6DurationMs } from '../../results/judge/threshold-eval.ts';
import type { Aggregate } from '../../results/measure/aggregate.ts';
import { selectMetric } from '../../results/measure/aggregate-query.ts';
import type { ThresholdResult } from '../../results/schemas/summary-types.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { MetricDeclaration, MetricKind, Tags } from '../../stats/stats-types.ts';
import { parseExpression } from '../../stats/threshold-syntax.ts';
import { ADDED_METRICS, customMetric, k6NameOf, metricNameOf, metricsOf, selectorOf } from './metrics.ts';
import type { K6Options } from './options.ts';

type Values = Record<string, number>;

interface SummaryMetric {
  readonly type: MetricKind;
  readonly contains: string;
  readonly values: Values;
  readonly thresholds?: Record<string, { readonly ok: boolean }>;
}

interface Named {
  readonly name: string;
  readonly path: string;
  readonly id: string;
}

interface SummaryGroup extends Named {
  readonly groups: SummaryGroup[];
  readonly checks: (Named & { passes: number; fails: number })[];
}

export interface SummaryData {
  readonly root_group: SummaryGroup;
  readonly options: { readonly summaryTrendStats: readonly string[]; readonly summaryTimeUnit: string; readonly noColor: boolean };
  readonly state: { readonly isStdOutTTY: boolean; readonly isStdErrTTY: boolean; readonly testRunDurationMs: number };
  readonly metrics: Readonly<Record<string, SummaryMetric>>;
  readonly setup_data?: unknown;
}

export interface GroupResults {
  readonly group: string;
  readonly options: K6Options;
  readonly aggregate: Aggregate;
  /** The results of the script's thresholds, in their order. */
  readonly thresholds: readonly ThresholdResult[];
  /** The duration of the run, which applies if a segment did not end. */
  readonly durationMs: number;
  readonly setupData: unknown;
  readonly hasColor: boolean;
}

const SEPARATOR = '::';
const EXPECTED_DURATION = 'http_req_duration{expected_response:true}';
const CONTENTS: Readonly<Record<string, string>> = { ms: 'time', bytes: 'data' };

const named = (name: string, path: string): Named => ({ name, path, id: createHash('md5').update(path).digest('hex') });

function rootGroupOf({ aggregate, group }: GroupResults): SummaryGroup {
  const root: SummaryGroup = { ...named('', ''), groups: [], checks: [] };
  const childOf = (parent: SummaryGroup, name: string): SummaryGroup => {
    const known = parent.groups.find((child) => child.name === name);
    const child = known ?? { ...named(name, parent.path + SEPARATOR + name), groups: [], checks: [] };
    if (known === undefined) parent.groups.push(child);
    return child;
  };
  for (const series of aggregate.series.values()) {
    if (series.tags.group !== group || ![METRIC.checks, 'group_duration'].includes(series.metric)) continue;
    const { k6_group: path = '', check: name = 'other' } = series.tags;
    const { checks } = path.split(SEPARATOR).slice(1).reduce(childOf, root);
    if (series.kind !== 'rate') continue;
    const check = checks.find((each) => each.name === name) ?? { ...named(name, path + SEPARATOR + name), passes: 0, fails: 0 };
    if (!checks.includes(check)) checks.push(check);
    check.passes += series.pass;
    check.fails += series.total - series.pass;
  }
  return root;
}

/** A statistic is computed as a threshold on it would be, so that the two always agree. */
function trendStatistic(aggregate: Aggregate, metric: MetricDeclaration, tags: Tags, statistic: string): number {
  const expression = parseExpression(`${statistic}>0`);
  if (!expression.ok) return 0;
  const unused = { selectorText: '', expressionText: '', abortOnFail: false, delayAbortEvalMs: 0 };
  const threshold = { metric: metric.name, tags, ...expression.value, ...unused, isK6: true } as const;
  return evaluateThresholds(aggregate, [threshold], { elapsedMs: 0, metrics: [metric] })[0]?.observed ?? 0;
}

function gaugeValues(aggregate: Aggregate, metric: string, tags: Tags): Values {
  const selected = selectMetric(aggregate, metric, tags);
  const { value = 0, min = 0, max = 0 } = selected?.kind === 'gauge' ? selected : {};
  if (metric !== 'vus' && metric !== 'vus_max') return { value, min, max };
  // The extremes of these series are those of a single node.
  const series = [...aggregate.series.values()].filter((each) => each.metric === metric && each.tags.group === tags.group);
  const levels = series.flatMap((each) => (each.kind === 'gauge' ? [...each.byNode.values()] : []));
  const total = levels.reduce((sum, { last }) => sum + last, 0);
  const isConstant = levels.some(({ last }) => last === min);
  const peak = gaugeValues(aggregate, METRIC.active, tags).max ?? 0;
  return { value: total, min: isConstant ? total : Math.min(total, min * levels.length), max: Math.max(total, max, peak) };
}

function valuesOf({ aggregate, options }: GroupResults, metric: MetricDeclaration, tags: Tags, durationMs: number): Values {
  if (metric.kind === 'gauge') return gaugeValues(aggregate, metric.name, tags);
  if (metric.kind === 'trend')
    return Object.fromEntries((options.details?.trendStats ?? []).map((name) => [name, trendStatistic(aggregate, metric, tags, name)]));
  const selected = selectMetric(aggregate, metric.name, tags);
  if (metric.kind === 'counter') {
    const count = selected?.kind === 'counter' ? selected.sum : 0;
    return { count, rate: durationMs > 0 ? (count * 1000) / durationMs : 0 };
  }
  const { pass = 0, total = 0 } = selected?.kind === 'rate' ? selected : {};
  return { rate: total > 0 ? pass / total : 0, passes: pass, fails: total - pass };
}

/** k6 lists the metrics that have samples, and every selector of its thresholds. */
function summaryMetricsOf(results: GroupResults, durationMs: number): SummaryData['metrics'] {
  const { aggregate, group, options } = results;
  const recorded = [...aggregate.series.values()].filter(
    ({ metric, tags }) => tags.group === group && metricNameOf(metric) === metric && !ADDED_METRICS.includes(metric),
  );
  const declarations = [...recorded.map(({ metric, kind }) => customMetric(metric, kind, '')), ...metricsOf(options)];
  const byName = new Map(declarations.map((metric) => [metric.name, metric]));
  const selectors = new Set([...recorded.map(({ metric }) => k6NameOf(metric)), ...(options.details?.selectors ?? [])]);
  if (recorded.some(({ tags }) => tags.expected_response === 'true')) selectors.add(EXPECTED_DURATION);
  const metrics: Record<string, SummaryMetric> = {};
  for (const selector of selectors) {
    const { metric: name, tags } = selectorOf(selector);
    const metric = byName.get(name);
    if (metric === undefined) continue;
    const outcomes = (options.test?.thresholds ?? []).flatMap(({ selectorText, expressionText }, index) =>
      selectorText === selector ? [[expressionText, { ok: results.thresholds[index]?.state === 'pass' }] as const] : [],
    );
    metrics[selector] = {
      type: metric.kind,
      contains: CONTENTS[metric.unit] ?? 'default',
      values: valuesOf(results, metric, { ...tags, group }, durationMs),
      ...(outcomes.length > 0 && { thresholds: Object.fromEntries(outcomes) }),
    };
  }
  return metrics;
}

export function summaryDataOf(results: GroupResults): SummaryData {
  const { aggregate, group, options, hasColor, setupData } = results;
  const testRunDurationMs = k6DurationMs(aggregate, { tags: { group } }) ?? results.durationMs;
  return {
    root_group: rootGroupOf(results),
    options: { summaryTrendStats: options.details?.trendStats ?? [], summaryTimeUnit: options.details?.timeUnit ?? '', noColor: !hasColor },
    state: { isStdOutTTY: hasColor, isStdErrTTY: hasColor, testRunDurationMs },
    metrics: summaryMetricsOf(results, testRunDurationMs),
    setup_data: setupData,
  };
}

const exportedGroup = (group: SummaryGroup): object => ({
  ...group,
  groups: Object.fromEntries(group.groups.map((child) => [child.name, exportedGroup(child)])),
  checks: Object.fromEntries(group.checks.map((check) => [check.name, check])),
});

/** In this format, a threshold is true if it has failed. */
function exportedMetric({ type, values, thresholds }: SummaryMetric): object {
  const failures = thresholds && Object.fromEntries(Object.entries(thresholds).map(([text, { ok }]) => [text, !ok]));
  return { ...(type === 'rate' ? { passes: values.passes, fails: values.fails, value: values.rate } : values), thresholds: failures };
}

export const exportedSummaryOf = ({ root_group, metrics, setup_data }: SummaryData): object => ({
  root_group: exportedGroup(root_group),
  metrics: Object.fromEntries(Object.entries(metrics).map(([name, metric]) => [name, exportedMetric(metric)])),
  setup_data,
});
