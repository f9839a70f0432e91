// Tests that a target's deadline does not count the generator's stalls, and is still reached in a saturated worker.

import { expect, it } from 'vitest';
import { STALL_EXTENSION_MS_MAX } from '../../../node/base/clock.ts';
import { TargetTimeout } from '../../../node/base/target-timeout.ts';
import { StallingClock } from '../../support/web/stalling-clock.ts';

it.each([
  [[], 800],
  [[790], 1590],
  [[5000], 5800],
  [[20_000], 20_800],
  [[900, 900], 2600],
])('with stalls of %j ms, a timeout of 800 ms fires after %i ms', async (stallsMs, expectedMs) => {
  const clock = new StallingClock();
  const firedMs: number[] = [];
  new TargetTimeout(clock, 800, () => firedMs.push(clock.nowMs()));
  for (const stallMs of stallsMs) {
    clock.stall(stallMs);
    await clock.advance(10);
  }
  await clock.advance(30_000);
  expect(firedMs).toEqual([expectedMs]);
});

it('is reached in a worker that is always stalled', async () => {
  const clock = new StallingClock();
  clock.stalls.totalMs = clock.nowMs;
  const firedMs: number[] = [];
  new TargetTimeout(clock, 100, () => firedMs.push(clock.nowMs()));
  await clock.advance(60_000);
  expect(firedMs).toHaveLength(1);
  expect(firedMs[0]).toBeLessThan(2 * STALL_EXTENSION_MS_MAX);
});
