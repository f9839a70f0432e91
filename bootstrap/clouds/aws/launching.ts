// Executes a launch request: creates the security group, launches the batches, checks the new instances, and assigns
// addresses.
//
// Each batch falls back through the placements until it is full. A capacity error moves to the next placement and a
// quota error to the next type or market; any other error stops the launch. Batches share the set of exhausted
// placements. A restarted launcher gets the same instances through the client tokens (run-instances.ts), and any
// surplus from a different fallback path is terminated.

import type { CloudComponents, Instance, LaunchOrder, LaunchOutcome, Refusal } from '../../cloud.ts';
import { provideAddresses } from './addresses.ts';
import { type CallEc2, isUnclear, pooled } from './calls.ts';
import { endInstances } from './ending.ts';
import { ensureGroup } from './group.ts';
import { describeNew, filtersOf, instanceOf, isAlive, listInstances } from './listing.ts';
import type { Network } from './network.ts';
import { batchesOf, clientTokenOf, type Place, placesOf, requestOf } from './order-shape.ts';
import { NO_GROUP, nameOfReason, refusalOf } from './refusals.ts';
import type { BlockDevice, Ec2Instance } from './shapes.ts';

export interface LaunchInit extends Pick<CloudComponents, 'wallNowMs' | 'sleep'> {
  readonly call: CallEc2;
  readonly order: LaunchOrder;
  readonly network: Network;
  /** Null keeps the root volume of the image or launch template. */
  readonly rootVolume: BlockDevice | null;
  readonly signal: AbortSignal;
}

/** State that all batches of a request share. */
interface Progress {
  readonly exhausted: Set<Place>;
  readonly refusals: Refusal[];
  isStopped: boolean;
  /** True if a failed call may have been executed. */
  isUnclear: boolean;
}

export async function launchOrder(init: LaunchInit): Promise<LaunchOutcome> {
  const { call, order, network, signal } = init;
  if (signal.aborted) return { instances: [], refusals: [] };
  const group = await ensureGroup(init);
  if (!group.ok) return { instances: [], refusals: [group.refusal] };
  const before = await listInstances(call, order.region, filtersOf(order.runId));
  if (!before.ok) return { instances: [], refusals: [before.refusal] };
  const there = before.value.filter((instance) => instance.orderId === order.orderId && isAlive(instance));

  const progress: Progress = { exhausted: new Set(), refusals: [], isStopped: false, isUnclear: false };
  const places = placesOf(order, network.subnets);
  const isWhole = there.length >= order.count;
  const made = isWhole
    ? []
    : await pooled(batchesOf(order.count), (size, index) => launchBatch(init, { places, groupId: group.value, progress, index, size }));
  const arrived = await lookAt(init, made.flat(), progress);
  const instances = uniqueOf([...there, ...arrived]);
  const surplus = instances.splice(order.count);
  const { refusals: left } = await endInstances(call, surplus);
  progress.refusals.push(...left);
  if (order.address !== 'reserved' || signal.aborted || instances.length === 0) return outcomeOf(order, instances, progress);
  const addressed = await provideAddresses(init, instances);
  // An instance without its reserved address is useless against a target with an allowlist.
  const ended = signal.aborted ? { refusals: [] } : await endInstances(call, addressed.bare);
  const kept = signal.aborted ? instances : addressed.instances;
  return outcomeOf(order, kept, { ...progress, refusals: [...progress.refusals, ...addressed.refusals, ...ended.refusals] });
}

const uniqueOf = (instances: readonly Instance[]): Instance[] => [...new Map(instances.map((each) => [each.id, each])).values()];

function outcomeOf(
  { count }: LaunchOrder,
  instances: readonly Instance[],
  { refusals, isUnclear }: Pick<Progress, 'refusals' | 'isUnclear'>,
): LaunchOutcome {
  // Errors during fallback are irrelevant if all instances were launched.
  if (instances.length >= count) return { instances, refusals: [] };
  return { instances, refusals: [...new Map(refusals.map((each) => [each.message, each])).values()], ...(isUnclear ? { isUnclear } : {}) };
}

interface BatchInit {
  readonly places: readonly Place[];
  readonly groupId: string;
  readonly progress: Progress;
  readonly index: number;
  readonly size: number;
}

async function launchBatch(
  { call, order, rootVolume, signal }: LaunchInit,
  { places, groupId, progress, index, size }: BatchInit,
): Promise<readonly Ec2Instance[]> {
  const made: Ec2Instance[] = [];
  for (const place of places) {
    const left = size - made.length;
    if (left === 0 || signal.aborted || progress.isStopped) break;
    if (progress.exhausted.has(place)) continue;
    const request = requestOf(order, place, groupId, clientTokenOf(order, index, place, left), left);
    const sized = rootVolume === null ? request : { ...request, BlockDeviceMappings: [rootVolume] };
    const answer = await call('RunInstances', sized, { signal, notYet: NO_GROUP });
    if (answer.ok) {
      const alive = (answer.value.Instances ?? []).filter(({ State }) => State?.Name === 'pending' || State?.Name === 'running');
      made.push(...alive);
      if (alive.length > 0) {
        // EC2 launches as many as it can and gives no reason for the shortfall.
        if (alive.length < left) progress.refusals.push(givenInPart(order, place, alive.length, left));
        continue;
      }
      progress.refusals.push(goneAlready(order));
      progress.isStopped = true;
      break;
    }
    progress.refusals.push(answer.refusal);
    progress.isUnclear ||= isUnclear(answer.refusal);
    for (const closed of closedBy(answer.refusal, place, places)) progress.exhausted.add(closed);
    progress.isStopped ||= !progress.exhausted.has(place);
  }
  return made;
}

/**
 * Returns the placements that an error at one placement rules out for the rest of the request. Empty if the error does
 * not depend on the placement.
 */
export function closedBy({ cause }: Refusal, place: Place, places: readonly Place[]): readonly Place[] {
  if (cause === 'capacity') return [place];
  // A quota applies to all zones of a region.
  if (cause === 'quota') return places.filter(({ market, machineType }) => market === place.market && machineType === place.machineType);
  return [];
}

/**
 * Returns the current state of new instances. One that terminated immediately (a volume error, or no capacity after
 * all) is recorded as an error with EC2's reason.
 */
async function lookAt(init: LaunchInit, made: readonly Ec2Instance[], { refusals }: Progress): Promise<readonly Instance[]> {
  const { call, order, signal, wallNowMs } = init;
  if (made.length === 0) return [];
  const ids = made.flatMap(({ InstanceId }) => InstanceId ?? []);
  const shown = signal.aborted ? [] : await describeNew(call, ids, signal);
  const byId = new Map([...made, ...shown].map((instance) => [instance.InstanceId, instance]));
  const instances = [...byId.values()].flatMap((instance) => {
    const [mine] = instanceOf(instance, order.region);
    if (mine === undefined || isAlive(mine)) return mine ?? [];
    const { Code = 'Server.InternalError', Message = 'the instance terminated immediately' } = instance.StateReason ?? {};
    refusals.push(refusalOf(mine.id, { name: nameOfReason(Code), message: Message }, wallNowMs()));
    return [];
  });
  return instances;
}

const givenInPart = ({ region }: LaunchOrder, { market, machineType, zone }: Place, got: number, asked: number): Refusal => ({
  code: 'QUILT_AWS_CAPACITY',
  message: `aws RunInstances: ${zone ?? region} provided only ${got} of ${asked} ${machineType} ${market}`,
  hint: 'list more zones or instance types in --on, or use the other market',
  cause: 'capacity',
});

const goneAlready = ({ runId, orderId }: LaunchOrder): Refusal => ({
  code: 'QUILT_AWS_ORDER_USED',
  message: `aws: request ${orderId} of run ${runId} was already launched, and its instances are terminated`,
  hint: 'use a new run ID',
  cause: 'invalid',
});
