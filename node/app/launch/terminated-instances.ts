// Detects load instances that terminate before the run starts, because the provider reclaimed them or they failed to
// boot. If too few remain, the run can never start, and keeping the others only costs money. The providers are polled
// while the swarm forms, and a failed poll is retried.

import { type Instance, isAlive } from '../../../bootstrap/cloud.ts';
import type { FleetComponents, FleetRecord } from '../../../bootstrap/fleet-record.ts';
import { regionText } from '../../../bootstrap/host-list.ts';

const POLL_MS = 15_000;

export interface TerminationWatchOptions extends Pick<FleetComponents, 'clouds' | 'sleep'> {
  readonly record: FleetRecord;
  /** The instances that were launched. */
  readonly instances: readonly Instance[];
  /** Whether the run can start on the remaining instances. By default it needs all. */
  readonly suffice?: (remaining: readonly Instance[]) => boolean;
  readonly isForming: () => boolean;
  /** A final check for when `isForming` may be stale, because instances also terminate when their run has ended. */
  readonly confirm?: () => Promise<boolean>;
}

/** Returns a message for each region with terminated instances, or null if there are none or the others suffice. */
async function findTerminatedInstances({ clouds, record, instances, suffice }: TerminationWatchOptions): Promise<string | null> {
  const launchedIds = new Set(instances.map(({ id }) => id));
  const terminatedIds = new Set<string>();
  const regionMessages = await Promise.all(
    record.places.map(async ({ cloud: name, region }) => {
      const cloud = clouds.get(name);
      const listed = await cloud?.list({ region, runId: record.runId });
      if (cloud === undefined || !listed?.ok) return [];
      const terminated = listed.value.filter((each) => launchedIds.has(each.id) && !isAlive(each)).map(({ id }) => id);
      if (terminated.length === 0) return [];
      for (const id of terminated) terminatedIds.add(id);
      const reasons = await cloud.terminationReasons?.(region, terminated);
      const reasonText = [...new Set(reasons?.ok ? reasons.value.values() : [])].join('; ');
      const count = terminated.length === 1 ? `instance ${terminated[0]}` : `${terminated.length} instances`;
      return [`${name} ${regionText(region)}: ${count} terminated before the run started${reasonText === '' ? '' : `: ${reasonText}`}`];
    }),
  );
  const found = regionMessages.flat();
  return found.length === 0 || suffice?.(instances.filter(({ id }) => !terminatedIds.has(id))) ? null : found.join('; ');
}

/** Resolves to the first message, or to null if the run starts or ends without one. */
export async function watchTerminations(options: TerminationWatchOptions): Promise<string | null> {
  const { sleep, isForming, confirm } = options;
  for (;;) {
    await sleep(POLL_MS);
    if (!isForming()) return null;
    const found = await findTerminatedInstances(options).catch(() => null);
    if (found !== null && (confirm === undefined || (await confirm()))) return isForming() ? found : null;
  }
}
