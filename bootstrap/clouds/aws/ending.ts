// Terminates the instances of a run. When none is left, it releases the addresses, then the security groups (which EC2
// keeps until the instances are fully terminated), then any retained volumes.
//
// IDs are checked against the list first, so only resources with the run's tags are touched. Terminating an instance
// twice, even concurrently, succeeds. A new instance that EC2 does not yet recognize yields an error and counts as
// still existing.

import type { CloudComponents, Instance, TerminateOutcome } from '../../cloud.ts';
import { releaseAddresses } from './addresses.ts';
import { type Answer, type CallEc2, isRefusedFor, pooled } from './calls.ts';
import { deleteDisks } from './disks.ts';
import { groupsOf } from './group.ts';
import { filtersOf, isAlive, listInstances, runsOf } from './listing.ts';
import { type Ec2Refusal, NO_GROUP, NO_INSTANCE } from './refusals.ts';

const IDS_MAX = 100;
/** Instances take about 30 seconds to terminate, and rarely more than two minutes. */
const GROUP_LOOKS_MAX = 48;
const GROUP_LOOK_MS = 5_000;
const IN_USE = ['DependencyViolation', 'InvalidGroup.InUse'];

export interface EndInit extends Pick<CloudComponents, 'sleep' | 'wallNowMs'> {
  readonly call: CallEc2;
  readonly region: string;
  readonly runId: string;
  readonly ids: readonly string[];
  /** Deadline for waiting on pending deletions. */
  readonly untilWallMs?: number;
}

interface Ended {
  readonly ended: readonly string[];
  readonly refusals: readonly Ec2Refusal[];
}

export async function endRun(init: EndInit): Promise<TerminateOutcome> {
  const { call, region, runId, ids } = init;
  const listed = await listInstances(call, region, filtersOf(runId));
  if (!listed.ok) return { ended: [], refusals: [listed.refusal] };
  const asked = listed.value.filter(({ id }) => ids.includes(id));
  const [shown, late] = [await endInstances(call, asked), await endUnlisted(init, listed.value)];
  const ended = [...shown.ended, ...late.ended];
  const refusals = [...shown.refusals, ...late.refusals];
  const left = listed.value.filter((instance) => isAlive(instance) && !ended.includes(instance.id));
  if (left.length > 0) return { ended, refusals };
  const addresses = await releaseAddresses(call, runId);
  // If a new instance could not be terminated, the caller must retry anyway, so do not wait for the group.
  const groups = await deleteGroups(late.refusals.length === 0 ? init : { ...init, untilWallMs: 0 });
  const kept = [...addresses, ...groups, ...(await deleteDisks(call, runId))];
  return { ended, refusals: [...refusals, ...kept] };
}

/** Terminates new instances that the list does not show yet. Skips any that EC2 shows without the run's tag. */
async function endUnlisted({ call, runId, ids }: EndInit, listed: readonly Instance[]): Promise<Ended> {
  const unlisted = ids.filter((id) => !listed.some((instance) => instance.id === id));
  if (unlisted.length === 0) return { ended: [], refusals: [] };
  const shown = await runsOf(call, unlisted);
  if (!shown.ok) return { ended: [], refusals: [shown.refusal] };
  const ours = unlisted.filter((id) => (shown.value.get(id) ?? runId) === runId);
  return endIds(call, ours);
}

export async function endInstances(call: CallEc2, instances: readonly Instance[]): Promise<Ended> {
  const gone = instances.filter((instance) => !isAlive(instance)).map(({ id }) => id);
  const { ended, refusals } = await endIds(call, instances.filter(isAlive).map(({ id }) => id)); // biome-ignore format: one line
  return { ended: [...gone, ...ended], refusals };
}

async function endIds(call: CallEc2, ids: readonly string[]): Promise<Ended> {
  const chunks = Array.from({ length: Math.ceil(ids.length / IDS_MAX) }, (_, index) => ids.slice(index * IDS_MAX, (index + 1) * IDS_MAX));
  const done = await pooled(chunks, (chunk) => terminateAll(call, chunk));
  return { ended: done.flatMap(({ ended }) => ended), refusals: done.flatMap(({ refusals }) => refusals) };
}

/**
 * One unknown ID fails the whole call, so retry without the IDs that the error names. Those do not count as terminated,
 * because EC2 may not recognize them yet.
 */
async function terminateAll(call: CallEc2, ids: readonly string[]): Promise<Ended> {
  let left = ids;
  const refusals: Ec2Refusal[] = [];
  while (left.length > 0) {
    const answer = await call('TerminateInstances', { InstanceIds: left });
    if (answer.ok) break;
    refusals.push(answer.refusal);
    const { message } = answer.refusal;
    const known = isRefusedFor(answer, NO_INSTANCE) ? left.filter((id) => !message.includes(id)) : [];
    left = known.length === left.length ? [] : known;
  }
  return { ended: left, refusals };
}

async function deleteGroups(init: EndInit): Promise<readonly Ec2Refusal[]> {
  const groups = await groupsOf(init.call, init.runId);
  if (!groups.ok) return [groups.refusal];
  const refusals: Ec2Refusal[] = [];
  for (const { GroupId = '' } of groups.value) {
    const deleted = await deleteGroup(init, GroupId);
    if (!deleted.ok) refusals.push(deleted.refusal);
  }
  return refusals;
}

async function deleteGroup(
  { call, sleep, wallNowMs, untilWallMs = Number.POSITIVE_INFINITY }: EndInit,
  GroupId: string,
): Promise<Answer<unknown>> {
  for (let look = 1; ; look++) {
    const deleted = await call('DeleteSecurityGroup', { GroupId });
    if (deleted.ok || isRefusedFor(deleted, NO_GROUP)) return { ok: true, value: {} };
    if (!isRefusedFor(deleted, IN_USE)) return deleted;
    const hint = 'its instances are still terminating, or another resource uses it: check with aws ec2 describe-network-interfaces';
    if (look === GROUP_LOOKS_MAX || wallNowMs() >= untilWallMs) return { ok: false, refusal: { ...deleted.refusal, hint } };
    await sleep(GROUP_LOOK_MS);
  }
}
