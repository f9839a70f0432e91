// Tests when a launcher without contact takes its run for overdue.

import { expect, it } from 'vitest';
import { watchPlannedEnd } from '../../../../node/app/launch/planned-end.ts';
import { wait } from '../../../../node/runtime/runtime-clock.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';

it.each([
  { title: 'after its load, graceful stop, teardown and upload', sinceT0Ms: -5000, sleptMs: 0, endS: 5 + 60 + 10 + 20 + 30 },
  { title: 'after its time limit if the launcher missed the start', sinceT0Ms: null, sleptMs: 0, endS: 300 + 10 + 20 + 30 },
  { title: 'after a launcher that slept through the end wakes up', sinceT0Ms: 0, sleptMs: 3_600_000, endS: 0 },
])('a run is overdue two minutes $title', async ({ sinceT0Ms, sleptMs, endS }) => {
  const clock = createManualRuntimeClock();
  let offsetMs = 0;
  const { isOverdue } = watchPlannedEnd({
    fleet: { sleep: (ms) => wait(clock, ms), wallNowMs: () => clock.wallMs() + offsetMs },
    plan: { durationMs: 60_000, gracefulStopMs: 10_000, setup: { teardownMsMax: 20_000 } },
    timeLimitMs: 300_000,
    lingerMs: 30_000,
    sinceT0Ms: () => sinceT0Ms,
  });
  offsetMs = sleptMs;
  await clock.advance((endS + 119) * 1000);
  expect(isOverdue()).toBe(false);
  await clock.advance(1000);
  expect(isOverdue()).toBe(true);
});
