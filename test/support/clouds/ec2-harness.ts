// Harness around the mock EC2 for the suites in test/compliance. Sleeping advances the mock's clock instead of real
// time. The adapter connects through the AWS SDK, or through the minimal client in ec2-client.ts if the SDK is not
// installed.

import { createRequire } from 'node:module';
import type { Cloud, CloudComponents } from '../../../bootstrap/cloud.ts';
import { cloudType, createAwsCloud } from '../../../bootstrap/clouds/aws/index.ts';
import { readLaunchSettings } from '../../../bootstrap/clouds/aws/launch-settings.ts';
import { subnetIdsFrom } from '../../../bootstrap/clouds/aws/network.ts';
import type { FaultyCloudHarness } from '../../compliance/cloud-faults.ts';
import { type FakeEc2, KEY_ID, startFakeEc2 } from './ec2.ts';
import { minimalEc2Client } from './ec2-client.ts';
import type { Region } from './ec2-region.ts';

export type Ec2ClientKind = 'library' | 'small';
export const LAB_REGION = 'eu-central-1';
export const LAB_TYPE = 'c7i.large';
const POLL_MS = 2_000;
const POLLS_MAX = 300;

/** True if the AWS SDK is installed. Otherwise, test titles note its absence. */
export const hasAwsSdk = ((): boolean => {
  try {
    return createRequire(import.meta.url).resolve('@aws-sdk/client-ec2') !== '';
  } catch {
    return false;
  }
})();

export interface Ec2Harness extends FaultyCloudHarness {
  readonly fake: FakeEc2;
  readonly account: Region;
}

type Variables = Readonly<Record<string, string>>;

/** `extraVariables` are added to the environment. */
export function componentsOf(fake: FakeEc2, extraVariables: Variables = {}): CloudComponents {
  const values: Variables = {
    AWS_ENDPOINT_URL_EC2: fake.url,
    AWS_ACCESS_KEY_ID: KEY_ID,
    AWS_SECRET_ACCESS_KEY: 'not-a-secret',
    AWS_REGION: LAB_REGION,
    ...extraVariables,
  };
  return {
    environment: (name) => values[name],
    wallNowMs: () => fake.nowMs(),
    async sleep(ms, signal) {
      signal?.throwIfAborted();
      // A dead launcher does not advance the clock, so the next one may start before EC2 shows the resources that it
      // created.
      if (!fake.isCut()) fake.advance(ms);
      await new Promise((resume) => setImmediate(resume));
      signal?.throwIfAborted();
    },
    random: () => 0.5,
  };
}

export async function openCloud(fake: FakeEc2, client: Ec2ClientKind, extraVariables: Variables = {}): Promise<Cloud> {
  const components = componentsOf(fake, extraVariables);
  const { environment } = components;
  if (client === 'small') {
    const [settings, subnetIds] = [readLaunchSettings(environment), subnetIdsFrom(environment)];
    if ('code' in settings || 'code' in subnetIds) throw new Error('invalid environment variables');
    const keyId = environment('AWS_ACCESS_KEY_ID') ?? '';
    return createAwsCloud({
      ...components,
      sendTo: (region, onProviderTime) => minimalEc2Client({ url: fake.url, region, keyId, onProviderTime }),
      settings,
      subnetIds,
    });
  }
  const opened = await cloudType.create(components);
  if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
  return opened.value;
}

export async function openEc2Harness(client: Ec2ClientKind): Promise<Ec2Harness> {
  const fake = await startFakeEc2();
  const account = fake.region(LAB_REGION);
  return {
    fake,
    account,
    cloud: await openCloud(fake, client),
    region: LAB_REGION,
    machineType: LAB_TYPE,
    userData: '#cloud-config\nruncmd: [[sleep, "1"]]\n',
    reopen: () => openCloud(fake, client),
    count: async () => account.alive().length,
    async until(predicate) {
      for (let poll = 0; poll < POLLS_MAX; poll++) {
        if (await predicate()) return;
        fake.advance(POLL_MS);
      }
      throw new Error(`condition not met after ${POLLS_MAX} polls: ${account.leftovers().join(' ')}`);
    },
    cutAfter: (calls) => fake.cutAfter(calls),
    restore: () => fake.clearFaults(),
    calls: () => fake.log.length,
    atCall: (call, action) => fake.atCall(fake.log.length + call, action),
    leftovers: async () => account.leftovers(),
    allow(machines) {
      for (const zone of account.zones) account.capacity.set(`on-demand/${LAB_TYPE}/${zone}`, zone.endsWith('a') ? machines : 0);
    },
    addUnrelatedInstance: async () => account.addForeignInstance(),
    close: () => fake.close(),
  };
}
