// Maintains swarm time: each node estimates its offset to the coordinator's clock from round trips (Cristian 1989). As
// in NTP, the best sample is the one with the smallest error bound, which is half its round trip plus the possible
// drift since it was taken. A new coordinator keeps its offset, so swarm time does not jump on failover.

import type { ClockState } from './state.ts';

/** Number of samples retained. The burst taken before T0 stays the best for a while, and more samples would only be older. */
const SAMPLES_MAX = 32;
/** Maximum relative drift of two machines' clocks: 100 ppm each (RFC 5905 assumes 15). A larger value discards good samples sooner. */
const DRIFT_RATIO = 0.0002;

/** Returns whether this node has learned or established swarm time. If a node without it led a run that has a T0, swarm time would jump. */
export const hasSwarmTime = (clock: ClockState): boolean => clock.errorMs < Number.POSITIVE_INFINITY;

/**
 * Records one round trip to the coordinator of `term`. `sentMs` and `receivedMs` are local times, and the coordinator
 * read `swarmMs` between them.
 */
export function addClockSample(clock: ClockState, term: number, sentMs: number, receivedMs: number, swarmMs: number): void {
  const rttMs = receivedMs - sentMs;
  if (rttMs < 0) return;
  if (term !== clock.term) clock.samples.length = 0;
  clock.term = term;
  clock.samples.push({ rttMs, receivedMs, offsetMs: swarmMs + rttMs / 2 - receivedMs });
  if (clock.samples.length > SAMPLES_MAX) clock.samples.shift();
  const errorMs = (sample: ClockState['samples'][number]): number => sample.rttMs / 2 + (receivedMs - sample.receivedMs) * DRIFT_RATIO;
  const best = clock.samples.reduce((a, b) => (errorMs(b) <= errorMs(a) ? b : a));
  clock.offsetMs = best.offsetMs;
  clock.errorMs = errorMs(best);
}

/** Called on becoming coordinator. Swarm time continues from this node's estimate, or starts as its local clock. */
export function becomeTimeSource(clock: ClockState, term: number): void {
  clock.samples.length = 0;
  clock.term = term;
  if (!hasSwarmTime(clock)) clock.errorMs = 0;
}
