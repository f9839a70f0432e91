import { expect, it } from 'vitest';
import { estimateDiskBytes, windowBudgetBytes } from '../../../../node/results/measure/disk-estimate.ts';
import { STATISTICS_LIMITS } from '../../../../node/stats/stats.ts';

const SECONDS = 3 * 3600;
const plan = { durationMs: SECONDS * 1000, groups: 3, hasArtifactStore: true };

it('allows for both copies of the windows measured in a mixed scenario', () => {
  const [rawBytes, mergedBytesPerS] = [11_200, 1_020_000];
  expect(estimateDiskBytes({ ...plan, nodes: 1000 }).loadNodeBytes).toBeGreaterThan(2 * rawBytes * SECONDS);
  expect(estimateDiskBytes({ ...plan, nodes: 50 }).voterBytes).toBeGreaterThan(2 * 50 * rawBytes * SECONDS);
  expect(estimateDiskBytes({ ...plan, nodes: 1000 }).voterBytes).toBeGreaterThan(2 * mergedBytesPerS * SECONDS);
});

it('gives a node a budget of 30 to 35 times its typical window volume', () => {
  const budgetBytes = windowBudgetBytes({ wallMsMax: plan.durationMs, stripes: [1, 1, 1] });
  expect(budgetBytes / (11_200 * SECONDS)).toBeGreaterThan(30);
  expect(budgetBytes / (11_200 * SECONDS)).toBeLessThan(35);
});

it('budgets for a worker that fills all its series every second', () => {
  // Measured with 150 differently named HTTP requests: 914 series in 109 kB.
  const seriesBytes = 120;
  const { seriesMax, overflowSeriesMax } = STATISTICS_LIMITS;
  const budgetBytes = windowBudgetBytes({ wallMsMax: plan.durationMs, stripes: [1] });
  expect(budgetBytes).toBeGreaterThan((seriesMax + overflowSeriesMax) * seriesBytes * SECONDS);
});

it('estimates less for a large swarm than its raw windows would need', () => {
  expect(estimateDiskBytes({ ...plan, nodes: 1000 }).voterBytes).toBeLessThan(1000 * 11_200 * SECONDS);
});
