// Allocates one Elastic IP address per instance, for targets with an IP allowlist.
//
// AllocateAddress has no client token, so a lost response leaks an address. The address carries the run's tags, and
// both the next attempt and the teardown look for such addresses first. Attempts are sequential, so an unassociated
// address is free to use. Only a running instance can be associated, so all instances are awaited first.

import type { CloudComponents, Instance, LaunchOrder } from '../../cloud.ts';
import { MARKS } from '../../cloud.ts';
import { type Answer, type CallEc2, isRefusedFor, isUnclear, pooled } from './calls.ts';
import { filtersOf, listInstances, marksOf } from './listing.ts';
import type { Ec2Refusal } from './refusals.ts';
import { type Address, tagOf } from './shapes.ts';

const notYet = [
  'InvalidInstanceID',
  'InvalidInstanceID.NotFound',
  'IncorrectInstanceState',
  'IncorrectState',
  'InvalidAllocationID.NotFound',
];

export interface AddressOutcome {
  readonly instances: readonly Instance[];
  /** Instances that did not get an address. */
  readonly bare: readonly Instance[];
  readonly refusals: readonly Ec2Refusal[];
}

export interface AddressInit extends Pick<CloudComponents, 'sleep'> {
  readonly call: CallEc2;
  readonly order: LaunchOrder;
  readonly signal: AbortSignal;
}

/** Ten minutes in total, as in botocore's "instance running" waiter. */
const RUNNING_LOOKS_MAX = 120;
const RUNNING_LOOK_MS = 5_000;

/**
 * Waits for the instances to run. Returns an error by ID for each that terminated or did not start in time, also after
 * an abort or when EC2 stops responding.
 */
async function untilRunning({ call, order, sleep, signal }: AddressInit, machines: readonly Instance[]): Promise<Map<string, Ec2Refusal>> {
  const refusals = new Map(machines.filter(({ state }) => state !== 'running').map(({ id }) => [id, notRunning(id)]));
  let pending = [...refusals.keys()];
  for (let look = 0; look < RUNNING_LOOKS_MAX && pending.length > 0 && !signal.aborted; look++) {
    // An abort ends the wait, and the loop.
    if (look > 0) await sleep(RUNNING_LOOK_MS, signal).catch(() => {});
    const listed = await listInstances(call, order.region, filtersOf(order.runId), { signal });
    if (!listed.ok) return new Map([...refusals.keys()].map((id) => [id, listed.refusal]));
    const states = new Map(listed.value.map(({ id, state }) => [id, state]));
    for (const id of pending) if (states.get(id) === 'running') refusals.delete(id);
    pending = pending.filter((id) => (states.get(id) ?? 'pending') === 'pending');
  }
  return refusals;
}

const notRunning = (id: string): Ec2Refusal => ({
  code: 'QUILT_AWS_START',
  message: `aws: ${id} is not running, so no address can be associated with it`,
  hint: 'try again, or use another instance type or zone',
  cause: 'vendor',
  vendorCode: 'IncorrectInstanceState',
  isPassing: false,
});

/** Maximum number of attempts. After a lost response the address may exist, so each attempt looks for it. */
const TURNS_MAX = 3;
/** Time for a new address to become visible in EC2's eventually consistent API. */
const SHOWN_MS = 3_000;

export async function provideAddresses(init: AddressInit, machines: readonly Instance[]): Promise<AddressOutcome> {
  const refused = await untilRunning(init, machines);
  const instances: Instance[] = [];
  let bare = machines;
  let refusals: readonly Ec2Refusal[] = [];
  for (let turn = 1; bare.length > 0 && turn <= TURNS_MAX; turn++) {
    const answers = await provideOnce(init, bare, refused);
    instances.push(
      ...answers.flatMap(({ machine, answer }) => (answer.ok ? [{ ...machine, publicAddress: answer.value.PublicIp ?? null }] : [])),
    );
    bare = answers.flatMap(({ machine, answer }) => (answer.ok ? [] : [machine]));
    refusals = answers.flatMap(({ answer }) => (answer.ok ? [] : [answer.refusal]));
    const isLost = refusals.some((refusal) => isUnclear(refusal) && ![...refused.values()].includes(refusal));
    if (!isLost || init.signal.aborted) break;
    // An abort ends the wait and the loop.
    if (turn < TURNS_MAX) await init.sleep(SHOWN_MS, init.signal).catch(() => {});
    if (init.signal.aborted) break;
  }
  return { instances, bare, refusals };
}

interface Provided {
  readonly machine: Instance;
  readonly answer: Answer<Address>;
}

async function provideOnce(
  { call, order, signal }: AddressInit,
  machines: readonly Instance[],
  refused: ReadonlyMap<string, Ec2Refusal>,
): Promise<readonly Provided[]> {
  const known = await call('DescribeAddresses', { Filters: filtersOf(order.runId) }, { signal });
  if (!known.ok) return machines.map((machine) => ({ machine, answer: known }));
  const mine = (known.value.Addresses ?? []).filter(({ Tags }) => tagOf(Tags, MARKS.order) === order.orderId);
  const free = mine.filter(({ AssociationId }) => !AssociationId);
  return pooled(machines, async (machine) => {
    const attached = mine.find(({ InstanceId }) => InstanceId === machine.id);
    if (attached !== undefined) return { machine, answer: okay(attached) };
    const refusal = refused.get(machine.id);
    if (refusal !== undefined) return { machine, answer: { ok: false, refusal } };
    return { machine, answer: await provide(call, order, machine, free, signal) };
  });
}

const okay = (value: Address): Answer<Address> => ({ ok: true, value });

/** Associates an address with the instance. Uses one from `free` before it allocates a new one. */
async function provide(
  call: CallEc2,
  order: LaunchOrder,
  { id }: Instance,
  free: Address[],
  signal: AbortSignal,
): Promise<Answer<Address>> {
  let address = free.pop();
  if (address === undefined) {
    const tags = [{ ResourceType: 'elastic-ip' as const, Tags: marksOf(order) }];
    const allocated = await call('AllocateAddress', { Domain: 'vpc', TagSpecifications: tags }, { signal, isOnce: true });
    if (!allocated.ok) return allocated;
    address = allocated.value;
  }
  const attached = await call('AssociateAddress', { AllocationId: address.AllocationId ?? '', InstanceId: id }, { signal, notYet });
  return attached.ok ? okay(address) : attached;
}

/** Releases all addresses of a run. Returns an error for each that cannot be released. */
export async function releaseAddresses(call: CallEc2, runId: string): Promise<readonly Ec2Refusal[]> {
  const known = await call('DescribeAddresses', { Filters: filtersOf(runId) });
  if (!known.ok) return [known.refusal];
  const refusals = await pooled(known.value.Addresses ?? [], async ({ AllocationId = '', AssociationId }) => {
    if (AssociationId) {
      const loosened = await call('DisassociateAddress', { AssociationId });
      if (!loosened.ok && !isRefusedFor(loosened, ['InvalidAssociationID.NotFound'])) return [loosened.refusal];
    }
    const released = await call('ReleaseAddress', { AllocationId });
    return released.ok || isRefusedFor(released, ['InvalidAllocationID.NotFound']) ? [] : [released.refusal];
  });
  return refusals.flat();
}
