// Runs the whole-cluster simulator on a fixed range of seeds. `npm run sim` runs thousands.

import { expect, it } from 'vitest';
import { runSeed } from '../../tools/sim/run-seed.ts';
import { describeFailure } from '../../tools/sim/summary.ts';

const FIRST_SEED = 100_000;
const SEED_COUNT = 60;

it.each(Array.from({ length: SEED_COUNT }, (_, index) => FIRST_SEED + index))('seed %i is clean', (seed) => {
  const { failure } = runSeed(seed);
  expect(failure === null ? 'clean' : describeFailure(failure, true)).toBe('clean');
});
