// Test harnesses for the mock OpenStack, used by test/compliance and the OpenStack tests. Waiting advances the mock
// clock instead of real time. There are three variants: OpenStack, Rackspace's classic cloud and Rackspace OpenStack
// Flex.

import type { Cloud, CloudComponents, CloudLaunchRequest, CloudType } from '../../../bootstrap/cloud.ts';
import { cloudTypes } from '../../../bootstrap/clouds/openstack/index.ts';
import type { FaultyCloudHarness } from '../../compliance/cloud-faults.ts';
import { type FakeOpenStack, type OpenStackVariant, startFakeOpenStack } from './openstack.ts';

const POLL_MS = 2_000;
const POLLS_MAX = 300;

export function cloudTypeNamed(name: string): CloudType {
  const type = cloudTypes.find((each) => each.name === name);
  if (type === undefined) throw new Error(`no cloud ${name}`);
  return type;
}

export const typeOfKind = (kind: OpenStackVariant): CloudType => cloudTypeNamed(kind === 'v3' ? 'openstack' : 'rackspace');

export interface OpenStackHarness extends FaultyCloudHarness {
  readonly fake: FakeOpenStack;
}

export const environmentOf = (fake: FakeOpenStack): Record<string, string | undefined> => ({
  OS_AUTH_URL: `${fake.url}/v3/`,
  OS_USERNAME: 'runner',
  OS_PASSWORD: 'secret',
  OS_PROJECT_NAME: 'loadtest',
  OS_USER_DOMAIN_ID: 'default',
  RACKSPACE_USERNAME: 'runner',
  RACKSPACE_API_KEY: 'secret',
  RACKSPACE_PROJECT_NAME: 'loadtest',
  RACKSPACE_IDENTITY_URL: `${fake.url}/v2.0`,
  RACKSPACE_FLEX_URL: `${fake.url}/v3`,
});

export function componentsOf(fake: FakeOpenStack, environment = environmentOf(fake)): CloudComponents {
  return {
    environment: (name) => environment[name],
    wallNowMs: () => fake.project.nowMs,
    async sleep(ms, signal) {
      signal?.throwIfAborted();
      // A dead launcher does not advance the clock, so its successor may arrive before the provider has finished its
      // requests.
      if (fake.callsLeft > 0) fake.project.nowMs += ms;
      await new Promise((resume) => setImmediate(resume));
      signal?.throwIfAborted();
    },
    random: () => 0.5,
  };
}

export async function openCloudOn(fake: FakeOpenStack, environment = environmentOf(fake)): Promise<Cloud> {
  const opened = await typeOfKind(fake.kind).create(componentsOf(fake, environment));
  if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
  return opened.value;
}

export const regionOf = (kind: OpenStackVariant): string => (kind === 'v3' ? 'RegionOne' : kind === 'classic' ? 'ORD' : 'sjc3');

export const openStackLaunchRequest = (kind: OpenStackVariant, changes: Partial<CloudLaunchRequest> = {}): CloudLaunchRequest => ({
  runId: 'run1',
  orderId: 'os-0',
  expiresWallMs: 1_900_000_000_000,
  region: regionOf(kind),
  zones: [],
  count: 3,
  image: null,
  machineTypes: [kind === 'classic' ? 'general1-4' : 'm1.small'],
  userData: '#cloud-config\n',
  markets: ['on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
  wallMsMax: 600_000,
  ...changes,
});

export async function createOpenStackHarness(kind: OpenStackVariant): Promise<OpenStackHarness> {
  const fake = await startFakeOpenStack(kind);
  const { project } = fake;
  return {
    fake,
    cloud: await openCloudOn(fake),
    region: regionOf(kind),
    machineType: kind === 'classic' ? 'general1-4' : 'm1.small',
    userData: '#cloud-config\nruncmd: [[sleep, "1"]]\n',
    reopen: () => openCloudOn(fake),
    count: async () => project.listedServers().length,
    async until(predicate) {
      for (let poll = 0; poll < POLLS_MAX; poll++) {
        if (await predicate()) return;
        project.nowMs += POLL_MS;
      }
      throw new Error(`condition not met after ${POLLS_MAX} polls: ${project.leftovers().join(' ')}`);
    },
    cutAfter(calls) {
      fake.callsLeft = calls;
    },
    restore() {
      fake.callsLeft = Number.POSITIVE_INFINITY;
    },
    calls: () => fake.log.length,
    atCall: (call, hook) => void fake.callHooks.set(fake.log.length + call, hook),
    leftovers: async () => project.leftovers(),
    allow(machines) {
      project.room.set('nova', machines);
      project.room.set('az2', 0);
    },
    addUnrelatedInstance: async () => project.addUnrelatedServer(),
    close: () => fake.close(),
  };
}
