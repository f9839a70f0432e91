// The standard error of a figure, from how far each block of time pulls it. Seconds that follow each other are alike, so
// only the slowest waves tell it: the equal-weighted cosine estimator (Lazarus, Lewis, Stock and Watson, "HAR Inference:
// Recommendations for Practice", JBES 36, 2018). That takes the error to be as high as those waves. Where waves grow the
// slower they are, it is higher still, and by how much is asked of AR(1) processes of all paces, each as far as it fits
// (after Müller, "HAC Corrections for Strongly Autocorrelated Time Series", JBES 32, 2014; waves are taken as independent).

import { mean, sum } from './numbers.ts';

/** How often in a run the target forgets where it was. Slower ones all look alike, and would only widen every interval. */
const PACES = Array.from({ length: 13 }, (_, index) => 2 ** (index - 2));
/** Noise of sampling, as a share of the slowest wave's power: it hides the fast waves of a wander. */
const FLOORS = [0, 0.01];

/** The variance of a cosine wave of an Ornstein-Uhlenbeck process over one run. Wave 0 is its mean. */
function powerOf(pace: number, wave: number): number {
  const damping = pace / (pace ** 2 + (Math.PI * wave) ** 2);
  return 2 * damping - (wave === 0 ? 2 : 4) * damping ** 2 * (1 - (-1) ** wave * Math.exp(-pace));
}

/** How many times the power of the slowest waves that of the mean is: a geometric mean, weighted by likelihood. */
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

/** It has `waves` degrees of freedom. */
export function standardError(pulls: readonly number[], waves: number): number {
  const heightOf = (wave: number): number =>
    sum(pulls.map((pull, block) => pull * Math.cos((Math.PI * wave * (block + 0.5)) / pulls.length)));
  const powers = pulls.slice(1).map((_, index) => 2 * heightOf(index + 1) ** 2);
  const slow = mean(powers.slice(0, waves));
  return slow === 0 ? 0 : Math.sqrt(slow * widening(powers, waves));
}
