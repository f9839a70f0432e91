// Counts a group's calls and connections in one worker, from the events that its endpoints report: connected, dropped,
// rejected and reconnected, and which meetings had errors or poor media. report/impact and report/analysis evaluate the
// counts.

import type { SessionEvent } from '../../api/endpoint.ts';
import { type MeetingScore, meetingRows, POOR_SCORE_BELOW, type ScoredMedia, SESSION_ROW } from '../../stats/session-rows.ts';
import type { Recorder, Series } from '../../stats/stats-types.ts';

/** The connection state of one endpoint session. A number is the time at which it dropped, if it has not reconnected. */
export type SessionState = 'none' | 'up' | number;

export function createSessionCounters(group: string, recorder: Recorder) {
  const up = recorder.gauge(SESSION_ROW.up);
  const reconnecting = recorder.gauge(SESSION_ROW.out);
  const begun = recorder.counter(SESSION_ROW.begun);
  const dropped = recorder.counter(SESSION_ROW.dropped);
  const refused = recorder.counter(SESSION_ROW.refused);
  const reconnect = recorder.trend(SESSION_ROW.reconnect);
  const attending = new Map<number, number>();
  const hit = new Set<number>();
  /** The lowest score per meeting and media kind. */
  const poor = new Map<string, MeetingScore>();

  const move = (from: SessionState, to: SessionState): SessionState => {
    if (from !== 'none') (from === 'up' ? up : reconnecting).add(-1);
    if (to !== 'none') (to === 'up' ? up : reconnecting).add(1);
    return to;
  };
  return {
    step(state: SessionState, event: SessionEvent, nowMs: number): SessionState {
      switch (event) {
        case 'up':
          if (state === 'none') begun.add(1);
          else if (state !== 'up') reconnect.record(nowMs - state);
          return move(state, 'up');
        case 'lost':
          (state === 'up' ? dropped : refused).add(1);
          return state === 'up' ? move(state, nowMs) : state;
        case 'over':
          return move(state, 'none');
      }
    },
    /** Records that an endpoint joins (1) or leaves (-1) its meeting. A negative index means no meeting. */
    attend(meeting: number, delta: 1 | -1): void {
      if (meeting >= 0) attending.set(meeting, (attending.get(meeting) ?? 0) + delta);
    },
    hit(meeting: number): void {
      if (attending.has(meeting)) hit.add(meeting);
    },
    scored(meeting: number, media: ScoredMedia, score: number): void {
      if (score >= POOR_SCORE_BELOW[media] || !attending.has(meeting)) return;
      const key = `${meeting} ${media}`;
      if (score < (poor.get(key)?.score ?? POOR_SCORE_BELOW[media])) poor.set(key, { meeting, media, score });
    },
    /** Returns the meeting series since the last call. */
    takeMeetings(): Series[] {
      const rows = meetingRows(group, attending.keys(), hit, [...poor.values()]);
      poor.clear();
      hit.clear();
      for (const [meeting, count] of attending) if (count === 0) attending.delete(meeting);
      return rows;
    },
  };
}

export type SessionCounters = ReturnType<typeof createSessionCounters>;
