// The series of a group whose meetings are verified.

import { type ListenerOutcome, MEETING_METRIC, SPEAKER_GROUP_TAG } from '../../stats/metrics/meeting-metrics.ts';
import { VIDEO_METRIC, type ViewerOutcome } from '../../stats/metrics/meeting-video-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { groupIndexOf, type MemberId } from './activity.ts';

/** `groups` are all groups of the scenario. */
export function createMeetingSeries(recorder: Recorder, groups: readonly { readonly name: string }[]) {
  const heardByGroup: ReturnType<Recorder['rate']>[] = [];
  return {
    countMark(speaker: MemberId, isHeard: boolean): void {
      const index = groupIndexOf(speaker);
      heardByGroup[index] ??= recorder.rate(MEETING_METRIC.heard, { [SPEAKER_GROUP_TAG]: groups[index]?.name ?? '' });
      heardByGroup[index].add(isHeard);
    },
    dropouts: recorder.rate(MEETING_METRIC.dropouts),
    level: recorder.trend(MEETING_METRIC.level),
    noise: recorder.trend(MEETING_METRIC.noise),
    toneless: recorder.counter(MEETING_METRIC.toneless),
    crosstalk: recorder.counter(MEETING_METRIC.crosstalk),
    echo: recorder.counter(MEETING_METRIC.echo),
    delayMs: recorder.trend(MEETING_METRIC.delay),
    timeToHearMs: recorder.trend(MEETING_METRIC.timeToHear),
    countListener: (outcome: ListenerOutcome): void => recorder.counter(MEETING_METRIC.listeners, { outcome }).add(1),
  };
}

export type MeetingSeries = ReturnType<typeof createMeetingSeries>;

export const createVideoSeries = (recorder: Recorder) => ({
  seen: recorder.rate(VIDEO_METRIC.seen),
  foreign: recorder.counter(VIDEO_METRIC.foreign),
  delayMs: recorder.trend(VIDEO_METRIC.delay),
  /** By the medium that arrives later. */
  lipSyncMs: {
    audio: recorder.trend(VIDEO_METRIC.lipSync, { late: 'audio' }),
    video: recorder.trend(VIDEO_METRIC.lipSync, { late: 'video' }),
  },
  countViewer: (outcome: ViewerOutcome): void => recorder.counter(VIDEO_METRIC.viewers, { outcome }).add(1),
});

export type VideoSeries = ReturnType<typeof createVideoSeries>;
