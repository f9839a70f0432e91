// Measures how often a 95% confidence interval contains the true value. It compares the means of two runs of the same
// target, whose per-second values drift by 5% as an AR(1) process.

import { createRng } from '../../../../node/base/rng.ts';
import { type BlockEstimate, confidenceIntervalOf, confidenceOf } from '../../../../node/results/judge/compare/interval.ts';
import { PROFILE_BLOCKS } from '../../../../node/results/judge/compare/profile.ts';
import { exactEstimate } from '../../../../node/results/judge/compare/sampling-error.ts';
import { mean } from '../../../../node/stats/numbers.ts';
import { noiseOf } from '../../shared/noise.ts';

/** Burn-in that is discarded, so that a run starts in the stationary distribution. */
const BURN_IN_S = 200;

function meanOf(values: readonly number[]): BlockEstimate {
  const value = mean(values);
  const length = values.length / PROFILE_BLOCKS;
  const blocks = Array.from({ length: PROFILE_BLOCKS }, (_, block) => mean(values.slice(block * length, (block + 1) * length)));
  return { ...exactEstimate(value), pulls: blocks.map((level) => (level - value) / PROFILE_BLOCKS) };
}

/**
 * Returns the coverage as a fraction of `pairs`. `seconds` must be a multiple of PROFILE_BLOCKS, and `correlation` is
 * the lag-one autocorrelation.
 */
export function coverageOf(pairs: number, seconds: number, correlation: number): number {
  const rng = createRng(1);
  const rule = { ...confidenceOf(0.05, seconds * 1000), isRate: false, isGate: false };
  const run = (): BlockEstimate => meanOf(noiseOf(rng, BURN_IN_S + seconds, 0.05, correlation).slice(BURN_IN_S));
  const intervals = Array.from({ length: pairs }, () => confidenceIntervalOf(run(), run(), rule));
  return intervals.filter(({ low, high }) => low <= 0 && high >= 0).length / pairs;
}
