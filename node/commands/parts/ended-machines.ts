// Detects load instances that end before the run begins, because the provider reclaimed them or they could not boot. If too
// few remain, the run will never begin, and every further minute of the others is wasted. The providers are polled while
// the swarm forms; one that does not respond is asked again.

import type { Instance } from '../../../bootstrap/cloud.ts';
import type { FleetComponents, FleetRecord } from '../../../bootstrap/fleet-record.ts';

const LOOK_MS = 15_000;

export interface EndedInit {
  readonly clouds: FleetComponents['clouds'];
  readonly record: FleetRecord;
  /** Those that were launched. */
  readonly instances: readonly Instance[];
  /** Whether the run can begin on the instances that remain. Default: it needs all. */
  readonly suffice?: (remaining: readonly Instance[]) => boolean;
}

/** A sentence for each region where instances have ended; null if none has, or if the others suffice. */
export async function endedMachines({ clouds, record, instances, suffice }: EndedInit): Promise<string | null> {
  const mine = new Set(instances.map(({ id }) => id));
  const lost = new Set<string>();
  const sentences = await Promise.all(
    record.places.map(async ({ cloud: name, region }) => {
      const cloud = clouds.get(name);
      const listed = await cloud?.list({ region, runId: record.runId });
      if (cloud === undefined || !listed?.ok) return [];
      const ended = listed.value.filter(({ id, state }) => mine.has(id) && (state === 'gone' || state === 'stopping')).map(({ id }) => id);
      if (ended.length === 0) return [];
      for (const id of ended) lost.add(id);
      const reasons = await cloud.whyEnded?.(region, ended);
      const why = [...new Set(reasons?.ok ? reasons.value.values() : [])].join('; ');
      const count = ended.length === 1 ? `machine ${ended[0]}` : `${ended.length} machines`;
      return [`${name} ${region}: ${count} ended before the run began${why === '' ? '' : `: ${why}`}`];
    }),
  );
  const found = sentences.flat();
  return found.length === 0 || suffice?.(instances.filter(({ id }) => !lost.has(id))) ? null : found.join('; ');
}

export interface WatchInit extends EndedInit {
  readonly sleep: FleetComponents['sleep'];
  readonly isForming: () => boolean;
  /** Asked last, where `isForming` may be out of date: instances also end because their run is over. */
  readonly confirm?: () => Promise<boolean>;
}

/** The first that is found; null when the run has begun, or come to its end, without any. */
export async function watchEnds({ sleep, isForming, confirm, ...init }: WatchInit): Promise<string | null> {
  for (;;) {
    await sleep(LOOK_MS);
    if (!isForming()) return null;
    const found = await endedMachines(init).catch(() => null);
    if (found !== null && (confirm === undefined || (await confirm()))) return isForming() ? found : null;
  }
}
