// Declares what is measured when the conversation in meetings is verified. All endpoint types share these names, because
// one meeting can have members of several types. A sample belongs to the group of the listener.

import type { MetricDeclaration } from '../stats-types.ts';
import { PARTICIPANTS_STREAM, VIDEO_METRICS } from './meeting-video-metrics.ts';

export const MEETING_METRIC = {
  heard: 'meeting_heard',
  crosstalk: 'meeting_crosstalk',
  echo: 'meeting_echo',
  delay: 'meeting_delay',
  dropouts: 'meeting_dropouts',
  level: 'meeting_level',
  noise: 'meeting_noise',
  toneless: 'meeting_tones_removed',
  timeToHear: 'meeting_time_to_hear',
  listeners: 'meeting_listeners',
} as const;

/** The stream that is delivered while a listener hears its meeting without any of the `MEETING_CAUSES`. */
export const SPEAKERS_STREAM = 'speakers';
/** The streams of which every lost second counts as downtime. */
export const CONVERSATION_STREAMS: readonly string[] = [SPEAKERS_STREAM, PARTICIPANTS_STREAM];

export const SPEAKER_GROUP_TAG = 'speaker_group';

export const MEETING_CAUSES = [
  'audio-silent',
  'meeting-unheard',
  'speaker-missing',
  'meeting-split',
  'crosstalk',
  'own-echo',
  'audio-late',
  'audio-choppy',
  'audio-quiet',
  'audio-noisy',
  'audio-clipped',
] as const;
export type MeetingCause = (typeof MEETING_CAUSES)[number];

/** Each outcome but the first is a reason why a listener was not verified. */
export const LISTENER_OUTCOMES = ['verified', 'not-sampled', 'codec', 'impaired', 'no-speaker'] as const;
export type ListenerOutcome = (typeof LISTENER_OUTCOMES)[number];

export const MEETING_METRICS: readonly MetricDeclaration[] = [
  {
    name: MEETING_METRIC.heard,
    kind: 'rate',
    unit: 'percent',
    help: "fraction of the other members' speaker marks that were heard",
    quality: 'speakers-heard',
    details:
      'All `meeting_` metrics need `meetings.verify`. A mark is expected only if its speaker has sent it completely and on time. ' +
      'The tag `group` is that of the listener, and `speaker_group` that of the speaker.',
    tags: [SPEAKER_GROUP_TAG],
  },
  { name: MEETING_METRIC.crosstalk, kind: 'counter', unit: 'count', help: 'speaker marks that were heard from another meeting' },
  { name: MEETING_METRIC.echo, kind: 'counter', unit: 'count', help: 'speaker marks that came back to their own speaker' },
  {
    name: MEETING_METRIC.delay,
    kind: 'trend',
    unit: 'ms',
    help: 'mouth-to-ear delay of a speaker mark',
    quality: 'mouth-to-ear',
    details: "It ends when the audio arrives, so it does not include a listener's playout buffer.",
    isBetweenNodes: true,
  },
  { name: MEETING_METRIC.dropouts, kind: 'rate', unit: 'percent', help: 'fraction of the audio of the heard marks that was missing' },
  {
    name: MEETING_METRIC.level,
    kind: 'trend',
    unit: 'percent',
    help: 'amplitude of a heard mark, relative to what was sent',
    details: 'A level of 10% is -20 dB. Marks are sent at -9 dBov, so they reach full scale at about 200%.',
  },
  {
    name: MEETING_METRIC.noise,
    kind: 'trend',
    unit: 'percent',
    help: 'noise during a heard mark, relative to the level of that mark',
    details: 'It is estimated from the band between 1 and 3.1 kHz. A value of 1% is -40 dB.',
  },
  { name: MEETING_METRIC.toneless, kind: 'counter', unit: 'count', help: 'spoken marks of speakers whose tones did not arrive' },
  {
    name: MEETING_METRIC.timeToHear,
    kind: 'trend',
    unit: 'ms',
    help: 'time from dialing until another member of the meeting was first heard',
    details: 'Time in which no other member spoke is left out. Marks are up to a few seconds apart, which limits the resolution.',
  },
  {
    name: MEETING_METRIC.listeners,
    kind: 'counter',
    unit: 'count',
    help: 'calls whose received audio was verified, or the reason why it was not',
    tags: ['outcome'],
    tagValues: { outcome: LISTENER_OUTCOMES },
  },
  ...VIDEO_METRICS,
];
