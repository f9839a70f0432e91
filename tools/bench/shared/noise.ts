// Synthetic noise for benchmarks of the statistics.

import type { Rng } from '../../../node/base/rng.ts';

/** Returns factors around one whose logarithms follow an AR(1) process with this standard deviation. */
export function noiseOf({ float }: Rng, length: number, deviation: number, correlation: number): number[] {
  const normal = (): number => Math.sqrt(-2 * Math.log(1 - float())) * Math.cos(2 * Math.PI * float());
  let level = normal();
  return Array.from({ length }, () => {
    level = correlation * level + Math.sqrt(1 - correlation ** 2) * normal();
    return Math.exp(deviation * level);
  });
}
