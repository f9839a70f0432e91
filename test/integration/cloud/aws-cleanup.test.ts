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

const never = new AbortController().signal;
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

let lab: Ec2Harness;
let records: Map<string, FleetRecord>;
beforeEach(async () => {
  lab = await openEc2Harness('small');
  records = new Map();
});
afterEach(() => lab.close());

function fleetOf(cloud: Cloud): FleetComponents {
  const journal = {
    write: (record: FleetRecord) => void records.set(record.runId, record),
    remove: (runId: string) => void records.delete(runId),
  };
  return { ...componentsOf(lab.fake), clouds: new Map([['aws', cloud]]), journal };
}
const calls = (action: string): number => lab.fake.log.filter((each) => each === action).length;

it('terminates the instances of an interrupted launch although EC2 lists them 20 s late', async () => {
  lab.account.visibleAfterMs = 20_000;
  const controller = new AbortController();
  const launching = launchFleet(fleetOf(lab.cloud), [{ cloud: 'aws', request }], 2, controller.signal);
  const isAsked = (): boolean => lab.account.alive().length > 0;
  while (!isAsked()) await new Promise((resume) => setImmediate(resume));
  controller.abort();
  expect(await launching).toMatchObject({ ok: false, problems: [{ code: 'QUILT_LAUNCH_INTERRUPTED' }] });
  expect([lab.account.leftovers(), records.size]).toEqual([[], 0]);
});

it('does not report an instance as terminated before EC2 lists it', async () => {
  const { instances } = await lab.cloud.launch(request, never);
  const ids = instances.map(({ id }) => id);
  lab.account.visibleAfterMs = 3_600_000;
  const { terminated, errors } = await lab.cloud.terminate(filter, ids);
  expect([terminated, errors.map(({ cause }) => cause)]).toEqual([[], ['not-found', 'not-found', 'vendor']]);
  expect(errors.at(-1)?.message).toContain('DeleteSecurityGroup');
});

it('finds volumes retained by a launch template by their tags and deletes them', async () => {
  const cloud = await openCloud(lab.fake, 'small', { QUILT_AWS_LAUNCH_TEMPLATE: 'with-disk' });
  const fleet = fleetOf(cloud);
  const launched = await launchFleet(fleet, [{ cloud: 'aws', request }], 2, never);
  if (!launched.ok) throw new Error(JSON.stringify(launched.problems));
  expect(lab.account.volumes.size).toBe(2);
  for (const instance of lab.account.alive()) lab.account.end(instance);
  lab.fake.advance(60_000);
  const resources = await cloud.listNetworkResources?.(LAB_REGION);
  expect(resources?.ok && resources.value.filter(({ kind }) => kind === 'disk').map(({ runId }) => runId)).toEqual(['run1', 'run1']);
  expect(await terminateFleet(fleet, launched.value.record)).toEqual([]);
  expect([lab.account.leftovers(), records.size]).toEqual([[], 0]);
});

it('cleans up a run without the DescribeVolumes permission', async () => {
  lab.fake.denied.add('ec2:DescribeVolumes');
  const launched = await launchFleet(fleetOf(lab.cloud), [{ cloud: 'aws', request }], 2, never);
  expect(launched.ok && (await terminateFleet(fleetOf(lab.cloud), launched.value.record))).toEqual([]);
  expect(lab.account.leftovers()).toEqual([]);
});

it.each([
  ['persistent', ['InstanceMarketOptions']],
  ['protected', ['DisableApiTermination', 'DisableApiStop']],
])('rejects the launch template %s before anything is provisioned', async (name, fields) => {
  const cloud = await openCloud(lab.fake, 'small', { QUILT_AWS_LAUNCH_TEMPLATE: name });
  const messages = (await cloud.validate(request)).map(({ message }) => message);
  expect(messages).toEqual(fields.map((field) => expect.stringContaining(`has ${field}: `)));
  expect(calls('RunInstances')).toBe(0);
});

it('stops retrying when the credentials have expired', async () => {
  const fleet = fleetOf(lab.cloud);
  await launchFleet(fleet, [{ cloud: 'aws', request }], 2, never);
  const [before, beganMs] = [lab.fake.log.length, lab.fake.nowMs()];
  lab.fake.faults.push({ action: null, times: 1_000, code: 'RequestExpired' });
  const left = await terminateFleet(fleet, records.get('run1') as FleetRecord);
  expect(left).toMatchObject([{ code: 'QUILT_FLEET_LEFT' }, { hint: expect.stringMatching(/^renew the credentials/) }]);
  expect(lab.fake.nowMs() - beganMs).toBeLessThan(60_000);
  expect(lab.fake.log.length - before).toBeLessThan(30);
  expect(records.has('run1')).toBe(true);
});

it('waits only until the deadline for a security group that is still in use', async () => {
  const { instances } = await lab.cloud.launch(request, never);
  const [group] = lab.account.groups.keys();
  const foreign = lab.account.instances.get(lab.account.addForeignInstance());
  if (foreign !== undefined) lab.account.instances.set(foreign.id, { ...foreign, groups: [group ?? ''] });
  const untilMs = lab.fake.nowMs() + 30_000;
  const { errors } = await lab.cloud.terminate(filter, instances.map(({ id }) => id), untilMs); // biome-ignore format: one line
  expect(errors).toMatchObject([{ hint: expect.stringContaining('describe-network-interfaces') }]);
  expect(lab.fake.nowMs() - untilMs).toBeLessThan(10_000);
});

it('associates addresses once instances are running, and reports those that never start', async () => {
  lab.account.bootMs = 240_000;
  expect((await lab.cloud.launch({ ...request, address: 'reserved' }, never)).instances).toHaveLength(2);
  lab.account.bootMs = 3_600_000;
  const slow = await lab.cloud.launch({ ...request, runId: 'run2', address: 'reserved' }, never);
  expect(slow).toMatchObject({ instances: [], errors: [{ code: 'QUILT_AWS_START' }, { code: 'QUILT_AWS_START' }] });
  expect(lab.account.alive()).toHaveLength(2);
});

it('requests unlimited CPU credits only for burstable instance types', async () => {
  await lab.cloud.launch({ ...request, machineTypes: ['t3.micro'], count: 1 }, never);
  await lab.cloud.launch({ ...request, orderId: 'aws-1', count: 1 }, never);
  const asked = lab.account.alive().map(({ request }) => request.CreditSpecification);
  expect(asked).toEqual([{ CpuCredits: 'unlimited' }, undefined]);
});

it('reports Client.InternalError as a permission problem of the account', async () => {
  lab.account.launchFailureReason = 'Client.InternalError';
  const { errors } = await lab.cloud.launch(request, never);
  expect(errors).toContainEqual(expect.objectContaining({ cause: 'permission', hint: expect.stringContaining('KMS key that encrypts a volume') }));
});

const title = hasAwsSdk ? 'distinguishes accounts' : 'distinguishes accounts: SKIPPED, @aws-sdk/client-ec2 is not installed';
it.skipIf(!hasAwsSdk)(title, async () => {
  const mine = await openCloud(lab.fake, 'library');
  const other = await openCloud(lab.fake, 'library', { AWS_ACCESS_KEY_ID: OTHER_KEY_ID });
  await launchFleet(fleetOf(mine), [{ cloud: 'aws', request }], 2, never);
  const [place] = records.get('run1')?.places ?? [];
  if (place === undefined) throw new Error('nothing is recorded');
  expect(place.account).toBe(ACCOUNTS[KEY_ID]);
  expect(await other.list(filter)).toEqual({ ok: true, value: [] });
  expect(await checkAccountMatches(fleetOf(mine), place)).toBeNull();
  expect(await checkAccountMatches(fleetOf(other), place)).toMatchObject({ code: 'QUILT_REAP_ACCOUNT' });
});
