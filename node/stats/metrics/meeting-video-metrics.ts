// Declares what is measured about the video of verified meetings. A sample belongs to the group of the viewer.

import type { MetricDeclaration } from '../stats-types.ts';

export const VIDEO_METRIC = {
  seen: 'meeting_seen',
  foreign: 'meeting_foreign_video',
  delay: 'meeting_video_delay',
  lipSync: 'meeting_lip_sync',
  viewers: 'meeting_viewers',
} as const;

/** The stream that is delivered while a viewer sees its meeting without any of the `VIDEO_CAUSES`. */
export const PARTICIPANTS_STREAM = 'participants';

export const VIDEO_CAUSES = ['participant-missing', 'participant-frozen', 'speaker-unseen', 'video-foreign', 'video-late'] as const;
export type VideoCause = (typeof VIDEO_CAUSES)[number];

/** Each outcome but the first is a reason why a viewer was not verified. An earlier one has come closer to it. */
export const VIEWER_OUTCOMES = [
  'verified',
  'unreadable',
  'undecodable',
  'no-excerpt',
  'no-ffmpeg',
  'not-sampled',
  'unmarked',
  'impaired',
  'no-sender',
] as const;
export type ViewerOutcome = (typeof VIEWER_OUTCOMES)[number];

export const VIDEO_METRICS: readonly MetricDeclaration[] = [
  {
    name: VIDEO_METRIC.seen,
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of the members that a viewer should see whose moving video it saw',
    details: 'It needs `meetings.verify.video`. Forwarded video is observed every 3 s, and composed video in excerpts of a sample.',
  },
  { name: VIDEO_METRIC.foreign, kind: 'counter', unit: 'count', help: 'observations during which a viewer saw another meeting' },
  {
    name: VIDEO_METRIC.delay,
    kind: 'trend',
    unit: 'ms',
    help: "time from sending a picture until it arrives in another member's video",
    isBetweenNodes: true,
  },
  {
    name: VIDEO_METRIC.lipSync,
    kind: 'trend',
    unit: 'ms',
    help: "offset between the arrival of one member's audio and video",
    details: 'The tag `late` names the one that arrives later. It is measured by the listeners whose audio is verified.',
    tags: ['late'],
    tagValues: { late: ['audio', 'video'] },
  },
  {
    name: VIDEO_METRIC.viewers,
    kind: 'counter',
    unit: 'count',
    help: 'calls whose received video was verified, or the reason why it was not',
    tags: ['outcome'],
    tagValues: { outcome: VIEWER_OUTCOMES },
  },
];
