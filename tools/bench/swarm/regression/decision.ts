// Decides whether a cost has grown. The two runs of a round share the state of the machine, so the decision uses their
// ratio: a paired t-test on logarithms.

import { criticalT } from '../../../../node/results/judge/compare/student.ts';
import { mean, sum } from '../../../../node/stats/numbers.ts';

/** The interval has a confidence of 90 %. */
const ALPHA = 0.1;
/** Smaller changes are ignored. Otherwise, one of the many ratios would often be significant by chance. */
const RATIO_TOLERATED = 1.08;
/** A result is inconclusive if its noise could hide a change of this size. */
const RATIO_TO_DETECT = 1.18;

export interface CostChange {
  /** The geometric mean of current / earlier, and its confidence interval. */
  readonly ratio: number;
  readonly low: number;
  readonly high: number;
  readonly verdict: 'worse' | 'not worse' | 'inconclusive';
}

/** A result that is too noisy to decide is no pass if its best estimate is a regression. */
export const isRejected = ({ verdict, ratio }: CostChange): boolean => verdict !== 'not worse' && ratio > RATIO_TOLERATED;

/** Both lists have one positive cost for each round. */
export function compareCosts(current: readonly number[], earlier: readonly number[]): CostChange {
  const logRatios = current.map((cost, round) => Math.log(cost / earlier[round]!));
  const rounds = logRatios.length;
  const center = mean(logRatios);
  const variance = sum(logRatios.map((each) => (each - center) ** 2)) / (rounds - 1);
  const margin = rounds < 2 ? Number.POSITIVE_INFINITY : criticalT(ALPHA, rounds - 1) * Math.sqrt(variance / rounds);
  const change = { ratio: Math.exp(center), low: Math.exp(center - margin), high: Math.exp(center + margin) };
  if (change.low > 1 && change.ratio > RATIO_TOLERATED) return { ...change, verdict: 'worse' };
  return { ...change, verdict: change.high < RATIO_TO_DETECT ? 'not worse' : 'inconclusive' };
}
