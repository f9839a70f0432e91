// How often a 95 % interval holds the truth: means of two runs of one target, whose seconds wander by 5 % as AR(1).

import { createRng } from '../../../node/base/rng.ts';
import { exactly } from '../../../node/report/compare-chance.ts';
import { type BlockFigure, confidenceOf, intervalOf } from '../../../node/report/compare-interval.ts';
import { BLOCKS } from '../../../node/report/compare-profile.ts';
import { mean } from '../../../node/report/numbers.ts';
import { noiseOf } from '../kit/planted-steps.ts';

/** Left out at the start, so that a run begins wherever the target has wandered to. */
const LEAD_S = 200;

function meanOf(values: readonly number[]): BlockFigure {
  const value = mean(values);
  const length = values.length / BLOCKS;
  const blocks = Array.from({ length: BLOCKS }, (_, block) => mean(values.slice(block * length, (block + 1) * length)));
  return { ...exactly(value), pulls: blocks.map((level) => (level - value) / BLOCKS) };
}

/** A share of `pairs`. `seconds`: a multiple of BLOCKS. `correlation`: of each second with the next. */
export function coverageOf(pairs: number, seconds: number, correlation: number): number {
  const rng = createRng(1);
  const rule = { ...confidenceOf(0.05, seconds * 1000), isShare: false, isGate: false };
  const run = (): BlockFigure => meanOf(noiseOf(rng, LEAD_S + seconds, 0.05, correlation).slice(LEAD_S));
  const intervals = Array.from({ length: pairs }, () => intervalOf(run(), run(), rule));
  return intervals.filter(({ low, high }) => low <= 0 && high >= 0).length / pairs;
}
