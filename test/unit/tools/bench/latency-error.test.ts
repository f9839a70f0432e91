// Tests the reference against which `latency-error` judges a freeze of the target.

import { expect, it } from 'vitest';
import { PACED } from '../../../../tools/bench/results/latency-error/generators.ts';
import { FREEZE_MS, freezeQuantileMs } from '../../../../tools/bench/results/latency-error/references.ts';
import { quantile } from '../../../../tools/bench-helpers.ts';

const FREEZE_FROM_MS = 10_000;

/** Returns the wait of each request in the schedule of one user. */
function waitsMsOf(user: number): number[] {
  const { endpoints, rampS, holdS, countPerS } = PACED;
  const waitsMs: number[] = [];
  for (let dueMs = (user * rampS * 1000) / endpoints; dueMs < (rampS + holdS) * 1000; dueMs += 1000 / countPerS) {
    waitsMs.push(dueMs < FREEZE_FROM_MS ? 0 : Math.max(0, FREEZE_FROM_MS + FREEZE_MS - dueMs));
  }
  return waitsMs;
}

const schedules: number[][] = Array.from({ length: PACED.endpoints }, (_, user) => waitsMsOf(user));

it.each([0.5, 0.99, 0.999])('the quantile %f of a freeze is that of all scheduled requests', (fraction) => {
  const errorMs = freezeQuantileMs(PACED, FREEZE_MS, fraction) - quantile(schedules.flat(), fraction);
  expect(Math.abs(errorMs)).toBeLessThan(3);
});

it('the paced workload exposes coordinated omission in the p99', () => {
  const omittingMs = schedules.flatMap((waitsMs) => [Math.max(...waitsMs), ...waitsMs.filter((waitMs) => waitMs === 0)]);
  expect(quantile(omittingMs, 0.99)).toBe(0);
  expect(freezeQuantileMs(PACED, FREEZE_MS, 0.99)).toBeGreaterThan(FREEZE_MS / 2);
});
