// Finds and describes the failures of the target in a run that an earlier release stored.

import { CONTENT_FAILED } from '../../../stats/metrics/journey-metrics.ts';
import { SPEAKERS_STREAM } from '../../../stats/metrics/meeting-metrics.ts';
import { ICE_TRANSPORT_TAG } from '../../../stats/series.ts';
import { formatCount } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { mergeSeriesTotals } from '../../measure/aggregate-query.ts';
import type { RequestSummary, RequestsSummary, StreamDelivery } from '../../schemas/summary-types.ts';
import { failureRateText } from '../account/breach-texts.ts';
import {
  degradedStreamsText,
  deliveredRatio,
  deliveredTimeText,
  isAnsweredCallRow,
  isStreamLost,
  listed,
  lostStreamsText,
  streamText,
} from '../delivery.ts';
import type { TargetFindings } from '../facts.ts';
import { VERDICT_LIMITS } from '../limits.ts';
import { describeGroups } from '../rule.ts';
import { rejectedText, stalledText } from '../target-reasons.ts';
import type { LostSeries, ReleasedFacts, ReleasedGroupFacts } from './facts.ts';
import { FAILURES_MIN, type FailureSeries, lossOf } from './failures.ts';

/** Fraction of a group's endpoints that may leave while still waiting for a response. */
const UNANSWERED_FRACTION_MAX = 0.5;

/** Returns whether the target rejected too many of a group's endpoints. */
export const isRejected = ({ sessionsStarted, sessionsFailed, targetErrors = sessionsFailed }: ReleasedGroupFacts): boolean =>
  Math.min(sessionsFailed, targetErrors) > sessionsStarted * VERDICT_LIMITS.failedFractionMax;

const rejectedGroups = ({ groups }: ReleasedFacts): readonly ReleasedGroupFacts[] => groups.filter(isRejected);

export const lastOutage = ({ outages }: ReleasedGroupFacts) => outages.find(({ toMs }) => toMs === null);

/** Returns whether the target was no longer responding to a group when the load ended. */
export const isStalled = (group: ReleasedGroupFacts): boolean =>
  lastOutage(group) !== undefined || group.unanswered > Math.max(group.activePeakPlanned, group.sessionsStarted) * UNANSWERED_FRACTION_MAX;

const stalledGroups = ({ groups }: ReleasedFacts): readonly ReleasedGroupFacts[] => groups.filter(isStalled);

/** The faults of a mixer come and go with its load and its speakers, so the end of a call does not show them. */
export const isConversationInterrupted = (row: StreamDelivery): boolean =>
  row.stream === SPEAKERS_STREAM && (deliveredRatio(row) ?? 1) < 1 - VERDICT_LIMITS.failedFractionMax;

/** Describes each request whose responses had an expected status, but never the expected content. */
export function wrongResponseTexts(aggregate: Aggregate): LostSeries[] {
  const rows = new Map<string, { group: string; name: string; failed: number; total: number }>();
  for (const series of aggregate.series.values()) {
    const { group, name } = series.tags;
    if (series.metric !== CONTENT_FAILED || series.kind !== 'rate' || group === undefined || name === undefined) continue;
    const key = `${group}\u001f${name}`;
    const { failed = 0, total = 0 } = rows.get(key) ?? {};
    rows.set(key, { group, name, failed: failed + series.pass, total: total + series.total });
  }
  return [...rows.values()]
    .filter(({ failed, total }) => total >= FAILURES_MIN && failed === total)
    .map(({ group, name, total }) => ({
      group,
      tags: { name },
      text: `group ${group}: all ${formatCount(total)} responses to "${name}" failed a check or a capture`,
    }))
    .sort((left, right) => (left.text < right.text ? -1 : 1));
}

export const isRequestLost = ({ type, failed, count, judged = count }: RequestSummary): boolean =>
  type !== '' && judged >= FAILURES_MIN && failed >= judged;

function lostRequestText(row: RequestSummary): string {
  const subject = isAnsweredCallRow(row) ? 'calls' : `requests of "${row.name}"`;
  return `${row.group === null ? '' : `group ${row.group}: `}all ${formatCount(row.failed)} ${subject} failed`;
}

/** Describes the requests that never succeeded although others did, or returns an empty text. */
export function lostRequestsText(requests: RequestsSummary | null, wrongResponses: readonly LostSeries[] = []): string {
  const lost = (requests?.rows ?? []).filter(isRequestLost);
  // A request that failed in every group is named once.
  const named = lost.filter(({ name, group }) => group === null || !lost.some((row) => row.name === name && row.group === null));
  return listed([...named.map(lostRequestText), ...wrongResponses.map(({ text }) => text)]);
}

/** Describes the transports on which a group never joined. Their share of the group may be too small to fail it otherwise. */
export function lostTransportTexts(aggregate: Aggregate): LostSeries[] {
  const joins = [...aggregate.series.values()].filter(({ metric, tags }) => metric === 'webrtc_join_failed' && ICE_TRANSPORT_TAG in tags);
  return [...Map.groupBy(joins, ({ tags }) => `over ${tags[ICE_TRANSPORT_TAG]} in group ${tags.group}`)].flatMap(([where, series]) => {
    const merged = mergeSeriesTotals(aggregate, series);
    const isLost = merged?.kind === 'rate' && merged.total >= FAILURES_MIN && merged.pass === merged.total;
    const { group = '', [ICE_TRANSPORT_TAG]: transport = '' } = series[0]!.tags;
    return isLost
      ? [{ group, tags: { [ICE_TRANSPORT_TAG]: transport }, text: `all ${formatCount(merged.total)} attempts to join ${where} failed` }]
      : [];
  });
}

/** Returns the streams of the groups that no other reason already describes as down. */
function streamsToExplain(facts: ReleasedFacts): readonly StreamDelivery[] {
  const explained = new Set([...rejectedGroups(facts), ...stalledGroups(facts)].map(({ group }) => group));
  return facts.end === 'completed' ? (facts.delivery ?? []).filter(({ group }) => !explained.has(group)) : [];
}

const unexplainedRequestsText = (facts: ReleasedFacts): string =>
  streamsToExplain(facts).length > 0 ? lostRequestsText(facts.requests ?? null, facts.wrongResponses) : '';

const brokenRequestsText = ({ end, brokenRequests = [] }: ReleasedFacts): string =>
  end === 'completed' ? lostRequestsText(null, brokenRequests) : '';

/** `series` are of one group and metric. */
export function failingRequestsText(series: readonly FailureSeries[]): string {
  const { failed, total } = lossOf(series);
  return failureRateText(series[0]!.tags.group, series[0]!.metric, { lost: failed, total });
}

function unallowedStreamsText(facts: ReleasedFacts): string {
  const rows = streamsToExplain(facts).filter((row) => !facts.allowedStreams?.includes(row));
  const interrupted = rows.filter((row) => facts.interruptedStreams?.includes(row));
  return listed([...rows.filter(isStreamLost).map(streamText), ...interrupted.map(deliveredTimeText)]);
}

/** Leaves out what a more specific reason already describes. */
function failingGroupsText(facts: ReleasedFacts): string {
  if (facts.end !== 'completed' || unexplainedRequestsText(facts) !== '') return '';
  const failing = facts.groups.filter((group) => group.failingRequests?.length && !isRejected(group) && !isStalled(group));
  return describeGroups(failing, ({ failingRequests = [] }) => failingRequests.join('; '), '; ');
}

export function releasedFindings(facts: ReleasedFacts, remarks: readonly string[] = []): TargetFindings {
  const isCompleted = facts.end === 'completed';
  const [rejected, stalled] = [rejectedGroups(facts), stalledGroups(facts)];
  const lostTransports = (facts.lostTransports ?? []).filter(({ group }) => isCompleted && !rejected.some((each) => each.group === group));
  return {
    failures: {
      'not-in': isCompleted ? describeGroups(rejected, rejectedText, '; ') : '',
      'stopped-answering':
        stalled.length === 0
          ? ''
          : `the target stopped serving ${describeGroups(stalled, (group) => stalledText(group, lastOutage(group)))}`,
      'request-lost': unexplainedRequestsText(facts),
      'transport-lost': lostTransports.map(({ text }) => text).join('; '),
      'stream-lost': unallowedStreamsText(facts),
      'request-stopped': brokenRequestsText(facts),
      'requests-failed': failingGroupsText(facts),
    },
    allowedLosses: lostStreamsText(facts.allowedStreams ?? []),
    degradedStreams: degradedStreamsText(streamsToExplain(facts).filter((row) => !facts.interruptedStreams?.includes(row))),
    remarks,
    declarations: facts.declarations ?? [],
  };
}
