// Estimates the error that drift adds to a statistic, from the influence of each time block. Successive seconds are
// correlated, so only the lowest frequencies are used: the equal-weighted cosine estimator (Lazarus, Lewis, Stock and
// Watson, "HAR Inference: Recommendations for Practice", JBES 36, 2018).
//
// That estimator assumes a flat spectrum near zero. If the power rises toward low frequencies, the error is larger. The
// correction is averaged over AR(1) processes with a range of mean-reversion rates, weighted by likelihood (after
// Müller, "HAC Corrections for Strongly Autocorrelated Time Series", JBES 32, 2014). The cosine components are treated
// as independent.

import { mean, sum } from '../../../stats/numbers.ts';

/** Mean-reversion rates per run. Slower processes are indistinguishable, and would only widen every interval. */
const REVERSION_RATES = Array.from({ length: 13 }, (_, index) => 2 ** (index - 2));
/** Sampling noise as a fraction of the lowest component's power. It masks the high frequencies of a drift. */
const NOISE_FLOORS = [0, 0.01];

/** Returns the variance of a cosine component of an Ornstein-Uhlenbeck process over one run. Component 0 is the mean. */
function powerOf(reversionRate: number, component: number): number {
  const damping = reversionRate / (reversionRate ** 2 + (Math.PI * component) ** 2);
  return 2 * damping - (component === 0 ? 2 : 4) * damping ** 2 * (1 - (-1) ** component * Math.exp(-reversionRate));
}

/** Returns the ratio of the mean's power to that of the lowest components, as a likelihood-weighted geometric mean. */
function inflationFactor(powers: readonly number[], components: number): number {
  const fits = REVERSION_RATES.flatMap((reversionRate) =>
    NOISE_FLOORS.map((floor) => {
      const expectedAt = (component: number): number => powerOf(reversionRate, component) + floor * powerOf(reversionRate, 1);
      const expected = powers.map((_, index) => expectedAt(index + 1));
      const scale = mean(powers.map((power, index) => power / expected[index]!));
      return {
        logLikelihood: -sum(expected.map((power) => Math.log(scale * power))) / 2,
        logFactor: Math.log(expectedAt(0) / mean(expected.slice(0, components))),
      };
    }),
  );
  const best = Math.max(...fits.map(({ logLikelihood }) => logLikelihood));
  const weights = fits.map(({ logLikelihood }) => Math.exp(logLikelihood - best));
  return Math.exp(sum(fits.map(({ logFactor }, index) => logFactor * weights[index]!)) / sum(weights));
}

/**
 * Returns the standard error in excess of `samplingVariance`, the variance that independent samples would have. The
 * estimate has `components` degrees of freedom.
 */
export function driftError(influences: readonly number[], components: number, samplingVariance: number): number {
  const coefficientOf = (component: number): number =>
    sum(influences.map((influence, block) => influence * Math.cos((Math.PI * component * (block + 0.5)) / influences.length)));
  const powers = influences.slice(1).map((_, index) => 2 * coefficientOf(index + 1) ** 2);
  // A few components can all be small by chance. Drift has no less power in them than in the next ones.
  const excessPower = Math.max(mean(powers.slice(0, components)), mean(powers.slice(0, 2 * components))) - samplingVariance;
  return excessPower <= 0 ? 0 : Math.sqrt(excessPower * inflationFactor(powers, components));
}
