// Gives each instance an Elastic IP address, for targets with an IP allowlist: one that the request names, or a new one.
//
// AllocateAddress has no client token, so a lost response leaks an address. The address carries the run's tags, and
// both the next attempt and the teardown look for such addresses first. Attempts are sequential, so an unassociated
// address is free to use. Only a running instance can be associated, so all instances are awaited first.

import type { CloudError, CloudLaunchRequest, Instance } from '../../cloud.ts';
import { TAG_KEYS } from '../../cloud.ts';
import { addressError, checkExistingAddresses } from '../../existing-addresses.ts';
import { type ElasticIp, tagOf } from './api-types.ts';
import { type CallEc2, type Ec2Result, hasEc2ErrorCode, isAmbiguousEc2Error, mapEc2Calls } from './calls.ts';
import type { Ec2Error } from './errors.ts';
import { ec2TagsOf, listInstances, runTagFilters } from './listing.ts';
import type { Ec2LaunchOptions } from './run-instances.ts';

const ALREADY_ASSOCIATED = 'Resource.AlreadyAssociated';
const ASSOCIATE_RETRY_CODES = [
  'InvalidInstanceID',
  'InvalidInstanceID.NotFound',
  'IncorrectInstanceState',
  'IncorrectState',
  'InvalidAllocationID.NotFound',
];

/** Checks that the addresses which a request names are free. `zones` holds the zones that it may use, if it restricts them. */
export async function checkElasticIps(call: CallEc2, request: CloudLaunchRequest, zones: readonly string[]): Promise<CloudError[]> {
  const { existingAddresses, region } = request;
  if (existingAddresses === undefined) return [];
  const described = await call('DescribeAddresses', {});
  if (!described.ok) return [described.error];
  const isInReach = ({ NetworkBorderGroup }: ElasticIp): boolean =>
    !NetworkBorderGroup || NetworkBorderGroup === region || zones.some((zone) => zone.slice(0, -1) !== region);
  const listed = (described.value.Addresses ?? []).filter(isInReach).map((each) => ({
    address: each.PublicIp ?? '',
    runId: tagOf(each.Tags, TAG_KEYS.run),
    usedBy: each.AssociationId ? each.InstanceId || each.NetworkInterfaceId || each.AssociationId : null,
  }));
  const listCommand = `aws ec2 describe-addresses --region ${region} --filters Name=network-border-group,Values=${region}`;
  return checkExistingAddresses(existingAddresses, listed, { place: `aws ${region}`, noun: 'Elastic IP address', listCommand });
}

export interface AddressOutcome {
  readonly instances: readonly Instance[];
  /** Instances that did not get an address. */
  readonly withoutAddress: readonly Instance[];
  readonly errors: readonly Ec2Error[];
}

/** Ten minutes in total, as in botocore's "instance running" waiter. */
const RUNNING_POLLS_MAX = 120;
const RUNNING_POLL_MS = 5_000;

/**
 * Waits for the instances to run. Returns an error by ID for each that terminated or did not start in time, also after
 * an abort or when EC2 stops responding.
 */
async function waitUntilRunning(
  { call, request, sleep, signal }: Ec2LaunchOptions,
  launchedInstances: readonly Instance[],
): Promise<Map<string, Ec2Error>> {
  const errors = new Map(launchedInstances.filter(({ state }) => state !== 'running').map(({ id }) => [id, notRunningError(id)]));
  let pending = [...errors.keys()];
  for (let poll = 0; poll < RUNNING_POLLS_MAX && pending.length > 0 && !signal.aborted; poll++) {
    // An abort ends the wait, and the loop.
    if (poll > 0) await sleep(RUNNING_POLL_MS, signal).catch(() => {});
    const listed = await listInstances(call, request.region, runTagFilters(request.runId), { signal });
    if (!listed.ok) return new Map([...errors.keys()].map((id) => [id, listed.error]));
    const states = new Map(listed.value.map(({ id, state }) => [id, state]));
    for (const id of pending) if (states.get(id) === 'running') errors.delete(id);
    pending = pending.filter((id) => (states.get(id) ?? 'pending') === 'pending');
  }
  return errors;
}

const notRunningError = (id: string): Ec2Error => ({
  code: 'QUILT_AWS_START',
  message: `aws: ${id} is not running, so no address can be associated with it`,
  hint: 'try again, or use another instance type or zone',
  cause: 'vendor',
  providerCode: 'IncorrectInstanceState',
  isTransient: false,
});

/** Maximum number of attempts. After a lost response the address may exist, so each attempt looks for it. */
const ATTEMPTS_MAX = 3;
/** Time for a new address to become visible in EC2's eventually consistent API. */
const VISIBILITY_DELAY_MS = 3_000;

export async function assignElasticIps(init: Ec2LaunchOptions, launchedInstances: readonly Instance[]): Promise<AddressOutcome> {
  const startErrors = await waitUntilRunning(init, launchedInstances);
  const instances: Instance[] = [];
  let withoutAddress = launchedInstances;
  let errors: readonly Ec2Error[] = [];
  for (let attempt = 1; withoutAddress.length > 0 && attempt <= ATTEMPTS_MAX; attempt++) {
    const responses = await assignOnce(init, withoutAddress, startErrors);
    instances.push(
      ...responses.flatMap(({ instance, result }) => (result.ok ? [{ ...instance, publicAddress: result.value.PublicIp ?? null }] : [])),
    );
    withoutAddress = responses.flatMap(({ instance, result }) => (result.ok ? [] : [instance]));
    errors = responses.flatMap(({ result }) => (result.ok ? [] : [result.error]));
    const isResponseLost = errors.some((error) => isAmbiguousEc2Error(error) && ![...startErrors.values()].includes(error));
    // The repetition of a call that has succeeded can fail in this way too.
    const mayBeAssociated = errors.some(({ providerCode }) => providerCode === ALREADY_ASSOCIATED);
    if (!(isResponseLost || mayBeAssociated) || init.signal.aborted) break;
    // An abort ends the wait and the loop.
    if (attempt < ATTEMPTS_MAX) await init.sleep(VISIBILITY_DELAY_MS, init.signal).catch(() => {});
    if (init.signal.aborted) break;
  }
  return { instances, withoutAddress, errors };
}

interface Assignment {
  readonly instance: Instance;
  readonly result: Ec2Result<ElasticIp>;
}

async function assignOnce(
  { call, request, signal }: Ec2LaunchOptions,
  launchedInstances: readonly Instance[],
  startErrors: ReadonlyMap<string, Ec2Error>,
): Promise<readonly Assignment[]> {
  const { existingAddresses, runId, orderId } = request;
  const described = await call('DescribeAddresses', existingAddresses === undefined ? { Filters: runTagFilters(runId) } : {}, { signal });
  if (!described.ok) return launchedInstances.map((instance) => ({ instance, result: described }));
  const requestAddresses = (described.value.Addresses ?? []).filter(
    ({ PublicIp = '', Tags }) => existingAddresses?.includes(PublicIp) ?? tagOf(Tags, TAG_KEYS.order) === orderId,
  );
  const free = requestAddresses.filter(({ AssociationId }) => !AssociationId);
  return mapEc2Calls(launchedInstances, async (instance) => {
    const attached = requestAddresses.find(({ InstanceId }) => InstanceId === instance.id);
    if (attached !== undefined) return { instance, result: { ok: true, value: attached } };
    const error = startErrors.get(instance.id);
    if (error !== undefined) return { instance, result: { ok: false, error } };
    return { instance, result: await assignAddress(call, request, instance, free, signal) };
  });
}

function noFreeAddressError({ region, existingAddresses = [] }: CloudLaunchRequest): Ec2Error {
  const message = `aws ${region}: one of the Elastic IP addresses ${existingAddresses.join(', ')} was taken or released during the launch`;
  return { ...addressError(message, 'launch again with free addresses'), providerCode: '', isTransient: false };
}

/** Associates an address from `free` with the instance. If there is none, only a request that names no addresses allocates one. */
async function assignAddress(
  call: CallEc2,
  request: CloudLaunchRequest,
  { id }: Instance,
  free: ElasticIp[],
  signal: AbortSignal,
): Promise<Ec2Result<ElasticIp>> {
  let address = free.pop();
  if (address === undefined) {
    if (request.existingAddresses !== undefined) return { ok: false, error: noFreeAddressError(request) };
    const tags = [{ ResourceType: 'elastic-ip' as const, Tags: ec2TagsOf(request) }];
    const allocated = await call('AllocateAddress', { Domain: 'vpc', TagSpecifications: tags }, { signal, isNonIdempotent: true });
    if (!allocated.ok) return allocated;
    address = allocated.value;
  }
  const attached = await call(
    'AssociateAddress',
    // By default, EC2 takes an address away from the instance that has it.
    { AllocationId: address.AllocationId ?? '', InstanceId: id, AllowReassociation: false },
    { signal, retryCodes: ASSOCIATE_RETRY_CODES },
  );
  return attached.ok ? { ok: true, value: address } : attached;
}

/** Releases the addresses that a run has allocated. Returns an error for each that cannot be released. */
export async function releaseAddresses(call: CallEc2, runId: string): Promise<readonly Ec2Error[]> {
  const described = await call('DescribeAddresses', { Filters: runTagFilters(runId) });
  if (!described.ok) return [described.error];
  const errors = await mapEc2Calls(described.value.Addresses ?? [], async ({ AllocationId = '', AssociationId }) => {
    if (AssociationId) {
      const disassociated = await call('DisassociateAddress', { AssociationId });
      if (!disassociated.ok && !hasEc2ErrorCode(disassociated, ['InvalidAssociationID.NotFound'])) return [disassociated.error];
    }
    const released = await call('ReleaseAddress', { AllocationId });
    return released.ok || hasEc2ErrorCode(released, ['InvalidAllocationID.NotFound']) ? [] : [released.error];
  });
  return errors.flat();
}
