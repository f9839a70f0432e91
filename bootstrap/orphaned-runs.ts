// Decides which runs a process other than their launcher may terminate, from the local records and the tags at the
// providers. Deadlines are absolute times, so the decision is the same after a suspend or a restart of `reap`. Tags use
// the launching computer's clock, which may differ from this one's.

import type { Instance, NetworkResource } from './cloud.ts';
import type { FleetRegion } from './fleet-record.ts';
import type { LauncherState } from './launcher.ts';

/** The resources of one run in one region. */
export interface TaggedRun {
  readonly runId: string;
  readonly place: FleetRegion;
  /** The latest expiry among its tags, or null if none has one. */
  readonly expiresWallMs: number | null;
  readonly machines: number;
  readonly addresses: number;
  readonly groups: number;
  /** Number of unattached disks. */
  readonly disks: number;
}

export interface RunExpiryInfo {
  /** Expiry in the local record, or null if there is no record. */
  readonly recordedEndMs: number | null;
  /** Expiry in the tags, or null if no resource with an expiry was found. */
  readonly taggedEndMs: number | null;
  /** Also `unknown` for a swarm that continues without its launcher. */
  readonly launcher: LauncherState;
}

/** `abandoned`: not expired, but its launcher is dead. `active`: still running. `no-expiry`: no expiry is known. */
export type RunExpiryState = 'expired' | 'abandoned' | 'active' | 'no-expiry';

/**
 * Allowance for clock skew. Less would terminate runs from computers with slow clocks; more would add cost for
 * instances that failed to terminate on their own. provider-clock.ts limits the skew of both the launcher and `reap`,
 * and the sum is below this.
 */
export const CLOCK_SKEW_ALLOWANCE_MS = 5 * 60_000;

export function classifyRun({ recordedEndMs, taggedEndMs, launcher }: RunExpiryInfo, nowMs: number): RunExpiryState {
  // A live launcher terminates its own run. A slow teardown would otherwise look expired.
  if (launcher === 'alive') return 'active';
  if (recordedEndMs !== null && recordedEndMs <= nowMs) return 'expired';
  if (taggedEndMs !== null && taggedEndMs + CLOCK_SKEW_ALLOWANCE_MS <= nowMs) return 'expired';
  if (launcher === 'gone') return 'abandoned';
  return recordedEndMs === null && taggedEndMs === null ? 'no-expiry' : 'active';
}

/** Groups resources by run, ignoring terminated instances. */
export function groupTaggedResources(
  place: FleetRegion,
  instances: readonly Instance[],
  networkResources: readonly NetworkResource[],
): readonly TaggedRun[] {
  const resources = [
    ...instances.filter(({ state }) => state !== 'gone').map((instance) => ({ ...instance, kind: 'machine' as const })),
    ...networkResources,
  ];
  return [...Map.groupBy(resources, ({ runId }) => runId)].map(([runId, runResources]) => {
    const expiries = runResources.flatMap(({ expiresWallMs }) => expiresWallMs ?? []);
    const count = (wanted: (typeof resources)[number]['kind']): number => runResources.filter(({ kind }) => kind === wanted).length;
    return {
      runId,
      place,
      expiresWallMs: expiries.length === 0 ? null : Math.max(...expiries),
      machines: count('machine'),
      addresses: count('address'),
      groups: count('group'),
      disks: count('disk'),
    };
  });
}
