// Tests the operator's options for EC2 instances: key pair, instance profile, launch template, tags and subnets. They
// are included in every launch request, and missing resources are reported before anything is provisioned.

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { createAwsCloud } from '../../../bootstrap/clouds/aws/index.ts';
import { type AwsLaunchSettings, readLaunchSettings } from '../../../bootstrap/clouds/aws/launch-settings.ts';
import { subnetIdsFrom } from '../../../bootstrap/clouds/aws/network.ts';
import { KEY_ID } from '../../support/clouds/ec2.ts';
import { minimalEc2Client } from '../../support/clouds/ec2-client.ts';
import { componentsOf, type Ec2Harness, LAB_REGION, LAB_TYPE, openEc2Harness } from '../../support/clouds/ec2-harness.ts';

let harness: Ec2Harness;
beforeEach(async () => {
  harness = await openEc2Harness('small');
});
afterEach(() => harness.close());

const neverAborted = new AbortController().signal;
const launchRequest: CloudLaunchRequest = {
  runId: 'run1',
  orderId: 'aws-0',
  expiresWallMs: 1_900_000_000_000,
  region: LAB_REGION,
  zones: [],
  image: null,
  count: 2,
  machineTypes: [LAB_TYPE],
  userData: '#cloud-config\n',
  markets: ['on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
  wallMsMax: 600_000,
};

const openWith = (settings: AwsLaunchSettings, subnetIds: readonly string[] = []) =>
  createAwsCloud({
    ...componentsOf(harness.fake),
    sendTo: (region) => minimalEc2Client({ url: harness.fake.url, region, keyId: KEY_ID }),
    settings,
    subnetIds,
  });
const environment = (values: Readonly<Record<string, string>>) => (name: string) => values[name];

it('applies the options to every instance', async () => {
  const values = { QUILT_AWS_KEY_NAME: 'mine', QUILT_AWS_INSTANCE_PROFILE: 'quilt-evidence', QUILT_AWS_LAUNCH_TEMPLATE: 'ours:3' };
  const settings = readLaunchSettings(environment(values));
  if ('code' in settings) throw new Error(settings.message);
  const cloud = openWith(settings);
  expect(await cloud.validate(launchRequest)).toEqual([]);
  const { instances, errors } = await cloud.launch(launchRequest, neverAborted);
  expect(errors).toEqual([]);
  expect(instances.length).toBe(2);
  for (const { request } of harness.account.alive())
    expect(request).toMatchObject({
      KeyName: 'mine',
      IamInstanceProfile: { Name: 'quilt-evidence' },
      LaunchTemplate: { LaunchTemplateName: 'ours', Version: '3' },
    });
});

it('applies custom tags to all resources and allows SSH from the given addresses', async () => {
  const cloud = openWith({
    tags: [
      { Key: 'CostCenter', Value: '42' },
      { Key: 'Name', Value: 'load' },
    ],
    sshFrom: ['203.0.113.7/32'],
  });
  const reserved = { ...launchRequest, address: 'reserved' as const };
  expect(await cloud.validate(reserved)).toEqual([]);
  expect((await cloud.launch(reserved, neverAborted)).errors).toEqual([]);
  const { addresses, groups } = harness.account;
  const resources = [...harness.account.alive(), ...addresses.values(), ...groups.values()];
  expect(resources.map(({ tags }) => `${tags.get('CostCenter')} ${tags.get('Name')} ${tags.get('quilt-run')}`)).toEqual(
    resources.map(() => '42 load run1'),
  );
  const tagSpecifications = (harness.account.alive()[0]?.request.TagSpecification ?? []) as readonly {
    ResourceType: string;
    Tag: unknown;
  }[];
  expect(JSON.stringify(tagSpecifications.find(({ ResourceType }) => ResourceType === 'volume'))).toContain('CostCenter');
  expect([...groups.values()][0]?.permissions).toContain('tcp/22-22 203.0.113.7/32');
});

it.each([
  [{ KeyName: 'yours' }, 'QUILT_AWS_KEY_NAME'],
  [{ LaunchTemplate: { LaunchTemplateName: 'theirs', Version: '$Default' } }, 'QUILT_AWS_LAUNCH_TEMPLATE'],
  [{ IamInstanceProfile: { Name: 'their-role' } }, 'QUILT_AWS_INSTANCE_PROFILE'],
])('reports a missing resource before anything is provisioned: %j', async (settings, name) => {
  const [rejection] = await openWith(settings).validate(launchRequest);
  expect(rejection).toMatchObject({ cause: expect.stringMatching(/^(not-found|invalid)$/), hint: expect.stringContaining(name) });
  expect(harness.account.alive()).toEqual([]);
});

it.each([
  [{}, {}],
  [
    { QUILT_AWS_LAUNCH_TEMPLATE: 'lt-0123456789abcdef0' },
    { LaunchTemplate: { LaunchTemplateId: 'lt-0123456789abcdef0', Version: '$Default' } },
  ],
  [{ QUILT_AWS_LAUNCH_TEMPLATE: 'a b' }, { code: 'QUILT_AWS_ORDER', message: 'invalid QUILT_AWS_LAUNCH_TEMPLATE' }],
  [{ QUILT_AWS_INSTANCE_PROFILE: 'evidence' }, { IamInstanceProfile: { Name: 'evidence' } }],
  [
    { QUILT_AWS_INSTANCE_PROFILE: 'arn:aws:iam::123456789012:instance-profile/load/evidence' },
    { IamInstanceProfile: { Arn: 'arn:aws:iam::123456789012:instance-profile/load/evidence' } },
  ],
  // EC2 accepts only the ARN of an instance profile, not that of a role.
  [
    { QUILT_AWS_INSTANCE_PROFILE: 'arn:aws:iam::123456789012:role/evidence' },
    { code: 'QUILT_AWS_ORDER', message: 'invalid QUILT_AWS_INSTANCE_PROFILE' },
  ],
  [
    { QUILT_AWS_TAGS: 'CostCenter=42, Owner=load team,Empty=' },
    {
      tags: [
        { Key: 'CostCenter', Value: '42' },
        { Key: 'Owner', Value: 'load team' },
        { Key: 'Empty', Value: '' },
      ],
    },
  ],
  ...['CostCenter', 'quilt-run=r1', 'a=1,a=2', 'aws:x=1', '=1'].map(
    (text) =>
      [{ QUILT_AWS_TAGS: text }, { code: 'QUILT_AWS_ORDER', message: 'invalid QUILT_AWS_TAGS' }] as [Record<string, string>, object],
  ),
  [{ QUILT_AWS_SSH_FROM: '203.0.113.7, 2001:db8::/32' }, { sshFrom: ['203.0.113.7/32', '2001:db8::/32'] }],
  [{ QUILT_AWS_SSH_FROM: 'everywhere' }, { code: 'QUILT_AWS_ORDER', message: 'invalid QUILT_AWS_SSH_FROM' }],
  [{ QUILT_AWS_SSH_FROM: '203.0.113.0/33' }, { code: 'QUILT_AWS_ORDER', message: 'invalid QUILT_AWS_SSH_FROM' }],
  [{ QUILT_AWS_KEY_NAME: '\n' }, { code: 'QUILT_AWS_ORDER', message: 'invalid QUILT_AWS_KEY_NAME' }],
])('parses the options from %j', (values, expected) => {
  const settings = readLaunchSettings(environment(values));
  if ('code' in settings) expect(settings).toMatchObject(expected);
  else expect(settings).toEqual(expected);
});

describe('the IAM role for S3 uploads', () => {
  it.each<[string, AwsLaunchSettings, boolean]>([
    ['is missing without an instance profile or launch template', { KeyName: 'mine' }, false],
    ['is taken from the instance profile', { IamInstanceProfile: { Name: 'quilt-evidence' } }, true],
    ['is missing if the launch template has none', { LaunchTemplate: { LaunchTemplateName: 'ours', Version: '$Default' } }, false],
    ['is taken from the launch template', { LaunchTemplate: { LaunchTemplateName: 'with-role', Version: '2' } }, true],
  ])('%s', async (_title, settings, hasRole) => {
    const problems = await openWith(settings).checkRole?.(LAB_REGION);
    const missing = { code: 'QUILT_AWS_ROLE', hint: expect.stringContaining('QUILT_AWS_INSTANCE_PROFILE=') };
    expect(problems).toEqual(hasRole ? [] : [expect.objectContaining(missing)]);
  });

  it('is assumed to exist if the user may not read the launch template', async () => {
    harness.fake.denied.add('ec2:DescribeLaunchTemplateVersions');
    expect(await openWith({ LaunchTemplate: { LaunchTemplateName: 'ours', Version: '1' } }).checkRole?.(LAB_REGION)).toEqual([]);
  });
});

describe('an account without a default VPC', () => {
  const [SUBNET_A, SUBNET_B, OTHER_VPC_SUBNET] = ['subnet-0000000a', 'subnet-0000000b', 'subnet-0000000c'] as [string, string, string];
  beforeEach(() => {
    harness.account.hasDefaultVpc = false;
    harness.account.subnets.set(SUBNET_A, { vpc: 'vpc-2', zone: `${LAB_REGION}a` });
    harness.account.subnets.set(SUBNET_B, { vpc: 'vpc-2', zone: `${LAB_REGION}b` });
    harness.account.subnets.set(OTHER_VPC_SUBNET, { vpc: 'vpc-3', zone: `${LAB_REGION}c` });
  });

  it('is reported with a hint before anything is provisioned', async () => {
    const hint = expect.stringContaining('QUILT_AWS_SUBNET=subnet-');
    expect(await openWith({}).validate(launchRequest)).toMatchObject([{ cause: 'invalid', hint }]);
    const failedChecks = (await openWith({}).check(LAB_REGION)).filter(({ isOk }) => !isOk);
    expect(failedChecks).toMatchObject([{ name: 'network', remedy: hint }]);
  });

  it('launches in the configured subnets, with a security group in their VPC', async () => {
    const cloud = openWith({}, [SUBNET_A, SUBNET_B]);
    expect(await cloud.validate(launchRequest)).toEqual([]);
    expect((await cloud.check(LAB_REGION)).filter(({ isOk }) => !isOk)).toEqual([]);
    harness.account.capacity.set(`on-demand/${LAB_TYPE}/${LAB_REGION}a`, 1);
    // Two launch requests of one run create its security group concurrently.
    const launched = await Promise.all([
      cloud.launch(launchRequest, neverAborted),
      cloud.launch({ ...launchRequest, orderId: 'aws-1' }, neverAborted),
    ]);
    expect(launched.flatMap(({ errors }) => errors)).toEqual([]);
    expect(harness.account.alive().map(({ zone }) => zone.at(-1))).toEqual(['a', 'b', 'b', 'b']);
    expect([...harness.account.groups.values()].map(({ vpc }) => vpc)).toEqual(['vpc-2']);
    for (const { instances } of launched) await cloud.terminate({ region: LAB_REGION, runId: 'run1' }, instances.map(({ id }) => id)); // biome-ignore format: one line
    expect(harness.account.leftovers()).toEqual([]);
  });

  it.each<[string, readonly string[], Partial<CloudLaunchRequest>, string]>([
    ['in another region', ['subnet-0000000f'], {}, `aws ${LAB_REGION} has none of subnet-0000000f`],
    ['in different VPCs', [SUBNET_A, OTHER_VPC_SUBNET], {}, 'different VPCs: vpc-2, vpc-3'],
    ['outside the requested zones', [SUBNET_A], { zones: [`${LAB_REGION}b`] }, `names no subnet in ${LAB_REGION}b`],
  ])('rejects subnets %s', async (_title, subnetIds, changes, message) => {
    expect(await openWith({}, subnetIds).validate({ ...launchRequest, ...changes })).toMatchObject([
      { message: expect.stringContaining(message) },
    ]);
  });

  it('reads the subnets from the environment', () => {
    expect(subnetIdsFrom(environment({}))).toEqual([]);
    expect(subnetIdsFrom(environment({ QUILT_AWS_SUBNET: `${SUBNET_A}, ${SUBNET_B},${SUBNET_A}` }))).toEqual([SUBNET_A, SUBNET_B]);
    expect(subnetIdsFrom(environment({ QUILT_AWS_SUBNET: 'default' }))).toMatchObject({ code: 'QUILT_AWS_ORDER' });
  });
});
