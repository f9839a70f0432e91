// Decides whether the steady state returned after a fault. It must hold after the last damage that is attributed to the
// fault, so its first return is not enough: a service may live on its caches for a while and fail afterwards.

import type { Injection, Relapse } from '../../../core/fault-injection.ts';
import { FAILURES_LATE_MS } from '../signals/deviations.ts';

export type Recovery = Injection['settled'];

/** `isAttributed` decides whether a relapse belongs to the fault, given the time since which the steady state had held. */
export function recoveryOf({ settled, relapses = [] }: Injection, isAttributed: (relapse: Relapse, sinceMs: number) => boolean): Recovery {
  let recovery = settled;
  for (const relapse of relapses) {
    if (recovery?.isSteady !== true || !isAttributed(relapse, recovery.atSwarmMs)) break;
    const { atSwarmMs, why, ended } = relapse;
    recovery = ended?.isInTime
      ? { isSteady: true, atSwarmMs: ended.atSwarmMs, why: '' }
      : { isSteady: false, atSwarmMs, why: `it held at first and broke later: ${why}` };
  }
  return recovery;
}

/** During the run, the damage is not yet measured, so every relapse counts that is early enough to be attributed. */
export const liveRecoveryOf = (injection: Injection): Recovery =>
  recoveryOf(injection, ({ atSwarmMs }, sinceMs) => atSwarmMs <= sinceMs + FAILURES_LATE_MS);
