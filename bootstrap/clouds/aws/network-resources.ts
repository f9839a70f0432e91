// Lists the tagged security groups, Elastic IP addresses and volumes of all runs in a region. They outlive their
// instances if a launcher dies. Only retained, unattached volumes are included.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { type NetworkResource, parseExpiryTag, TAG_KEYS } from '../../cloud.ts';
import { type Ec2Tag, tagOf } from './api-types.ts';
import type { CallEc2 } from './calls.ts';
import { listUnattachedDisks } from './disks.ts';
import { runTagFilters } from './listing.ts';
import { listSecurityGroups } from './security-group.ts';

export async function listAwsNetworkResources(call: CallEc2): Promise<Result<readonly NetworkResource[]>> {
  const groups = await listSecurityGroups(call, null);
  const addresses = await call('DescribeAddresses', { Filters: runTagFilters(null) });
  const disks = await listUnattachedDisks(call);
  if (!groups.ok) return fail(groups.error);
  if (!addresses.ok) return fail(addresses.error);
  if (!disks.ok) return fail(disks.error);
  return ok([
    ...groups.value.flatMap(({ GroupId, Tags }) => toResource('group', GroupId, Tags)),
    ...(addresses.value.Addresses ?? []).flatMap(({ AllocationId, Tags }) => toResource('address', AllocationId, Tags)),
    ...disks.value.flatMap(({ VolumeId, Tags }) => toResource('disk', VolumeId, Tags)),
  ]);
}

function toResource(kind: NetworkResource['kind'], id: string | undefined, tags: readonly Ec2Tag[] | undefined): NetworkResource[] {
  const runId = tagOf(tags, TAG_KEYS.run);
  if (id === undefined || runId === undefined) return [];
  return [{ kind, id, runId, expiresWallMs: parseExpiryTag(tagOf(tags, TAG_KEYS.expires)) }];
}
