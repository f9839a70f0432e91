// The key metrics with which the HTML report and the console begin: request rate, p95 latency and failure rate, followed
// by media and streaming quality. A metric that was not measured is left out or explained, never shown as zero.

import { formatCount, formatMs, formatPercent, formatRate, formatValue, plural } from '../../../stats/units.ts';
import {
  type CategorySummary,
  type DashboardView,
  RECENT_S,
  type RequestSummary,
  type Summary,
  type TypeQuality,
} from '../../schemas/summary-types.ts';
import { sentPartOf } from '../request-tally.ts';
import { CONVERSATION_CATEGORY, qualityValues } from './quality-metrics.ts';

export interface KeyMetric {
  readonly label: string;
  readonly value: string;
  readonly detail: string;
  readonly isBad?: boolean;
}

const QUALITY_PER_TYPE_MAX = 2;
const QUALITY_MAX = 3;
/** One row of tiles on a desktop. */
const METRICS_MAX = 6;

const latencyMetric = (p95Ms: number | null, detail: string): KeyMetric =>
  p95Ms === null
    ? { label: 'p95 latency', value: 'none', detail: 'no request succeeded', isBad: true }
    : { label: 'p95 latency', value: formatMs(p95Ms), detail };

/** The first statistic of each metric, so that two tiles show MOS and packet loss instead of MOS twice. */
const qualityMetrics = (types: readonly TypeQuality[]): KeyMetric[] =>
  types
    .flatMap(({ type, values }) =>
      values
        .filter(({ metric }, index) => values.findIndex((other) => other.metric === metric) === index)
        .slice(0, QUALITY_PER_TYPE_MAX)
        .map(({ label, unit, value }) => ({
          label: label.replace(/^./, (first) => first.toUpperCase()),
          value: formatValue(value, unit),
          detail: type,
        })),
    )
    .slice(0, QUALITY_MAX);

type RequestCounts = Pick<RequestSummary, 'name' | 'count' | 'ratePerS' | 'failed' | 'judged' | 'p95'>;

/**
 * Returns the row that leads a run of only WebSocket groups: its round trips, or else its deliveries. The p95 of all its
 * requests would be that of the connections, which are slower.
 */
export function messageRow({ requests }: Summary): { readonly name: string; readonly p95: number } | null {
  const rows = requests?.rows.filter(({ group }) => group === null) ?? [];
  if (rows.some(({ type }) => type !== 'websocket')) return null;
  for (const name of ['message', 'delivery']) {
    const p95 = rows.find((row) => row.name === name)?.p95 ?? null;
    if (p95 !== null) return { name, p95 };
  }
  return null;
}

function leadingRows(summary: Summary): readonly RequestCounts[] {
  const { requests } = summary;
  const sent = requests && sentPartOf(requests);
  if (sent === undefined && requests?.received !== undefined) return [];
  return sent ? [sent] : (requests?.rows.filter(({ group }) => group === null) ?? []);
}

/** Returns the p95 latency of the key metrics as a number. Null if it was not measured. */
export function leadingP95Ms(summary: Summary): number | null {
  const rows = leadingRows(summary);
  if (rows.length === 0) return endpointLatencies(summary)[0]?.p95 ?? null;
  // Without a total, percentiles cannot be merged from the rows.
  const p95s = rows.flatMap(({ p95 }) => p95 ?? []);
  return messageRow(summary)?.p95 ?? (p95s.length === 0 ? null : Math.max(...p95s));
}

function requestMetrics(summary: Summary): KeyMetric[] {
  const rows = leadingRows(summary);
  if (rows.length === 0) return [];
  const sum = (read: (row: RequestCounts) => number): number => rows.reduce((total, row) => total + read(row), 0);
  const failed = sum((row) => row.failed);
  const evaluated = sum((row) => row.judged ?? row.count);
  // A total without rows says by its name which requests it covers.
  const scope = summary.requests?.rows.length === 0 ? rows[0]!.name : rows.length > 1 ? 'slowest request' : 'all requests';
  const messages = messageRow(summary);
  const failureRate = {
    label: 'Failure rate',
    value: formatPercent(failed / evaluated),
    detail: `${formatCount(failed)} failed`,
    isBad: failed > 0,
  };
  return [
    {
      label: 'Requests per second',
      value: formatRate(sum((row) => row.ratePerS)),
      detail: `${formatCount(sum((row) => row.count))} in total`,
    },
    latencyMetric(leadingP95Ms(summary), messages === null ? scope : `per ${messages.name}`),
    ...(evaluated === 0 ? [] : [failureRate]),
  ];
}

/** `expectedPerS` includes the messages that did not arrive. */
const receivedMetric = (expectedPerS: number, missingFraction: number, detail: string): KeyMetric => ({
  label: 'Received per second',
  value: formatRate(expectedPerS * (1 - missingFraction)),
  detail: missingFraction > 0 ? `${formatPercent(missingFraction)} of messages missing` : detail,
  isBad: missingFraction > 0,
});

function receivedMetrics({ requests }: Summary): KeyMetric[] {
  if (requests?.received === undefined) return [];
  const { count, ratePerS, failed } = requests.received;
  return [receivedMetric(ratePerS, failed / count, plural(count, 'message'))];
}

const endpointLatencies = ({ categories, load: { groups } }: Summary): { metric: string; p95: number | null }[] =>
  categories
    .filter(({ category }) => groups.some(({ type }) => type === category))
    .flatMap(({ metrics }) => metrics)
    .flatMap(({ metric, unit, values }) => (unit === 'ms' && values.kind === 'trend' ? [{ metric, p95: values.p95 }] : []));

/** For endpoint types without requests, such as `rtp` and `exec`: their first latency, and how many endpoints failed. */
function endpointMetrics(summary: Summary): KeyMetric[] {
  const { total } = summary.load;
  if (total.started === 0) return [];
  const latencies = endpointLatencies(summary).map(({ metric, p95 }) => latencyMetric(p95, metric));
  const detail = `${formatCount(total.failed)} of ${formatCount(total.started)}`;
  return [
    ...latencies.slice(0, 1),
    { label: 'Failed virtual users', value: formatPercent(total.failed / total.started), detail, isBad: total.failed > 0 },
  ];
}

export function keyMetrics(summary: Summary): KeyMetric[] {
  const requests = requestMetrics(summary);
  // Whether people heard each other says more than any packet statistic.
  const rank = ({ category }: CategorySummary): number => (category === CONVERSATION_CATEGORY ? 0 : 1);
  const quality = summary.categories
    .toSorted((left, right) => rank(left) - rank(right))
    .map(({ category, metrics }) => ({
      type: category,
      values: qualityValues(metrics.filter(({ tags }) => Object.keys(tags).length === 0)),
    }));
  return [...(requests.length > 0 ? requests : endpointMetrics(summary)), ...receivedMetrics(summary), ...qualityMetrics(quality)].slice(
    0,
    METRICS_MAX,
  );
}

/** The same metrics during a run, over its last seconds. */
export function liveKeyMetrics(view: DashboardView): KeyMetric[] {
  const { received, quality = [], groups } = view;
  const recentLabel = `last ${RECENT_S} s`;
  const messages =
    received === undefined ? [] : [receivedMetric(received.ratePerS, received.failedPerS / received.ratePerS, `messages, ${recentLabel}`)];
  const others = [...messages, ...qualityMetrics(quality)];
  const sent = sentPartOf(view);
  if (sent === undefined && received !== undefined) return [latencyMetric(received.p95Ms, `per delivery, ${recentLabel}`), ...others];
  if (sent === undefined) {
    const p95s = groups.flatMap(({ p95Ms }) => p95Ms ?? []);
    return [...(p95s.length === 0 ? [] : [latencyMetric(Math.max(...p95s), `slowest group, ${recentLabel}`)]), ...others];
  }
  const { ratePerS, failedPerS, p95Ms } = sent;
  return [
    { label: 'Requests per second', value: formatRate(ratePerS), detail: recentLabel },
    latencyMetric(p95Ms, recentLabel),
    { label: 'Failure rate', value: formatPercent(failedPerS / ratePerS), detail: recentLabel, isBad: failedPerS > 0 },
    ...others,
  ].slice(0, METRICS_MAX);
}
