// Fixtures for tests of merged windows: windows with every kind of row, and merge rules.

import { createRedactor } from '../../../node/base/redactor.ts';
import type { MergeRules, NodeWindow } from '../../../node/core/delivery/merge-windows.ts';
import { AttemptCounters } from '../../../node/runtime/worker/attempt-counters.ts';
import { serverLabels } from '../../../node/stats/attempt-rows.ts';
import { MACHINE_ROW } from '../../../node/stats/machine-rows.ts';
import { meetingRows, SESSION_ROW } from '../../../node/stats/session-rows.ts';
import type { Series, Window } from '../../../node/stats/stats-types.ts';
import { encodeWindow } from '../../../node/stats/window-codec.ts';
import { seriesOfPair } from '../../../node/stats/worst-pairs.ts';
import { makeWindow, type WindowSpec } from '../results/windows.ts';

export const MERGE_ALL: MergeRules = { locationOf: () => 'here', isSettled: () => true, t0SwarmMs: 0 };

export const framed = (node: string, window: Window): NodeWindow => ({
  node,
  frame: { number: window.number, payload: encodeWindow(window) },
});

/** `variant` selects the values of the rows that `spec` cannot describe. */
export function fullWindow(spec: WindowSpec, variant: number): Window {
  const window = makeWindow(spec);
  const tags = { group: 'viewers' };
  const level = { kind: 'gauge', last: variant, min: 0, max: variant + 1 } as const;
  const meeting = variant % 7;
  const poorScores = variant % 5 === 0 ? [{ meeting, media: 'audio' as const, score: 2 + variant / 100 }] : [];
  const attempts = new AttemptCounters('viewers', createRedactor([]));
  for (const meetingIndex of [meeting, variant % 2])
    attempts.count({ endpointIndex: variant, meetingIndex }, 'call', variant % 3 === 0, { labels: serverLabels(`10.0.0.${variant % 4}`) });
  const rows: Series[] = [
    { metric: 'ep_active', tags, data: level },
    { metric: SESSION_ROW.up, tags, data: level },
    { metric: SESSION_ROW.dropped, tags, data: { kind: 'counter', sum: variant % 3 } },
    { metric: MACHINE_ROW.busy, tags: {}, data: { kind: 'rate', pass: variant % 100, total: 100 } },
    { metric: MACHINE_ROW.out, tags: {}, data: { kind: 'counter', sum: variant } },
    seriesOfPair({ ...tags, publisher: `p${variant % 4}`, subscriber: `s${variant % 9}`, media: 'video', score: 1 + variant / 50 }),
    ...meetingRows('viewers', [meeting, 1024 + variant], variant % 4 === 0 ? [meeting] : [], poorScores),
    ...attempts.takeRows(),
  ];
  return { ...window, series: [...window.series, ...rows] };
}

/** Returns a one-second window with load and three requests. */
export const busyWindow = (node: string, number: number): NodeWindow =>
  framed(node, fullWindow({ number, durations: { viewers: [number, 20, 30] }, load: [{ active: 2, owned: 2, claims: ['0.1'] }] }, number));
