// Tests the network and policy settings of `--on` against the mock of each provider: what is refused before anything is
// created, what the instances get, and that the operator's own firewalls outlive the run unchanged.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { Cloud, CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { cloudType as aws } from '../../../bootstrap/clouds/aws/index.ts';
import { hasSecureBoot } from '../../../bootstrap/clouds/gce/instance.ts';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { KEY_ID } from '../../support/clouds/ec2.ts';
import {
  type Ec2Harness,
  componentsOf as ec2ComponentsOf,
  LAB_REGION,
  LAB_TYPE,
  openCloud,
  openEc2Harness,
} from '../../support/clouds/ec2-harness.ts';
import { type FakeGoogle, startFakeGoogle } from '../../support/clouds/gce.ts';
import { gceLaunchRequest, neverAborted, openGce } from '../../support/clouds/gce-harness.ts';
import { HOST_PROJECT, NETWORKS, SUBNETWORKS } from '../../support/clouds/gce-project.ts';
import {
  componentsOf,
  createOpenStackHarness,
  environmentOf,
  type OpenStackHarness,
  openStackLaunchRequest,
  typeOfKind,
} from '../../support/clouds/openstack-harness.ts';
import { neutronError } from '../../support/clouds/openstack-project.ts';
import { BUILD_MS_MAX, builtProgram } from '../../support/shared-build.ts';
import { createSwarmHarness } from '../../support/swarm/swarm-harness.ts';

beforeAll(async () => void (await builtProgram()), BUILD_MS_MAX);

type Changes = Partial<CloudLaunchRequest>;
const COMMITTEE = { bundlePort: 4002 };
const PRIVATE = { address: 'none', joinsAt: 'internet' } as const;
const ACCEPTED = /^$/;

const refusalOf = async (cloud: Cloud, request: CloudLaunchRequest): Promise<string> =>
  (await cloud.validate(request)).map(({ message, hint }) => `${message} (${hint})`).join('\n');

/** Calls `inspect` between a launch and its teardown, both of which must succeed. */
async function whileLaunched(cloud: Cloud, request: CloudLaunchRequest, inspect: () => void): Promise<void> {
  expect(await refusalOf(cloud, request)).toBe('');
  const { instances, errors } = await cloud.launch(request, neverAborted);
  expect(errors).toEqual([]);
  inspect();
  const ids = instances.map(({ id }) => id);
  expect((await cloud.terminate(request, ids)).errors).toEqual([]);
  expect(await cloud.listNetworkResources?.(request.region)).toEqual({ ok: true, value: [] });
}

describe('AWS', () => {
  const SUBNET = 'subnet-0000000a';
  const GROUP = 'sg-0000000a';
  const requestWith = (changes: Changes) => gceLaunchRequest({ region: LAB_REGION, machineTypes: [LAB_TYPE], count: 1, ...changes });
  const group = () => ({ id: GROUP, name: 'ours', vpc: 'vpc-2', tags: new Map(), createdMs: 0, permissions: ['tcp/4001-4002 10.0.0.0/8'] });
  const nat = { destinationCidrBlock: '0.0.0.0/0', natGatewayId: 'nat-1' };
  let ec2: Ec2Harness;
  let cloud: Cloud;
  beforeEach(async () => {
    ec2 = await openEc2Harness('library');
    ec2.account.subnets.set(SUBNET, { vpc: 'vpc-2', zone: `${LAB_REGION}a` });
    cloud = await openCloud(ec2.fake, 'library', { QUILT_AWS_SUBNET: SUBNET });
    return () => ec2.close();
  });

  it.each<[Record<string, string> | null, Changes, RegExp]>([
    [null, COMMITTEE, ACCEPTED],
    [null, PRIVATE, /no route to the committee.*NAT gateway/],
    [null, { address: 'none', joinsAt: '192.168.1.5' }, /no route to --host 192.168.1.5/],
    [null, { address: 'none', joinsAt: '10.0.3.4' }, ACCEPTED],
    [nat, PRIVATE, ACCEPTED],
    [nat, { address: 'reserved', existingAddresses: ['192.0.2.7'] }, /the target would not see the addresses.*--ignore-checks/],
    [nat, { joinsAt: '192.0.2.1' }, ACCEPTED],
    [nat, { ...COMMITTEE, address: 'none' }, ACCEPTED],
    [{ ...nat, state: 'blackhole' }, PRIVATE, /no route/],
    [{ destinationPrefixListId: 'pl-1', gatewayId: 'vpce-1' }, PRIVATE, /no route/],
    [{ destinationCidrBlock: '0.0.0.0/0', gatewayId: 'vpce-1' }, COMMITTEE, ACCEPTED],
  ])('checks a subnet whose own route is %j for %j', async (route, changes, expected) => {
    if (route !== null) ec2.account.routeTables.set(SUBNET, [route]);
    if (expected === ACCEPTED) expect(await warningsOf(changes, { QUILT_AWS_SUBNET: SUBNET })).toBe('');
    else expect(await refusalOf(cloud, requestWith(changes))).toMatch(expected);
  });

  /** Returns the warnings of a request that must be accepted. */
  async function warningsOf(changes: Changes, variables = {}): Promise<string> {
    const notes: string[] = [];
    const opened = await aws.create({ ...ec2ComponentsOf(ec2.fake, variables), onProgress: (note) => notes.push(note) });
    expect(opened.ok && (await refusalOf(opened.value, requestWith(changes)))).toBe('');
    return notes.filter((note) => note.startsWith('warning: ')).join('\n');
  }

  it('only warns of a route that a VPN in the image may provide', async () => {
    expect(await warningsOf({ joinsAt: '192.168.1.5' }, { QUILT_AWS_SUBNET: SUBNET })).toContain('no route to --host 192.168.1.5');
  });

  it('refuses a missing route before it creates anything, and goes on to the cost with --ignore-checks', async () => {
    const harness = await createSwarmHarness();
    onTestFinished(() => harness.close());
    ec2.fake.dateBy(wallNowMs);
    const login = { AWS_ACCESS_KEY_ID: KEY_ID, AWS_SECRET_ACCESS_KEY: 'not-a-secret', AWS_EC2_METADATA_DISABLED: 'true' };
    Object.assign(harness.environment, login, { AWS_ENDPOINT_URL: ec2.fake.url, QUILT_AWS_SUBNET: SUBNET });
    const file = harness.scenario('private', { holdS: 1 });
    const launch = ['launch', file, '--on', `aws:${LAB_REGION}:${LAB_TYPE}=1,address=none`, '--host', '192.0.2.1'];
    const { code, err } = await harness.run(...launch, '--yes');
    expect(err()).toMatch(/subnet-0000000a has no route to --host 192.0.2.1.*--ignore-checks/s);
    expect([code, ec2.account.instances.size, ec2.account.groups.size]).toEqual([104, 0, 0]);
    const overridden = await harness.run(...launch, '--ignore-checks');
    expect(overridden.err()).toMatch(/warning: aws .* has no route to --host.*no terminal to confirm/s);
  });

  it('warns of too little bandwidth before it asks about the cost, and tries a rejected mix again with fewer instances', async () => {
    const harness = await createSwarmHarness();
    onTestFinished(() => harness.close());
    ec2.fake.dateBy(wallNowMs);
    const login = { AWS_ACCESS_KEY_ID: KEY_ID, AWS_SECRET_ACCESS_KEY: 'not-a-secret', AWS_EC2_METADATA_DISABLED: 'true' };
    Object.assign(harness.environment, login, { AWS_ENDPOINT_URL: ec2.fake.url });
    const launch = ['launch', 'http://127.0.0.1:9/', '--users', '100', '--assume', 'received=100Mbit', '--host', '127.0.0.1'];
    const named = await harness.run(...launch, '--on', `aws:${LAB_REGION}:${LAB_TYPE}=1`);
    expect(named.err()).toMatch(/warning: the instances are too small in inbound bandwidth.*no terminal to confirm/s);
    // The mock does not offer the types of the mix.
    const mixed = await harness.run(...launch, '--mix', `aws:${LAB_REGION}`);
    expect([mixed.code, mixed.err()]).toEqual([104, expect.stringContaining('trying fewer instances: ')]);
  });

  it('warns of a variable and of a program that the instances would lack before it asks about the cost', async () => {
    const harness = await createSwarmHarness();
    onTestFinished(() => harness.close());
    ec2.fake.dateBy(wallNowMs);
    const login = { AWS_ACCESS_KEY_ID: KEY_ID, AWS_SECRET_ACCESS_KEY: 'not-a-secret', AWS_EC2_METADATA_DISABLED: 'true' };
    Object.assign(harness.environment, login, { AWS_ENDPOINT_URL: ec2.fake.url, TENANT: 'acme' });
    const script = join(harness.folder, 'tenant.ts');
    writeFileSync(script, "import { execSync } from 'node:child_process';\nexport default () => execSync('jq .' + process.env.TENANT);");
    const on = ['--on', `aws:${LAB_REGION}:${LAB_TYPE}=1`, '--host', '127.0.0.1'];
    const { err } = await harness.run('launch', script, '--target', 'http://127.0.0.1:9', ...on);
    expect(err()).toMatch(/warning: group users reads TENANT .*warning: group users needs jq.*--image.*no terminal to confirm/s);
    expect(err()).not.toContain('acme');
  });

  it('warns of a public committee in a private subnet', async () => {
    ec2.account.routeTables.set(SUBNET, [nat]);
    const warnings = await warningsOf(COMMITTEE, { QUILT_AWS_SUBNET: SUBNET });
    expect(warnings).toMatch(/subnet-0000000a has no route to an internet gateway.*address=none/);
  });

  it.each<[Changes, string]>([
    [COMMITTEE, 'b'],
    [PRIVATE, 'a'],
  ])('chooses between a private and a public subnet for %j', async (changes, zone) => {
    ec2.account.routeTables.set(SUBNET, [nat]);
    ec2.account.subnets.set('subnet-0000000b', { vpc: 'vpc-2', zone: `${LAB_REGION}b` });
    const mixed = await openCloud(ec2.fake, 'library', { QUILT_AWS_SUBNET: `${SUBNET},subnet-0000000b` });
    await whileLaunched(mixed, requestWith(changes), () => expect(ec2.account.alive()).toMatchObject([{ zone: `${LAB_REGION}${zone}` }]));
  });

  it.each(['ec2:DescribeRouteTables', 'ec2:DescribeAccountAttributes'])(
    'warns of a default VPC without a gateway, given %s',
    async (action) => {
      expect(await warningsOf(COMMITTEE)).toBe('');
      expect(await warningsOf({ joinsAt: '100.64.0.1' })).toBe('');
      ec2.account.routeTables.set('main', []);
      expect(await warningsOf(COMMITTEE)).toContain('the default VPC has no route to an internet gateway');
      ec2.fake.denied.add(action);
      expect(await warningsOf(COMMITTEE)).toBe('');
    },
  );

  it('accepts a policy that does not allow reading the routes', async () => {
    ec2.fake.denied.add('ec2:DescribeRouteTables');
    expect(await refusalOf(cloud, requestWith(COMMITTEE))).toBe('');
  });

  it('uses an existing group, without the permission to manage groups', async () => {
    ec2.account.groups.set(GROUP, group());
    for (const action of ['CreateSecurityGroup', 'AuthorizeSecurityGroupIngress', 'DeleteSecurityGroup'])
      ec2.fake.denied.add(`ec2:${action}`);
    await whileLaunched(cloud, requestWith({ ...COMMITTEE, address: 'none', firewalls: [GROUP], labels: { Name: 'qa' } }), () => {
      expect(ec2.account.alive()).toMatchObject([{ groups: [GROUP], hasPublicAddress: false }]);
      expect(ec2.account.alive()[0]?.tags.get('Name')).toBe('qa');
    });
    expect([...ec2.account.groups.values()]).toEqual([group()]);
  });

  it.each([
    [{ vpc: 'vpc-3' }, 'has no security group'],
    [{ permissions: ['tcp/4001-4001 10.0.0.0/8', 'udp/4002-4002 10.0.0.0/8'] }, 'needs TCP port 4002'],
    [{ tags: new Map([['quilt-run', 'old']]) }, 'belongs to run old'],
  ])('refuses an existing group with %j', async (changes, expected) => {
    ec2.account.groups.set(GROUP, { ...group(), ...changes });
    expect(await refusalOf(cloud, requestWith({ ...COMMITTEE, firewalls: [GROUP] }))).toContain(expected);
  });

  it('admits only the given sources', () =>
    whileLaunched(cloud, requestWith({ allowFrom: ['10.0.0.0/8'] }), () =>
      expect([...ec2.account.groups.values()]).toMatchObject([{ permissions: ['tcp/4001-4001 10.0.0.0/8'] }]),
    ));
});

describe('GCE', () => {
  const sharedSubnetwork = `projects/${HOST_PROJECT}/${SUBNETWORKS[HOST_PROJECT]}`;
  let google: FakeGoogle;
  const firstBody = () => [...google.project.machines.values()][0]?.body;
  beforeEach(async () => {
    google = await startFakeGoogle();
    return async () => {
      await google.close();
      expect(google.violations).toEqual([]);
    };
  });

  it.each([
    [{ region: 'regions/us-central1', nats: [{}] }, ACCEPTED],
    [{ region: 'regions/europe-west1', nats: [{}] }, /network default has no route/],
    [{ region: 'regions/europe-west1', bgpPeers: [{}] }, ACCEPTED],
  ])('checks the routes of private instances with the router %j', async (router, expected) => {
    google.project.routers = [router];
    expect(await refusalOf(await openGce(google), gceLaunchRequest(PRIVATE))).toMatch(expected);
  });

  it('uses Secure Boot on Arm, but not on bare metal', () => {
    const types = ['t2a-standard-2', 'c4a-standard-2', 'c4a-highmem-96-metal'];
    expect(types.map((type) => hasSecureBoot(gceLaunchRequest(), type))).toEqual([true, true, false]);
  });

  it.each<[Changes, boolean]>([
    [{}, true],
    [{ hasSecureBoot: false }, false],
    [{ image: 'projects/lab-123456/global/images/own' }, false],
    [{ image: 'projects/lab-123456/global/images/own', hasSecureBoot: true }, true],
  ])('applies labels, sources and Secure Boot with %j', async (changes, isShielded) => {
    await whileLaunched(await openGce(google), gceLaunchRequest({ ...changes, labels: { team: 'qa' }, allowFrom: ['10.0.0.0/8'] }), () => {
      expect(firstBody()?.shieldedInstanceConfig).toEqual(isShielded ? expect.objectContaining({ enableSecureBoot: true }) : undefined);
      expect(firstBody()?.labels).toMatchObject({ team: 'qa', 'quilt-run': 'run1' });
      expect([...google.project.firewalls.values()]).toMatchObject([{ sourceRanges: ['10.0.0.0/8'] }]);
    });
  });

  it('uses an existing rule of a Shared VPC through its target tag', async () => {
    google.environment.QUILT_GCE_SUBNETWORK = sharedSubnetwork;
    const allowed = [{ IPProtocol: 'tcp', ports: ['4001-4002'] }];
    const rule = { name: 'quilt-ours', network: NETWORKS[HOST_PROJECT], targetTags: ['load', 'web'], allowed };
    google.project.firewalls.set(rule.name, rule);
    const cloud = await openGce(google);
    const request = gceLaunchRequest({ ...COMMITTEE, firewalls: [rule.name] });
    expect(await refusalOf(cloud, { ...request, bundlePort: 4003 })).toContain('needs TCP port 4003');
    await whileLaunched(cloud, request, () => expect(firstBody()?.tags).toEqual({ items: [expect.any(String), 'load'] }));
    expect(google.calls.filter((call) => /Firewalls.(Insert|Delete)/.test(call))).toEqual([]);
  });

  it('launches and cleans up in a Shared VPC whose host project it cannot read', async () => {
    google.environment.QUILT_GCE_SUBNETWORK = sharedSubnetwork;
    google.project.hasHostProjectAccess = false;
    const cloud = await openGce(google);
    expect(await cloud.launch(gceLaunchRequest(), neverAborted)).toMatchObject({
      errors: [{ hint: expect.stringContaining('firewall=RULE') }],
    });
    expect(await refusalOf(cloud, gceLaunchRequest({ firewalls: ['ours'] }))).toContain('firewall=none');
    await whileLaunched(cloud, gceLaunchRequest({ ...PRIVATE, firewalls: ['none'], networkTags: ['load'] }), () =>
      expect(firstBody()?.tags).toEqual({ items: [expect.any(String), 'load'] }),
    );
  });
});

describe('Rackspace Flex', () => {
  const requestWith = (changes: Changes = {}) => openStackLaunchRequest('flex', { count: 1, ...changes });
  let flex: OpenStackHarness;
  beforeEach(async () => {
    flex = await createOpenStackHarness('flex');
    return () => flex.close();
  });

  it('is recognized by the provider openstack', async () => {
    const domain = 'rackspace_cloud_domain';
    const openrc = {
      ...environmentOf(flex.fake),
      OS_USER_DOMAIN_ID: undefined,
      OS_USER_DOMAIN_NAME: domain,
      OS_PROJECT_DOMAIN_NAME: domain,
    };
    const opened = await typeOfKind('v3').create(componentsOf(flex.fake, openrc));
    flex.fake.project.networks.shift();
    expect(opened.ok && (await refusalOf(opened.value, requestWith()))).toContain('create a network, a subnet and a router');
  });

  it('asks a new project for a network, instead of using the external one', async () => {
    flex.fake.project.networks.shift();
    expect(await refusalOf(flex.cloud, requestWith())).toContain('create a network, a subnet and a router');
  });

  it.each<[Changes, RegExp]>([
    [{ address: 'reserved' }, /network inner has no router/],
    [{ joinsAt: 'internet' }, /network inner has no router/],
    [{ joinsAt: '10.77.0.9' }, ACCEPTED],
  ])('accepts a network without a router for %j, with the warning %s', async (changes, expected) => {
    flex.fake.project.routerPorts = [];
    const notes: string[] = [];
    const opened = await typeOfKind('flex').create({ ...componentsOf(flex.fake), onProgress: (note) => notes.push(note) });
    expect(opened.ok && (await refusalOf(opened.value, requestWith(changes)))).toBe('');
    expect(notes.join('\n')).toMatch(expected);
  });

  it('creates no server if the quota of rules is exceeded', async () => {
    flex.fake.faults.push({ call: 'security-group-rules', times: 1, response: neutronError(409, 'OverQuota', 'Quota exceeded') });
    expect(await flex.cloud.launch(requestWith(), neverAborted)).toMatchObject({ instances: [], errors: [{ cause: 'quota' }] });
  });

  it('uses an existing group, and leaves it', async () => {
    const { project } = flex.fake;
    const request = requestWith({ ...COMMITTEE, firewalls: ['ours'], labels: { team: 'qa' } });
    expect(await refusalOf(flex.cloud, request)).toContain("no security group 'ours'");
    const group = project.addGroup({ name: 'ours' });
    expect(await refusalOf(flex.cloud, request)).toContain('needs TCP port 4001 and 4002');
    group.rules.push({ direction: 'ingress', protocol: null, port_range_min: null, port_range_max: null });
    await whileLaunched(flex.cloud, request, () =>
      expect(project.listedServers()).toMatchObject([{ groups: [group.id], metadata: { team: 'qa' } }]),
    );
    expect([project.leftovers(), group.rules.length]).toEqual([['ours'], 3]);
  });

  it('admits only the given sources', () =>
    whileLaunched(flex.cloud, requestWith({ allowFrom: ['10.0.0.0/8'] }), () => {
      const rules = [...flex.fake.project.groups.values()].flatMap((group) => group.rules);
      expect(rules.filter(({ direction }) => direction === 'ingress')).toMatchObject([{ remote_ip_prefix: '10.0.0.0/8' }]);
    }));
});
