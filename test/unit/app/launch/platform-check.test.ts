// Tests for which platforms a launch packs the program.

import { expect, it } from 'vitest';
import type { Cloud } from '../../../../bootstrap/cloud.ts';
import { loadCloudType } from '../../../../bootstrap/cloud-registry.ts';
import { parseLaunchRequests } from '../../../../bootstrap/launch-request.ts';
import { checkInstancePlatforms, platformsOfLaunch } from '../../../../node/app/launch/platform-check.ts';
import { toCloudLaunchRequest } from '../../../../node/app/launch/requests.ts';
import { unwrap } from '../../../support/unwrap.ts';

it.each([
  ['linux-x64', ['aws:us-east-1:c7i.large,c7g.large=1'], ['linux-x64', 'linux-arm64']],
  ['linux-x64', ['gce:europe-west1:c4a-standard-4=1', 'gce:europe-west1:e2-standard-4=1'], ['linux-arm64', 'linux-x64']],
  ['linux-x64', ['k8s:load=1,arch=arm64', 'openstack:one:a1=1,arch=arm64'], ['linux-arm64']],
  ['linux-arm64', ['aws:us-east-1:c7i.large=1'], ['linux-x64']],
  ['linux-arm64', ['local:eu:c1=1', 'k8s:load=1'], ['linux-arm64']],
  ['linux-arm64', ['openstack:one:m1.small=1'], ['linux-x64', 'linux-arm64']],
  ['darwin-arm64', ['local:eu:c1=1', 'aws:us-east-1:c7g.large=1'], ['darwin-arm64', 'linux-arm64']],
  ['darwin-arm64', ['k8s:load=1', 'openstack:one:m1.small=1', 'rackspace:ord:general1-1=1'], ['linux-x64']],
  ['darwin-x64', ['ssh:lab:c1=1'], ['linux-arm64']],
] as const)('from %s, %j is packed for %j', async (host, on, expected) => {
  const requests = unwrap(parseLaunchRequests(on));
  const types = await Promise.all(requests.map(async ({ cloud }) => unwrap(await loadCloudType(cloud))));
  const armHosts: Partial<Cloud> = { hostArchitectures: async () => ['arm64'] };
  const clouds = {
    typeOf: (name: string) => types[requests.findIndex(({ cloud }) => cloud === name)]!,
    cloudOf: (name: string) => (name === 'ssh' ? armHosts : {}) as Cloud,
  };
  const init = { runId: 'run', userData: '', lifeMs: 1000, flags: { meshPort: 4001 } };
  const parts = requests.map((request) => ({ cloud: request.cloud, request: toCloudLaunchRequest(request, 0, init) }));
  expect(await checkInstancePlatforms(requests)).toEqual([]);
  expect(await platformsOfLaunch(clouds, parts, host)).toEqual(expected);
});

it('rejects an arch= that contradicts an instance type', async () => {
  const requests = unwrap(parseLaunchRequests(['aws:us-east-1:c7i.large,c7g.large=1,arch=amd64']));
  expect(await checkInstancePlatforms(requests)).toMatchObject([{ message: expect.stringContaining('aws c7g.large has arm64 CPUs') }]);
});
