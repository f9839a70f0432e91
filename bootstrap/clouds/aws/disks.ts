// Deletes EBS volumes that outlive their instances. A launch template or an image can keep a volume on termination, and
// it is billed until it is deleted. Every volume is created with the run's tags. A volume that is still attached is
// either deleted with its instance or is available at the next attempt.

import type { Answer, CallEc2 } from './calls.ts';
import { isRefusedFor, pooled } from './calls.ts';
import { filtersOf } from './listing.ts';
import type { Ec2Refusal } from './refusals.ts';
import type { Volume } from './shapes.ts';

const PAGE = 500;
const PAGES_MAX = 100;
const GOING = ['deleting', 'deleted'];
const FREE = ['available', 'error'];

/** Lists the volumes of a run, or of all runs if `runId` is null, except those that are being deleted. */
async function disksOf(call: CallEc2, runId: string | null): Promise<Answer<readonly Volume[]>> {
  const disks: Volume[] = [];
  let token: string | undefined;
  for (let page = 0; page < PAGES_MAX; page++) {
    const input = { Filters: filtersOf(runId), MaxResults: PAGE, ...(token === undefined ? {} : { NextToken: token }) };
    const answer = await call('DescribeVolumes', input);
    // Older IAM policies lack this permission. `doctor` reports that, and it must not fail a run.
    if (!answer.ok && answer.refusal.cause === 'permission') break;
    if (!answer.ok) return answer;
    disks.push(...(answer.value.Volumes ?? []).filter(({ State = '' }) => !GOING.includes(State)));
    token = answer.value.NextToken;
    if (token === undefined || token === '') break;
  }
  return { ok: true, value: disks };
}

/** Lists the unattached volumes of all runs. */
export async function freeDisks(call: CallEc2): Promise<Answer<readonly Volume[]>> {
  const disks = await disksOf(call, null);
  return disks.ok ? { ok: true, value: disks.value.filter(({ State = '' }) => FREE.includes(State)) } : disks;
}

/** Deletes the volumes of a run that has no instances left. Returns an error for each that cannot be deleted. */
export async function deleteDisks(call: CallEc2, runId: string): Promise<readonly Ec2Refusal[]> {
  const disks = await disksOf(call, runId);
  if (!disks.ok) return [disks.refusal];
  const refusals = await pooled(disks.value, async ({ VolumeId = '', State = '' }) => {
    if (!FREE.includes(State)) return [notFree(VolumeId, State)];
    const deleted = await call('DeleteVolume', { VolumeId });
    return deleted.ok || isRefusedFor(deleted, ['InvalidVolume.NotFound']) ? [] : [deleted.refusal];
  });
  return refusals.flat();
}

const notFree = (id: string, state: string): Ec2Refusal => ({
  code: 'QUILT_AWS_DISK',
  message: `aws: volume ${id} is still ${state}`,
  hint: 'it is deleted with its instance or at the next attempt; detach it if another instance uses it',
  cause: 'vendor',
  vendorCode: 'VolumeInUse',
  isPassing: true,
});
