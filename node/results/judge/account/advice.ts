// Finds the narrowest declarations that would let a run pass, in case its losses are intended. The steps go from the most
// specific line to the widest, so that a target that breaks in another way still fails.

import { LOST_SESSIONS_LIMIT } from '../../../stats/default-thresholds.ts';
import type { StreamPolicy } from '../../../stats/delivery-account.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { MEETING_CAUSES, SPEAKERS_STREAM } from '../../../stats/metrics/meeting-metrics.ts';
import { PARTICIPANTS_STREAM, VIDEO_CAUSES } from '../../../stats/metrics/meeting-video-metrics.ts';
import type { StreamDelivery } from '../../schemas/summary-types.ts';
import { CONTENT_LOSSES, streamCount } from '../delivery.ts';
import type { Declaration } from '../facts.ts';
import { AdviceDraft, allowedPercent, allowedTimePercent, limitFor } from './advice-draft.ts';
import { adviseOnMeetings } from './advice-meetings.ts';
import { RequestAdvice } from './advice-requests.ts';
import { marksOf } from './conversation.ts';
import type { Judge } from './judge.ts';
import { lostStreamCount, type MeasuredGroup, sessionStreamsOf } from './measures.ts';
import { RESPONSE_STREAM } from './outcomes.ts';

/** Errors after which a call ends, and the streams whose declaration prevents them. All other losses only follow from them. */
const SILENCE_CAUSES: ReadonlyMap<string, RegExp> = new Map([
  ['media-silent', /-in$/],
  ['media-lost', /-in$/],
  ['media-declined', /-in$/],
  ['dropped', /^connection$/],
  ['transfer-unconfirmed', /^transfer$/],
]);
export const CALL_TYPES: readonly string[] = ['sip', 'h323', 'rtp'];

function policyFor({ stream, never, deliveredMs, stopped }: StreamDelivery): StreamPolicy {
  const hasAlwaysBegun = never === 0 && (deliveredMs > 0 || stopped > 0) && !CONTENT_LOSSES.has(stream);
  return hasAlwaysBegun ? 'may-end' : 'optional';
}

/** Returns false, and advises nothing, unless silence or a hang-up is the only error that ends the calls of a group. */
function allowIntendedSilence(draft: AdviceDraft): boolean {
  const { account, type } = draft;
  const isOther = (cause: string): boolean =>
    !SILENCE_CAUSES.has(cause) && ![...MEETING_CAUSES, ...VIDEO_CAUSES].some((known) => known === cause);
  if (!CALL_TYPES.includes(type) || account.errorCount(({ cause }) => isOther(cause)) > 0) return false;
  const patterns = [...SILENCE_CAUSES].flatMap(([known, pattern]) =>
    account.errorCount(({ cause }) => cause === known) > 0 ? pattern : [],
  );
  const lost = draft.breaches().flatMap(({ name, stream }) => (name === 'lost_sessions' ? (stream ?? []) : []));
  const silent = lost.filter(({ stream }) => patterns.some((pattern) => pattern.test(stream)));
  for (const row of silent) draft.declareStream(row.stream, policyFor(row));
  return silent.length > 0;
}

/** `may-end` would let a target stop responding at any time, so responses get a limit on their lost time instead. */
function allowEnd(draft: AdviceDraft, row: StreamDelivery): void {
  const { stream, expectedMs, deliveredMs } = row;
  // Only a limit that is looser than the default declares an outage at the end.
  const lostMs = Math.max(expectedMs - deliveredMs, expectedMs * LOST_SESSIONS_LIMIT);
  const percent = allowedTimePercent({ lost: lostMs, total: expectedMs });
  if (stream !== RESPONSE_STREAM || deliveredMs === 0 || percent === 100) return draft.declareStream(stream, policyFor(row));
  draft.addThreshold(draft.limitOn(METRIC.delivered, { stream }, { aggregation: 'rate', operator: '>=', limit: 1 - percent / 100 }));
}

/** Only a stream that nearly all users lose is declared for all of them. */
function allowLostStreams(draft: AdviceDraft, row: StreamDelivery): void {
  const { aggregate, name: group } = draft.account;
  const { stream } = row;
  const total = streamCount(row);
  if (allowedPercent({ lost: lostStreamCount(row), total }) < 100) {
    for (const outcome of ['never', 'stopped'] as const)
      if (row[outcome] > 0)
        draft.addThreshold(draft.limitOn(METRIC.streams, { stream, outcome }, limitFor('count', { lost: row[outcome], total })));
    return;
  }
  // An echo or a missing speaker is no reason to stop verifying listeners who hear their meeting.
  if (stream === SPEAKERS_STREAM && marksOf(aggregate, { group }).heard > 0) draft.settleStream(stream);
  // The hint of the error names the setting that describes the bridge, which keeps its video verified.
  else if (stream === PARTICIPANTS_STREAM) draft.settleStream(stream);
  else allowEnd(draft, row);
}

function allowLostSessions(draft: AdviceDraft): void {
  const { account } = draft;
  if (draft.breaches().some(({ code }) => code === 'not-in'))
    draft.addThreshold(draft.limitOn(METRIC.failed, {}, limitFor('count', { lost: account.users.failed, total: account.users.started })));
  for (const { name, stream } of draft.breaches()) if (name === 'lost_sessions' && stream !== undefined) allowLostStreams(draft, stream);
  if (draft.breaches().some(({ code }) => code === 'stopped-answering'))
    for (const row of sessionStreamsOf(account.streams)) allowEnd(draft, row);
}

function replaceDefaults(draft: AdviceDraft): void {
  for (const { name, subject, lost, total } of draft.breaches()) {
    const percent = name === 'downtime' ? allowedTimePercent({ lost, total }) : allowedPercent({ lost, total });
    draft.addLine(draft.writer.defaultThreshold(name, subject, name === 'broken_requests' ? 'off' : `rate<=${percent}%`));
  }
}

function adviseOnGroup(draft: AdviceDraft): void {
  const requests = new RequestAdvice(draft);
  if (draft.writer.format === 'k6') requests.allowInK6Script();
  else if (!allowIntendedSilence(draft)) {
    requests.allowBroken();
    requests.allowLongWaits();
    requests.allowFailing();
    allowLostSessions(draft);
    replaceDefaults(draft);
  }
}

/** `failed` are the groups that breach a default threshold. `isScript` says that the run has no scenario file. */
export function adviceFor(judge: Judge, failed: readonly MeasuredGroup[], isScript: boolean): Declaration[] {
  const lines = failed.flatMap((group) => {
    const draft = new AdviceDraft(judge, group, isScript);
    const mutes = adviseOnMeetings(draft, judge.groups);
    adviseOnGroup(draft);
    return [...mutes, ...draft.lines()];
  });
  // Several groups can miss the same muted group.
  return [...new Map(lines.map((each) => [`${each.under}\n${each.line}`, each])).values()];
}
