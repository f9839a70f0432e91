// Collects the failed requests of a run in one form, whatever metric an endpoint type records them in.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { INTENDED_REQUESTS } from '../../../stats/metrics/excused-requests.ts';
import { CONTENT_FAILED, FAILURE_STREAK, isClientError } from '../../../stats/metrics/journey-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { matchesTags } from '../../../stats/series.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { mergeSeriesTotals } from '../../measure/aggregate-query.ts';
import { pointOutcomesOf, totalOf } from '../../measure/outages.ts';
import { type RequestRules, requestName } from '../../measure/request-tally.ts';
import { requestStoppedText } from '../account/breach-texts.ts';
import type { FailureMetric } from '../account/outcomes.ts';
import type { LostSeries } from './facts.ts';

export type LossScale = FailureMetric['scale'];

export interface LossCounts {
  readonly failed: number;
  readonly total: number;
}

export const FAILURES_MIN = 3;

export const TOTAL_LOSS: LossCounts = { failed: 1, total: 1 };

export interface FailureSeries extends LossCounts {
  readonly metric: string;
  readonly tags: Tags;
  readonly scale: LossScale;
  /** Its row in the table of requests, and the tag that selects the row. Absent for checks. */
  readonly request?: { readonly type: string; readonly name: string; readonly by: string | undefined };
}

/** The stream that a failure interrupts, by metric. Null if the client retries or can do without. Others interrupt `response`. */
const INTERRUPTED_STREAMS: readonly (readonly [RegExp, string | null])[] = [
  [/^(ws_connect|sip_call|h323_call|webrtc_join)_failed$/, 'connection'],
  [/^(sip|h323)_register_failed$/, 'registration'],
  [/^sip_transfer_failed$/, 'transfer'],
  [/^sipp_calls_failed$/, 'call'],
  [/^ws_delivery_ratio$/, 'messages'],
  [/^(hls_req|webrtc_req|sip_request|h323_request)_failed$/, null],
];

export function interruptedStreamOf(metric: string): string | null {
  const entry = INTERRUPTED_STREAMS.find(([pattern]) => pattern.test(metric));
  return entry === undefined ? 'response' : entry[1];
}

/** The failure metrics that are not part of the table of requests. */
const OTHER_SCALES: ReadonlyMap<string, LossScale> = new Map([
  [METRIC.checks, 'passed'],
  [CONTENT_FAILED, 'failed'],
  ['webrtc_join_failed', 'failed'],
  ['sip_transfer_failed', 'failed'],
]);

export const lossOf = (series: readonly LossCounts[]): LossCounts => ({
  failed: sum(series.map(({ failed }) => failed)),
  total: sum(series.map(({ total }) => total)),
});

export const failedFraction = ({ failed, total }: LossCounts): number => (total === 0 ? 0 : failed / total);

export function failureSeriesOf(aggregate: Aggregate, rules: RequestRules): FailureSeries[] {
  const byMetric = Map.groupBy(aggregate.series.values(), ({ metric }) => metric);
  const countOf = (metric: string, tags: Tags): number =>
    sum((byMetric.get(metric) ?? []).map((series) => (series.kind === 'counter' && matchesTags(series.tags, tags) ? series.sum : 0)));
  return [...aggregate.series.values()].flatMap((series): FailureSeries[] => {
    const { metric, tags } = series;
    const rule = rules.get(metric)?.find(({ part }) => part === 'failed' || part === 'passed');
    const scale = rule?.part ?? OTHER_SCALES.get(metric);
    if (scale !== 'failed' && scale !== 'passed') return [];
    const name = rule && requestName(rule, tags);
    const identity = { metric, tags, ...(rule && name && { request: { type: rule.type, name, by: rule.rows.by } }) };
    if (series.kind === 'counter') {
      // The series of a counter differ by cause, so each gets its part of the group's requests.
      const ofGroup = { group: tags.group ?? '' };
      const total = (countOf(rule?.rows.count ?? metric, ofGroup) * series.sum) / Math.max(1, countOf(metric, ofGroup));
      return [{ ...identity, scale: 'count', failed: series.sum, total }];
    }
    if (series.kind !== 'rate') return [];
    const failed = scale === 'failed' ? series.pass : series.total - series.pass;
    const intended = metric === 'http_req_failed' ? countOf(INTENDED_REQUESTS.name, { group: tags.group ?? '', name: tags.name ?? '' }) : 0;
    return [{ ...identity, scale, failed: Math.max(0, failed - intended), total: series.total }];
  });
}

const METRICS_WITH_HTTP_STATUS: readonly string[] = ['http_req_failed', 'ws_connect_failed'];

/** Returns how many of a group's failures in this metric can be responses with a 4xx status. */
export function clientErrorCountOf(aggregate: Aggregate, group: string, metric: string): number {
  if (!METRICS_WITH_HTTP_STATUS.includes(metric)) return 0;
  const errors = [...aggregate.errors.values()].filter((error) => error.group === group);
  return sum(errors.map(({ cause, count }) => (isClientError(Number(/^status-(\d+)$/.exec(cause)?.[1])) ? count : 0)));
}

/** Returns the requests that worked at first, and then failed until the end on some worker. */
export function brokenRequestsOf(aggregate: Aggregate): LostSeries[] {
  return [...aggregate.series.values()].flatMap((series) => {
    if (series.metric !== FAILURE_STREAK || series.kind !== 'gauge') return [];
    const { group = '', name = '' } = series.tags;
    const streak = mergeSeriesTotals(aggregate, [series]);
    if (streak?.kind !== 'gauge' || streak.value === 0) return [];
    return { group, tags: { name }, text: requestStoppedText({ group, name }, streak.value) };
  });
}

const BURST_PROBABILITY_MAX = 1e-4;

/**
 * Returns whether more of a group's failures are among its last requests than chance explains (Chernoff bound). Users
 * that leave after one failure turn an outage into such a burst, which is too short to be found otherwise.
 */
export function endsInFailureBurst({ timeline }: Pick<Aggregate, 'timeline'>, rules: RequestRules, group: string): boolean {
  const outcomes = pointOutcomesOf(timeline, rules, group);
  const lastSuccess = outcomes.findLastIndex(({ succeeded }) => succeeded > 0);
  const [all, last] = [totalOf(outcomes), totalOf(outcomes.slice(Math.max(0, lastSuccess)))];
  const expected = (last.failed + last.succeeded) / (all.failed + all.succeeded);
  const observed = last.failed / all.failed;
  if (last.failed < FAILURES_MIN || observed <= expected) return false;
  const bound = (expected / observed) ** observed * ((1 - expected) / (1 - observed)) ** (1 - observed);
  return bound ** all.failed < BURST_PROBABILITY_MAX;
}
