// Says in a user's words what happened above the capacity of a search by meetings, such as "audio became choppy, and the
// CPU of bridge-1 was full".

import { formatEvaluatedThreshold } from '../../explain/capacity/trial.ts';
import type { ExhaustedResource, SearchStep, Sizing } from '../../explain/capacity/types.ts';
import { isCertainMiss } from '../../measure/uncertainty.ts';

/** Each pattern matches the error causes and the metrics that show a symptom. */
const SYMPTOMS: readonly (readonly [pattern: RegExp, text: string])[] = [
  [/^(audio-choppy|meeting_dropouts)$/, 'audio became choppy'],
  [/^(audio-late|meeting_delay)$/, 'audio arrived late'],
  [/^(audio-silent|meeting-unheard|speaker-missing|meeting_heard)$/, 'members did not hear each other'],
  [/^(audio-(quiet|noisy|clipped)|meeting_(level|noise))$|_mos$/, 'audio quality fell'],
  [/crosstalk$|^(video-foreign|meeting_foreign_video)$/, 'meetings were mixed up'],
  [/^(participant-missing|meeting_seen)$/, 'members did not see each other'],
  [/^(video-late|meeting_video_delay)$/, 'video arrived late'],
  [/[-_](frozen|freezes?)$/, 'video froze'],
  [/_rtp_lost$/, 'media packets were lost'],
  [/^media-lost$/, 'media stopped'],
  [/^(webrtc_)?dropped$/, 'calls were dropped'],
  [/(call|join)_failed$/, 'calls failed'],
];
const REJECTION = /^(status-[456]\d\d|busy|declined|unavailable|no-bandwidth|rejected)$/;

/** The threshold that decided the step comes first, then the other failed thresholds, and then the errors. */
function symptomOf({ thresholds, causes = [], why }: SearchStep): string {
  const failed = thresholds.filter(isCertainMiss);
  const deciding = failed.filter((threshold) => formatEvaluatedThreshold(threshold) === why);
  const metrics = [...deciding, ...failed].map(({ selector }) => selector.replace(/\{.*/s, ''));
  const symptoms = [...metrics, ...causes].flatMap((name) => SYMPTOMS.find(([pattern]) => pattern.test(name))?.[1] ?? []);
  const rejection = causes.find((cause) => REJECTION.test(cause));
  const isRejected = metrics.length === 0 && rejection !== undefined;
  return symptoms[0] ?? (isRejected ? `the target rejected users (${rejection})` : `a limit was exceeded (${why})`);
}

function resourceText({ resource, host, text }: ExhaustedResource): string {
  if (resource === 'cpu') return host === '' ? "the bridge's CPU was full" : `the CPU of ${host} was full`;
  return `${text[0]!.toLowerCase()}${text.slice(1).replace(/\.$/, '')}`;
}

export function overloadText(limit: SearchStep, bottleneck: Sizing['bottleneck']): string {
  const exhausted = bottleneck?.resources[0];
  return exhausted === undefined ? symptomOf(limit) : `${symptomOf(limit)}, and ${resourceText(exhausted)}`;
}
