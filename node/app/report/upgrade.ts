// Upgrades what earlier releases stored of a run to today's shape, as it is read. No other code that opens, judges or shows a
// run knows of releases, except that comparisons know when a metric changed its meaning (results/judge/compare/meaning.ts).
// The files themselves are never rewritten.

import type { ErrorFields, ErrorStage } from '../../base/error-fields.ts';
import { tlsFields } from '../../base/network-cause.ts';
import { RECOVER_MS_DEFAULT } from '../../plan/fault-types.ts';
import type { RequestSeries } from '../../results/measure/request-series.ts';
import { type FaultReach, NOT_EVALUATED_MESSAGE, type SummaryFacts, type UnrecordedEvidence } from '../../results/measure/summary-facts.ts';
import { CURRENT_REVISION, REVISION, revisionOf } from '../../results/schemas/revision.ts';
import type { ErrorsSummary, Summary, TimelineReport, VerdictReason } from '../../results/schemas/summary-types.ts';
import { CLIENT_ERRORS, INACCESSIBLE, isInaccessible } from '../../stats/metrics/excused-requests.ts';
import { isClientError } from '../../stats/metrics/journey-metrics.ts';
import { withRolesByName } from '../../stats/metrics/roles-by-name.ts';
import { sum } from '../../stats/numbers.ts';
import type { MetricDeclaration, Series, TypeMetrics, Window } from '../../stats/stats-types.ts';

// started.json

const RENAMED_FLAGS: ReadonlyMap<string, string> = new Map([
  ['--forget', '--revoke-all'],
  ['--mark', '--annotate'],
  ['--max-wall', '--max-run-time'],
  ['--of', '--run'],
  ['--rights', '--permissions'],
  ['--spare', '--non-voter'],
  ['--spot-share', '--spot-percent'],
  ['--valid', '--ticket-ttl'],
  ['--watch-notice', '--watch-interruption'],
  ['--webcast-news-ms', '--webcast-update-ms'],
]);

/** Gives the flags of a recorded command today's names, so that the console can repeat it. */
export const upgradeWords = (words: readonly string[]): string[] =>
  words.map((word) => word.replace(/^--[a-z-]+(?==|$)/, (flag) => RENAMED_FLAGS.get(flag) ?? flag));

// entries.jsonl, which has to name the release if the run has no facts.json

/** Both releases numbered 0.3.0 count as the first one. */
const REVISION_BY_RELEASE: ReadonlyMap<string, number> = new Map([
  ['0.1.0', REVISION.first],
  ['0.3.0', REVISION.deliveryAccount],
  ['0.4.0', REVISION.defaultThresholds],
  ['0.5.0', REVISION.correctedVerdicts],
]);

/** Returns the program that wrote these lines of the swarm's log. The version is empty if none of them names it. */
export function loggedProgramOf(lines: readonly string[]): Pick<SummaryFacts, 'version' | 'revision'> {
  const pattern = /"version":"((\d+\.\d+\.\d+)[^"]*)"/;
  const [, version, release = ''] = pattern.exec(lines.find((line) => pattern.test(line)) ?? '') ?? [];
  return version === undefined ? { version: '' } : { version, revision: REVISION_BY_RELEASE.get(release) ?? CURRENT_REVISION };
}

// summary.json

const STAGES: readonly (readonly [RegExp, ErrorStage])[] = [
  [/: no connection (within|for) /, 'connect'],
  [/: no answer of the gatekeeper/, 'ras'],
  [/: no answer to the upgrade |^the upgrade was answered with /, 'upgrade'],
  [/^offer answered /, 'signaling'],
];

/** `NAME at HOST:PORT: ...` of most clients, Node's own message, and `HOST:PORT: CODE` of H.323. */
const ADDRESSES = [/(?:^| )at (\S+): /, /ECONNREFUSED (\S+:\d+)/, /^(\S+:\d+): E[A-Z]+/];
const REQUEST = /^(offer) answered |^(.+?) at \S+: /;

/** The patterns match the sentences of the releases that recorded no fields, and must not follow today's messages. */
export function errorFieldsOf(cause: string, example: string): ErrorFields {
  const stage = STAGES.find(([pattern]) => pattern.test(example))?.[1];
  const address = ADDRESSES.map((pattern) => pattern.exec(example)?.[1]).find((found) => found !== undefined);
  const [, offer, request = offer] = REQUEST.exec(example) ?? [];
  const message = example.replace(/^(?:.*? )?at \S+: /, '');
  return {
    ...(stage && { stage }),
    ...(address && { address }),
    ...(request && { request }),
    ...(/^(register-)?tls$/.test(cause) && tlsFields({ message })),
  };
}

function withErrorFields(error: ErrorsSummary['causes'][number]): ErrorsSummary['causes'][number] {
  if (error.fields !== undefined) return error;
  const fields = errorFieldsOf(error.cause, error.example);
  return Object.keys(fields).length === 0 ? error : { ...error, fields };
}

const withCause = (reason: VerdictReason): VerdictReason =>
  reason.code === 'unplaceable' && reason.message.includes('millicores') ? { cause: 'capacity', ...reason } : reason;

/** The first release had no table of requests. Its HTTP metrics have the total, but only its windows have the rows. */
function httpTotalOf({ categories }: Summary): Pick<Summary, 'requests'> {
  const metrics = categories.flatMap((category) => category.metrics);
  const [sent, duration, failed] = ['http_reqs', 'http_req_duration', 'http_req_failed'].map(
    (name) => metrics.find(({ metric }) => metric === name)?.values,
  );
  if (sent?.kind !== 'counter' || failed?.kind !== 'rate') return {};
  const { p50 = null, p95 = null, p99 = null, max = null } = duration?.kind === 'trend' ? duration : {};
  const counts = { count: sent.sum, ratePerS: sent.ratePerS, failed: failed.pass, judged: failed.total };
  return { requests: { rows: [], leftOut: 1, total: { name: 'HTTP requests', type: '', group: null, ...counts, p50, p95, p99, max } } };
}

const FIRST_NOT_EVALUATED_MESSAGE = 'nobody judged this run: thresholds and planned load are unknown here';

/** Adds the fields that the summary's release had only in its sentences or metrics. No verdict or figure changes. */
export function upgradeSummary(summary: Summary): Summary {
  const { run, verdict, errors } = summary;
  if (revisionOf(run) >= REVISION.defaultThresholds) return summary;
  return {
    ...summary,
    run: run.endMessage === FIRST_NOT_EVALUATED_MESSAGE ? { ...run, endMessage: NOT_EVALUATED_MESSAGE } : run,
    verdict: { ...verdict, reasons: verdict.reasons.map(withCause) },
    errors: { ...errors, causes: errors.causes.map(withErrorFields) },
    ...(summary.requests === undefined && revisionOf(run) === REVISION.first && httpTotalOf(summary)),
  };
}

// timeline.json

/** One sample of the rate for each request, whether it failed or not. */
const withFailureRate = (latency: string, failed: string): RequestSeries => ({ latency, attempts: failed, failed });

/** The requests that the endpoint types had before a timeline listed them. */
const UNLISTED_REQUEST_SERIES: readonly RequestSeries[] = [
  withFailureRate('http_req_duration', 'http_req_failed'),
  withFailureRate('hls_req_duration', 'hls_req_failed'),
  { latency: 'hls_http_req_duration' },
  withFailureRate('ws_connecting', 'ws_connect_failed'),
  { latency: 'ws_rtt', attempts: 'ws_msgs_sent', passed: 'ws_rtt_answered', sharedWith: 'ws_step_failed' },
  withFailureRate('ws_step_duration', 'ws_step_failed'),
  { latency: 'ws_delivery', attempts: 'ws_delivery_ratio', passed: 'ws_delivery_ratio', isReceived: true },
  { latency: 'ws_http_req_duration' },
  withFailureRate('webrtc_req_duration', 'webrtc_req_failed'),
  withFailureRate('browser_step_duration', 'browser_step_failed'),
  withFailureRate('operation_duration', 'operation_failed'),
  ...['sip', 'h323'].flatMap((prefix) => [
    { latency: `${prefix}_call_setup`, failed: `${prefix}_call_failed` },
    withFailureRate(`${prefix}_register_duration`, `${prefix}_register_failed`),
    withFailureRate(`${prefix}_request_duration`, `${prefix}_request_failed`),
  ]),
  { latency: 'sip_reinvite_duration' },
  { latency: 'sipp_response_time' },
  { latency: 'sipp_call_length', attempts: 'sipp_calls', failed: 'sipp_calls_failed' },
];

export const upgradeTimeline = (timeline: TimelineReport): TimelineReport => ({ requests: [...UNLISTED_REQUEST_SERIES], ...timeline });

// facts.json and windows.bin, which today's rules judge if the run has no summary

/** Without a record of what a fault hit, it may have hit anything, as a scout's fault may today. */
const UNKNOWN_REACH: FaultReach = { effect: 'any', share: 1, recoverMsMax: RECOVER_MS_DEFAULT };

const RECORDED_SINCE: Readonly<Record<UnrecordedEvidence, number>> = {
  'delivery-account': REVISION.deliveryAccount,
  'generator-delay': REVISION.targetLatency,
};

/** The rules find failures by the roles that metrics declare, so a metric without its role would hide them. */
function withInstalledRoles(types: readonly TypeMetrics[], installed: readonly TypeMetrics[]): TypeMetrics[] {
  const hasRequests = types.some(({ metrics }) => metrics.some(({ requests }) => requests !== undefined));
  return types.map((stored) => {
    const today = installed.find(({ type }) => type === stored.type)?.metrics;
    const withRole = (metric: MetricDeclaration): MetricDeclaration => {
      const { role, requests } = today?.find(({ name }) => name === metric.name) ?? {};
      return { ...(role && { role }), ...(requests && !hasRequests && { requests }), ...metric };
    };
    return { ...stored, metrics: stored.metrics.map(withRole) };
  });
}

/** `loadInstalledTypes` is called only for a run that needs them. */
export async function upgradeFacts(facts: SummaryFacts, loadInstalledTypes: () => Promise<readonly TypeMetrics[]>): Promise<SummaryFacts> {
  const revision = revisionOf(facts);
  const types = facts.types.map((type) => ({ ...type, metrics: type.metrics.map(withRolesByName) }));
  const unrecorded = (Object.keys(RECORDED_SINCE) as UnrecordedEvidence[]).filter((evidence) => revision < RECORDED_SINCE[evidence]);
  return {
    ...facts,
    types: revision < REVISION.defaultThresholds ? withInstalledRoles(types, await loadInstalledTypes()) : types,
    ...(facts.injections && { injections: facts.injections.map((injection) => ({ reach: UNKNOWN_REACH, ...injection })) }),
    ...(unrecorded.length > 0 && { unrecorded }),
  };
}

/** Counts the failures that had a 4xx status, which the rules excuse, from the statuses of the same request. */
function withClientErrors(window: Window): Window {
  const byRequest = Map.groupBy(window.series, ({ tags }) => JSON.stringify([tags.group, tags.name]));
  const added = byRequest.values().flatMap((series): Series[] => {
    const { group, name } = series[0]!.tags;
    if (group === undefined || name === undefined) return [];
    const countOf = (metric: string, isCounted: (status: number) => boolean): number =>
      sum(
        series
          .filter((each) => each.metric === metric && isCounted(Number(each.tags.status)))
          .map(({ data }) => (data.kind === 'counter' ? data.sum : data.kind === 'rate' ? data.pass : 0)),
      );
    // A status that the scenario expected is no failure.
    const clientErrors = Math.min(
      countOf('http_reqs', isClientError),
      countOf('http_req_failed', () => true),
    );
    const inaccessible = Math.min(countOf('http_reqs', isInaccessible), clientErrors);
    const counter = (count: number, tags = {}): Series[] =>
      count === 0 ? [] : [{ metric: CLIENT_ERRORS.name, tags: { group, name, ...tags }, data: { kind: 'counter', sum: count } }];
    return [...counter(clientErrors - inaccessible), ...counter(inaccessible, INACCESSIBLE)];
  });
  return { ...window, series: [...window.series, ...added] };
}

/** Returns what upgrades the windows of this run, or undefined if they need nothing. */
export const windowUpgradeOf = (facts: SummaryFacts): ((window: Window) => Window) | undefined =>
  revisionOf(facts) < REVISION.defaultThresholds ? withClientErrors : undefined;
