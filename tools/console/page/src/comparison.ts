// Two runs side by side: the main figures of each, and how the newer differs from the older. What better means depends
// on the figure: less time, fewer errors, more delivered. Pure.

import { type Better, betterOf } from '../../../../node/report/direction.ts';
import { firstReason } from '../../../../node/report/first-reason.ts';
import type { MetricSummary, RequestSummary, Summary } from '../../../../node/report/summary-types.ts';
import { formatDuration } from '../../../../node/report/units.ts';
import { outcomeOf } from '../../../scoreboard/outcome.ts';
import { failedShare, requestPairs } from '../../../scoreboard/two-runs.ts';
import { formatCount, formatMs, formatShare, formatUnit, formatUsd, NONE } from './text.ts';

export interface ComparedRow {
  readonly what: string;
  readonly left: string;
  readonly right: string;
  /** Change as a share of the first, where both are known and the first is not nothing. */
  readonly change: number | null;
  /** Also where there is no `change` to tell: nothing became something, or a verdict another one. */
  readonly verdict: 'better' | 'worse' | 'same' | null;
}

export interface ComparedSection {
  readonly title: string;
  readonly rows: readonly ComparedRow[];
}

export interface ComparedRequest {
  readonly name: string;
  readonly type: string;
  /** As long for every request, and called the same. */
  readonly figures: readonly ComparedRow[];
}

export interface StoredSummary {
  /** Name of its run folder, which begins with the time. */
  readonly id: string;
  readonly summary: Summary;
}

/** Whichever was chosen first: what is newer is compared with what was before. */
export function olderFirst(one: StoredSummary, other: StoredSummary): readonly [StoredSummary, StoredSummary] {
  const [left, right] = [one, other].map(({ summary }) => summary.run.startedWallMs);
  const isNewer = left == null || right == null || left === right ? one.id > other.id : left > right;
  return isNewer ? [other, one] : [one, other];
}

/** Changes below this are noise. */
const SAME_SHARE = 0.02;

function row(
  what: string,
  left: number | null,
  right: number | null,
  format: (value: number | null) => string,
  better: Better,
): ComparedRow {
  const change = left === null || right === null || left === 0 ? null : (right - left) / Math.abs(left);
  const isSame = left === right || (change !== null && Math.abs(change) < SAME_SHARE);
  const isLess = left !== null && right !== null && right < left;
  const verdict =
    left === null || right === null || better === null ? null : isSame ? 'same' : isLess === (better === 'less') ? 'better' : 'worse';
  return { what, left: format(left), right: format(right), change: isSame ? 0 : change, verdict };
}

const mainMetrics = (summary: Summary | null): Map<string, MetricSummary> =>
  new Map(
    (summary?.categories ?? [])
      .flatMap(({ metrics }) => metrics)
      .filter(({ tags }) => Object.keys(tags).length === 0)
      .map((metric) => [metric.metric, metric]),
  );

function metricRows(name: string, left: MetricSummary | undefined, right: MetricSummary | undefined): ComparedRow[] {
  const one = left?.values;
  const other = right?.values;
  const unit = (left ?? right)?.unit ?? 'count';
  const format = (value: number | null): string => formatUnit(value, unit);
  const kind = (one ?? other)?.kind ?? 'gauge';
  const better = betterOf(name, { kind, unit });
  if (kind === 'trend') {
    const of = (values: typeof one, key: 'p50' | 'p95' | 'p99' | 'count'): number | null => (values?.kind === 'trend' ? values[key] : null);
    const percentiles = (['p50', 'p95', 'p99'] as const).map((key) => row(`${name} ${key}`, of(one, key), of(other, key), format, better));
    return [row(`${name} count`, of(one, 'count'), of(other, 'count'), formatCount, null), ...percentiles];
  }
  if (kind === 'rate') {
    const share = (values: typeof one): number | null => (values?.kind === 'rate' && values.total > 0 ? values.pass / values.total : null);
    return [row(name, share(one), share(other), formatShare, better)];
  }
  if (kind === 'counter') {
    const sum = (values: typeof one): number | null => (values?.kind === 'counter' ? values.sum : null);
    return [row(name, sum(one), sum(other), format, better)];
  }
  const level = (values: typeof one): number | null => (values?.kind === 'gauge' ? values.value : null);
  return [row(name, level(one), level(other), format, null)];
}

/** Of a run that was stopped nobody can say what it would have come to. */
const OUTCOME_RANK = { fail: 0, tainted: 1, pass: 2, stopped: null } as const;

function verdictRow(left: Summary, right: Summary): ComparedRow {
  const [one, other] = [outcomeOf(left.verdict), outcomeOf(right.verdict)];
  return { ...row('Verdict', OUTCOME_RANK[one], OUTCOME_RANK[other], String, 'more'), left: one, right: other, change: null };
}

/** Why it came to that, so that nobody compares a run with one that lost its nodes without knowing. */
const reasonOf = (summary: Summary): string => (summary.verdict.reasons.length === 0 ? NONE : firstReason(summary).text);

/** Empty where neither run knows requests. */
export function compareRequests(left: Summary, right: Summary): ComparedRequest[] {
  return requestPairs(left, right).map(([before, after]) => {
    const figure = (what: string, of: (request: RequestSummary) => number | null, format: typeof formatMs, better: Better): ComparedRow =>
      row(what, before === undefined ? null : of(before), after === undefined ? null : of(after), format, better);
    const { name, type } = (after ?? before)!;
    return {
      name,
      type,
      figures: [
        figure('Failed', failedShare, formatShare, 'less'),
        figure('p95', ({ p95 }) => p95, formatMs, 'less'),
        figure('Per second', ({ ratePerS }) => ratePerS, formatCount, null),
        figure('p50', ({ p50 }) => p50, formatMs, 'less'),
        figure('p99', ({ p99 }) => p99, formatMs, 'less'),
      ],
    };
  });
}

export function compare(left: Summary, right: Summary): ComparedSection[] {
  const number = (what: string, of: (summary: Summary) => number | null, format: (value: number | null) => string, better: Better) =>
    row(what, of(left), of(right), format, better);
  const text = (what: string, of: (summary: Summary) => string): ComparedRow => {
    const one = of(left);
    const other = of(right);
    return { what, left: one, right: other, change: null, verdict: one === other ? 'same' : null };
  };
  const run = [
    verdictRow(left, right),
    text('Reason', reasonOf),
    text('Scenario', (summary) => summary.run.scenario),
    text('Plan', (summary) => summary.run.planHash.slice(0, 12) || NONE),
    number(
      'Duration',
      (summary) => summary.run.durationMs,
      (ms) => (ms === null ? NONE : formatDuration(ms)),
      null,
    ),
    number('Nodes', (summary) => summary.nodes.length, formatCount, null),
    number('Cost', (summary) => summary.spending?.usd ?? null, formatUsd, 'less'),
  ];
  const load = [
    number('Active peak', (summary) => summary.load.total.activePeak, formatCount, 'more'),
    number('Started', (summary) => summary.load.total.started, formatCount, 'more'),
    number('Finished', (summary) => summary.load.total.finished, formatCount, 'more'),
    number('Failed', (summary) => summary.load.total.failed, formatCount, 'less'),
    number('Errors of the target', (summary) => summary.errors.targetTotal, formatCount, 'less'),
    number('Errors of the generator', (summary) => summary.errors.generatorTotal, formatCount, 'less'),
    number('Tainted windows', (summary) => summary.integrity.taintedShare, formatShare, 'less'),
    number('Start skew p99', (summary) => summary.integrity.startSkewMsP99, formatMs, 'less'),
  ];
  const one = mainMetrics(left);
  const other = mainMetrics(right);
  const names = [...new Set([...one.keys(), ...other.keys()])];
  const metrics = names.flatMap((name) => metricRows(name, one.get(name), other.get(name)));
  return [
    { title: 'Run', rows: run },
    { title: 'Load', rows: load },
    { title: 'Metrics', rows: metrics },
  ];
}
