// The sorted start and stop times of a set of sessions, from which follows how many are active at once.

import { forEachSession, WHOLE_GROUP } from './endpoint-sessions.ts';
import type { ScaleCommand } from './plan-types.ts';
import type { ValidGroup, ValidScenario } from './scenario-types.ts';

/** Start and stop times of a set of sessions, each sorted separately. */
export interface Times {
  readonly starts: Float64Array;
  readonly stops: Float64Array;
}

export function sortedTimes(parts: readonly { readonly starts: readonly number[]; readonly stops: readonly number[] }[]): Times {
  let length = 0;
  for (const part of parts) length += part.starts.length;
  const starts = new Float64Array(length);
  const stops = new Float64Array(length);
  let at = 0;
  for (const part of parts) {
    starts.set(part.starts, at);
    stops.set(part.stops, at);
    at += part.starts.length;
  }
  return { starts: starts.sort(), stops: stops.sort() };
}

/** Returns the peak number of concurrent sessions. A session that stops just as another starts does not overlap it. */
export function peakConcurrency({ starts, stops }: Times): number {
  let peak = 0;
  let stopped = 0;
  for (let started = 0; started < starts.length; started++) {
    while (stops[stopped]! <= starts[started]!) stopped += 1;
    peak = Math.max(peak, started + 1 - stopped);
  }
  return peak;
}

/** Returns the times of the group's sessions that start before `untilMs`. */
export function timesOfSessions(scenario: ValidScenario, group: ValidGroup, scales: readonly ScaleCommand[], untilMs = Infinity): Times {
  const starts: number[] = [];
  const stops: number[] = [];
  forEachSession(scenario, group, scales, WHOLE_GROUP, (_slot, _session, startMs, stopMs) => {
    if (startMs >= untilMs) return;
    starts.push(startMs);
    stops.push(stopMs);
  });
  return sortedTimes([{ starts, stops }]);
}
