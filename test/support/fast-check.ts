// fast-check with a fixed seed. Tests import it from here, which test/tidy.test.ts enforces, because its own default is a
// different seed in every run.

import * as fc from 'fast-check';
import { scaledCases, seedOr } from './seeds.ts';

const DEFAULT_SEED = 1;
const DEFAULT_CASES = 100;

/** The options of `fc.assert` for a property that needs another number of cases, or a seed that once failed. */
export const cases = (count: number, seed = DEFAULT_SEED) => ({ numRuns: scaledCases(count), seed: seedOr(seed) });

fc.configureGlobal(cases(DEFAULT_CASES));

export { fc };
