// Deletes EBS volumes that outlive their instances. A launch template or an image can keep a volume on termination, and
// it is billed until it is deleted. Every volume is created with the run's tags. A volume that is still attached is
// either deleted with its instance or is available at the next attempt.

import type { Volume } from './api-types.ts';
import type { CallEc2, Ec2Result } from './calls.ts';
import { fetchPages, hasEc2ErrorCode, mapEc2Calls } from './calls.ts';
import type { Ec2Error } from './errors.ts';
import { runTagFilters } from './listing.ts';

const PAGE_SIZE = 500;
const DELETED_STATES = ['deleting', 'deleted'];
const UNATTACHED_STATES = ['available', 'error'];

/** Lists the volumes of a run, or of all runs if `runId` is null, except those that are being deleted. */
async function listDisks(call: CallEc2, runId: string | null): Promise<Ec2Result<readonly Volume[]>> {
  const pages = await fetchPages(call, 'DescribeVolumes', { Filters: runTagFilters(runId), MaxResults: PAGE_SIZE });
  // Older IAM policies lack this permission. `doctor` reports that, and it must not fail a run.
  if (!pages.ok) return pages.error.cause === 'permission' ? { ok: true, value: [] } : pages;
  const volumes = pages.value.flatMap(({ Volumes = [] }) => Volumes);
  return { ok: true, value: volumes.filter(({ State = '' }) => !DELETED_STATES.includes(State)) };
}

/** Lists the unattached volumes of all runs. */
export async function listUnattachedDisks(call: CallEc2): Promise<Ec2Result<readonly Volume[]>> {
  const disks = await listDisks(call, null);
  return disks.ok ? { ok: true, value: disks.value.filter(({ State = '' }) => UNATTACHED_STATES.includes(State)) } : disks;
}

/** Deletes the volumes of a run that has no instances left. Returns an error for each that cannot be deleted. */
export async function deleteDisks(call: CallEc2, runId: string): Promise<readonly Ec2Error[]> {
  const disks = await listDisks(call, runId);
  if (!disks.ok) return [disks.error];
  const errors = await mapEc2Calls(disks.value, async ({ VolumeId = '', State = '' }) => {
    if (!UNATTACHED_STATES.includes(State)) return [volumeInUseError(VolumeId, State)];
    const deleted = await call('DeleteVolume', { VolumeId });
    return deleted.ok || hasEc2ErrorCode(deleted, ['InvalidVolume.NotFound']) ? [] : [deleted.error];
  });
  return errors.flat();
}

const volumeInUseError = (id: string, state: string): Ec2Error => ({
  code: 'QUILT_AWS_DISK',
  message: `aws: volume ${id} is still ${state}`,
  hint: 'it is deleted with its instance or at the next attempt; detach it if another instance uses it',
  cause: 'vendor',
  providerCode: 'VolumeInUse',
  isTransient: true,
});
