// Executes a launch request: creates the security group, launches the batches, checks the new instances, and assigns
// addresses.
//
// Each batch falls back through the placements until it is full. A capacity error moves to the next placement and a
// quota error to the next type or market; any other error stops the launch. Batches share the set of exhausted
// placements. A restarted launcher gets the same instances through the client tokens (run-instances.ts), and any
// surplus from a different fallback path is terminated.

import type { CloudComponents, CloudError, CloudLaunchRequest, Instance, LaunchOutcome } from '../../cloud.ts';
import { isAlive } from '../../cloud.ts';
import { assignElasticIps } from './addresses.ts';
import type { BlockDevice, Ec2Instance } from './api-types.ts';
import { type CallEc2, isAmbiguousEc2Error, mapEc2Calls } from './calls.ts';
import { codeOfStateReason, NO_GROUP, toEc2Error } from './errors.ts';
import { describeNewInstances, instanceOf, listInstances, runTagFilters } from './listing.ts';
import type { AwsNetwork } from './network.ts';
import { batchesOf, buildRunInstancesInput, clientTokenOf, type Ec2Placement, ec2PlacementsOf } from './run-instances.ts';
import { ensureSecurityGroup } from './security-group.ts';
import { terminateInstances } from './terminate.ts';

export interface Ec2LaunchOptions extends Pick<CloudComponents, 'wallNowMs' | 'sleep'> {
  readonly call: CallEc2;
  readonly order: CloudLaunchRequest;
  readonly network: AwsNetwork;
  /** Null keeps the root volume of the image or launch template. */
  readonly rootVolume: BlockDevice | null;
  readonly signal: AbortSignal;
}

/** State that all batches of a request share. */
interface Progress {
  readonly exhausted: Set<Ec2Placement>;
  readonly errors: CloudError[];
  isStopped: boolean;
  /** True if a failed call may have been executed. */
  isAmbiguous: boolean;
}

export async function launchEc2Instances(init: Ec2LaunchOptions): Promise<LaunchOutcome> {
  const { call, order, network, signal } = init;
  if (signal.aborted) return { instances: [], errors: [] };
  const group = await ensureSecurityGroup(init);
  if (!group.ok) return { instances: [], errors: [group.error] };
  const before = await listInstances(call, order.region, runTagFilters(order.runId));
  if (!before.ok) return { instances: [], errors: [before.error] };
  const existing = before.value.filter((instance) => instance.orderId === order.orderId && isAlive(instance));

  const progress: Progress = { exhausted: new Set(), errors: [], isStopped: false, isAmbiguous: false };
  const placements = ec2PlacementsOf(order, network.subnets);
  const isWhole = existing.length >= order.count;
  const made = isWhole
    ? []
    : await mapEc2Calls(batchesOf(order.count), (size, index) =>
        launchBatch(init, { placements, groupId: group.value, progress, index, size }),
      );
  const arrived = await checkNewInstances(init, made.flat(), progress);
  const instances = uniqueOf([...existing, ...arrived]);
  const surplus = instances.splice(order.count);
  const { errors: left } = await terminateInstances(call, surplus);
  progress.errors.push(...left);
  if (order.address !== 'reserved' || signal.aborted || instances.length === 0) return outcomeOf(order, instances, progress);
  const addressed = await assignElasticIps(init, instances);
  // An instance without its reserved address is useless against a target with an allowlist.
  const ended = signal.aborted ? { errors: [] } : await terminateInstances(call, addressed.withoutAddress);
  const kept = signal.aborted ? instances : addressed.instances;
  return outcomeOf(order, kept, { ...progress, errors: [...progress.errors, ...addressed.errors, ...ended.errors] });
}

const uniqueOf = (instances: readonly Instance[]): Instance[] => [...new Map(instances.map((each) => [each.id, each])).values()];

function outcomeOf(
  { count }: CloudLaunchRequest,
  instances: readonly Instance[],
  { errors, isAmbiguous }: Pick<Progress, 'errors' | 'isAmbiguous'>,
): LaunchOutcome {
  // Errors during fallback are irrelevant if all instances were launched.
  if (instances.length >= count) return { instances, errors: [] };
  return { instances, errors: [...new Map(errors.map((each) => [each.message, each])).values()], ...(isAmbiguous ? { isAmbiguous } : {}) };
}

interface BatchInit {
  readonly placements: readonly Ec2Placement[];
  readonly groupId: string;
  readonly progress: Progress;
  readonly index: number;
  readonly size: number;
}

async function launchBatch(
  { call, order, rootVolume, signal }: Ec2LaunchOptions,
  { placements, groupId, progress, index, size }: BatchInit,
): Promise<readonly Ec2Instance[]> {
  const made: Ec2Instance[] = [];
  for (const placement of placements) {
    const left = size - made.length;
    if (left === 0 || signal.aborted || progress.isStopped) break;
    if (progress.exhausted.has(placement)) continue;
    const request = buildRunInstancesInput(order, placement, groupId, clientTokenOf(order, index, placement, left), left);
    const sized = rootVolume === null ? request : { ...request, BlockDeviceMappings: [rootVolume] };
    const result = await call('RunInstances', sized, { signal, retryCodes: NO_GROUP });
    if (result.ok) {
      const alive = (result.value.Instances ?? []).filter(({ State }) => State?.Name === 'pending' || State?.Name === 'running');
      made.push(...alive);
      if (alive.length > 0) {
        // EC2 launches as many as it can and gives no reason for the shortfall.
        if (alive.length < left) progress.errors.push(partialCapacityError(order, placement, alive.length, left));
        continue;
      }
      progress.errors.push(alreadyTerminatedError(order));
      progress.isStopped = true;
      break;
    }
    progress.errors.push(result.error);
    progress.isAmbiguous ||= isAmbiguousEc2Error(result.error);
    for (const closed of placementsExcludedBy(result.error, placement, placements)) progress.exhausted.add(closed);
    progress.isStopped ||= !progress.exhausted.has(placement);
  }
  return made;
}

/**
 * Returns the placements that an error at one placement rules out for the rest of the request. Empty if the error does
 * not depend on the placement.
 */
export function placementsExcludedBy(
  { cause }: CloudError,
  placement: Ec2Placement,
  placements: readonly Ec2Placement[],
): readonly Ec2Placement[] {
  if (cause === 'capacity') return [placement];
  // A quota applies to all zones of a region.
  if (cause === 'quota')
    return placements.filter(({ market, machineType }) => market === placement.market && machineType === placement.machineType);
  return [];
}

/**
 * Returns the current state of new instances. One that terminated immediately (a volume error, or no capacity after
 * all) is recorded as an error with EC2's reason.
 */
async function checkNewInstances(init: Ec2LaunchOptions, made: readonly Ec2Instance[], { errors }: Progress): Promise<readonly Instance[]> {
  const { call, order, signal, wallNowMs } = init;
  if (made.length === 0) return [];
  const ids = made.flatMap(({ InstanceId }) => InstanceId ?? []);
  const shown = signal.aborted ? [] : await describeNewInstances(call, ids, signal);
  const byId = new Map([...made, ...shown].map((instance) => [instance.InstanceId, instance]));
  const instances = [...byId.values()].flatMap((instance) => {
    const [mine] = instanceOf(instance, order.region);
    if (mine === undefined || isAlive(mine)) return mine ?? [];
    const { Code = 'Server.InternalError', Message = 'the instance terminated immediately' } = instance.StateReason ?? {};
    errors.push(toEc2Error(mine.id, { name: codeOfStateReason(Code), message: Message }, wallNowMs()));
    return [];
  });
  return instances;
}

const partialCapacityError = (
  { region }: CloudLaunchRequest,
  { market, machineType, zone }: Ec2Placement,
  got: number,
  asked: number,
): CloudError => ({
  code: 'QUILT_AWS_CAPACITY',
  message: `aws RunInstances: ${zone ?? region} provided only ${got} of ${asked} ${machineType} ${market}`,
  hint: 'list more zones or instance types in --on, or use the other market',
  cause: 'capacity',
});

const alreadyTerminatedError = ({ runId, orderId }: CloudLaunchRequest): CloudError => ({
  code: 'QUILT_AWS_ORDER_USED',
  message: `aws: request ${orderId} of run ${runId} was already launched, and its instances are terminated`,
  hint: 'use a new run ID',
  cause: 'invalid',
});
