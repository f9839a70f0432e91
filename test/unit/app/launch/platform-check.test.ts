// Instances that cannot run the program from this computer must be reported before they are launched.

import { expect, it } from 'vitest';
import { parseLaunchRequests } from '../../../../bootstrap/launch-request.ts';
import { checkInstancePlatforms } from '../../../../node/app/launch/platform-check.ts';

it.each([
  ['x64', ['aws:us-east-1:c7i.large,c7g.large=1'], ['aws c7g.large has arm64 CPUs']],
  ['x64', ['gce:europe-west1:c4a-standard-4=1', 'gce:europe-west1:e2-standard-4=1'], ['gce c4a-standard-4 has arm64']],
  ['arm64', ['aws:us-east-1:c7g.large=1', 'aws:us-east-1:c7i.large=1'], ['aws c7i.large has amd64 CPUs']],
  // The architecture cannot be derived from these type names.
  ['arm64', ['local:eu:c1=1', 'ssh:lab:c1=1'], []],
])('from a computer with %s: %s', async (arch, on, expected) => {
  const requests = parseLaunchRequests(on);
  const problems = await checkInstancePlatforms(requests.ok ? requests.value : [], { platform: 'linux', arch });
  expect(problems.map(({ message }) => message)).toEqual(expected.map((text) => expect.stringContaining(text)));
});

it('accepts the local cloud on any system', async () => {
  const requests = parseLaunchRequests(['local:eu:c1=1']);
  expect(requests.ok && (await checkInstancePlatforms(requests.value, { platform: 'darwin', arch: 'arm64' }))).toEqual([]);
});

const REMOTE = ['aws:us-east-1:c7g.large=1', 'ssh:lab:c1=1', 'openstack:one:m1.small=1', 'rackspace:ord:general1-1=1'];

it.each(REMOTE)('rejects %s from a system other than Linux', async (on) => {
  const requests = parseLaunchRequests([on]);
  const problems = await checkInstancePlatforms(requests.ok ? requests.value : [], { platform: 'darwin', arch: 'arm64' });
  expect(problems).toMatchObject([{ message: expect.stringContaining('is for darwin'), hint: expect.stringContaining('Linux') }]);
});
