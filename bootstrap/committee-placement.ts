// Chooses the region and instance type of each member of a launch's committee. Members go only where the launch has load
// instances, and are spread so that the loss of one region or one provider leaves a majority wherever that is possible.

import type { LaunchRequest } from './launch-request.ts';
import type { PriceTable } from './prices/table.ts';

type Region = Pick<LaunchRequest, 'cloud' | 'region'>;

export const majorityOf = (size: number): number => Math.floor(size / 2) + 1;

const regionName = ({ cloud, region }: Region): string => `${cloud} ${region}`;

export interface PlacementInit {
  /** The load requests in whose regions members may run; at least one. */
  readonly load: readonly LaunchRequest[];
  readonly size: number;
  readonly vcpusMin: number;
  readonly tables: ReadonlyMap<string, PriceTable>;
}

/** Returns one on-demand request for each region that gets members. Ties go to the region with more load. */
export function placeCommittee({ load, size, vcpusMin, tables }: PlacementInit): LaunchRequest[] {
  const regions = [...Map.groupBy(load, regionName).values()]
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
    .map(({ request, seats }) => ({
      ...request,
      machineTypes: [typeFor(request, vcpusMin, tables)],
      count: seats,
      markets: ['on-demand'],
    }));
}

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
  const [cheapest] = (tables.get(cloud)?.machines ?? [])
    .filter((each) => each.region === region && familyOf(each.machineType) === familyOf(loadType) && each.vcpus >= vcpusMin)
    .sort((one, other) => one.onDemandUsdPerHour - other.onDemandUsdPerHour);
  return cheapest?.machineType ?? loadType;
}

/** Returns a warning if one region, or else one provider, holds a majority of the committee. */
export function concentrationWarning(committee: readonly LaunchRequest[]): string | null {
  const members = committee.flatMap((request) => Array<LaunchRequest>(request.count).fill(request));
  if (members.length === 1) return 'with one member, load instances vote too; use --committee 3 or 5 to keep them free of that work';
  const domains = [
    { kind: 'region', groups: Map.groupBy(members, regionName) },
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
