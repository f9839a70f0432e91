// Runs the cloud compliance suite for Amazon EC2 against moto. If QUILT_TEST_AWS_REGION is set, it uses the endpoint and
// credentials in the environment instead: LocalStack, or real AWS, which costs money.
// Further tests, only against moto, launch as an IAM user with the printed policy and with the released one.

import { setTimeout } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Cloud, CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { cloudType } from '../../../bootstrap/clouds/aws/index.ts';
import { renderPolicy } from '../../../bootstrap/clouds/aws/permissions.ts';
import { type CloudHarness, cloudCompliance } from '../../compliance/cloud.ts';
import { hasAwsSdk } from '../../support/clouds/ec2-harness.ts';
import { gceLaunchRequest, neverAborted } from '../../support/clouds/gce-harness.ts';
import { MOTO_REGION, type Moto, startMoto } from '../../support/peers/moto.ts';
import { needFor, needs } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

const region = process.env.QUILT_TEST_AWS_REGION;
const server = region === undefined ? needs('moto_server') : needFor('');
const serverName = region === undefined ? 'moto' : 'the endpoint of the environment';

async function openWith(variables: Record<string, string | undefined>, onProgress?: (note: string) => void): Promise<Cloud> {
  const opened = await cloudType.create({
    environment: (name) => variables[name],
    wallNowMs: () => 0,
    random: () => 0.5,
    sleep: (ms, signal) => setTimeout(ms, undefined, { signal }),
    onProgress,
  });
  if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
  return opened.value;
}

const requestWith = (changes: Partial<CloudLaunchRequest>): CloudLaunchRequest =>
  gceLaunchRequest({ runId: 'iam', region: MOTO_REGION, machineTypes: ['t3.micro'], count: 1, bundlePort: 4002, ...changes });

/** Validates, launches, reads a boot log and tears down. */
async function launchAndTerminate(cloud: Cloud, request: CloudLaunchRequest, inspect?: () => Promise<void>) {
  expect(await cloud.validate(request)).toEqual([]);
  const { instances, errors } = await cloud.launch(request, neverAborted);
  expect([instances.length, errors]).toEqual([request.count, []]);
  await inspect?.();
  const log = await cloud.bootLog?.(instances[0]!);
  const ids = instances.map(({ id }) => id);
  expect((await cloud.terminate(request, ids)).errors).toEqual([]);
  expect(await cloud.list(request)).toMatchObject({ value: ids.map(() => ({ state: 'gone' })) });
  const resources = await cloud.listNetworkResources?.(MOTO_REGION);
  expect(resources?.ok && resources.value.filter(({ runId }) => runId === request.runId)).toEqual([]);
  return { instances, log };
}

/** Creates a small subnet whose only way out is a NAT gateway, and a group that admits the swarm's ports. */
async function createPrivateNetwork({ call }: Moto) {
  const VpcId = (await call('ec2', 'CreateVpc', { CidrBlock: '10.1.0.0/16' }))('vpcId');
  const SubnetId = (await call('ec2', 'CreateSubnet', { VpcId, CidrBlock: '10.1.0.0/28', AvailabilityZone: `${MOTO_REGION}a` }))(
    'subnetId',
  );
  const RouteTableId = (await call('ec2', 'CreateRouteTable', { VpcId }))('routeTableId');
  await call('ec2', 'AssociateRouteTable', { RouteTableId, SubnetId });
  const NatGatewayId = (await call('ec2', 'CreateNatGateway', { SubnetId, ConnectivityType: 'private' }))('natGatewayId');
  await call('ec2', 'CreateRoute', { RouteTableId, DestinationCidrBlock: '0.0.0.0/0', NatGatewayId });
  const GroupId = (await call('ec2', 'CreateSecurityGroup', { VpcId, GroupName: 'approved', GroupDescription: 'approved' }))('groupId');
  await call('ec2', 'AuthorizeSecurityGroupIngress', {
    GroupId,
    IpProtocol: 'tcp',
    FromPort: '4001',
    ToPort: '4002',
    CidrIp: '10.0.0.0/8',
  });
  return { SubnetId, GroupId };
}

describe.skipIf(!hasAwsSdk || server.isMissing)(server.title(`against ${serverName}`), () => {
  const TIMEOUT_MS = 110_000;
  let moto: Moto | undefined;
  beforeAll(async () => {
    if (region === undefined) moto = await startMoto();
  }, TIMEOUT_MS);
  afterAll(() => moto?.stop());
  cloudCompliance(cloudType, async (): Promise<CloudHarness> => {
    moto?.forgetClientTokens();
    const variables = region === undefined ? moto!.environment : process.env;
    const cloud = await openWith(variables);
    const regionName = region ?? MOTO_REGION;
    const liveInstances = async () => {
      const listed = await cloud.list({ region: regionName, runId: null });
      if (!listed.ok) throw new Error(JSON.stringify(listed.problems));
      return listed.value.filter(({ state }) => state === 'pending' || state === 'running');
    };
    return {
      cloud,
      region: regionName,
      machineType: 't3.micro',
      userData: '#cloud-config\n',
      count: async () => (await liveInstances()).length,
      until: (predicate) => until('the machines are as expected', predicate, TIMEOUT_MS),
      async close() {
        for (const { id, runId } of await liveInstances()) await cloud.terminate({ region: regionName, runId }, [id]);
      },
    };
  });

  describe.skipIf(region !== undefined)('with IAM enforced', { timeout: TIMEOUT_MS }, () => {
    afterEach(() => moto?.stopEnforcing());

    it('the printed policy is valid, and covers a launch over several zones with Elastic IP addresses and boot logs', async () => {
      await moto!.call('iam', 'CreatePolicy', { PolicyName: 'printed', PolicyDocument: renderPolicy() });
      const cloud = await openWith(await moto!.enforce(renderPolicy()));
      // Without the proxy, moto launches one instance for each call.
      const { instances, log } = await launchAndTerminate(cloud, requestWith({ runId: 'printed', count: 3, address: 'reserved' }));
      expect(new Set(instances.map(({ zone }) => zone)).size).toBeGreaterThan(1);
      expect(log).toMatchObject({ value: expect.stringContaining('Linux version') });
    });

    it('a user who may not read routes, quotas and boot logs can still launch', async () => {
      const policy = renderPolicy().replaceAll(/\w+:(DescribeRouteTables|GetServiceQuota|GetConsoleOutput)/g, 'ec2:DescribeInstances');
      const notes: string[] = [];
      const cloud = await openWith({ ...moto!.environment, ...(await moto!.enforce(policy)) }, (note) => notes.push(note));
      const { log } = await launchAndTerminate(cloud, requestWith({ runId: 'restricted' }));
      expect(log).toMatchObject({ problems: [{ cause: 'permission' }] });
      expect(notes).toContainEqual(expect.stringContaining('DescribeRouteTables'));
    });

    it('existing Elastic IP addresses are used and kept, by a user who may release addresses and by one who may not', async () => {
      const allocate = async () => (await moto!.call('ec2', 'AllocateAddress', { Domain: 'vpc' }))('publicIp');
      const existingAddresses = [await allocate(), await allocate()].sort();
      const ours = { address: 'reserved', existingAddresses, count: 2 } as const;
      const withoutAllocation = renderPolicy().replaceAll(/ec2:(Allocate|Disassociate|Release)Address/g, 'ec2:DescribeAddresses');
      for (const [runId, policy] of Object.entries({ first: renderPolicy(), second: withoutAllocation })) {
        const cloud = await openWith(await moto!.enforce(policy));
        const request = requestWith({ ...ours, runId });
        const { instances } = await launchAndTerminate(cloud, request, async () => {
          const listed = await cloud.list(request);
          expect(listed.ok && listed.value.map(({ publicAddress }) => publicAddress).sort()).toEqual(existingAddresses);
          const inUse = { message: expect.stringContaining('is in use by i-') };
          expect(await cloud.validate({ ...request, runId: 'rival' })).toMatchObject([inUse, inUse]);
          const missing = { message: expect.stringContaining('aws eu-west-1 has no Elastic IP address') };
          expect(await cloud.validate({ ...request, region: 'eu-west-1' })).toMatchObject([missing, missing]);
        });
        await moto!.stopEnforcing();
        // Unlike EC2, moto leaves an address associated with a terminated instance.
        for (const { publicAddress } of instances) await moto!.call('ec2', 'DisassociateAddress', { PublicIp: publicAddress! });
      }
    });

    it('a user who may create no group is led to a launch in a private subnet with an existing one', async () => {
      const { SubnetId, GroupId } = await createPrivateNetwork(moto!);
      const user = await moto!.enforce(renderPolicy().replace('"ec2:CreateSecurityGroup",', ''));
      const notes: string[] = [];
      const cloud = await openWith({ ...user, QUILT_AWS_SUBNET: SubnetId }, (note) => notes.push(note));
      const hintsFor = async (changes: Partial<CloudLaunchRequest>) => (await cloud.validate(requestWith(changes))).map(({ hint }) => hint);
      await hintsFor({});
      expect(notes).toContainEqual(expect.stringMatching(/^warning: .*address=none/));
      expect(await hintsFor({ address: 'none' })).toEqual([expect.stringContaining(',firewall=')]);
      expect(await hintsFor({ address: 'none', count: 3, allowFrom: ['192.168.7.7/32'] })).toEqual([
        expect.stringContaining('add ,allow-from=10.1.0.0/28;'),
      ]);
      expect(await hintsFor({ address: 'none', count: 3, allowFrom: ['10.0.0.0/8'] })).toEqual([expect.stringContaining(',firewall=')]);
      const allowed = { address: 'none', firewalls: [GroupId] } as const;
      expect(await hintsFor({ ...allowed, count: 12 })).toEqual([expect.stringContaining('add subnets')]);
      const { instances } = await launchAndTerminate(cloud, requestWith(allowed));
      expect(instances).toMatchObject([{ publicAddress: null, privateAddress: expect.stringMatching(/^10\.1\.0\./) }]);
      await moto!.stopEnforcing();
      expect((await moto!.call('ec2', 'DescribeSecurityGroups', { 'GroupId.1': GroupId }))('groupName')).toBe('approved');
    });
  });
});
