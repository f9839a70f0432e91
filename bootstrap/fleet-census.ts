// Asks the providers which instances of a run are left. Every wait for instances to end polls through this file, and differs
// only in its condition. A region or host that does not respond is never taken for empty.

import { type CloudError, isAlive, isOnHost } from './cloud.ts';
import { cloudOf, type FleetComponents, type FleetRecord, type FleetRegion, type RecordedInstance } from './fleet-record.ts';

export interface FleetCensus {
  readonly alive: readonly RecordedInstance[];
  /** The regions that could not be listed, with the reasons. */
  readonly silentRegions: readonly (FleetRegion & { readonly errors: readonly Partial<CloudError>[] })[];
  /** An error for each existing host of the other regions that did not respond, and may run one more instance. */
  readonly silentHosts: readonly CloudError[];
}

export async function takeCensus(fleet: Pick<FleetComponents, 'clouds'>, { runId, places }: FleetRecord): Promise<FleetCensus> {
  const regions = await Promise.all(
    places.map(async ({ cloud, region }) => ({ cloud, region, listed: await cloudOf(fleet, cloud).list({ region, runId }) })),
  );
  return {
    alive: regions.flatMap(({ listed, ...place }) => (listed.ok ? listed.value.filter(isAlive).map(({ id }) => ({ ...place, id })) : [])),
    silentRegions: regions.flatMap(({ listed, ...place }) => (listed.ok ? [] : { ...place, errors: listed.problems })),
    silentHosts: regions.flatMap(({ listed }) => listed.unreachable ?? []),
  };
}

const isSameRegion = (one: FleetRegion, other: FleetRegion): boolean => one.cloud === other.cloud && one.region === other.region;

export const hasResponded = ({ silentRegions }: FleetCensus, region: FleetRegion): boolean =>
  !silentRegions.some((each) => isSameRegion(each, region));

export const isKnownGone = (census: FleetCensus, instance: RecordedInstance): boolean =>
  hasResponded(census, instance) &&
  !census.silentHosts.some((error) => isOnHost(instance, error)) &&
  !census.alive.some((each) => each.id === instance.id && isSameRegion(each, instance));

/** Whether every region has responded, and none lists a live instance. */
export const areAllGone = ({ alive, silentRegions }: FleetCensus): boolean => alive.length === 0 && silentRegions.length === 0;

export interface CensusPolling {
  readonly pollMs: number;
  /** Checked before each poll. */
  readonly isOver: () => boolean;
}

/** Yields a census at once, and then another after each pause. */
export async function* pollCensus(
  fleet: Pick<FleetComponents, 'clouds' | 'sleep'>,
  record: FleetRecord,
  { pollMs, isOver }: CensusPolling,
): AsyncGenerator<FleetCensus> {
  while (!isOver()) {
    yield await takeCensus(fleet, record);
    await fleet.sleep(pollMs);
  }
}
