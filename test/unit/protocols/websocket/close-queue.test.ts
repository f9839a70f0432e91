// Tests the pace at which the connections of a leaving audience close.

import { expect, it } from 'vitest';
import { CloseQueue } from '../../../../node/protocols/websocket/close-queue.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it.each([
  ['a small step at once', 64, 1000, { 0: 64 }],
  ['a large step in slices', 200, 1000, { 0: 64, 4: 64, 8: 64, 12: 8 }],
  ['the rest at the deadline', 1000, 6, { 0: 64, 4: 64, 6: 872 }],
])('closes %s, and a later step in the same way', async (_, count, graceMs, expected) => {
  const clock = new ManualClock(0);
  const queue = new CloseQueue(clock);
  for (const startMs of [0, 100]) {
    const countsByDelayMs: Record<number, number> = {};
    const close = (): void => {
      const delayMs = clock.nowMs() - startMs;
      countsByDelayMs[delayMs] = (countsByDelayMs[delayMs] ?? 0) + 1;
    };
    for (let index = 0; index < count; index++) queue.add({ close }, startMs + graceMs);
    await clock.advance(100);
    expect(countsByDelayMs).toEqual(expected);
  }
});
