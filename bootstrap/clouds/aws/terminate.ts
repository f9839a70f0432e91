// Terminates the instances of a run. When none is left, it releases the addresses, then the security groups (which EC2
// keeps until the instances are fully terminated), then any retained volumes.
//
// IDs are checked against the list first, so only resources with the run's tags are touched. Terminating an instance
// twice, even concurrently, succeeds. A new instance that EC2 does not yet recognize yields an error and counts as
// still existing.

import type { CloudComponents, Instance, TerminateOutcome } from '../../cloud.ts';
import { isAlive } from '../../cloud.ts';
import { releaseAddresses } from './addresses.ts';
import { type CallEc2, type Ec2Result, hasEc2ErrorCode, mapEc2Calls } from './calls.ts';
import { deleteDisks } from './disks.ts';
import { type Ec2Error, NO_GROUP, NO_INSTANCE } from './errors.ts';
import { idsByCall, listInstances, runIdsOfInstances, runTagFilters } from './listing.ts';
import { listSecurityGroups } from './security-group.ts';

/** Instances take about 30 seconds to terminate, and rarely more than two minutes. */
const GROUP_POLLS_MAX = 48;
const GROUP_POLL_MS = 5_000;
const IN_USE_CODES = ['DependencyViolation', 'InvalidGroup.InUse'];

export interface TerminateOptions extends Pick<CloudComponents, 'sleep' | 'wallNowMs'> {
  readonly call: CallEc2;
  readonly region: string;
  readonly runId: string;
  readonly ids: readonly string[];
  /** Deadline for waiting on pending deletions. */
  readonly untilWallMs?: number;
}

export async function terminateRun(init: TerminateOptions): Promise<TerminateOutcome> {
  const { call, region, runId, ids } = init;
  const listed = await listInstances(call, region, runTagFilters(runId));
  if (!listed.ok) return { terminated: [], errors: [listed.error] };
  const requested = listed.value.filter(({ id }) => ids.includes(id));
  const [visible, unlistedResult] = [await terminateInstances(call, requested), await terminateUnlisted(init, listed.value)];
  const terminated = [...visible.terminated, ...unlistedResult.terminated];
  const errors = [...visible.errors, ...unlistedResult.errors];
  const remaining = listed.value.filter((instance) => isAlive(instance) && !terminated.includes(instance.id));
  if (remaining.length > 0) return { terminated, errors };
  const addressErrors = await releaseAddresses(call, runId);
  // If a new instance could not be terminated, the caller must retry anyway, so do not wait for the group.
  const groups = await deleteGroups(unlistedResult.errors.length === 0 ? init : { ...init, untilWallMs: 0 });
  const releaseErrors = [...addressErrors, ...groups, ...(await deleteDisks(call, runId))];
  return { terminated, errors: [...errors, ...releaseErrors] };
}

/** Terminates new instances that the list does not show yet. Skips any that EC2 shows without the run's tag. */
async function terminateUnlisted({ call, runId, ids }: TerminateOptions, listed: readonly Instance[]): Promise<TerminateOutcome> {
  const unlisted = ids.filter((id) => !listed.some((instance) => instance.id === id));
  if (unlisted.length === 0) return { terminated: [], errors: [] };
  const visible = await runIdsOfInstances(call, unlisted);
  if (!visible.ok) return { terminated: [], errors: [visible.error] };
  const runInstanceIds = unlisted.filter((id) => (visible.value.get(id) ?? runId) === runId);
  return terminateIds(call, runInstanceIds);
}

export async function terminateInstances(call: CallEc2, instances: readonly Instance[]): Promise<TerminateOutcome> {
  const alreadyTerminated = instances.filter((instance) => !isAlive(instance)).map(({ id }) => id);
  const { terminated, errors } = await terminateIds(call, instances.filter(isAlive).map(({ id }) => id)); // biome-ignore format: one line
  return { terminated: [...alreadyTerminated, ...terminated], errors };
}

async function terminateIds(call: CallEc2, ids: readonly string[]): Promise<TerminateOutcome> {
  const results = await mapEc2Calls(idsByCall(ids), (chunk) => terminateChunk(call, chunk));
  return { terminated: results.flatMap(({ terminated }) => terminated), errors: results.flatMap(({ errors }) => errors) };
}

/**
 * One unknown ID fails the whole call, so retry without the IDs that the error names. Those do not count as terminated,
 * because EC2 may not recognize them yet.
 */
async function terminateChunk(call: CallEc2, ids: readonly string[]): Promise<TerminateOutcome> {
  let remaining = ids;
  const errors: Ec2Error[] = [];
  while (remaining.length > 0) {
    const result = await call('TerminateInstances', { InstanceIds: remaining });
    if (result.ok) break;
    errors.push(result.error);
    const { message } = result.error;
    const recognizedIds = hasEc2ErrorCode(result, NO_INSTANCE) ? remaining.filter((id) => !message.includes(id)) : [];
    remaining = recognizedIds.length === remaining.length ? [] : recognizedIds;
  }
  return { terminated: remaining, errors };
}

async function deleteGroups(init: TerminateOptions): Promise<readonly Ec2Error[]> {
  const groups = await listSecurityGroups(init.call, init.runId);
  if (!groups.ok) return [groups.error];
  const errors: Ec2Error[] = [];
  for (const { GroupId = '' } of groups.value) {
    const deleted = await deleteGroup(init, GroupId);
    if (!deleted.ok) errors.push(deleted.error);
  }
  return errors;
}

async function deleteGroup(
  { call, sleep, wallNowMs, untilWallMs = Number.POSITIVE_INFINITY }: TerminateOptions,
  GroupId: string,
): Promise<Ec2Result<unknown>> {
  for (let poll = 1; ; poll++) {
    const deleted = await call('DeleteSecurityGroup', { GroupId });
    if (deleted.ok || hasEc2ErrorCode(deleted, NO_GROUP)) return { ok: true, value: {} };
    if (!hasEc2ErrorCode(deleted, IN_USE_CODES)) return deleted;
    const hint = 'its instances are still terminating, or another resource uses it: check with aws ec2 describe-network-interfaces';
    if (poll === GROUP_POLLS_MAX || wallNowMs() >= untilWallMs) return { ok: false, error: { ...deleted.error, hint } };
    await sleep(GROUP_POLL_MS);
  }
}
