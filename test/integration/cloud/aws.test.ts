// Tests the AWS provider against the mock EC2 in test/support/clouds: capacity fallback, throttling, pagination, late
// and lost responses, quotas, invalid credentials, clock skew, request contents and the least-privilege policy. The
// suites shared by all providers are in test/compliance/cloud-aws.test.ts.

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type CloudLaunchRequest, type LaunchOutcome, TAG_KEYS } from '../../../bootstrap/cloud.ts';
import { permissionRows, renderPolicy } from '../../../bootstrap/clouds/aws/permissions.ts';
import { metadataOf } from '../../support/clouds/ec2-actions.ts';
import {
  type Ec2ClientKind,
  type Ec2Harness,
  hasAwsSdk,
  LAB_REGION,
  LAB_TYPE,
  openCloud,
  openEc2Harness,
} from '../../support/clouds/ec2-harness.ts';

const neverAborted = new AbortController().signal;
const ZONES = ['a', 'b', 'c'].map((letter) => LAB_REGION + letter);
const [ZONE_A, ZONE_B] = ZONES as [string, string, string];
const IMAGE = 'ami-0123456789abcdef0';
const filter = { region: LAB_REGION, runId: 'run1' };

const launchRequestWith = (changes: Partial<CloudLaunchRequest> = {}): CloudLaunchRequest => ({
  runId: 'run1',
  orderId: 'aws-0',
  expiresWallMs: 1_900_000_000_000,
  region: LAB_REGION,
  zones: [],
  image: null,
  machineTypes: [LAB_TYPE],
  count: 3,
  userData: '#cloud-config\n',
  markets: ['on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
  wallMsMax: 600_000,
  ...changes,
});

const clients: readonly Ec2ClientKind[] = hasAwsSdk ? ['small', 'library'] : ['small'];

describe.each(clients)('EC2 through the %s client', (client) => {
  let harness: Ec2Harness;
  beforeEach(async () => {
    harness = await openEc2Harness(client);
  });
  afterEach(() => harness.close());
  const launch = (changes: Partial<CloudLaunchRequest> = {}): Promise<LaunchOutcome> =>
    harness.cloud.launch(launchRequestWith(changes), neverAborted);
  const setCapacity = (market: string, type: string, zone: string, count: number): unknown =>
    harness.account.capacity.set(`${market}/${type}/${zone}`, count);
  const callCount = (action: string): number => harness.fake.log.filter((each) => each === action).length;

  describe('capacity fallback', () => {
    it('tries the next zone, then the next instance type, when capacity is short', async () => {
      setCapacity('on-demand', LAB_TYPE, ZONE_A, 1);
      setCapacity('on-demand', LAB_TYPE, ZONE_B, 0);
      const { instances, errors } = await launch({ zones: [ZONE_A, ZONE_B], machineTypes: [LAB_TYPE, 'c7i.xlarge'] });
      expect(errors).toEqual([]);
      expect(instances.map(({ machineType, zone }) => [machineType, zone])).toEqual([
        [LAB_TYPE, ZONE_A],
        ['c7i.xlarge', ZONE_A],
        ['c7i.xlarge', ZONE_A],
      ]);
    });

    it('falls back from spot to on-demand and reports the market of each instance', async () => {
      for (const zone of ZONES) setCapacity('spot', LAB_TYPE, zone, zone === ZONE_A ? 2 : 0);
      const { instances } = await launch({ markets: ['spot', 'on-demand'] });
      expect(instances.map(({ market }) => market).sort()).toEqual(['on-demand', 'spot', 'spot']);
    });

    it('requests the remainder of a partial batch in each zone, past one without a default subnet', async () => {
      for (const zone of ZONES) setCapacity('on-demand', LAB_TYPE, zone, 1);
      const noSubnet = { action: 'RunInstances', times: 1, code: 'InvalidInput' };
      harness.account.host = { start: () => void harness.fake.faults.push(noSubnet), end() {} };
      expect((await launch()).instances.map(({ zone }) => zone)).toEqual(ZONES);
    });

    it('tries only the zones that the operator allowed', async () => {
      for (const zone of ZONES) setCapacity('on-demand', LAB_TYPE, zone, 0);
      const { instances, errors } = await launch({ zones: [ZONE_A] });
      expect(instances).toEqual([]);
      expect(errors).toMatchObject([{ cause: 'capacity', code: 'QUILT_AWS_CAPACITY' }]);
      expect(callCount('RunInstances')).toBe(1);
    });

    it('does not try other zones for an instance type that exceeds its quota', async () => {
      harness.account.limits.cores = 2;
      const { instances, errors } = await launch({ zones: ZONES });
      expect(instances).toEqual([]);
      expect(errors).toMatchObject([{ cause: 'quota', code: 'QUILT_AWS_QUOTA' }]);
      expect(callCount('RunInstances')).toBe(1);
    });

    it('treats a zone that does not offer the type as having no capacity', async () => {
      const { instances } = await launch({ zones: [`${LAB_REGION}c`, ZONE_B], machineTypes: ['c7i.xlarge'] });
      expect(instances.map(({ zone }) => zone)).toEqual([ZONE_B, ZONE_B, ZONE_B]);
    });

    it('stops on an error that does not depend on the zone', async () => {
      harness.fake.denied.add('ec2:RunInstances');
      const { instances, errors } = await launch({ zones: ZONES, markets: ['spot', 'on-demand'] });
      expect(instances).toEqual([]);
      expect(errors).toMatchObject([{ cause: 'permission', hint: expect.stringContaining('policy') }]);
      expect(callCount('RunInstances')).toBe(1);
    });

    it('terminates surplus instances when a retry uses a different zone', async () => {
      setCapacity('on-demand', LAB_TYPE, ZONE_A, 0);
      const launchRequest = launchRequestWith({ zones: [ZONE_A, ZONE_B], count: 25 });
      const first = await harness.cloud.launch(launchRequest, neverAborted);
      expect(first.instances.length).toBe(25);
      // Two instances are terminated, so the request is incomplete, and the first zone has capacity again.
      const [firstId, secondId] = first.instances.map(({ id }) => id) as [string, string];
      await harness.cloud.terminate(filter, [firstId, secondId]);
      harness.account.capacity.clear();
      const second = await harness.cloud.launch(launchRequest, neverAborted);
      expect(second.errors).toEqual([]);
      expect(harness.account.alive().length).toBe(25);
    });
  });

  describe('many instances', () => {
    it('are requested in batches and listed with pagination', async () => {
      harness.account.limits.page = 7;
      const { instances } = await launch({ count: 100 });
      expect(instances.length).toBe(100);
      expect(callCount('RunInstances')).toBe(5);
      const listed = await harness.cloud.list(filter);
      expect(listed.ok && new Set(listed.value.map(({ id }) => id)).size).toBe(100);
    });

    it('are terminated in bulk, except one that EC2 does not know, which is not reported as terminated', async () => {
      const { instances } = await launch({ count: 30 });
      // EC2 forgets one instance between the list call and the terminate call.
      harness.atCall(2, () => harness.account.instances.delete(instances[3]?.id ?? ''));
      const { terminated, errors } = await harness.cloud.terminate(
        filter,
        instances.map(({ id }) => id),
      );
      expect(errors).toMatchObject([{ cause: 'not-found' }]);
      expect(terminated.length).toBe(29);
      expect(callCount('TerminateInstances')).toBe(2);
      expect((await harness.cloud.terminate(filter, terminated)).errors).toEqual([]);
      expect(harness.account.leftovers()).toEqual([]);
    });
  });

  describe('requests', () => {
    it('keeps idle TCP connections tracked for five days', async () => {
      await launch({ count: 1, machineTypes: ['c7i.large'] });
      const [instance] = harness.account.alive();
      expect(instance?.request.NetworkInterface).toMatchObject([{ ConnectionTrackingSpecification: { TcpEstablishedTimeout: '432000' } }]);
    });

    it('terminates on shutdown, requires IMDSv2 and tags every resource', async () => {
      await launch({ count: 1, markets: ['spot'], address: 'reserved' });
      const [instance] = harness.account.alive();
      expect(instance?.request).toMatchObject({
        InstanceInitiatedShutdownBehavior: 'terminate',
        InstanceMarketOptions: { MarketType: 'spot', SpotOptions: { SpotInstanceType: 'one-time' } },
      });
      expect(metadataOf(instance as NonNullable<typeof instance>)).toMatchObject({ HttpTokens: 'required' });
      const tagSpecifications = (instance?.request.TagSpecification ?? []) as readonly { ResourceType: string; Tag: unknown }[];
      expect(tagSpecifications.map(({ ResourceType }) => ResourceType)).toEqual(['instance', 'volume', 'spot-instances-request']);
      const [group] = harness.account.groups.values();
      const [address] = harness.account.addresses.values();
      for (const tags of [instance?.tags, group?.tags, address?.tags])
        expect([tags?.get(TAG_KEYS.run), tags?.get(TAG_KEYS.order), tags?.get(TAG_KEYS.expires)]).toEqual([
          'run1',
          'aws-0',
          '1900000000000',
        ]);
      expect(Buffer.from(String(instance?.request.UserData), 'base64').toString()).toBe('#cloud-config\n');
    });

    it('opens only the mesh port', async () => {
      await launch({ meshPort: 4242 });
      const [group] = harness.account.groups.values();
      expect(group?.permissions).toEqual(['tcp/4242-4242 0.0.0.0/0', 'tcp/4242-4242 ::/0']);
    });

    it('gives each instance one Elastic IP address and no other public address', async () => {
      const { instances } = await launch({ address: 'reserved' });
      expect(new Set(instances.map(({ publicAddress }) => publicAddress)).size).toBe(3);
      expect(harness.account.alive().some(({ hasPublicAddress }) => hasPublicAddress)).toBe(false);
      await harness.cloud.terminate(filter, instances.map(({ id }) => id)); // biome-ignore format: one line
      expect(harness.account.addresses.size).toBe(0);
    });

    it('uses exactly the actions of the least-privilege policy', async () => {
      harness.account.subnets.set('subnet-0000000a', { vpc: 'vpc-2', zone: ZONE_A });
      const configuredCloud = await openCloud(harness.fake, client, {
        QUILT_AWS_SUBNET: 'subnet-0000000a',
        QUILT_AWS_INSTANCE_PROFILE: 'quilt-evidence',
        QUILT_AWS_LAUNCH_TEMPLATE: 'ours',
      });
      expect(await configuredCloud.validate(launchRequestWith({ joinsAt: 'internet' }))).toEqual([]);
      // Only the SDK signs the call for the vCPU quota.
      expect(await (await openCloud(harness.fake, 'library')).validate(launchRequestWith({}))).toEqual([]);
      const templateCloud = await openCloud(harness.fake, client, { QUILT_AWS_LAUNCH_TEMPLATE: 'with-role' });
      expect(await templateCloud.checkRole?.(LAB_REGION)).toEqual([]);
      expect(await harness.cloud.validate(launchRequestWith({ image: IMAGE, address: 'reserved' }))).toEqual([]);
      const { instances } = await launch({ address: 'reserved', markets: ['spot'] });
      await harness.cloud.bootLog?.(instances[0]!);
      await harness.cloud.terminate(filter, [instances[0]?.id ?? '']);
      // Only an address that is still associated needs to be disassociated.
      for (const address of harness.account.addresses.values()) address.association ??= { id: 'eipassoc-1', instanceId: 'i-gone' };
      const tags = new Map([[TAG_KEYS.run, 'run1']]);
      harness.account.volumes.set('vol-1', { id: 'vol-1', instanceId: 'i-gone', tags });
      await harness.cloud.terminate(filter, instances.map(({ id }) => id)); // biome-ignore format: one line
      await harness.cloud.check(LAB_REGION);
      expect(await harness.cloud.spotPrices?.(LAB_REGION, [LAB_TYPE])).toEqual({ ok: true, value: new Map([[LAB_TYPE, 0.031]]) });
      expect([...harness.fake.used].sort()).toEqual(permissionRows.map(({ action }) => action).sort());
      const { Statement } = JSON.parse(renderPolicy()) as { Statement: readonly { Action: readonly string[] }[] };
      expect([...new Set(Statement.flatMap(({ Action }) => Action))].sort()).toEqual([...harness.fake.used].sort());
    });
  });

  describe('provider errors', () => {
    it('retries after throttling', async () => {
      harness.fake.faults.push({ action: 'RunInstances', times: 4, code: 'RequestLimitExceeded', status: 503 });
      expect((await launch()).instances.length).toBe(3);
      expect(callCount('RunInstances')).toBe(5);
    });

    it('gives up with the reason under permanent throttling', async () => {
      harness.fake.faults.push({ action: 'RunInstances', times: 1000, code: 'RequestLimitExceeded', status: 503 });
      const { errors } = await launch();
      expect(errors).toMatchObject([{ cause: 'throttled', hint: expect.any(String) }]);
      expect(callCount('RunInstances')).toBe(8);
    });

    it('retries after an error page from a proxy', async () => {
      harness.fake.faults.push({ action: 'RunInstances', times: 2, code: 'page' });
      expect((await launch()).instances.length).toBe(3);
    });

    it('retries until a new security group has propagated', async () => {
      harness.fake.faults.push({ action: 'RunInstances', times: 2, code: 'InvalidSecurityGroupID.NotFound' });
      expect((await launch()).instances.length).toBe(3);
    });

    it('gets the same instances with the same client token after a lost response', async () => {
      harness.fake.faults.push({ action: 'RunInstances', times: 2, code: 'drop', when: 'after' });
      expect((await launch()).instances.length).toBe(3);
      expect(harness.account.alive().length).toBe(3);
    });

    it('finds and uses an allocated address after a lost response', async () => {
      harness.fake.faults.push({ action: 'AllocateAddress', times: 1, code: 'drop', when: 'after' });
      const { instances, errors } = await launch({ address: 'reserved' });
      expect([instances.length, errors.length]).toEqual([3, 0]);
      expect([harness.account.addresses.size, new Set(instances.map(({ publicAddress }) => publicAddress)).size]).toEqual([3, 3]);
    });

    it('measures the clock offset to the provider', async () => {
      await harness.cloud.list(filter);
      expect(Math.abs(harness.cloud.clockAheadMs?.(LAB_REGION) ?? Number.NaN)).toBeLessThanOrEqual(1000);
      harness.fake.dateBy(() => harness.fake.nowMs() - 3_600_000);
      await harness.cloud.list(filter);
      expect(harness.cloud.clockAheadMs?.(LAB_REGION)).toBeGreaterThan(3_598_000);
    });

    it('reports the reason when instances terminate immediately', async () => {
      harness.account.launchFailureReason = 'Client.VolumeLimitExceeded';
      const { instances, errors } = await launch();
      expect(instances).toEqual([]);
      expect(errors).toContainEqual(expect.objectContaining({ cause: 'quota', message: expect.stringContaining('VolumeLimitExceeded') }));
    });

    it('rejects a different request with the same client tokens', async () => {
      await launch();
      for (const instance of harness.account.alive().slice(1)) harness.account.end(instance);
      const { errors } = await launch({ userData: '#cloud-config\nruncmd: []\n' });
      expect(errors).toMatchObject([{ cause: 'invalid', message: expect.stringContaining('IdempotentParameterMismatch') }]);
    });

    it('does not relaunch a request whose instances were terminated', async () => {
      const { instances } = await launch();
      await harness.cloud.terminate(filter, instances.map(({ id }) => id)); // biome-ignore format: one line
      const { errors } = await launch();
      expect(errors).toMatchObject([{ cause: 'invalid' }]);
      expect(harness.account.alive()).toEqual([]);
    });

    it('keeps a foreign security group with the same name', async () => {
      harness.account.groups.set('sg-00000001', {
        id: 'sg-00000001',
        name: 'quilt-run1',
        vpc: 'vpc-1',
        tags: new Map(),
        createdMs: 0,
        permissions: [],
      });
      const { instances, errors } = await launch();
      expect(instances).toEqual([]);
      expect(errors).toMatchObject([{ hint: expect.stringContaining('quilt-run1') }]);
      await harness.cloud.terminate(filter, []);
      expect(harness.account.leftovers()).toEqual(['sg-00000001']);
    });
  });

  describe('validation before launch', () => {
    it.each<[string, Partial<CloudLaunchRequest>, string, string]>([
      ['an invalid region', { region: 'europe' }, 'not-found', 'us-east-1'],
      ['an invalid zone', { zones: [`${LAB_REGION}z`] }, 'not-found', LAB_REGION],
      ['an instance type that the zones do not offer', { zones: [`${LAB_REGION}c`], machineTypes: ['c7i.xlarge'] }, 'not-found', ZONE_A],
      ['an image from another region', { image: 'ami-0fffffffffffffff0' }, 'not-found', 'region'],
      ['an invalid image ID', { image: 'debian' }, 'invalid', 'ami-'],
      ['an image for another CPU architecture', { machineTypes: ['c7g.large'], image: IMAGE }, 'invalid', ''],
      ['more addresses than the quota allows', { count: 6, address: 'reserved' }, 'quota', 'higher quota'],
      ['user data that is one byte too large', { userData: '#'.repeat(16_385) }, 'invalid', '16384'],
      ['a missing market', { markets: [] }, 'invalid', 'spot'],
      ['an invalid port', { meshPort: 0 }, 'invalid', '65535'],
      ['invalid tag values', { runId: 'a b' }, 'invalid', 'letters'],
    ])('detects %s', async (_title, changes, cause, hint) => {
      const [rejection] = await harness.cloud.validate(launchRequestWith(changes));
      expect(rejection).toMatchObject({ cause, hint: expect.stringContaining(hint) });
      expect(harness.account.leftovers()).toEqual([]);
    });

    it('accepts exactly 16 KB of user data, and both CPU architectures', async () => {
      expect(await harness.cloud.validate(launchRequestWith({ userData: '#'.repeat(16_384) }))).toEqual([]);
      expect(await harness.cloud.validate(launchRequestWith({ machineTypes: ['c7g.large'] }))).toEqual([]);
    });

    it('detects a missing permission with a dry run', async () => {
      harness.fake.denied.add('ec2:CreateTags');
      expect(await harness.cloud.validate(launchRequestWith())).toMatchObject([{ cause: 'permission' }]);
    });

    it.each([
      ['ExpiredToken', 'sso login'],
      ['RequestExpired', 'renew'],
      ['AuthFailure', 'AWS_ACCESS_KEY_ID'],
    ])('gives a hint for %s', async (code, hint) => {
      harness.fake.faults.push({ action: null, times: 1000, code });
      expect(await harness.cloud.validate(launchRequestWith())).toMatchObject([
        { cause: 'credentials', hint: expect.stringContaining(hint) },
      ]);
    });

    it('rejects an unknown access key', async () => {
      const cloud = await openCloud(harness.fake, client, { AWS_ACCESS_KEY_ID: 'AKIDSTRANGER' });
      expect(await cloud.validate(launchRequestWith())).toMatchObject([{ cause: 'credentials' }]);
      expect(await cloud.check(LAB_REGION)).toMatchObject([{ name: 'credentials', isOk: false }]);
    });

    it('reports an unreachable provider', async () => {
      await harness.fake.close();
      expect(await harness.cloud.validate(launchRequestWith())).toMatchObject([{ cause: 'unreachable' }]);
      expect(await harness.cloud.check(LAB_REGION)).toMatchObject([{ name: 'reachability', isOk: false }]);
    });
  });

  describe('doctor', () => {
    it('lists the missing permissions with the policy', async () => {
      harness.fake.denied.add('ec2:AllocateAddress');
      const findings = await harness.cloud.check(LAB_REGION);
      const [permissions] = findings.filter(({ isOk }) => !isOk);
      expect(permissions).toMatchObject({ name: 'permissions', detail: 'not allowed: ec2:AllocateAddress' });
      expect(permissions?.remedy).toContain('"Version": "2012-10-17"');
      expect(harness.account.leftovers()).toEqual([]);
    });

    it('reports a missing default VPC', async () => {
      harness.account.hasDefaultVpc = false;
      const findings = await harness.cloud.check(LAB_REGION);
      expect(findings).toContainEqual(
        expect.objectContaining({ name: 'network', isOk: false, remedy: expect.stringContaining('create-default-vpc') }),
      );
    });

    it('counts the available addresses', async () => {
      await launch({ count: 2, address: 'reserved' });
      const findings = await harness.cloud.check(LAB_REGION);
      expect(findings.map(({ name }) => name)).toContain('quota of processors');
      expect(findings).toContainEqual(
        expect.objectContaining({ name: 'quota of addresses', detail: '3 of 5 Elastic IP addresses are available' }),
      );
    });
  });
});
