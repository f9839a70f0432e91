// Lists the tagged security groups, Elastic IP addresses and volumes of all runs in a region. They outlive their
// instances if a launcher dies. Only retained, unattached volumes are included.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { MARKS, type Surrounding } from '../../cloud.ts';
import type { CallEc2 } from './calls.ts';
import { freeDisks } from './disks.ts';
import { groupsOf } from './group.ts';
import { filtersOf } from './listing.ts';
import { type Tag, tagOf } from './shapes.ts';

export async function listSurroundings(call: CallEc2): Promise<Result<readonly Surrounding[]>> {
  const groups = await groupsOf(call, null);
  const addresses = await call('DescribeAddresses', { Filters: filtersOf(null) });
  const disks = await freeDisks(call);
  if (!groups.ok) return fail(groups.refusal);
  if (!addresses.ok) return fail(addresses.refusal);
  if (!disks.ok) return fail(disks.refusal);
  return ok([
    ...groups.value.flatMap(({ GroupId, Tags }) => marked('group', GroupId, Tags)),
    ...(addresses.value.Addresses ?? []).flatMap(({ AllocationId, Tags }) => marked('address', AllocationId, Tags)),
    ...disks.value.flatMap(({ VolumeId, Tags }) => marked('disk', VolumeId, Tags)),
  ]);
}

function marked(kind: Surrounding['kind'], id: string | undefined, tags: readonly Tag[] | undefined): Surrounding[] {
  const runId = tagOf(tags, MARKS.run);
  const expires = Number(tagOf(tags, MARKS.expires) ?? Number.NaN);
  if (id === undefined || runId === undefined) return [];
  return [{ kind, id, runId, expiresWallMs: Number.isFinite(expires) ? expires : null }];
}
