// Tests against each provider's mock that a launch request gets the disk that it needs or is rejected, and that the
// committee's second port is open only on the committee.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Cloud, CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { cloudType as localType } from '../../../bootstrap/clouds/local/index.ts';
import { OUTPUT_PREFIX } from '../../../bootstrap/clouds/ssh/host-call.ts';
import { createSshCloud } from '../../../bootstrap/clouds/ssh/index.ts';
import { hasAwsSdk, LAB_REGION, LAB_TYPE, openCloud, openEc2Harness } from '../../support/clouds/ec2-harness.ts';
import { startFakeGoogle } from '../../support/clouds/gce.ts';
import { gceLaunchRequest, neverAborted, openGce } from '../../support/clouds/gce-harness.ts';
import { createOpenStackHarness, openStackLaunchRequest } from '../../support/clouds/openstack-harness.ts';
import { needs } from '../../support/prerequisites.ts';

const COMMITTEE = { orderId: 'committee-0', count: 1, bundlePort: 4002, dataGB: 96 };
const LOAD = { orderId: 'load-0', count: 1 };
/** More than any disk that these tests run on. */
const HUGE_GB = 10_000_000;

/** Launches a committee instance and a load instance in one region. Returns a function that terminates both. */
async function launchBoth(cloud: Cloud, launchRequest: CloudLaunchRequest): Promise<() => Promise<unknown>> {
  const ids: string[] = [];
  for (const changes of [COMMITTEE, LOAD]) {
    const { instances, errors } = await cloud.launch({ ...launchRequest, ...changes }, neverAborted);
    expect(errors).toEqual([]);
    ids.push(...instances.map(({ id }) => id));
  }
  return () => cloud.terminate(launchRequest, ids);
}

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-disk-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

describe('aws', () => {
  const client = hasAwsSdk ? 'library' : 'small';
  const launchRequest = gceLaunchRequest({ region: LAB_REGION, machineTypes: [LAB_TYPE], count: 1 });
  const openHarness = async () => {
    const harness = await openEc2Harness(client);
    onTestFinished(() => harness.close());
    return harness;
  };

  it('gives the committee its own security group and a larger root volume, and deletes both groups', async () => {
    const { cloud, account } = await openHarness();
    const terminate = await launchBoth(cloud, launchRequest);
    const [member, load] = account.alive();
    expect(member?.request.BlockDeviceMapping).toMatchObject([
      { DeviceName: '/dev/xvda', Ebs: { VolumeSize: '100', DeleteOnTermination: 'true' } },
    ]);
    expect(load?.request.BlockDeviceMapping).toBeUndefined();
    const rules = [member, load].map((instance) => account.groups.get(instance?.groups[0] ?? '')?.permissions.join());
    expect(rules.map((rule) => [...new Set(rule?.match(/400\d/g))])).toEqual([['4001', '4002'], ['4001']]);
    await terminate();
    expect(account.leftovers()).toEqual([]);
  });

  it("enlarges an image's own root device, and never shrinks it", async () => {
    const { cloud, account } = await openHarness();
    for (const dataGB of [96, 10])
      await cloud.launch({ ...launchRequest, orderId: `o${dataGB}`, image: 'ami-0123456789abcdef0', dataGB }, neverAborted);
    expect(account.alive().map(({ request }) => request.BlockDeviceMapping)).toMatchObject([[{ DeviceName: '/dev/sda1' }], undefined]);
  });

  it('rejects a launch template whose root volume is too small', async () => {
    const cloud = await openCloud((await openHarness()).fake, client, { QUILT_AWS_LAUNCH_TEMPLATE: 'small-root' });
    expect(await cloud.validate({ ...launchRequest, dataGB: 12 })).toEqual([]);
    expect(await cloud.validate({ ...launchRequest, dataGB: 13 })).toMatchObject([
      { message: expect.stringContaining('a root volume of 16 GB, but this run needs 17 GB') },
    ]);
  });
});

it('gce gives the committee its own firewall rule and a larger disk, and deletes both rules', async () => {
  const google = await startFakeGoogle();
  onTestFinished(() => google.close());
  const cloud = await openGce(google);
  const terminate = await launchBoth(cloud, gceLaunchRequest());
  const { machines, firewalls } = google.project;
  const names = ['quilt-run1-us-central1-committee', 'quilt-run1-us-central1'];
  expect([...machines.values()].map(({ body }) => body)).toMatchObject([
    { tags: { items: [names[0]] }, disks: [{ initializeParams: { diskSizeGb: '100' } }] },
    { tags: { items: [names[1]] }, disks: [{ initializeParams: { diskSizeGb: '20' } }] },
  ]);
  expect([...firewalls.values()]).toMatchObject([
    { targetTags: [names[0]], allowed: [{ ports: ['4001', '4002'] }] },
    { targetTags: [names[1]], allowed: [{ ports: ['4001'] }] },
  ]);
  expect(await cloud.listNetworkResources?.('us-central1')).toMatchObject({
    value: names.toSorted().map(() => ({ kind: 'group', runId: 'run1' })),
  });
  await terminate();
  expect([firewalls.size, google.violations]).toEqual([0, []]);
});

describe('openstack', () => {
  const openHarness = async () => {
    const harness = await createOpenStackHarness('v3');
    onTestFinished(() => harness.close());
    return harness;
  };

  it('gives the committee its own security group and a larger volume, and deletes both groups', async () => {
    const { cloud, fake, until, leftovers } = await openHarness();
    const terminate = await launchBoth(cloud, openStackLaunchRequest('v3', { machineTypes: ['gp.0.2.4'] }));
    const servers = [...fake.project.servers.values()];
    expect(servers.map(({ body }) => body.block_device_mapping_v2)).toMatchObject([[{ volume_size: 100 }], [{ volume_size: 20 }]]);
    const ports = servers.map(({ groups: [id = ''] }) => fake.project.groups.get(id)?.rules.flatMap((rule) => rule.port_range_min ?? []));
    expect(ports.map((each) => [...new Set(each)])).toEqual([[4001, 4002], [4001]]);
    await until(() => terminate().then(async () => (await leftovers()).length === 0));
  });

  it('rejects a flavor whose disk is too small', async () => {
    const { cloud } = await openHarness();
    expect(await cloud.validate(openStackLaunchRequest('v3', { dataGB: 16 }))).toEqual([]);
    expect(await cloud.validate(openStackLaunchRequest('v3', { dataGB: 17 }))).toMatchObject([
      { message: expect.stringContaining('m1.small has a disk of 20 GB, but this run needs 21 GB') },
    ]);
  });
});

const curl = needs('curl');

it.skipIf(curl.isMissing)(curl.title('ssh rejects a host with too little free space'), async () => {
  const host = { name: 'one', host: 'one', user: null, port: 22, cores: null, labels: {}, folder: temporaryFolder() };
  const call = async (_host: unknown, program: string) => {
    const { stdout } = spawnSync('sh', { input: program, encoding: 'utf8' });
    return {
      lines: stdout
        .trim()
        .split('\n')
        .map((line) => line.replace(OUTPUT_PREFIX, '')),
      error: null,
    };
  };
  const notes: string[] = [];
  const cloud = createSshCloud(new Map([['lab', [host]]]), call, undefined, (note) => notes.push(note));
  const launchRequest = gceLaunchRequest({ region: 'lab', machineTypes: ['host'], count: 1, userData: '' });
  expect(await cloud.validate({ ...launchRequest, dataGB: 0 })).toEqual([]);
  expect(await cloud.validate({ ...launchRequest, dataGB: HUGE_GB })).toMatchObject([
    { message: expect.stringMatching(/^one has \d+ GB free in /), hint: expect.stringContaining('--ignore-checks') },
  ]);
  expect(await cloud.validate({ ...launchRequest, dataGB: HUGE_GB, ignoresChecks: true })).toEqual([]);
  expect(notes).toEqual([expect.stringMatching(/^warning: one has \d+ GB free in /)]);
});

it('local rejects instances that need more space than is free', async () => {
  const folder = join(temporaryFolder(), 'not', 'yet');
  const cloud = await localType.create({ environment: () => folder, wallNowMs: () => 0, sleep: async () => {}, random: () => 0 });
  const rejections = cloud.ok && (await cloud.value.validate(gceLaunchRequest({ machineTypes: ['c1'], dataGB: HUGE_GB })));
  expect(rejections).toMatchObject([{ message: expect.stringContaining(`this run needs 3 x ${HUGE_GB} GB`) }]);
});
