// Tests whether events, such as errors, are concentrated on a few keys, such as nodes, beyond what chance and each key's
// exposure explain. It is a one-sided binomial test, with the Chernoff bound as its p-value and a Bonferroni correction
// for the choice of keys. Events come in bursts and are not independent, so the effect must also be large.

export interface ExposedCount {
  readonly count: number;
  /** The opportunity for events, in any unit that is the same for all keys. */
  readonly exposure: number;
}

export interface ConcentrationCriteria {
  readonly significance: number;
  readonly countFractionMin: number;
  readonly rateRatioMin: number;
}

/** A live view repeats the test every second, for every cause. */
const LIVE_CRITERIA: ConcentrationCriteria = { significance: 1e-5, countFractionMin: 0.8, rateRatioMin: 10 };

/** The Kullback-Leibler divergence of two Bernoulli distributions. */
const divergence = (observed: number, expected: number): number =>
  observed * Math.log(observed / expected) + (observed === 1 ? 0 : (1 - observed) * Math.log((1 - observed) / (1 - expected)));

/**
 * Returns the keys that have most events, at most half of the keys. Keys without exposure are ignored. If there are
 * such keys, `evidence` is the negative logarithm of the p-value.
 */
export function concentrationOf<Key>(
  counts: ReadonlyMap<Key, ExposedCount>,
  { significance, countFractionMin, rateRatioMin }: ConcentrationCriteria,
): { keys: Key[]; evidence: number } {
  const ranked = [...counts].filter(([, { exposure }]) => exposure > 0).sort(([, a], [, b]) => b.count / b.exposure - a.count / a.exposure);
  const totalCount = ranked.reduce((sum, [, { count }]) => sum + count, 0);
  const totalExposure = ranked.reduce((sum, [, { exposure }]) => sum + exposure, 0);
  if (ranked.length < 2 || totalCount === 0) return { keys: [], evidence: 0 };
  let best = { size: 0, evidence: -Math.log(significance) };
  let count = 0;
  let exposure = 0;
  for (const [index, [, added]] of ranked.slice(0, Math.ceil(ranked.length / 2)).entries()) {
    count += added.count;
    exposure += added.exposure;
    const rateOfOthers = (totalCount - count) / (totalExposure - exposure);
    if (count / totalCount < countFractionMin || added.count / added.exposure < rateRatioMin * rateOfOthers) continue;
    const size = index + 1;
    const evidence = totalCount * divergence(count / totalCount, exposure / totalExposure) - size * Math.log(ranked.length);
    if (evidence > best.evidence) best = { size, evidence };
  }
  return { keys: ranked.slice(0, best.size).map(([key]) => key), evidence: best.evidence };
}

export const concentratedKeys = <Key>(counts: ReadonlyMap<Key, ExposedCount>): Key[] => concentrationOf(counts, LIVE_CRITERIA).keys;
