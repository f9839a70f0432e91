// Builds the notes about listeners and viewers that `meetings.verify` could not verify, so that a pass is not read as proof for them.

import { type ListenerOutcome, MEETING_METRIC } from '../../../stats/metrics/meeting-metrics.ts';
import { VIDEO_METRIC, type ViewerOutcome } from '../../../stats/metrics/meeting-video-metrics.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import { formatCount, plural } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { counterSum, selectMetric } from '../../measure/aggregate-query.ts';

/** The sample of Opus listeners is the scenario's own choice, and needs no note. */
const REASONS: Readonly<Partial<Record<ListenerOutcome, string>>> = {
  codec: 'their codec cannot be decoded',
  impaired: 'the scenario impairs their links',
  'no-speaker': 'too few speaker marks were sent while they listened',
};

const TONES_REMOVED =
  'noise suppression or a codec removed the tones of some speakers, so they were verified by spoken marks, which measure no dropouts, noise or crosstalk';

const VIEWER_REASONS: Readonly<Partial<Record<ViewerOutcome, string>>> = {
  unreadable: 'its visual marks could not be read, as when tiles move every few seconds or stutter',
  undecodable: 'it does not decode, or `pictures` is false',
  'no-excerpt': 'their calls ended before enough of it was decoded, which needs a keyframe and 4 s without packet loss',
  'no-ffmpeg': 'composed video needs ffmpeg on their nodes',
  unmarked:
    'it does not identify its senders, who need VP8 or H.264, `verify.video` if they send a file, and `file: builtin-marked` if the bridge composes video',
  impaired: 'the scenario impairs their links',
  'no-sender': 'too little identifiable video of other members was due while they watched',
};

const SUBJECTS = [
  { metric: MEETING_METRIC.listeners, medium: 'audio', role: 'listener', reasons: REASONS },
  { metric: VIDEO_METRIC.viewers, medium: 'video', role: 'viewer', reasons: VIEWER_REASONS },
] as const;

export function listenerNotes(aggregate: Aggregate): string[] {
  const unverified = SUBJECTS.flatMap((subject) => notesOn(aggregate, subject));
  return selectMetric(aggregate, MEETING_METRIC.toneless, {}) ? [...unverified, TONES_REMOVED] : unverified;
}

function notesOn(aggregate: Aggregate, { metric, medium, role, reasons }: (typeof SUBJECTS)[number]): string[] {
  const countOf = (tags: Tags): number => counterSum(aggregate, metric, tags);
  return Object.entries(reasons).flatMap(([outcome, reason]) => {
    const count = countOf({ outcome });
    return count === 0 ? [] : `the ${medium} of ${formatCount(count)} of ${plural(countOf({}), role)} is unverified, because ${reason}`;
  });
}
