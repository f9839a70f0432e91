// Compares the demand of a plan with what its instances sustain. The shards are placed as in a swarm, which divides them by cores
// and constraints alone, so each instance is judged by the share that it really gets. `plan`, `--mix` and `launch` all use this.

import { type InstanceSize, instanceSizeOf } from '../../../bootstrap/instance-size.ts';
import type { LaunchRequest } from '../../../bootstrap/launch-request.ts';
import { assign } from '../../core/assign.ts';
import type { RosterMember } from '../../core/messages.ts';
import { shardForNodes } from '../../plan/shard-for-nodes.ts';
import { machineCores } from '../../runtime/telemetry/machine-limits.ts';
import { groupDemandsOf, type LaunchedPlan, RESOURCES, type Resource, shardDemands } from './demand.ts';
import { currentPrices } from './price-tables.ts';

/** The instance on which one resource is scarcest. */
export interface Utilization {
  readonly resource: Resource;
  readonly instance: string;
  readonly needed: number;
  readonly sustained: number;
}

export interface InstanceFit {
  readonly sizes: readonly (InstanceSize & { readonly instance: string })[];
  /** One for each resource. The first is the highest, and therefore decides. */
  readonly utilizations: readonly Utilization[];
}

/** The operating system and the node, and one worker for each core. */
const RESERVED_BYTES = { instance: 300e6, core: 100e6 };

export const ratioOf = ({ needed, sustained }: Utilization): number => needed / sustained;

/** Returns how much of a resource is left for endpoints. */
export const usableOf = (size: InstanceSize, resource: Resource): number =>
  resource === 'memoryBytes' ? Math.max(1, size.memoryBytes - RESERVED_BYTES.instance - size.cores * RESERVED_BYTES.core) : size[resource];

function sizesOf(requests: readonly LaunchRequest[], defaultCores: number): InstanceFit['sizes'] {
  const tables = currentPrices();
  return requests.map((request) => ({
    instance: `${request.cloud} ${request.machineTypes.join(',')}`,
    ...instanceSizeOf(tables.get(request.cloud), request, defaultCores),
  }));
}

/** Returns the instances as swarm members, for shard placement. `defaultCores` applies to types of unknown size. */
export function plannedMembersOf(requests: readonly LaunchRequest[], types: readonly string[], defaultCores: number): RosterMember[] {
  const counts = new Map<string, number>();
  const sizes = sizesOf(requests, defaultCores);
  return requests.flatMap((request, requestIndex) => {
    // Several requests can name the same region, and the assignment tells nodes apart by name.
    const place = `${request.cloud} ${request.region}`;
    const before = counts.get(place) ?? 0;
    counts.set(place, before + request.count);
    const { cores } = sizes[requestIndex]!;
    const labels = { vendor: request.cloud, region: request.region };
    const capabilities = { types, cores, memoryMb: 0, capacityMillicores: Math.floor(cores * 1000), labels };
    return Array.from({ length: request.count }, (_, index) => {
      const node = `${place} ${before + index + 1}`;
      return { node, voter: true, role: 'load', capabilities };
    });
  });
}

/** `load` must not be empty. Shards whose constraints no instance is known to meet count as if they could run anywhere. */
export function instanceFitOf(planned: LaunchedPlan, load: readonly LaunchRequest[], defaultCores = machineCores()): InstanceFit {
  const sizes = sizesOf(load, defaultCores);
  const sizeByMember = load.flatMap(({ count }, index) => Array(count).fill(sizes[index]) as typeof sizes);
  const members = plannedMembersOf(load, [...new Set(planned.plan.shards.map(({ type }) => type))], defaultCores);
  const sharded = shardForNodes(planned, members.length).plan;
  const unplaced = new Set(assign(sharded, members).unplaceable.map(({ shard }) => shard));
  const plan = { ...sharded, shards: sharded.shards.map((shard) => (unplaced.has(shard.id) ? { ...shard, constraints: {} } : shard)) };
  const { owners } = assign(plan, members);
  const shardsByOwner = Map.groupBy(plan.shards, ({ id }) => owners[id]);
  const demandOf = shardDemands(plan, groupDemandsOf(planned));
  const demands = members.map(({ node }) => demandOf(shardsByOwner.get(node) ?? []));
  const highestOf = (resource: Resource): Utilization =>
    sizeByMember
      .map((size, index) => ({ resource, instance: size.instance, needed: demands[index]![resource], sustained: usableOf(size, resource) }))
      .reduce((highest, each) => (ratioOf(each) > ratioOf(highest) ? each : highest));
  return { sizes, utilizations: RESOURCES.map(highestOf).sort((one, other) => ratioOf(other) - ratioOf(one)) };
}
