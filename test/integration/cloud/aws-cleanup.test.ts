// Tests that no EC2 resources leak and that none are reported as terminated without confirmation. The cases are
// instances that are listed late, retained volumes, runs of another account and launch templates that keep instances
// alive. The mock EC2 advances its clock whenever the client waits.

import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Cloud, CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { launchFleet } from '../../../bootstrap/fleet.ts';
import { checkAccountMatches } from '../../../bootstrap/fleet-accounts.ts';
import type { FleetComponents, FleetRecord } from '../../../bootstrap/fleet-record.ts';
import { terminateFleet } from '../../../bootstrap/fleet-teardown.ts';
import { ACCOUNTS, KEY_ID, OTHER_KEY_ID } from '../../support/clouds/ec2.ts';
import {
  componentsOf,
  type Ec2Harness,
  hasAwsSdk,
  LAB_REGION,
  LAB_TYPE,
  openCloud,
  openEc2Harness,
} from '../../support/clouds/ec2-harness.ts';

const neverAborted = new AbortController().signal;
const filter = { region: LAB_REGION, runId: 'run1' };
const request: CloudLaunchRequest = {
  runId: 'run1',
  orderId: 'aws-0',
  expiresWallMs: 1_900_000_000_000,
  region: LAB_REGION,
  zones: [],
  image: null,
  machineTypes: [LAB_TYPE],
  count: 2,
  userData: '#cloud-config\n',
  markets: ['on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
  wallMsMax: 600_000,
};

let harness: Ec2Harness;
let records: Map<string, FleetRecord>;
beforeEach(async () => {
  harness = await openEc2Harness('small');
  records = new Map();
});
afterEach(() => harness.close());

function fleetOf(cloud: Cloud): FleetComponents {
  const journal = {
    write: (record: FleetRecord) => void records.set(record.runId, record),
    remove: (runId: string) => void records.delete(runId),
  };
  return { ...componentsOf(harness.fake), clouds: new Map([['aws', cloud]]), journal };
}
const calls = (action: string): number => harness.fake.log.filter((logged) => logged === action).length;

it('terminates the instances of an interrupted launch although EC2 lists them 20 s late', async () => {
  harness.account.visibleAfterMs = 20_000;
  const controller = new AbortController();
  const launching = launchFleet(fleetOf(harness.cloud), [{ cloud: 'aws', request }], 2, controller.signal);
  const hasInstances = (): boolean => harness.account.alive().length > 0;
  while (!hasInstances()) await new Promise((resume) => setImmediate(resume));
  controller.abort();
  expect(await launching).toMatchObject({ ok: false, problems: [{ code: 'QUILT_LAUNCH_INTERRUPTED' }] });
  expect([harness.account.leftovers(), records.size]).toEqual([[], 0]);
});

it('does not report an instance as terminated before EC2 lists it', async () => {
  const { instances } = await harness.cloud.launch(request, neverAborted);
  const ids = instances.map(({ id }) => id);
  harness.account.visibleAfterMs = 3_600_000;
  const { terminated, errors } = await harness.cloud.terminate(filter, ids);
  expect([terminated, errors.map(({ cause }) => cause)]).toEqual([[], ['not-found', 'not-found', 'vendor']]);
  expect(errors.at(-1)?.message).toContain('DeleteSecurityGroup');
});

it('finds volumes retained by a launch template by their tags and deletes them', async () => {
  const cloud = await openCloud(harness.fake, 'small', { QUILT_AWS_LAUNCH_TEMPLATE: 'with-disk' });
  const fleet = fleetOf(cloud);
  const launched = await launchFleet(fleet, [{ cloud: 'aws', request }], 2, neverAborted);
  if (!launched.ok) throw new Error(JSON.stringify(launched.problems));
  expect(harness.account.volumes.size).toBe(2);
  for (const instance of harness.account.alive()) harness.account.end(instance);
  harness.fake.advance(60_000);
  const resources = await cloud.listNetworkResources?.(LAB_REGION);
  expect(resources?.ok && resources.value.filter(({ kind }) => kind === 'disk').map(({ runId }) => runId)).toEqual(['run1', 'run1']);
  expect(await terminateFleet(fleet, launched.value.record)).toEqual([]);
  expect([harness.account.leftovers(), records.size]).toEqual([[], 0]);
});

it('reports each Elastic IP address that it could not release', async () => {
  const { instances } = await harness.cloud.launch({ ...request, address: 'reserved' }, neverAborted);
  const ids = instances.map(({ id }) => id);
  harness.fake.denied.add('ec2:ReleaseAddress');
  const { errors } = await harness.cloud.terminate(filter, ids);
  expect(errors.map(({ message }) => message)).toEqual(ids.map(() => expect.stringContaining('ReleaseAddress')));
});

it('cleans up a run without the DescribeVolumes permission', async () => {
  harness.fake.denied.add('ec2:DescribeVolumes');
  const launched = await launchFleet(fleetOf(harness.cloud), [{ cloud: 'aws', request }], 2, neverAborted);
  expect(launched.ok && (await terminateFleet(fleetOf(harness.cloud), launched.value.record))).toEqual([]);
  expect(harness.account.leftovers()).toEqual([]);
});

it.each([
  ['persistent', ['InstanceMarketOptions']],
  ['protected', ['DisableApiTermination', 'DisableApiStop']],
])('rejects the launch template %s before anything is provisioned', async (name, fields) => {
  const cloud = await openCloud(harness.fake, 'small', { QUILT_AWS_LAUNCH_TEMPLATE: name });
  const messages = (await cloud.validate(request)).map(({ message }) => message);
  expect(messages).toEqual(fields.map((field) => expect.stringContaining(`has ${field}: `)));
  expect(calls('RunInstances')).toBe(0);
});

it('stops retrying when the credentials have expired', async () => {
  const fleet = fleetOf(harness.cloud);
  await launchFleet(fleet, [{ cloud: 'aws', request }], 2, neverAborted);
  const [before, startMs] = [harness.fake.log.length, harness.fake.nowMs()];
  harness.fake.faults.push({ action: null, times: 1_000, code: 'RequestExpired' });
  const problems = await terminateFleet(fleet, records.get('run1') as FleetRecord);
  expect(problems).toMatchObject([{ code: 'QUILT_FLEET_LEFT' }, { hint: expect.stringMatching(/^renew the credentials/) }]);
  expect(harness.fake.nowMs() - startMs).toBeLessThan(60_000);
  expect(harness.fake.log.length - before).toBeLessThan(30);
  expect(records.has('run1')).toBe(true);
});

it('waits only until the deadline for a security group that is still in use', async () => {
  const { instances } = await harness.cloud.launch(request, neverAborted);
  const [group] = harness.account.groups.keys();
  const foreignInstance = harness.account.instances.get(harness.account.addForeignInstance());
  if (foreignInstance !== undefined) harness.account.instances.set(foreignInstance.id, { ...foreignInstance, groups: [group ?? ''] });
  const untilMs = harness.fake.nowMs() + 30_000;
  const { errors } = await harness.cloud.terminate(filter, instances.map(({ id }) => id), untilMs); // biome-ignore format: one line
  expect(errors).toMatchObject([{ hint: expect.stringContaining('describe-network-interfaces') }]);
  expect(harness.fake.nowMs() - untilMs).toBeLessThan(10_000);
});

it('associates addresses once instances are running, and reports those that never start', async () => {
  harness.account.bootMs = 240_000;
  expect((await harness.cloud.launch({ ...request, address: 'reserved' }, neverAborted)).instances).toHaveLength(2);
  harness.account.bootMs = 3_600_000;
  const slow = await harness.cloud.launch({ ...request, runId: 'run2', address: 'reserved' }, neverAborted);
  expect(slow).toMatchObject({ instances: [], errors: [{ code: 'QUILT_AWS_START' }, { code: 'QUILT_AWS_START' }] });
  expect(harness.account.alive()).toHaveLength(2);
});

it('requests unlimited CPU credits only for burstable instance types', async () => {
  await harness.cloud.launch({ ...request, machineTypes: ['t3.micro'], count: 1 }, neverAborted);
  await harness.cloud.launch({ ...request, orderId: 'aws-1', count: 1 }, neverAborted);
  const creditSpecs = harness.account.alive().map(({ request }) => request.CreditSpecification);
  expect(creditSpecs).toEqual([{ CpuCredits: 'unlimited' }, undefined]);
});

it('reports Client.InternalError as a permission problem of the account', async () => {
  harness.account.launchFailureReason = 'Client.InternalError';
  const { errors } = await harness.cloud.launch(request, neverAborted);
  expect(errors).toContainEqual(
    expect.objectContaining({ cause: 'permission', hint: expect.stringContaining('KMS key that encrypts a volume') }),
  );
});

const title = hasAwsSdk ? 'distinguishes accounts' : 'distinguishes accounts: SKIPPED, @aws-sdk/client-ec2 is not installed';
it.skipIf(!hasAwsSdk)(title, async () => {
  const ownCloud = await openCloud(harness.fake, 'library');
  const otherCloud = await openCloud(harness.fake, 'library', { AWS_ACCESS_KEY_ID: OTHER_KEY_ID });
  await launchFleet(fleetOf(ownCloud), [{ cloud: 'aws', request }], 2, neverAborted);
  const [region] = records.get('run1')?.places ?? [];
  if (region === undefined) throw new Error('nothing is recorded');
  expect(region.account).toBe(ACCOUNTS[KEY_ID]);
  expect(await otherCloud.list(filter)).toEqual({ ok: true, value: [] });
  expect(await checkAccountMatches(fleetOf(ownCloud), region)).toBeNull();
  expect(await checkAccountMatches(fleetOf(otherCloud), region)).toMatchObject({ code: 'QUILT_REAP_ACCOUNT' });
});
