// The number of cases and the seed of a property test that checks a law of the results.

import { randomInt } from 'node:crypto';

const { QUILT_FUZZ: fuzzIterations = '' } = process.env;

/** `QUILT_FUZZ=10000` runs that many cases with a random seed, which a failure prints. */
export const lawCases = (seed: number, numRuns: number): { seed: number; numRuns: number } =>
  fuzzIterations === '' ? { seed, numRuns } : { seed: randomInt(1e6), numRuns: Number(fuzzIterations) };

/** The time limit of such a test. In the background, it keeps the limit of its batch, because it may pause for minutes. */
export const LAW_TIMEOUT = process.env.QUILT_TEST_BACKGROUND === undefined ? { timeout: 30_000 + 200 * Number(fuzzIterations) } : {};
