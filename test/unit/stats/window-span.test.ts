// Verifies that consecutive windows are contiguous in swarm time, even if the node's estimate of that time shifts
// between them.

import { expect, it } from 'vitest';
import { followingSpan } from '../../../node/stats/window-span.ts';

it.each([
  ['the first one', null, { startMs: 1500, durationMs: 1000 }],
  ['an estimate that moved forward', 1480, { startMs: 1480, durationMs: 1020 }],
  ['an estimate that moved back', 1520, { startMs: 1520, durationMs: 980 }],
  ['a clock change forward', 900, { startMs: 1500, durationMs: 1000 }],
  ['a clock change backward', 2400, { startMs: 1500, durationMs: 1000 }],
])('after %s', (_what, endedMs, span) => expect(followingSpan(endedMs, 1500, 2500)).toEqual(span));

it.each([0, 500, 900, 997, 999.5])('starts one window in each second if they are due at %d ms and some close late', (phaseMs) => {
  const latenessesMs = [1, 4, 0, 0.6, 120, 2, 0, 3];
  const seconds: number[] = [];
  let openedMs = phaseMs;
  let endedMs: number | null = null;
  for (const [index, lateMs] of latenessesMs.entries()) {
    const closedMs = phaseMs + 1000 * (index + 1) + lateMs;
    const { startMs, durationMs } = followingSpan(endedMs, openedMs, closedMs);
    seconds.push(Math.floor(startMs / 1000));
    endedMs = startMs + durationMs;
    openedMs = closedMs;
  }
  expect(seconds).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
});

it('keeps the length of a window that covers a pause', () => {
  expect(followingSpan(200, 200, 2100)).toEqual({ startMs: 200, durationMs: 1900 });
});
