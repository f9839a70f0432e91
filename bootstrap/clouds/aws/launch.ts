// Executes a launch request: creates the security group, launches the batches, checks the new instances, and assigns
// addresses.
//
// Each batch falls back through the placements until it is full. A capacity error moves to the next placement and a
// quota error to the next type or market; any other error stops the launch. Batches share the set of exhausted
// placements. A restarted launcher gets the same instances through the client tokens (run-instances.ts), and any
// surplus from a different fallback path is terminated.

import type { CloudError, CloudLaunchRequest, Instance, LaunchOutcome } from '../../cloud.ts';
import { isAlive } from '../../cloud.ts';
import { assignElasticIps } from './addresses.ts';
import type { Ec2Instance } from './api-types.ts';
import { isAmbiguousEc2Error, mapEc2Calls } from './calls.ts';
import { CAPACITY_HINT, codeOfStateReason, NO_GROUP, toEc2Error } from './errors.ts';
import { describeNewInstances, instanceOf, listInstances, runTagFilters } from './listing.ts';
import {
  batchesOf,
  buildRunInstancesInput,
  clientTokenOf,
  type Ec2LaunchOptions,
  type Ec2Placement,
  ec2PlacementsOf,
} from './run-instances.ts';
import { ensureSecurityGroup } from './security-group.ts';
import { terminateInstances } from './terminate.ts';
import { fetchOfferedZones } from './validate.ts';

/** State that all batches of a request share. */
interface Progress {
  readonly exhausted: Set<Ec2Placement>;
  readonly errors: CloudError[];
  isStopped: boolean;
  /** True if a failed call may have been executed. */
  isAmbiguous: boolean;
}

export async function launchEc2Instances(init: Ec2LaunchOptions): Promise<LaunchOutcome> {
  const { call, request, network, signal } = init;
  if (signal.aborted) return { instances: [], errors: [] };
  const group = await ensureSecurityGroup(init);
  if (!group.ok) return { instances: [], errors: [group.error] };
  const listed = await listInstances(call, request.region, runTagFilters(request.runId));
  if (!listed.ok) return { instances: [], errors: [listed.error] };
  const existing = listed.value.filter((instance) => instance.orderId === request.orderId && isAlive(instance));

  const progress: Progress = { exhausted: new Set(), errors: [], isStopped: false, isAmbiguous: false };
  const placements = await withOfferedZones(init, ec2PlacementsOf(request, network.subnets));
  const isComplete = existing.length >= request.count;
  const launched = isComplete
    ? []
    : await mapEc2Calls(batchesOf(request.count), (size, index) =>
        launchBatch(init, { placements, groupId: group.value, progress, index, size }),
      );
  const aliveInstances = await checkNewInstances(init, launched.flat(), progress);
  const instances = uniqueById([...existing, ...aliveInstances]);
  const surplus = instances.splice(request.count);
  const { errors: remaining } = await terminateInstances(call, surplus);
  progress.errors.push(...remaining);
  if (request.address !== 'reserved' || signal.aborted || instances.length === 0) return outcomeOf(request, instances, progress);
  const addressOutcome = await assignElasticIps(init, instances);
  // An instance without its reserved address is useless against a target with an allowlist.
  const termination = signal.aborted ? { errors: [] } : await terminateInstances(call, addressOutcome.withoutAddress);
  const kept = signal.aborted ? instances : addressOutcome.instances;
  return outcomeOf(request, kept, { ...progress, errors: [...progress.errors, ...addressOutcome.errors, ...termination.errors] });
}

/** EC2 fills a call from the one zone that it chooses, so the remainder is requested in each zone that offers the type. */
async function withOfferedZones(
  { call, request }: Ec2LaunchOptions,
  placements: readonly Ec2Placement[],
): Promise<readonly Ec2Placement[]> {
  if (placements.some(({ zone }) => zone !== null)) return placements;
  const offered = await fetchOfferedZones(call, request.machineTypes);
  if (!offered.ok) return placements;
  // Local Zones, such as us-west-2-lax-1a, are in other cities and have other prices.
  const zonesOf = (machineType: string) => (offered.value.get(machineType) ?? []).filter((zone) => zone.slice(0, -1) === request.region);
  return placements.flatMap((placement) => [
    placement,
    ...zonesOf(placement.machineType)
      .sort()
      .map((zone) => ({ ...placement, zone, isImplicit: true })),
  ]);
}

const uniqueById = (instances: readonly Instance[]): Instance[] => [...new Map(instances.map((each) => [each.id, each])).values()];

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
  readonly groupId: string | null;
  readonly progress: Progress;
  readonly index: number;
  readonly size: number;
}

async function launchBatch(
  { call, request, rootVolume, signal }: Ec2LaunchOptions,
  { placements, groupId, progress, index, size }: BatchInit,
): Promise<readonly Ec2Instance[]> {
  const launched: Ec2Instance[] = [];
  for (const placement of placements) {
    const remaining = size - launched.length;
    if (remaining === 0 || signal.aborted || progress.isStopped) break;
    if (progress.exhausted.has(placement)) continue;
    const input = buildRunInstancesInput(request, placement, groupId, clientTokenOf(request, index, placement, remaining), remaining);
    const inputWithVolume = rootVolume === null ? input : { ...input, BlockDeviceMappings: [rootVolume] };
    const result = await call('RunInstances', inputWithVolume, { signal, retryCodes: NO_GROUP });
    if (result.ok) {
      const alive = (result.value.Instances ?? []).filter(({ State }) => State?.Name === 'pending' || State?.Name === 'running');
      launched.push(...alive);
      if (alive.length > 0) {
        // EC2 launches as many as it can and gives no reason for the shortfall.
        if (alive.length < remaining) progress.errors.push(partialCapacityError(request, placement, alive.length, remaining));
        continue;
      }
      progress.errors.push(alreadyTerminatedError(request));
      progress.isStopped = true;
      break;
    }
    progress.errors.push(result.error);
    progress.isAmbiguous ||= isAmbiguousEc2Error(result.error);
    for (const excluded of placementsExcludedBy(result.error, placement, placements)) progress.exhausted.add(excluded);
    progress.isStopped ||= !progress.exhausted.has(placement);
  }
  return launched;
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
  const isUnusableZone = placement.isImplicit === true && (cause === 'invalid' || cause === 'permission');
  if (cause === 'capacity' || isUnusableZone) return [placement];
  // A quota applies to all zones of a region.
  if (cause === 'quota')
    return placements.filter(({ market, machineType }) => market === placement.market && machineType === placement.machineType);
  return [];
}

/**
 * Returns the current state of new instances. One that terminated immediately (a volume error, or no capacity after
 * all) is recorded as an error with EC2's reason.
 */
async function checkNewInstances(
  init: Ec2LaunchOptions,
  launched: readonly Ec2Instance[],
  { errors }: Progress,
): Promise<readonly Instance[]> {
  const { call, request, signal, wallNowMs } = init;
  if (launched.length === 0) return [];
  const ids = launched.flatMap(({ InstanceId }) => InstanceId ?? []);
  const described = signal.aborted ? [] : await describeNewInstances(call, ids, signal);
  const byId = new Map([...launched, ...described].map((instance) => [instance.InstanceId, instance]));
  return [...byId.values()].flatMap((instance) => {
    const [converted] = instanceOf(instance, request.region);
    if (converted === undefined || isAlive(converted)) return converted ?? [];
    const { Code = 'Server.InternalError', Message = 'the instance terminated immediately' } = instance.StateReason ?? {};
    errors.push(toEc2Error(converted.id, { name: codeOfStateReason(Code), message: Message }, wallNowMs()));
    return [];
  });
}

const partialCapacityError = (
  { region }: CloudLaunchRequest,
  { market, machineType, zone }: Ec2Placement,
  launchedCount: number,
  requestedCount: number,
): CloudError => ({
  code: 'QUILT_AWS_CAPACITY',
  message: `aws RunInstances: ${zone ?? region} provided only ${launchedCount} of ${requestedCount} ${machineType} ${market}`,
  hint: CAPACITY_HINT,
  cause: 'capacity',
});

const alreadyTerminatedError = ({ runId, orderId }: CloudLaunchRequest): CloudError => ({
  code: 'QUILT_AWS_ORDER_USED',
  message: `aws: request ${orderId} of run ${runId} was already launched, and its instances are terminated`,
  hint: 'use a new run ID',
  cause: 'invalid',
});
