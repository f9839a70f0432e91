// The series of a group whose meetings are verified.

import { type ListenerOutcome, MEETING_METRIC } from '../../stats/metrics/meeting-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';

export interface MeetingSeries {
  readonly heard: ReturnType<Recorder['rate']>;
  readonly dropouts: ReturnType<Recorder['rate']>;
  readonly crosstalk: ReturnType<Recorder['counter']>;
  readonly echo: ReturnType<Recorder['counter']>;
  readonly delayMs: ReturnType<Recorder['trend']>;
  readonly timeToHearMs: ReturnType<Recorder['trend']>;
  readonly countListener: (outcome: ListenerOutcome) => void;
}

export const createMeetingSeries = (recorder: Recorder): MeetingSeries => ({
  heard: recorder.rate(MEETING_METRIC.heard),
  dropouts: recorder.rate(MEETING_METRIC.dropouts),
  crosstalk: recorder.counter(MEETING_METRIC.crosstalk),
  echo: recorder.counter(MEETING_METRIC.echo),
  delayMs: recorder.trend(MEETING_METRIC.delay),
  timeToHearMs: recorder.trend(MEETING_METRIC.timeToHear),
  countListener: (outcome) => recorder.counter(MEETING_METRIC.listeners, { outcome }).add(1),
});
