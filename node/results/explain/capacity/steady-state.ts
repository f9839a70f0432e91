// Decides whether an interval is a steady state. A signal drifts if its two halves differ by more than the tolerance
// and by more than its noise explains. Noise is estimated from the median difference of successive seconds (von Neumann
// 1941), so that neither a trend nor the burst after a load change counts as noise.

import { mean, sum } from '../../../stats/numbers.ts';
import type { SwarmSecond } from './types.ts';

/** With a larger tolerance, a slowly growing queue would count as steady. */
const DRIFT_FRACTION = 0.05;
const LATENCY_MS_MIN = 2;
const STANDARD_ERRORS = 3;
/** The median absolute difference of two normally distributed values, in standard deviations. */
const MEDIAN_DISTANCE = 0.954;

function directionOf(values: readonly number[], tolerance: number): 'rises' | 'falls' | null {
  const half = Math.floor(values.length / 2);
  if (half < 2) return null;
  const change = mean(values.slice(-half)) - mean(values.slice(0, half));
  const distances = values.slice(1).map((value, index) => Math.abs(value - values[index]!));
  const noise = distances.sort((a, b) => a - b)[Math.floor(distances.length / 2)]! / MEDIAN_DISTANCE;
  if (Math.abs(change) <= Math.max(tolerance, STANDARD_ERRORS * noise * Math.sqrt(2 / half))) return null;
  return change > 0 ? 'rises' : 'falls';
}

export type Drift = `${'latency' | 'throughput' | 'the number of endpoints'} ${'rises' | 'falls'}`;

/** Returns null if the interval is steady. */
export function driftOf(seconds: readonly SwarmSecond[]): Drift | null {
  const latencies = seconds.flatMap(({ latencyMs }) => latencyMs ?? []);
  const throughputs = seconds.map(({ throughputPerS }) => throughputPerS);
  const actives = seconds.map(({ active }) => active);
  // Departures must match arrivals, regardless of how many endpoints are already active.
  const arrivalsPerHalf = sum(seconds.map(({ started }) => started)) / 2;
  const signals = [
    ['latency', latencies, Math.max(LATENCY_MS_MIN, DRIFT_FRACTION * mean(latencies))],
    ['throughput', throughputs, DRIFT_FRACTION * mean(throughputs)],
    ['the number of endpoints', actives, Math.max(1, DRIFT_FRACTION * arrivalsPerHalf)],
  ] as const;
  for (const [name, values, tolerance] of signals) {
    const direction = directionOf(values, tolerance);
    if (direction !== null) return `${name} ${direction}`;
  }
  return null;
}
