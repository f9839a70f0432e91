// The totals of the delivery account by group and stream (stats/delivery-account.ts), and the sentences that describe them.

import { RATE_LIMITED, STREAM_OUTCOMES } from '../../stats/delivery-account.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { SPEAKERS_STREAM } from '../../stats/metrics/meeting-metrics.ts';
import { PARTICIPANTS_STREAM } from '../../stats/metrics/meeting-video-metrics.ts';
import { PICTURES_STREAM } from '../../stats/metrics/picture-metrics.ts';
import { EVIDENCE } from '../../stats/outage-evidence.ts';
import { matchesTags } from '../../stats/series.ts';
import type { Tags } from '../../stats/stats-types.ts';
import { formatCount, formatPercent } from '../../stats/units.ts';
import type { Aggregate } from '../measure/aggregate.ts';
import { cellAt } from '../measure/timeline.ts';
import { deliveryKey } from '../measure/traces.ts';
import type { StreamDelivery } from '../schemas/summary-types.ts';
import { VERDICT_LIMITS } from './limits.ts';

const STREAMS_NAMED = 3;

export const deliveredRatio = ({ deliveredMs, expectedMs }: StreamDelivery): number | null =>
  expectedMs === 0 ? null : deliveredMs / expectedMs;

export const streamCount = (row: StreamDelivery): number => row.delivered + row.waiting + row.stopped + row.never;

/** Returns whether the loss of this stream needs a declaration. */
export const isStreamLost = (row: StreamDelivery): boolean =>
  row.never + row.stopped > streamCount(row) * VERDICT_LIMITS.failedFractionMax ||
  (row.waiting > 0 && row.delivered === 0 && row.deliveredMs === 0);

export const isStreamDegraded = (row: StreamDelivery): boolean =>
  row.never + row.stopped > 0 || (deliveredRatio(row) ?? 1) < VERDICT_LIMITS.deliveredRatioMin;

/** Returns whether any user got the stream in the last seconds in which it was expected. */
function isDeliveredAtEnd({ timeline }: Aggregate, group: string, stream: string): boolean {
  const key = deliveryKey(stream, group);
  const expected = [...timeline.points].flatMap(([at, point]) => {
    const cell = cellAt(point, key);
    return cell?.kind === 'rate' && cell.total > 0 ? { atMs: at * timeline.stepS * 1000, isDelivered: cell.pass > 0 } : [];
  });
  const endMs = Math.max(...expected.map(({ atMs }) => atMs));
  return expected.some(({ atMs, isDelivered }) => isDelivered && endMs - atMs < EVIDENCE.stoppedMsMin);
}

/** A rate limiter that still serves some users refuses others many times in a row by chance. Such a series of streams is no loss. */
export const isThrottled = (aggregate: Aggregate, tags: Tags): boolean =>
  matchesTags(tags, RATE_LIMITED) && isDeliveredAtEnd(aggregate, tags.group ?? '', tags.stream ?? '');

/** Returns the rows in the order of the groups. */
export function deliverySummary(aggregate: Aggregate, groups: readonly { readonly group: string }[]): StreamDelivery[] {
  const rows = new Map<string, { -readonly [K in keyof StreamDelivery]: StreamDelivery[K] }>();
  for (const series of aggregate.series.values()) {
    const { group, stream, outcome } = series.tags;
    if (group === undefined || stream === undefined || (series.metric !== METRIC.delivered && series.metric !== METRIC.streams)) continue;
    const key = `${group}\u001f${stream}`;
    const row = rows.get(key) ?? { group, stream, expectedMs: 0, deliveredMs: 0, delivered: 0, waiting: 0, stopped: 0, never: 0 };
    rows.set(key, row);
    const column = isThrottled(aggregate, series.tags) ? 'delivered' : STREAM_OUTCOMES.find((each) => each === outcome);
    if (series.kind === 'counter' && column !== undefined) row[column] += series.sum;
    if (series.kind !== 'rate') continue;
    row.expectedMs += series.total;
    row.deliveredMs += series.pass;
  }
  const ranks = new Map(groups.map(({ group }, index) => [group, index]));
  const rankOf = ({ group }: StreamDelivery): number => ranks.get(group) ?? groups.length;
  return [...rows.values()].sort((left, right) => rankOf(left) - rankOf(right) || (left.stream < right.stream ? -1 : 1));
}

export function deliveredTimeText(row: StreamDelivery): string {
  const subject = row.stream === 'response' ? 'users got successful responses' : `the stream "${row.stream}" was delivered`;
  return `group ${row.group}: ${subject} for only ${formatPercent(deliveredRatio(row) ?? 0)} of the expected time`;
}

/** A fault in decoded media takes seconds to confirm, so these streams can seem to stop although they were faulty from the start. */
export const CONTENT_LOSSES: ReadonlyMap<string, string> = new Map([
  [SPEAKERS_STREAM, 'listeners did not hear their meeting correctly'],
  [PARTICIPANTS_STREAM, 'viewers did not see their meeting correctly'],
  [PICTURES_STREAM, 'sampled videos were black, frozen or undecodable'],
]);

/** By stream, what it means that one never began, and that one stopped. */
const STREAM_LOSSES = new Map(
  Object.entries({
    response: ['users never got a successful response', 'users stopped getting successful responses'],
    'audio-in': ['listeners never had usable audio', 'listeners stopped receiving audio'],
    'video-in': ['received videos never became usable', 'received videos stopped'],
    connection: ['connections were never established', 'connections were lost'],
  }),
);

export function streamText(row: StreamDelivery): string {
  const { group, stream, never, stopped, waiting } = row;
  const total = formatCount(streamCount(row));
  const contentLoss = CONTENT_LOSSES.get(stream);
  if (contentLoss !== undefined && never + stopped > 0) return `group ${group}: ${formatCount(never + stopped)} of ${total} ${contentLoss}`;
  const [neverText, stoppedText] = STREAM_LOSSES.get(stream) ?? [
    `"${stream}" streams never became usable`,
    `"${stream}" streams stopped and did not recover`,
  ];
  const losses = [
    ...(never > 0 ? [`${formatCount(never)} of ${total} ${neverText}`] : []),
    ...(stopped > 0 ? [`${formatCount(stopped)} of ${total} ${stoppedText}`] : []),
  ];
  if (losses.length > 0) return `group ${group}: ${losses.join(', and ')}`;
  if (deliveredRatio(row) === null && waiting > 0)
    return `group ${group}: the stream "${stream}" had not been delivered when its sessions ended`;
  return deliveredTimeText(row);
}

export const listed = (texts: readonly string[]): string =>
  texts.length <= STREAMS_NAMED
    ? texts.join('; ')
    : `${texts.slice(0, STREAMS_NAMED).join('; ')}; and ${texts.length - STREAMS_NAMED} more`;

/** Describes the streams that were lost, or returns an empty text. */
export const lostStreamsText = (rows: readonly StreamDelivery[]): string => listed(rows.filter(isStreamLost).map(streamText));

/** Describes the streams that were only partly delivered, or returns an empty text. */
export const degradedStreamsText = (rows: readonly StreamDelivery[]): string =>
  listed(rows.filter((row) => isStreamDegraded(row) && !isStreamLost(row)).map(streamText));
