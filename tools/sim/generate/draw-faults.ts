// Draws the fault schedule of a seed: kind, time, target and duration. The weights favor faults that break protocols in
// practice (partitions, pauses, coordinator crashes). Faults that simply end a run are rare, so that most runs get far.

import { createSimRandom, RANDOM_STREAM, type SimRandom } from '../random.ts';
import type { FaultKind, FaultSpec } from '../spec.ts';

interface FaultProfile {
  readonly kind: FaultKind;
  readonly weight: number;
  readonly durationMs: readonly [number, number];
  readonly amount: readonly [number, number];
}

const NONE = [0, 0] as const;

/**
 * The meaning of `amount` depends on the kind: the fraction of nodes on one side, sync delay in ms, loss rate or scale
 * factor (see tools/sim/faults.ts).
 */
const PROFILES: readonly FaultProfile[] = [
  { kind: 'partition', weight: 10, durationMs: [300, 25_000], amount: [0.05, 0.6] },
  { kind: 'one-way', weight: 6, durationMs: [300, 20_000], amount: [0.05, 0.6] },
  { kind: 'isolate', weight: 8, durationMs: [300, 25_000], amount: NONE },
  { kind: 'collect-garbage', weight: 10, durationMs: [50, 500], amount: NONE },
  { kind: 'sigstop', weight: 10, durationMs: [1_000, 30_000], amount: NONE },
  { kind: 'crash-restart', weight: 12, durationMs: [200, 12_000], amount: NONE },
  { kind: 'crash-for-good', weight: 6, durationMs: NONE, amount: NONE },
  { kind: 'slow-disk', weight: 6, durationMs: [1_000, 12_000], amount: [50, 1_500] },
  { kind: 'lossy', weight: 6, durationMs: [1_000, 15_000], amount: [0.05, 0.4] },
  { kind: 'stop-order', weight: 1.5, durationMs: NONE, amount: [0, 1] },
  { kind: 'scale-order', weight: 3, durationMs: NONE, amount: [0, 3] },
  { kind: 'forged-order', weight: 3, durationMs: NONE, amount: [0, 1] },
  { kind: 'intruder', weight: 3, durationMs: NONE, amount: [0, 1] },
  { kind: 'abort-wanted', weight: 0.7, durationMs: NONE, amount: NONE },
  { kind: 'signal-leave', weight: 0.8, durationMs: NONE, amount: [0, 1] },
  { kind: 'storage-failed', weight: 0.7, durationMs: NONE, amount: NONE },
  { kind: 'clock-jumped', weight: 2, durationMs: NONE, amount: [-5_000, 5_000] },
];

const HARMLESS_KINDS: ReadonlySet<FaultKind> = new Set(['collect-garbage', 'forged-order', 'intruder', 'clock-jumped']);
export const ALL_FAULTS: readonly FaultProfile[] = PROFILES;
/** A run with only these faults must end like one without faults. */
export const HARMLESS_FAULTS: readonly FaultProfile[] = PROFILES.filter((profile) => HARMLESS_KINDS.has(profile.kind));

function drawProfile(random: SimRandom, profiles: readonly FaultProfile[]): FaultProfile {
  let remaining = random.between(
    0,
    profiles.reduce((sum, profile) => sum + profile.weight, 0),
  );
  for (const profile of profiles) {
    remaining -= profile.weight;
    if (remaining < 0) return profile;
  }
  return profiles[0]!;
}

/** Uses a separate random stream, so that recorded seeds keep drawing the same other faults. New fault kinds should do the same. */
function drawWorkerCrashes(seed: number, nodeCount: number, healMs: number): FaultSpec[] {
  const random = createSimRandom(seed, RANDOM_STREAM.workerFaults);
  const count = random.bernoulli(0.25) ? random.integer(1, 3) : 0;
  return Array.from(
    { length: count },
    (): FaultSpec => ({
      kind: 'worker-crash',
      atMs: Math.round(random.between(200, healMs)),
      durationMs: Math.round(random.between(100, 1_500)),
      target: random.integer(0, nodeCount - 1),
      amount: 0,
    }),
  );
}

/** Also uses a separate stream. A provider reclaims several instances of one type together, so the notices are close in time. */
function drawSpotNotices(seed: number, nodeCount: number, healMs: number): FaultSpec[] {
  const random = createSimRandom(seed, RANDOM_STREAM.spotNotices);
  const count = random.bernoulli(0.15) ? random.integer(1, 2) : 0;
  const firstMs = random.between(200, healMs);
  return Array.from(
    { length: count },
    (): FaultSpec => ({
      kind: 'spot-notice',
      atMs: Math.round(Math.min(healMs, firstMs + random.between(0, 5_000))),
      durationMs: random.bernoulli(0.5) ? 25_000 : 110_000,
      target: random.bernoulli(0.3) ? 'coordinator' : random.integer(0, nodeCount - 1),
      amount: Math.round(random.between(0, 8_000)),
    }),
  );
}

export function drawFaults(seed: number, nodeCount: number, healMs: number, profiles: readonly FaultProfile[]): FaultSpec[] {
  const random = createSimRandom(seed, RANDOM_STREAM.faults);
  const count = Math.round(random.skewedLow(1, 14));
  const faults = Array.from({ length: count }, (): FaultSpec => {
    const profile = drawProfile(random, profiles);
    return {
      kind: profile.kind,
      atMs: Math.round(random.between(200, healMs)),
      durationMs: Math.round(random.skewedLow(...profile.durationMs)),
      target: random.bernoulli(0.35) ? 'coordinator' : random.integer(0, nodeCount - 1),
      amount: random.between(...profile.amount),
    };
  });
  if (profiles === ALL_FAULTS) faults.push(...drawWorkerCrashes(seed, nodeCount, healMs), ...drawSpotNotices(seed, nodeCount, healMs));
  return faults.sort((a, b) => a.atMs - b.atMs);
}
