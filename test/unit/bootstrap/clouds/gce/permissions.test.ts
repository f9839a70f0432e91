// Checks the table of GCE permissions against the API methods that the client really calls, in one test that exercises
// every operation. Also checks the role generated from the table.

import { expect, it } from 'vitest';
import { cloudType } from '../../../../../bootstrap/clouds/gce/index.ts';
import { methodPermissions } from '../../../../../bootstrap/clouds/gce/permissions.ts';
import { startFakeGoogle } from '../../../../support/clouds/gce.ts';
import { filter, gceLaunchRequest, listGce, neverAborted, openGce, region } from '../../../../support/clouds/gce-harness.ts';

it('lists exactly the methods that are called', async () => {
  const google = await startFakeGoogle();
  try {
    const cloud = await openGce(google);
    const request = gceLaunchRequest({ address: 'reserved', count: 1, joinsAt: 'internet' });
    expect(await cloud.validate(request)).toEqual([]);
    expect(await cloud.validate({ ...request, image: 'projects/lab-123456/global/images/own' })).toEqual([]);
    // An instance that is not listed yet is tracked through its operation, and then read individually.
    google.project.listingDelay = 3;
    // On the second launch, all resources already exist and are only read.
    await cloud.launch(request, neverAborted);
    await cloud.launch(request, neverAborted);
    await cloud.bootLog?.({ ...filter, id: [...google.project.machines.keys()][0] ?? '' });
    for (let polls = 0; polls < 3; polls++)
      await cloud.terminate(
        filter,
        (await listGce(cloud)).map(({ id }) => id),
      );
    await cloud.listNetworkResources?.(region);
    await cloud.check(region);
    google.environment.QUILT_GCE_SUBNETWORK = 'default';
    expect(await (await openGce(google)).validate(request)).toEqual([]);
    expect([...new Set(google.calls)].sort()).toEqual(methodPermissions.map(({ method }) => method).sort());
  } finally {
    await google.close();
  }
});

it('generates a role of individual permissions without duplicates', () => {
  const lines = (cloudType.minimumPermissions?.() ?? '').split('\n');
  const permissions = lines.filter((line) => line.startsWith('- '));
  expect(permissions.length).toBeGreaterThan(15);
  expect(new Set(permissions).size).toBe(permissions.length);
  for (const permission of permissions) expect(permission).toMatch(/^- (compute|iam)\.[a-zA-Z]+\.[a-zA-Z]+$/);
});
