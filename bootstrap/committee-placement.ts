// Chooses the region and instance type of each member of a launch's committee. Members go only where the launch has load
// instances, and are spread so that the loss of one region or one provider leaves a majority wherever that is possible.

import { CORE_LIMITS } from '../node/core/config.ts';
import { formatRegion } from './host-list.ts';
import type { InstanceRequest, LaunchRequest } from './launch-request.ts';
import type { PriceTable } from './prices/table.ts';

export const majorityOf = (size: number): number => Math.floor(size / 2) + 1;

export interface PlacementInit {
  /** The load requests in whose regions members may run; at least one. */
  readonly load: readonly LaunchRequest[];
  readonly size: number;
  readonly vcpusMin: number;
  readonly tables: ReadonlyMap<string, PriceTable>;
}

/** Returns one on-demand request for each region that gets members. Ties go to the region with more load. */
export function placeCommittee({ load, size, vcpusMin, tables }: PlacementInit): LaunchRequest[] {
  const regions = [...Map.groupBy(load, formatRegion).values()]
    .map((requests) => ({
      request: requests[0] as LaunchRequest,
      instances: requests.reduce((sum, { count }) => sum + count, 0),
      seats: 0,
    }))
    .sort((one, other) => other.instances - one.instances);
  const wouldHoldMajority = (seats: number): number => Number(seats + 1 >= majorityOf(size));
  const rankOf = ({ request, seats }: (typeof regions)[number]): number => {
    const providerSeats = regions.reduce((sum, each) => sum + (each.request.cloud === request.cloud ? each.seats : 0), 0);
    const criteria = [wouldHoldMajority(seats), wouldHoldMajority(providerSeats), seats, providerSeats];
    return criteria.reduce((rank, criterion) => rank * (size + 1) + criterion, 0);
  };
  for (let seat = 0; seat < size; seat++) regions.reduce((best, each) => (rankOf(each) < rankOf(best) ? each : best)).seats += 1;
  return regions
    .filter(({ seats }) => seats > 0)
    .map(({ request, seats }) => {
      const type = typeFor(request, vcpusMin, tables);
      // A stated price or size is that of the load's type.
      const { stated, ...otherSettings } = request.settings ?? {};
      const isOtherType = stated !== undefined && type !== request.machineTypes[0];
      return { ...request, ...(isOtherType && { settings: otherSettings }), machineTypes: [type], count: seats, markets: ['on-demand'] };
    });
}

/** As in the compute-optimized families. */
const MEMORY_GIB_PER_VCPU = 2;

/** `c7i` of c7i.large, `e2-standard` of e2-standard-4. */
const familyOf = (machineType: string): string => machineType.replace(/[.-][^.-]*$/, '');

/**
 * Returns the cheapest sufficient type in the load instances' family, which has their architecture and counts against
 * the same quota. Without prices, returns the type of the load instances.
 */
function typeFor(
  { cloud, region, machineTypes: [loadType = ''] }: LaunchRequest,
  vcpusMin: number,
  tables: PlacementInit['tables'],
): string {
  const family = (tables.get(cloud)?.machines ?? []).filter(
    (each) => each.region === region && familyOf(each.machineType) === familyOf(loadType),
  );
  // Burstable sizes differ only in memory. A member needs no more of it than the load instances have.
  const loadGiB = family.find(({ machineType }) => machineType === loadType)?.memoryGiB ?? Number.POSITIVE_INFINITY;
  const memoryGiBMin = Math.min(loadGiB, vcpusMin * MEMORY_GIB_PER_VCPU);
  const [cheapest] = family
    .filter(({ vcpus, memoryGiB }) => vcpus >= vcpusMin && memoryGiB >= memoryGiBMin)
    .sort((one, other) => one.onDemandUsdPerHour - other.onDemandUsdPerHour);
  return cheapest?.machineType ?? loadType;
}

/** Returns a warning if one region, or else one provider, holds a majority of the committee. */
export function concentrationWarning(committee: readonly LaunchRequest[]): string | null {
  const members = committee.flatMap((request) => Array<LaunchRequest>(request.count).fill(request));
  if (members.length === 1) return 'with one member, load instances vote too; use --committee 3 or 5 to keep them free of that work';
  const domains = [
    { kind: 'region', groups: Map.groupBy(members, formatRegion) },
    { kind: 'provider', groups: Map.groupBy(members, ({ cloud }) => cloud) },
  ];
  for (const { kind, groups } of domains) {
    for (const [name, { length }] of groups) {
      if (length < majorityOf(members.length)) continue;
      return `${name} holds ${length} of the ${members.length} members: the run ends if that ${kind} fails; it takes three ${kind}s to avoid this`;
    }
  }
  return null;
}

/** Predicts the choice of node/core/reachability/voter-choice.ts: seeds first, spread over regions and then over providers. */
function expectedVoters(eligible: readonly InstanceRequest[], launcherSeats: number): InstanceRequest[] {
  const instances = eligible.flatMap((request) => Array<InstanceRequest>(Math.min(request.count, CORE_LIMITS.votersMax)).fill(request));
  const seeds = instances.filter(({ isSeed }) => isSeed);
  const candidates = seeds.length + launcherSeats >= 3 ? seeds : instances;
  const seatsMax = Math.min(CORE_LIMITS.votersMax, candidates.length + launcherSeats);
  const seats = seatsMax % 2 === 0 ? seatsMax - 1 : seatsMax;
  const voters: InstanceRequest[] = [];
  const rankOf = ({ cloud, region, isSeed }: InstanceRequest): number => {
    const sameProvider = voters.filter((voter) => voter.cloud === cloud);
    const sameRegion = sameProvider.filter((voter) => voter.region === region);
    return (Number(!isSeed) * seats + sameRegion.length) * seats + sameProvider.length;
  };
  while (voters.length + launcherSeats < seats) voters.push(...candidates.sort((one, other) => rankOf(one) - rankOf(other)).splice(0, 1));
  return voters;
}

/** Returns a warning if a launch at several providers has no full committee, and one provider will hold a majority of its voters. */
export function voterConcentrationWarning(requests: readonly InstanceRequest[]): string | null {
  const committeeSize = requests.reduce((sum, { count, isCommittee }) => sum + (isCommittee ? count : 0), 0);
  if (committeeSize > 1 || new Set(requests.map(({ cloud }) => cloud)).size === 1) return null;
  const launcherSeats = committeeSize === 0 ? 1 : 0;
  const eligible = requests.filter(({ isSeed, isSpare, markets }) => isSeed || !(isSpare || markets.includes('spot')));
  const voters = expectedVoters(eligible, launcherSeats);
  const seats = voters.length + launcherSeats;
  for (const [cloud, { length }] of Map.groupBy(voters, (voter) => voter.cloud)) {
    if (length < majorityOf(seats)) continue;
    return `${cloud} is expected to hold ${length} of ${seats}: the run ends if that provider fails; --committee 3 with three providers avoids this`;
  }
  return null;
}
