// Measures what each default threshold limits in the account of one group, after the author's thresholds have taken what
// they cover. docs/results/delivery.md states the same rules for users.

import { type DefaultThresholdName, LOST_SESSIONS_LIMIT } from '../../../stats/default-thresholds.ts';
import { ISOLATED_FAILURE } from '../../../stats/delivery-account.ts';
import { METRIC, UNANSWERED } from '../../../stats/metrics/builtin-metrics.ts';
import { CONVERSATION_STREAMS, SPEAKER_GROUP_TAG, SPEAKERS_STREAM } from '../../../stats/metrics/meeting-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { EVIDENCE } from '../../../stats/outage-evidence.ts';
import { matchesTags } from '../../../stats/series.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import type { GroupFacts } from '../../measure/summary-facts.ts';
import type { StreamDelivery } from '../../schemas/summary-types.ts';
import { isStreamLost, isThrottled, streamCount } from '../delivery.ts';
import type { TargetCode } from '../facts.ts';
import type { Allowances } from './allowances.ts';
import { AUDIO_STREAM, isNobodyHeard, marksOf } from './conversation.ts';
import { type FinalFailures, type GroupAccount, type Loss, SESSION_STREAMS } from './group-account.ts';
import { byRequest, type FailureMetric, fractionOf, type OutcomeSeries, RESPONSE_STREAM } from './outcomes.ts';

export interface Measure extends Loss {
  readonly name: DefaultThresholdName;
  readonly code: TargetCode;
  /** Selects what was measured. It always has the tag `group`. */
  readonly subject: Tags;
  /** The fraction that the author's thresholds allow. It raises the limit. */
  readonly allowed: number;
  /** Set if there are too few failures to judge their fraction. */
  readonly isTooFew?: boolean;
  /** Set if the account lacks the seconds that this measure needs, so that `lost` may be too low. */
  readonly isUnjudged?: boolean;
  readonly stream?: StreamDelivery;
  readonly series?: readonly OutcomeSeries[];
  readonly final?: FinalFailures;
}

export interface MeasuredGroup {
  readonly account: GroupAccount;
  readonly allowances: Allowances;
  readonly declared: Pick<GroupFacts, 'group' | 'type' | 'streams' | 'activePeakPlanned'>;
}

/** An allowed failure rate explains a series of failures that is more probable than this. */
const CHANCE_MAX = 0.001;

/** A plug-in can have only streams of its own. */
export function sessionStreamsOf(streams: readonly StreamDelivery[]): readonly StreamDelivery[] {
  const known = streams.filter(({ stream }) => SESSION_STREAMS.includes(stream));
  return known.length > 0 ? known : streams;
}

/** A strict threshold on `ep_delivered` holds for a long run whose target dies at the end, so it does not declare that as intended. */
function mayEnd({ declared, allowances }: MeasuredGroup, row: StreamDelivery): boolean {
  const isLossExpected = (allowances.undeliveredRate(row.stream) ?? 0) > LOST_SESSIONS_LIMIT;
  return declared.streams?.[row.stream] !== undefined || (isLossExpected && allowances.decidesStream(row));
}

/**
 * An allowed failure rate explains the same rate of lost sessions, and the sessions that a few failures ended while the
 * target was up. It does not explain more users who hang, because they cause very few failed requests.
 */
function unexplainedByFailures({ account, allowances }: MeasuredGroup, stream: string, { lost, total }: Loss): number {
  if (lost === 0 || !allowances.limitsFailures(stream)) return lost;
  const endedByFailure = account.series.flatMap((series) =>
    series.metric === METRIC.streams && series.kind === 'counter' && matchesTags(series.tags, { stream, ...ISOLATED_FAILURE })
      ? series.sum
      : [],
  );
  const isDownAtEnd = account.streams.some((row) => row.stream === stream && account.downtime(row).isDownAtEnd);
  const outcomes = account.outcomesOf(stream);
  const isolated = isDownAtEnd ? 0 : Math.min(lost, sum(endedByFailure), account.tally(outcomes).failed);
  // Checks say nothing about users who hang later, but they do count the failures of those who were never served.
  const neverServed = sum(account.streams.map((row) => (row.stream === stream ? row.never : 0)));
  const isChecked = lost <= Math.min(neverServed, allowances.checkedFailures(stream));
  const rate = isChecked ? allowances.overallRate(outcomes) : allowances.ownRate(outcomes);
  const explainable = fractionOf(lost, total) <= rate ? lost : isolated;
  // Each failure that no threshold allows may have caused one of these losses.
  const explained = Math.max(0, explainable - allowances.unallowedFailures(stream));
  return lost - explained;
}

/** If no stream of the group ever began, those that were still starting are lost too. */
const lostOutcomesOf = (row: StreamDelivery) =>
  row.delivered === 0 && row.deliveredMs === 0 ? (['never', 'stopped', 'waiting'] as const) : (['never', 'stopped'] as const);

export const lostStreamCount = (row: StreamDelivery): number => sum(lostOutcomesOf(row).map((outcome) => row[outcome]));

function lostStreams(group: MeasuredGroup, row: StreamDelivery): Measure {
  const { account, allowances } = group;
  const { stream } = row;
  const unallowed = lostOutcomesOf(row).map((outcome) => (row[outcome] <= allowances.streamCount(stream, outcome) ? 0 : row[outcome]));
  const withAllowedUsers = SESSION_STREAMS.includes(stream) ? allowances.allowedFailedUsers : 0;
  const remaining = allowances.decidesStream(row) ? 0 : Math.max(0, sum(unallowed) - withAllowedUsers);
  const total = streamCount(row);
  const lost = unexplainedByFailures(group, stream, { lost: remaining, total });
  return { name: 'lost_sessions', code: 'stream-lost', subject: { group: account.name, stream }, lost, total, allowed: 0, stream: row };
}

/**
 * `speakers: optional` must not pass a lecture whose audience heard nobody. It does describe a group that is meant to hear
 * nothing, which has optional audio too, and a group that waits alone.
 */
function unheardMeetings({ account, allowances, declared }: MeasuredGroup): Measure[] {
  const { aggregate, name: group, streams } = account;
  if (!isNobodyHeard(aggregate) || declared.streams?.[AUDIO_STREAM] === 'optional' || allowances.expectsNoSpeakers()) return [];
  const waitsAlone = marksOf(aggregate, { group }).total === marksOf(aggregate, { group, [SPEAKER_GROUP_TAG]: group }).total;
  const isReported = streams.some((row) => row.stream === SPEAKERS_STREAM && isStreamLost(row));
  if (waitsAlone || isReported) return [];
  return [{ name: 'lost_sessions', code: 'stream-lost', subject: { group, stream: SPEAKERS_STREAM }, lost: 1, total: 1, allowed: 0 }];
}

const allLostStreams = (group: MeasuredGroup): Measure[] => group.account.streams.map((row) => lostStreams(group, row));

/** `total` is the number of users among which the failed ones are counted. */
export function lostUsers(group: MeasuredGroup, total: number, streams = allLostStreams(group)): Measure {
  const { account, allowances } = group;
  // A user whom the generator failed is not the target's loss.
  const hasGeneratorErrors = account.errorCount(({ side }) => side === 'generator') > 0;
  const targetErrors = hasGeneratorErrors ? account.errorCount(({ side }) => side === 'target') : Number.POSITIVE_INFINITY;
  const neverServed = account.series.filter(({ metric, tags }) => metric === METRIC.streams && tags.outcome === 'never');
  const throttled = sum(
    neverServed.map((series) => (series.kind === 'counter' && isThrottled(account.aggregate, series.tags) ? series.sum : 0)),
  );
  const failed = account.users.failed <= allowances.users ? 0 : Math.min(account.users.failed - throttled, targetErrors);
  const ofSession = sessionStreamsOf(account.streams);
  const afterStreams = streams.flatMap(({ stream: row, lost }) =>
    row && ofSession.includes(row) ? failed - (lostStreamCount(row) - lost) : [],
  );
  const afterRequests = SESSION_STREAMS.map((stream) => unexplainedByFailures(group, stream, { lost: failed, total }));
  const lost = Math.max(0, Math.min(failed, ...afterStreams, ...afterRequests));
  return { name: 'lost_sessions', code: 'not-in', subject: { group: account.name }, lost, total, allowed: 0 };
}

/** Has one measure for each kind of request, so that many messages do not hide the failures of a few connections. */
export function failedRequests({ account, allowances, declared }: MeasuredGroup): Measure[] {
  const requests = account.outcomes.filter(
    (each) => each.metric.records === 'requests' && each.request !== null && !allowances.decides(each),
  );
  return [...Map.groupBy(requests, ({ metric }) => metric)].flatMap(([{ stream, exception }, ofMetric]) => {
    const series = stream === null ? ofMetric.filter(({ tags }) => exception !== undefined && matchesTags(tags, exception.tags)) : ofMetric;
    if (series.length === 0 || declared.streams?.[stream ?? ''] === 'optional') return [];
    const { total, failed, clientErrors } = account.unexcused([...series, ...allowances.checkedErrors(series[0]!.metric)]);
    // Some checks do not name their request, so their failures may be those that are already left out for another reason.
    const all = account.tally(account.outcomes.filter(({ metric }) => metric === series[0]!.metric));
    const unchecked = all.failed - allowances.checkedFailures(stream);
    const uncovered = Math.min(failed - clientErrors, unchecked);
    const counted = Math.max(0, uncovered - allowances.allowedFailedUsers);
    const withCause = stream === null ? account.errorCount(({ cause }) => cause === exception?.cause) : counted;
    const lost = Math.min(counted, withCause);
    const allowed = allowances.undeliveredRate(stream ?? '') ?? 0;
    const subject = { group: account.name };
    const isTooFew = lost < EVIDENCE.failuresMin;
    return { name: 'failed_requests', code: 'requests-failed', subject, lost, total, allowed, isTooFew, series };
  });
}

function downtime(group: MeasuredGroup, row: StreamDelivery): Measure[] {
  const { account, allowances, declared } = group;
  if (declared.streams?.[row.stream] !== undefined || allowances.decidesStream(row)) return [];
  const { lost, total, isUnjudged } = account.downtime(row);
  const code = CONVERSATION_STREAMS.includes(row.stream) ? 'stream-lost' : 'downtime';
  const subject = { group: account.name, stream: row.stream };
  return [{ name: 'downtime', code, subject, lost, total, allowed: lost === 0 ? 0 : allowances.timeRate(row), stream: row, isUnjudged }];
}

const broken = (code: TargetCode, subject: Tags, details: Pick<Measure, 'series' | 'final'>): Measure => ({
  name: 'broken_requests',
  code,
  subject,
  lost: 1,
  total: 1,
  allowed: 0,
  ...details,
});

const unjudged = (code: TargetCode, subject: Tags): Measure => ({ ...broken(code, subject, {}), lost: 0, isUnjudged: true });

interface FailingRequest {
  readonly series: readonly OutcomeSeries[];
  readonly metric: FailureMetric;
  readonly subject: Tags;
  readonly hasWorked: boolean;
}

/** Returns the requests with failures that the scenario does not allow. */
const failingRequestsOf = ({ account, allowances, declared }: MeasuredGroup): FailingRequest[] =>
  byRequest(account.outcomes).flatMap((series) => {
    const { metric, request } = series[0]!;
    const { failed, total } = account.tally(series);
    if (request === null || failed === 0 || declared.streams?.[metric.stream ?? ''] === 'optional') return [];
    return allowances.allowsRequest(series)
      ? []
      : { series, metric, subject: { group: account.name, name: request }, hasWorked: failed < total };
  });

function neverWorked({ account }: MeasuredGroup, { series, metric, subject }: FailingRequest): Measure[] {
  const isEvident = account.unexcused(series).failed >= EVIDENCE.seriesMin;
  return isEvident ? [broken(metric.records === 'attempts' ? 'transport-lost' : 'request-lost', subject, { series })] : [];
}

function stoppedWorking(group: MeasuredGroup, { series, metric, subject }: FailingRequest): Measure[] {
  const { account } = group;
  // The failures of connections and calls are those of sessions, which have their own threshold.
  if (metric.stream !== RESPONSE_STREAM || account.streams.some((row) => row.stream === RESPONSE_STREAM && mayEnd(group, row))) return [];
  const final = account.finalFailures(series, 'request');
  if (final !== null) return [broken('request-stopped', subject, { series, final })];
  return account.hasUntimedFailures(series, 'request') ? [unjudged('request-stopped', subject)] : [];
}

export const requestsThatNeverWorked = (group: MeasuredGroup): Measure[] =>
  failingRequestsOf(group).flatMap((request) => (request.hasWorked ? [] : neverWorked(group, request)));

/** No fault excuses a target that is down when the load ends. */
function finalOutage(group: MeasuredGroup): Measure[] {
  const { account, allowances, declared } = group;
  const rows = sessionStreamsOf(account.streams);
  // An optional stream that never began has no row.
  const isEndDeclared = rows.length === 0 ? declared.streams !== undefined : rows.every((row) => mayEnd(group, row));
  if (isEndDeclared) return [];
  const series = account.outcomes.filter(({ metric, request }) => metric.records === 'requests' && request !== null);
  const final = account.finalFailures(series, 'group');
  const unanswered = account.errorCount(({ cause }) => cause === UNANSWERED);
  const subject = { group: account.name };
  const open = account.hasUntimedFailures(series, 'group') ? [unjudged('stopped-answering', subject)] : [];
  if (final === null && unanswered === 0) return open;
  const rate = Math.max(allowances.overallRate(series), fractionOf(allowances.users, account.users.started));
  const isBeyondChance = final !== null && rate ** final.count <= CHANCE_MAX;
  if (isBeyondChance) return [broken('stopped-answering', subject, { series, final })];
  const waiting = fractionOf(unanswered, Math.max(declared.activePeakPlanned, account.users.started));
  return waiting > Math.max(rate, EVIDENCE.downFractionMin) ? [broken('stopped-answering', subject, {})] : open;
}

export function measuresOf(group: MeasuredGroup): Measure[] {
  const streams = allLostStreams(group);
  return [
    lostUsers(group, group.account.users.started, streams),
    ...streams,
    ...unheardMeetings(group),
    ...failedRequests(group),
    ...group.account.streams.flatMap((row) => downtime(group, row)),
    ...finalOutage(group),
    ...failingRequestsOf(group).flatMap((request) => (request.hasWorked ? stoppedWorking : neverWorked)(group, request)),
  ];
}
