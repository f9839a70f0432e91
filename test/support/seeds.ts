// The seed and the number of cases of a property test. Both are fixed, so that a test gives the same answer twice.
// Only `npm run fuzz` changes them (tools/tests/options.ts).

const { QUILT_FUZZ_SEED: fuzzSeed, QUILT_FUZZ_FACTOR: fuzzFactor } = process.env;

/** Returns the seed of `npm run fuzz`, or else `fixedSeed`. */
export const seedOr = (fixedSeed: number): number => (fuzzSeed ? Number(fuzzSeed) : fixedSeed);

/** Returns `fixedCases`, multiplied by the factor of `npm run fuzz`. */
export const scaledCases = (fixedCases: number): number => fixedCases * Number(fuzzFactor || 1);

/** Returns consecutive seeds, for a test that uses one for each case. */
export const seedRange = (fixedCases: number): number[] => Array.from({ length: scaledCases(fixedCases) }, (_, index) => seedOr(0) + index);
