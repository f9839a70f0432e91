// Lists the releases' changes to what a metric means, and finds the values of two runs that are therefore not comparable.
// Each change has a test for whether it touched these runs at all, so that an old baseline stays useful for the rest.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { CONTENT_FAILED, REDIRECTED } from '../../../stats/metrics/journey-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { truncatedList } from '../../../stats/units.ts';
import { REVISION, revisionOf } from '../../schemas/revision.ts';
import type { MetricValues, RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { hasTargetLatencies } from '../../schemas/target-latencies.ts';

/** What a compared value measures. */
export interface Quantity {
  readonly metric: string;
  /** Set if the value is that of one request, or of one stream. */
  readonly name?: string | undefined;
  readonly percentile?: number | undefined;
  /** Tells the extremes of a gauge, `min` and `max`, from its other values. */
  readonly statistic?: string;
}

interface MeaningChange {
  /** The first revision with the new meaning. */
  readonly revision: number;
  readonly metrics: RegExp;
  readonly reason: string;
  /** The change only makes values look better, so a regression across it is real. */
  readonly onlyImproves?: true;
  readonly affects: (quantity: Quantity, older: Summary, newer: Summary) => boolean;
}

const DELIVERY_RATIO = 'ws_delivery_ratio';
const COOKIES_IGNORED = 'http_cookies_ignored';

const valuesOf = ({ categories }: Summary, name: string): MetricValues | undefined =>
  categories.flatMap(({ metrics }) => metrics).find(({ metric, tags }) => metric === name && Object.keys(tags).length === 0)?.values;

/** Returns the sum of a counter, the samples of a trend, or the events of a rate. */
function countOf(summary: Summary, metric: string): number {
  const values = valuesOf(summary, metric);
  if (values?.kind === 'counter') return values.sum;
  if (values?.kind === 'trend') return values.count;
  return values?.kind === 'rate' ? values.pass : 0;
}

const rowsOf = ({ requests }: Summary, name?: string): RequestSummary[] =>
  requests?.rows.filter((row) => row.group === null && (name === undefined || row.name === name)) ?? [];

const totalOf = (summary: Summary, field: 'count' | 'failed' | 'redirects', name?: string): number =>
  sum(rowsOf(summary, name).map((row) => row[field] ?? 0));

function wasRedirected({ metric, name }: Quantity, older: Summary, newer: Summary): boolean {
  // A redirect that only the newer run had is a change of the target.
  if (countOf(older, REDIRECTED) === 0 || (metric === 'http_reqs' && name === undefined)) return false;
  // A rate of zero is the same by hop and by chain.
  if (metric === 'http_req_failed' && totalOf(older, 'failed', name) === 0) return false;
  // A baseline of release 0.3.0 does not record which requests were redirected.
  return totalOf(newer, 'redirects') === 0 || totalOf(newer, 'redirects', name) > 0;
}

/** Only a request that opened a connection waited for a lookup, and few of those cannot move a low percentile. */
function includedLookups({ metric, name, percentile = 99 }: Quantity, older: Summary, newer: Summary): boolean {
  if (countOf(newer, 'dns_lookup_duration') === 0) return false;
  const requestsAbove = totalOf(older, 'count', name) * (1 - percentile / 100);
  return metric !== 'http_req_duration' || countOf(older, 'http_req_connecting') >= requestsAbove / 2;
}

/** More than twice the failures that the older run can have left out are a regression under either meaning. */
function leftOutTimeouts({ metric, name }: Quantity, older: Summary, newer: Summary): boolean {
  const interrupted = countOf(older, 'http_req_interrupted');
  if (interrupted === 0 || metric === 'http_req_interrupted') return interrupted > 0;
  if (metric === METRIC.delivered && name !== undefined && name !== 'response') return false;
  const request = metric.startsWith('http_') ? name : undefined;
  const rateMax = (totalOf(older, 'failed', request) + interrupted) / totalOf(older, 'count', request);
  const rate = totalOf(newer, 'failed', request) / totalOf(newer, 'count', request);
  return rate > 0 && rate <= 2 * rateMax;
}

function hasOnlyInformationalFailures(summary: Summary): boolean {
  const checks = valuesOf(summary, METRIC.checks);
  return checks?.kind === 'rate' && checks.pass < checks.total && countOf(summary, CONTENT_FAILED) === 0;
}

/** Returns true if the older run lost some of this stream. Without a stream's name, the value covers all of them. */
const hasUndelivered = ({ delivery = [] }: Summary, stream: string, name = stream): boolean =>
  name === stream && delivery.some((row) => row.stream === stream && row.deliveredMs < row.expectedMs);

const publishedVideo = ({ load, delivery = [] }: Summary): boolean =>
  load.groups.some(({ group, type }) => type === 'webrtc' && delivery.some((row) => row.group === group && row.stream === 'video-out'));

/** Every connection has a handshake, but few of those cannot move a low percentile of the requests. */
function includedHandshakes({ metric, name, percentile = 99 }: Quantity, _older: Summary, newer: Summary): boolean {
  const handshakes = sum(newer.tls?.map(({ full, resumed }) => full + resumed) ?? []);
  if (handshakes === 0 || !/_req_(duration|blocked)$/.test(metric)) return handshakes > 0;
  return handshakes >= (totalOf(newer, 'count', name) * (1 - percentile / 100)) / 2;
}

/** Only a run that lost messages can have counted late ones as lost, and any loss may have been such a message. */
function countedLateAsLost({ metric, name }: Quantity, older: Summary): boolean {
  const ratio = valuesOf(older, DELIVERY_RATIO);
  if (ratio?.kind !== 'rate' || ratio.pass === ratio.total) return false;
  return metric !== METRIC.delivered || hasUndelivered(older, 'messages', name);
}

/** A baseline does not list its nodes, so it may have had several. */
function wasSplit({ metric, statistic }: Quantity, { nodes, load }: Summary, newer: Summary): boolean {
  const values = valuesOf(newer, metric);
  const isOwnGauge = values?.kind === 'gauge' && values.perNode === undefined;
  if (isOwnGauge || (statistic !== 'min' && statistic !== 'max')) return false;
  return nodes.filter(({ role }) => role === 'load').length !== 1 || load.groups.length > 1;
}

/** These endpoint types run programs that measure their own requests. */
const SELF_TIMED_TYPES = ['k6', 'sipp', 'exec', 'browser'];
/** The timers added about a millisecond, which is less than 5% of a longer latency. */
const SHORT_LATENCY_MS = 20;

function includedTimerDelay({ metric, name, percentile = 50 }: Quantity, older: Summary): boolean {
  const allRows = rowsOf(older);
  if (allRows.length > 0 && allRows.every(({ type }) => SELF_TIMED_TYPES.includes(type))) return false;
  const [row] = name === undefined ? [] : rowsOf(older, name);
  const values = row ?? valuesOf(older, metric);
  if (values === undefined || !('p50' in values)) return false;
  const latencyMs = percentile >= 95 ? values.p95 : values.p50;
  return latencyMs !== null && latencyMs < SHORT_LATENCY_MS;
}

/** Stands for the latency in a row of the table of requests that is not an HTTP request. */
const OTHER_LATENCY = 'request latency';

/** The latencies whose measurement can begin when a timer fires. */
const TIMED_LATENCIES = [
  '((hls_|ws_)?http|hls|webrtc)_req_duration',
  'http_(req_blocked|stream_first_event)',
  '(ep_join|iteration|operation)_duration',
  'ws_(connecting|delivery|ping|rtt|step_duration)',
  '(sip|h323)_(call_setup|ringing|early_media|request_duration|register_duration)',
  'webrtc_(join|signalling|data_delivery|data_rtt)',
  'hls_first_frame',
  OTHER_LATENCY,
];

const MEANING_CHANGES: readonly MeaningChange[] = [
  {
    revision: REVISION.deliveryAccount,
    metrics: /^(http_req_duration|http_req_failed|http_reqs)$/,
    reason: 'a chain of redirects now counts as one request',
    affects: wasRedirected,
  },
  {
    revision: REVISION.deliveryAccount,
    metrics: /^(sip|h323|webrtc|rtp|call)_mos$/,
    reason: 'the MOS now includes the end-to-end delay',
    affects: (_quantity, _older, { categories }) =>
      categories.some(({ metrics }) => metrics.some(({ metric }) => metric.endsWith('rtp_delay'))),
  },
  {
    revision: REVISION.declarations,
    metrics: /^(http_req_duration|http_req_connecting|ws_connecting|ep_join_duration)$/,
    reason: 'latency no longer includes name lookups',
    onlyImproves: true,
    affects: includedLookups,
  },
  {
    revision: REVISION.declarations,
    metrics: /^(http_req_(duration|failed|interrupted)|ep_failed|ep_delivered|errors)$/,
    reason: 'a request that times out while its user is leaving now counts as failed',
    affects: leftOutTimeouts,
  },
  {
    revision: REVISION.declarations,
    metrics: /^(http_content_failed|ep_delivered)$/,
    reason: 'a failed check of a header no longer makes a response wrong',
    onlyImproves: true,
    affects: ({ metric, name = 'response' }, older, newer) =>
      (metric === CONTENT_FAILED || name === 'response') && countOf(older, CONTENT_FAILED) > 0 && hasOnlyInformationalFailures(newer),
  },
  {
    revision: REVISION.declarations,
    metrics: /^(http_reqs|data_sent|data_received)$/,
    reason: "the totals now include the requests of k6's setup and teardown",
    affects: ({ name }, _older, newer) => name === undefined && countOf(newer, 'k6_hook_duration') > 0,
  },
  {
    revision: REVISION.declarations,
    metrics: /^ep_delivered$/,
    reason: 'published WebRTC audio no longer counts as undelivered while the server reports only on the video',
    onlyImproves: true,
    affects: ({ name }, older) => hasUndelivered(older, 'audio-out', name) && publishedVideo(older),
  },
  {
    revision: REVISION.declarations,
    metrics: /^((http_req|ws|hls)_connecting|((hls_|ws_)?http|hls|webrtc)_req_duration|http_req_blocked|ep_join_duration)$/,
    reason: 'TLS handshakes now offer what a browser does, and resume only the sessions of their own user',
    affects: includedHandshakes,
  },
  {
    revision: REVISION.declarations,
    metrics: /^http_cookies_ignored$/,
    reason: 'ignored cookies now include those of later responses, and exclude those that a browser would not send',
    affects: (_quantity, older, newer) => countOf(older, COOKIES_IGNORED) + countOf(newer, COOKIES_IGNORED) > 0,
  },
  {
    revision: REVISION.timerGranularity,
    metrics: new RegExp(`^(${TIMED_LATENCIES.join('|')})$`),
    reason: "latency no longer includes about 1 ms by which the generator's timers fire late",
    onlyImproves: true,
    affects: includedTimerDelay,
  },
  {
    revision: REVISION.generatorIndependence,
    metrics: /^(ws_delivery_ratio|ep_delivered)$/,
    reason: 'a message that arrives out of order no longer counts as lost',
    onlyImproves: true,
    affects: countedLateAsLost,
  },
  {
    revision: REVISION.generatorIndependence,
    metrics: /^(((sip|h323|sipp)_)?calls_active|http_reqs_overdue|iterations_left)$/,
    reason: 'the minimum and maximum are now those of the whole swarm instead of one group on one node',
    affects: wasSplit,
  },
];

const HTTP_METRICS = { latency: 'http_req_duration', failed: 'http_req_failed', count: 'http_reqs' } as const;

/** Returns what a column of the table of requests measures. The metric is empty for rows whose meaning has never changed. */
export function requestQuantity({ type, name }: RequestSummary, part: keyof typeof HTTP_METRICS, percentile?: number): Quantity {
  if (type !== 'http' && name === 'connect' && part === 'latency') return { metric: 'ws_connecting', percentile };
  if (type === 'http' || type === 'script') return { metric: HTTP_METRICS[part], name, percentile };
  if (/^delivery\b/.test(name) && part !== 'latency') return { metric: DELIVERY_RATIO };
  return { metric: part === 'latency' && !SELF_TIMED_TYPES.includes(type) ? OTHER_LATENCY : '', name, percentile };
}

/** Whether the first run's metrics have the same meaning as the second's, or an older one. */
export const isMeaningNoNewer = (first: Summary, second: Summary): boolean => revisionOf(first.run) <= revisionOf(second.run);

export const excludesGeneratorDelay = (run: Summary['run'], type: string): boolean =>
  revisionOf(run) >= REVISION.targetLatency && hasTargetLatencies(type);

/** Before this revision, a run's latencies stood for all its seconds, and its baseline holds no others. */
export const hasOnTimeLatencies = ({ run }: Summary): boolean => revisionOf(run) >= REVISION.generatorIndependence;

/** Returns why a value of these runs is not comparable, or null if it is. `isWorse` says that it regressed in the second. */
export function changedMeaningOf(quantity: Quantity, first: Summary, second: Summary, isWorse = false): string | null {
  const [older, newer] = isMeaningNoNewer(first, second) ? [first, second] : [second, first];
  const between = MEANING_CHANGES.filter(({ revision }) => revisionOf(older.run) < revision && revision <= revisionOf(newer.run));
  const relevant = between.filter(({ onlyImproves }) => !(onlyImproves && isWorse && second === newer));
  return relevant.find(({ metrics, affects }) => metrics.test(quantity.metric) && affects(quantity, older, newer))?.reason ?? null;
}

/**
 * Returns a note if only some of the runs exclude the generator's delay. Their latencies are still compared, because a
 * generator that kept up added little.
 */
export function generatorDelayNotes(summaries: readonly Summary[], olderLabel: string): string[] {
  const hasOlder = summaries.some(({ run }) => revisionOf(run) < REVISION.targetLatency);
  const hasNewer = summaries.some(({ run, load }) => load.groups.some(({ type }) => excludesGeneratorDelay(run, type)));
  const note = `the latencies of ${olderLabel} include the generator's own delay, which this release leaves out, so newer runs can look faster`;
  return hasOlder && hasNewer ? [note] : [];
}

export interface IncomparableValue {
  readonly name: string;
  readonly reason: string;
}

/** Returns one note for each change. */
export const incomparableNotes = (values: readonly IncomparableValue[], advice = 'save a new baseline with this release'): string[] =>
  [...Map.groupBy(values, ({ reason }) => reason)].map(([reason, affected]) => {
    const names = truncatedList([...new Set(affected.map(({ name }) => name))], 3);
    return `the values of ${names} are not comparable across these releases, because ${reason}; ${advice}`;
  });
