// Estimates the standard error of a statistic from the influence of each time block. Successive seconds are correlated,
// so only the lowest frequencies are used: the equal-weighted cosine estimator (Lazarus, Lewis, Stock and Watson, "HAR
// Inference: Recommendations for Practice", JBES 36, 2018).
//
// That estimator assumes a flat spectrum near zero. If the power rises toward low frequencies, the error is larger. The
// correction is averaged over AR(1) processes with a range of mean-reversion rates, weighted by likelihood (after
// Müller, "HAC Corrections for Strongly Autocorrelated Time Series", JBES 32, 2014). The cosine components are treated
// as independent.

import { mean, sum } from './numbers.ts';

/** Mean-reversion rates per run. Slower processes are indistinguishable, and would only widen every interval. */
const PACES = Array.from({ length: 13 }, (_, index) => 2 ** (index - 2));
/** Sampling noise as a fraction of the lowest component's power. It masks the high frequencies of a drift. */
const FLOORS = [0, 0.01];

/** Returns the variance of a cosine component of an Ornstein-Uhlenbeck process over one run. Component 0 is the mean. */
function powerOf(pace: number, wave: number): number {
  const damping = pace / (pace ** 2 + (Math.PI * wave) ** 2);
  return 2 * damping - (wave === 0 ? 2 : 4) * damping ** 2 * (1 - (-1) ** wave * Math.exp(-pace));
}

/** Returns the ratio of the mean's power to that of the lowest components, as a likelihood-weighted geometric mean. */
function widening(powers: readonly number[], waves: number): number {
  const fits = PACES.flatMap((pace) =>
    FLOORS.map((floor) => {
      const expectedAt = (wave: number): number => powerOf(pace, wave) + floor * powerOf(pace, 1);
      const expected = powers.map((_, index) => expectedAt(index + 1));
      const scale = mean(powers.map((power, index) => power / expected[index]!));
      return {
        logLikelihood: -sum(expected.map((power) => Math.log(scale * power))) / 2,
        logFactor: Math.log(expectedAt(0) / mean(expected.slice(0, waves))),
      };
    }),
  );
  const best = Math.max(...fits.map(({ logLikelihood }) => logLikelihood));
  const weights = fits.map(({ logLikelihood }) => Math.exp(logLikelihood - best));
  return Math.exp(sum(fits.map(({ logFactor }, index) => logFactor * weights[index]!)) / sum(weights));
}

/** The estimate has `components` degrees of freedom. */
export function standardError(pulls: readonly number[], waves: number): number {
  const heightOf = (wave: number): number =>
    sum(pulls.map((pull, block) => pull * Math.cos((Math.PI * wave * (block + 0.5)) / pulls.length)));
  const powers = pulls.slice(1).map((_, index) => 2 * heightOf(index + 1) ** 2);
  const slow = mean(powers.slice(0, waves));
  return slow === 0 ? 0 : Math.sqrt(slow * widening(powers, waves));
}
