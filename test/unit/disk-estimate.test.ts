import { expect, it } from 'vitest';
import { estimateDiskBytes, windowBudgetBytes } from '../../node/report/disk-estimate.ts';
import { STATISTICS_BOUNDS } from '../../node/report/stats.ts';

const SECONDS = 3 * 3600;
const plan = { durationMs: SECONDS * 1000, groups: 3, hasArtifactStore: true };

it('has room for both copies of the measured windows of a mixed scenario', () => {
  const [rawBytes, mergedBytesPerS] = [11_200, 1_020_000];
  expect(estimateDiskBytes({ ...plan, nodes: 1000 }).loadNodeBytes).toBeGreaterThan(2 * rawBytes * SECONDS);
  expect(estimateDiskBytes({ ...plan, nodes: 50 }).voterBytes).toBeGreaterThan(2 * 50 * rawBytes * SECONDS);
  expect(estimateDiskBytes({ ...plan, nodes: 1000 }).voterBytes).toBeGreaterThan(2 * mergedBytesPerS * SECONDS);
});

it('gives a node a budget of 30 to 35 times its usual windows', () => {
  const budgetBytes = windowBudgetBytes({ wallMsMax: plan.durationMs, stripes: [1, 1, 1] });
  expect(budgetBytes / (11_200 * SECONDS)).toBeGreaterThan(30);
  expect(budgetBytes / (11_200 * SECONDS)).toBeLessThan(35);
});

it('has a budget for a worker that fills all of its series in every second', () => {
  // Measured with 150 HTTP requests of different names: 914 series in 109 kB.
  const seriesBytes = 120;
  const { seriesMax, overflowSeriesMax } = STATISTICS_BOUNDS;
  const budgetBytes = windowBudgetBytes({ wallMsMax: plan.durationMs, stripes: [1] });
  expect(budgetBytes).toBeGreaterThan((seriesMax + overflowSeriesMax) * seriesBytes * SECONDS);
});

it('asks much less of a large swarm than its raw windows would take', () => {
  expect(estimateDiskBytes({ ...plan, nodes: 1000 }).voterBytes).toBeLessThan(1000 * 11_200 * SECONDS);
});
