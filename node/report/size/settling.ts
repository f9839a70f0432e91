// Whether a stretch of seconds is a steady state. A signal drifts when its two halves differ by more than matters and by
// more than its noise explains. Noise is taken from the differences of successive seconds (von Neumann 1941), by their
// median, so that neither a trend nor the burst after a step passes for noise.

import { mean, sum } from '../numbers.ts';
import type { Second } from './types.ts';

/** Larger, and a queue that grows slowly passes for steady. */
const DRIFT_SHARE = 0.05;
const LATENCY_MS_MIN = 2;
const STANDARD_ERRORS = 3;
/** The median distance of two normal values, in standard deviations. */
const MEDIAN_DISTANCE = 0.954;

function directionOf(values: readonly number[], tolerance: number): 'rises' | 'falls' | null {
  const half = Math.floor(values.length / 2);
  if (half < 2) return null;
  const change = mean(values.slice(-half)) - mean(values.slice(0, half));
  const distances = values.slice(1).map((value, at) => Math.abs(value - values[at]!));
  const noise = distances.sort((a, b) => a - b)[Math.floor(distances.length / 2)]! / MEDIAN_DISTANCE;
  if (Math.abs(change) <= Math.max(tolerance, STANDARD_ERRORS * noise * Math.sqrt(2 / half))) return null;
  return change > 0 ? 'rises' : 'falls';
}

export type Drift = `${'latency' | 'throughput' | 'the number of endpoints'} ${'rises' | 'falls'}`;

/** Null = settled. */
export function driftOf(seconds: readonly Second[]): Drift | null {
  const latencies = seconds.flatMap(({ latencyMs }) => latencyMs ?? []);
  const throughputs = seconds.map(({ throughputPerS }) => throughputPerS);
  const actives = seconds.map(({ active }) => active);
  // As many must leave as come, however many are there already.
  const arrivalsOfHalf = sum(seconds.map(({ started }) => started)) / 2;
  const signals = [
    ['latency', latencies, Math.max(LATENCY_MS_MIN, DRIFT_SHARE * mean(latencies))],
    ['throughput', throughputs, DRIFT_SHARE * mean(throughputs)],
    ['the number of endpoints', actives, Math.max(1, DRIFT_SHARE * arrivalsOfHalf)],
  ] as const;
  for (const [name, values, tolerance] of signals) {
    const direction = directionOf(values, tolerance);
    if (direction !== null) return `${name} ${direction}`;
  }
  return null;
}
