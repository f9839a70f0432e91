// The few random distributions that the simulator needs, on top of a seeded generator.

import { createRng, hashInts, type Rng } from '../../node/base/rng.ts';

export interface SimRandom {
  /** True with probability `p`. */
  bernoulli(p: number): boolean;
  /** Uniform in [low, high). */
  between(low: number, high: number): number;
  /** Uniform integer in [low, high]. */
  integer(low: number, high: number): number;
  /** Skewed toward `low` (the square of a uniform), so large values are rare. */
  skewedLow(low: number, high: number): number;
  pick<T>(items: readonly T[]): T;
}

/** Creates an independent stream per `purpose`, so that adding a draw in one component does not change the draws of others. */
export function createSimRandom(seed: number, purpose: number): SimRandom {
  const rng: Rng = createRng(hashInts(seed, purpose));
  const between = (low: number, high: number): number => low + rng.float() * (high - low);
  return {
    bernoulli: (p) => p > 0 && rng.float() < p,
    between,
    integer: (low, high) => low + rng.below(high - low + 1),
    skewedLow: (low, high) => low + rng.float() ** 2 * (high - low),
    pick: (items) => items[rng.below(items.length)]!,
  };
}

export const RANDOM_STREAM = {
  draw: 1,
  plan: 2,
  faults: 3,
  network: 4,
  disk: 5,
  workers: 6,
  nodes: 7,
  workerFaults: 8,
  spotNotices: 9,
  costs: 10,
  variants: 11,
  setup: 12,
  singleLoss: 20,
  defects: 24,
  operations: 25,
} as const;
