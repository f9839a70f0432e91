// Tests the OpenStack provider against a mock: instance requests, logins and token expiry, throttling and lost
// responses, fallbacks, reassigned floating IPs, foreign security groups, invalid launch requests, and the specifics of
// Rackspace's two clouds. The mock controls the clock.

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type Cloud, type CloudLaunchRequest, TAG_KEYS } from '../../../../../bootstrap/cloud.ts';
import { selfDeleteScript, withSelfDelete } from '../../../../../bootstrap/clouds/openstack/self-delete.ts';
import { instanceFromNova, SELF_DELETE_BYTES_MAX } from '../../../../../bootstrap/clouds/openstack/server.ts';
import { type FakeOpenStack, type OpenStackVariant, startFakeOpenStack } from '../../../../support/clouds/openstack.ts';
import {
  componentsOf,
  environmentOf,
  openCloudOn,
  openStackLaunchRequest,
  regionOf,
  typeOfKind,
} from '../../../../support/clouds/openstack-harness.ts';
import { ARM_IMAGE_ID, IMAGE_ID, type Json, novaError, OpenStackError } from '../../../../support/clouds/openstack-project.ts';

const neverAborted = new AbortController().signal;
let fake: FakeOpenStack;
let cloud: Cloud;
const start = async (kind: OpenStackVariant) => {
  fake = await startFakeOpenStack(kind);
  cloud = await openCloudOn(fake);
};
const launch = async (changes: Partial<CloudLaunchRequest> = {}, provider = cloud) =>
  provider.launch(openStackLaunchRequest(fake.kind, changes), neverAborted);
const filter = () => ({ region: regionOf(fake.kind), runId: 'run1' });
const list = async () => {
  const listed = await cloud.list(filter());
  if (!listed.ok) throw new Error(JSON.stringify(listed.problems));
  return listed.value;
};
const terminateAll = async () =>
  cloud.terminate(
    filter(),
    (await list()).map(({ id }) => id),
  );
const postedServer = (index = 0): Json => fake.bodies[index]?.server as Json;
const callCount = (call: string): number => fake.log.filter((each) => each.startsWith(call)).length;

beforeEach(() => start('v3'));
afterEach(() => fake.close());

describe('an instance', () => {
  it('is requested with a name, tags, image, network, security group and config drive', async () => {
    const { errors } = await launch({ count: 1, zones: ['nova'] });
    expect(errors).toEqual([]);
    const [group] = [...fake.project.groups.values()].filter(({ name }) => name === 'quilt-run1');
    expect(postedServer()).toMatchObject({
      name: 'quilt-run1-os-0-0',
      flavorRef: '2',
      imageRef: IMAGE_ID,
      config_drive: true,
      availability_zone: 'nova',
      metadata: { [TAG_KEYS.run]: 'run1', [TAG_KEYS.order]: 'os-0', [TAG_KEYS.expires]: '1900000000000', 'quilt-region': 'RegionOne' },
      networks: [{ uuid: fake.project.networks[0]?.id }],
      security_groups: [{ name: group?.id }],
    });
  });

  it('boots from a volume when its type has no disk', async () => {
    const { instances, errors } = await launch({ count: 1, machineTypes: ['gp.0.2.4'] });
    expect(errors).toEqual([]);
    expect(instances.length).toBe(1);
    expect(postedServer()).toMatchObject({ block_device_mapping_v2: [{ uuid: IMAGE_ID, delete_on_termination: true, volume_size: 20 }] });
    expect(postedServer()).not.toHaveProperty('imageRef');
  });

  it('gets an Arm image with arch=arm64', async () => {
    await launch({ count: 1, arch: 'arm64' });
    expect(postedServer()).toMatchObject({ imageRef: ARM_IMAGE_ID });
  });

  it('boots from a volume large enough for its image, even if the image has no minimum disk size', async () => {
    expect((await launch({ count: 1, machineTypes: ['gp.0.2.4'], image: 'large' })).errors).toEqual([]);
    expect(postedServer()).toMatchObject({ block_device_mapping_v2: [{ volume_size: 41 }] });
  });

  it('that powered itself off is not running, and is deleted at teardown', async () => {
    const { instances } = await launch({ count: 2 });
    for (const server of fake.project.servers.values()) server.isStopped = server.id === instances[0]?.id;
    expect((await list()).map(({ state }) => state).sort()).toEqual(['running', 'stopping']);
    await cloud.terminate(filter(), [instances[1]?.id ?? '']);
    expect(fake.project.leftovers()).toEqual([]);
  });

  it('whose deletion fails is reported, keeps its network resources, and is retried', async () => {
    const { instances } = await launch({ count: 2, address: 'reserved' });
    fake.project.stuck.add(instances[0]?.id ?? '');
    expect(await terminateAll()).toMatchObject({ errors: [{ message: expect.stringContaining('its status is ERROR') }] });
    expect(fake.project.floating.size).toBe(2);
    fake.project.stuck.clear();
    expect(await terminateAll()).toMatchObject({ errors: [] });
    expect(fake.project.leftovers()).toEqual([]);
  });

  it.each([
    ['an unknown status', 'VERY_ODD', null, 'running'],
    ['an error', 'ERROR', null, 'stopping'],
    ['a pending deletion', 'ACTIVE', 'deleting', 'stopping'],
    ['a soft deletion', 'SOFT_DELETED', null, 'gone'],
  ])('with %s is listed in the right state', (_title, status, task, state) => {
    const server = { id: 'a', status, metadata: { [TAG_KEYS.run]: 'r', [TAG_KEYS.order]: 'o' }, 'OS-EXT-STS:task_state': task };
    expect(instanceFromNova(server, 'R')).toMatchObject({ state, expiresWallMs: null });
  });

  it.each([
    [
      'a floating address',
      [
        { addr: '10.0.0.5', version: 4 },
        { addr: '10.9.0.1', version: 4, 'OS-EXT-IPS:type': 'floating' },
      ],
      '10.9.0.1',
      '10.0.0.5',
    ],
    [
      'a public and a service address',
      [
        { addr: '8.8.4.4', version: 4 },
        { addr: '10.180.0.9', version: 4 },
      ],
      '8.8.4.4',
      '10.180.0.9',
    ],
    [
      'a private address',
      [
        { addr: '172.16.3.1', version: 4 },
        { addr: 'fd00::1', version: 6 },
      ],
      null,
      '172.16.3.1',
    ],
  ])('reports %s', (_title, net, publicAddress, privateAddress) => {
    const server = { id: 'a', status: 'ACTIVE', metadata: { [TAG_KEYS.run]: 'r', [TAG_KEYS.order]: 'o' }, addresses: { net } };
    expect(instanceFromNova(server, 'R')).toMatchObject({ publicAddress, privateAddress });
  });
});

describe('a login', () => {
  it('is used for all calls, and repeated when its token is no longer valid', async () => {
    await launch();
    expect(fake.logins).toBe(1);
    fake.expireTokens();
    expect((await list()).length).toBe(3);
    expect(fake.logins).toBe(2);
    fake.project.nowMs += 3_600_000;
    const before = fake.log.length;
    expect((await list()).length).toBe(3);
    expect(fake.log[before]).toBe('POST /v3/auth/tokens');
  });

  it('may be an application credential, in which case instances get no credential', async () => {
    const environment = { OS_AUTH_URL: fake.url, OS_APPLICATION_CREDENTIAL_ID: 'cred1', OS_APPLICATION_CREDENTIAL_SECRET: 'credsecret' };
    const other = await openCloudOn(fake, environment);
    expect((await launch({ count: 1 }, other)).errors).toEqual([]);
    expect(Buffer.from(String(postedServer().user_data), 'base64').toString()).toBe('#cloud-config\n');
  });

  it('is retried when the identity service fails briefly', async () => {
    fake.faults.push({ call: '/v3/auth/tokens', times: 2, response: new OpenStackError(502, '<html>') });
    expect((await cloud.check('RegionOne')).filter(({ isOk }) => !isOk)).toEqual([]);
  });

  it('lets doctor report its checks under their released names', async () => {
    const names = (await cloud.check('RegionOne')).map(({ name }) => name);
    expect(names).toEqual(expect.arrayContaining(['rights to launch', 'quota of floating addresses']));
  });

  it('that is rejected is reported as a credentials problem', async () => {
    fake.faults.push({ call: '/v3/auth/tokens', times: 1, response: novaError(403, 'error', 'The account is locked for user') });
    expect(await cloud.check('RegionOne')).toMatchObject([{ name: 'credentials', isOk: false, detail: expect.stringContaining('locked') }]);
  });

  it.each([
    ['no URL', { OS_AUTH_URL: undefined }, /OS_AUTH_URL is not set/],
    ['a v2.0 URL', { OS_AUTH_URL: 'https://a.example/v2.0' }, /v2\.0/],
    ['no password', { OS_PASSWORD: undefined }, /OS_PASSWORD/],
    ['no secret', { OS_APPLICATION_CREDENTIAL_ID: 'x' }, /SECRET is not set/],
  ])('with %s is rejected before any call', async (_title, changes, message) => {
    const opened = await typeOfKind('v3').create(componentsOf(fake, { ...environmentOf(fake), ...changes }));
    expect(opened).toMatchObject({ ok: false, problems: [{ code: 'QUILT_OS_CREDENTIALS', message: expect.stringMatching(message) }] });
  });
});

describe('trouble', () => {
  it('with throttling waits for Retry-After', async () => {
    const throttled = new OpenStackError(429, { overLimit: { code: 429, message: 'This request was rate-limited.' } }, '30');
    fake.faults.push({ call: 'POST /compute/v2.1/servers', times: 1, response: throttled });
    const before = fake.project.nowMs;
    expect(await launch({ count: 1 })).toMatchObject({ instances: [{ state: 'running' }], errors: [] });
    expect(fake.project.nowMs - before).toBeGreaterThanOrEqual(30_000);
  });

  it('with throttling for more than 90 seconds is reported', async () => {
    const throttled = new OpenStackError(413, { overLimit: { code: 413, message: 'Rate limit', retryAfter: 3600 } });
    fake.faults.push({ call: 'POST /compute/v2.1/servers', times: 9, response: throttled });
    expect(await launch({ count: 1 })).toMatchObject({ instances: [], errors: [{ cause: 'throttled' }] });
  });

  it('with throttling and no Retry-After is retried for more than a minute', async () => {
    const throttled = new OpenStackError(429, { overLimit: { code: 429, message: 'This request was rate-limited.' } });
    fake.faults.push({ call: 'POST /compute/v2.1/servers', times: 20, response: throttled });
    expect(await launch({ count: 1 })).toMatchObject({ instances: [{ state: 'running' }], errors: [] });
  });

  it('with failed polls does not end the wait for a server', async () => {
    const components = componentsOf(fake);
    const outage = { call: 'GET /compute/v2.1/servers', times: 15, response: novaError(503, 'serviceUnavailable', 'unavailable') };
    const sleep: typeof components.sleep = (ms, signal) => {
      if (fake.project.servers.size > 0 && fake.faults.length === 0) fake.faults.push(outage);
      return components.sleep(ms, signal);
    };
    const opened = await typeOfKind('v3').create({ ...components, sleep });
    expect(opened.ok && (await launch({ count: 1 }, opened.value))).toMatchObject({ instances: [{ state: 'running' }], errors: [] });
    expect(outage.times).toBe(0);
  });

  it('with lost responses creates no duplicates', async () => {
    for (const path of [
      'compute/v2.1/servers',
      'network/v2.0/security-group-rules',
      'network/v2.0/security-groups',
      'network/v2.0/floatingips',
      'v3/users',
    ])
      fake.faults.push({ call: `POST /${path}`, times: 1, response: 'drop', when: 'after' });
    const { instances, errors } = await launch({ address: 'reserved' });
    expect(errors).toEqual([]);
    expect(instances.length).toBe(3);
    expect(fake.faults.map(({ times }) => times)).toEqual([0, 0, 0, 0, 0]);
    const { servers, groups, floating, credentials } = fake.project;
    // The secret of a credential whose response was lost is unknown, so the instance gets a new credential.
    const credentialIds = [...servers.values()].map(({ metadata }) => metadata['quilt-end']?.split(' ')[0]);
    expect(credentialIds.sort()).toEqual([...credentials.keys()].sort());
    expect([servers.size, groups.size, floating.size, credentials.size]).toEqual([3, 2, 3, 3]);
    expect(await terminateAll()).toMatchObject({ errors: [] });
    expect(fake.project.leftovers()).toEqual([]);
  });

  it('with stale lists is waited out, and an instance that never appears is reported', async () => {
    fake.project.listingDelay = 3;
    expect(await launch()).toMatchObject({ instances: [{ state: 'running' }, { state: 'running' }, { state: 'running' }], errors: [] });
    fake.project.listingDelay = 1_000;
    expect(await launch({ runId: 'run2', count: 1 })).toMatchObject({
      instances: [],
      errors: [{ message: expect.stringContaining('gone') }],
    });
  });

  it('with a duplicate instance is corrected', async () => {
    fake.faults.push({ call: 'POST /compute/v2.1/servers', times: 1, response: new OpenStackError(504, 'gateway'), when: 'before' });
    const { instances } = await launch({ count: 1 });
    const duplicate = fake.project.addServer(postedServer());
    expect((await launch({ count: 1 })).instances.length).toBe(1);
    expect([...fake.project.servers.values()].filter(({ endedMs }) => endedMs === null).length).toBe(1);
    expect([instances[0]?.id, duplicate.id]).toContain((await list()).find(({ state }) => state === 'running')?.id);
  });

  it('with a full zone or type falls back to the next one', async () => {
    fake.project.room.set('nova', 1);
    fake.project.room.set('az2', 1);
    const { instances, errors } = await launch({ zones: ['nova', 'az2'], machineTypes: ['m1.small', 'm1.tiny'], count: 2 });
    expect(instances.map(({ zone }) => zone).sort()).toEqual(['az2', 'nova']);
    expect(errors).toMatchObject([{ cause: 'capacity', message: expect.stringContaining('No valid host') }]);
  });

  it('with a quota launches as many instances as fit, even if concurrent requests all fail', async () => {
    fake.project.quota.instances = 5;
    const { instances, errors } = await launch({ count: 7 });
    expect(instances.length).toBe(5);
    expect(errors).toMatchObject([{ cause: 'quota' }]);
    expect(fake.project.listedServers().length).toBe(5);
  });

  it('with floating IPs terminates the instances that have none', async () => {
    fake.project.quota.floatingip = 2;
    const { instances, errors } = await launch({ address: 'reserved' });
    expect(instances.length).toBe(2);
    expect(errors).toMatchObject([{ cause: 'quota', message: expect.stringContaining('floatingip') }]);
    await terminateAll();
    expect(fake.project.leftovers()).toEqual([]);
  });

  it('with creating a credential is reported, and the instances are kept', async () => {
    const denied = new OpenStackError(403, { error: { code: 403, message: 'You are not authorized', title: 'Forbidden' } });
    fake.faults.push({ call: 'POST /v3/users', times: 9, response: denied });
    const { instances, errors } = await launch();
    expect(instances.length).toBe(3);
    expect(errors).toMatchObject([{ cause: 'permission', hint: expect.stringContaining('cannot delete themselves') }]);
  });
});

describe('network resource handling', () => {
  it('moves a floating IP to the replacement instance', async () => {
    await launch({ count: 1, address: 'reserved' });
    const [address] = [...fake.project.floating.values()];
    for (const { id } of fake.project.listedServers()) fake.project.deleteServer(id);
    fake.project.nowMs += 60_000;
    fake.project.listedServers();
    expect(address?.portId).toBe(null);
    const { instances, errors } = await launch({ count: 1, address: 'reserved' });
    expect(errors).toEqual([]);
    expect(instances[0]?.publicAddress).toBe(address?.address);
    expect(fake.project.floating.size).toBe(1);
  });

  it('neither uses nor deletes a foreign security group of the same name', async () => {
    const other = fake.project.addGroup({ name: 'quilt-run1', description: 'mine' });
    expect((await launch()).errors).toEqual([]);
    expect(postedServer().security_groups).not.toEqual([{ name: other.id }]);
    await terminateAll();
    expect(fake.project.leftovers()).toEqual(['quilt-run1']);
  });

  it('opens no port without a mesh port', async () => {
    await launch({ meshPort: 0 });
    const [group] = [...fake.project.groups.values()].filter(({ name }) => name === 'quilt-run1');
    expect(group?.rules.map(({ direction }) => direction)).toEqual(['egress', 'egress']);
  });

  it('requires a choice when there are several networks', async () => {
    const { project } = fake;
    project.networks = [...project.networks, { ...project.networks[0], id: 'other', name: 'second' }];
    expect(await cloud.validate(openStackLaunchRequest('v3'))).toMatchObject([{ cause: 'invalid', hint: 'set QUILT_OS_NETWORK' }]);
    const other = await openCloudOn(fake, { ...environmentOf(fake), QUILT_OS_NETWORK: 'second' });
    expect(await other.validate(openStackLaunchRequest('v3'))).toEqual([]);
  });
});

describe('an invalid launch request', () => {
  it.each([
    ['spot', { markets: ['spot'] as const }, /spot instances are not available/],
    ['an unknown zone', { zones: ['mars'] }, /no zone 'mars'/],
    ['an unknown image', { image: 'Plan 9' }, /no image 'Plan 9'/],
    ['more cores than the quota', { count: 19, machineTypes: ['general1-4'] }, /76 more cores/],
    ['oversized user data', { userData: `#cloud-config\n#${'ö'.repeat(22_000)}\n` }, /too large after encoding/],
    ['another region', { region: 'Nowhere' }, /no compute service in region 'Nowhere'/],
  ])('with %s is rejected', async (_title, changes, message) => {
    const rejections = await cloud.validate(openStackLaunchRequest('v3', changes));
    expect(rejections).toMatchObject([{ message: expect.stringMatching(message) }]);
    expect(callCount('POST /compute')).toBe(0);
  });

  it('is not caused by user data of the maximum size', async () => {
    const userData = `#cloud-config\n#${'x'.repeat(typeOfKind('v3').userDataBytesMax - 16)}\n`;
    expect(await cloud.validate(openStackLaunchRequest('v3', { userData }))).toEqual([]);
    expect((await launch({ userData, count: 1 })).errors).toEqual([]);
  });

  it('is not launched either', async () => {
    expect(await launch({ machineTypes: ['no-such'] })).toMatchObject({ instances: [], errors: [{ cause: 'not-found' }] });
    expect(fake.project.leftovers()).toEqual([]);
  });
});

describe('an instance that deletes itself', () => {
  it('gets a credential for its own deletion, which outlives its timer and is deleted with the run', async () => {
    await launch({ count: 1 });
    const [server] = fake.project.listedServers();
    const [credential] = [...fake.project.credentials.values()];
    // The timer starts at boot, and instances boot minutes after they are requested.
    expect(credential?.expiresMs).toBeGreaterThanOrEqual((server?.createdMs ?? 0) + 600_000 + 3_600_000);
    expect(credential?.access_rules).toMatchObject([{ service: 'compute', method: 'DELETE', path: `/**/servers/${server?.id}` }]);
    expect(server?.metadata['quilt-end']).toMatch(new RegExp(`^${credential?.id} \\S+$`));
    await terminateAll();
    expect(fake.project.accessRules.size).toBe(0);
    expect(fake.project.leftovers()).toEqual([]);
  });

  it('gets its script before the user data, within the reserved space', () => {
    const userData = `#cloud-config\n${JSON.stringify({ text: "it's \\ $x" })}\n`;
    const text = withSelfDelete(
      userData,
      selfDeleteScript('https://identity.cloud.example/v3', 'https://compute.cloud.example/v2.1/0123456789abcdef'),
    );
    expect(text).toContain(`\n\n${userData}`);
    expect(text.indexOf('text/x-shellscript')).toBeLessThan(text.indexOf('text/cloud-config'));
    // The path where the kill timer expects the script.
    expect(text).toContain('cat >/opt/quilt-swarm/end <<');
    expect(text.length - userData.length).toBeLessThan(SELF_DELETE_BYTES_MAX);
    expect(withSelfDelete('From: something else', 'x')).toBe('From: something else');
    expect(withSelfDelete('#!/bin/sh\necho é\n', 'x')).toContain(Buffer.from('#!/bin/sh\necho é\n').toString('base64'));
  });
});

describe('Rackspace', () => {
  const restart = async (kind: OpenStackVariant) => {
    await fake.close();
    await start(kind);
  };

  it('attaches both networks of the classic cloud, requests no security group, and needs no floating IP', async () => {
    await restart('classic');
    const { instances, errors } = await launch({ count: 1, address: 'reserved' });
    expect(errors).toEqual([]);
    expect(instances[0]).toMatchObject({
      publicAddress: expect.stringMatching(/^198\.51\.100\./),
      privateAddress: '10.180.0.9',
      zone: null,
    });
    expect((postedServer().networks as Json[]).map(({ uuid }) => String(uuid).slice(0, 8))).toEqual(['00000000', '11111111']);
    expect(postedServer()).not.toHaveProperty('security_groups');
    expect(await cloud.validate(openStackLaunchRequest('classic', { zones: ['a'] }))).toMatchObject([
      { message: expect.stringContaining('zones') },
    ]);
  });

  it('accepts the regions of both clouds case-insensitively, and no others', async () => {
    await restart('classic');
    expect(await cloud.validate(openStackLaunchRequest('classic', { region: 'ord' }))).toEqual([]);
    expect(await cloud.validate(openStackLaunchRequest('classic', { region: 'DFW' }))).toMatchObject([
      { hint: expect.stringContaining('ORD') },
    ]);
    expect(await cloud.validate(openStackLaunchRequest('classic', { region: 'paris' }))).toMatchObject([
      { message: expect.stringContaining("'paris' is not a valid region") },
    ]);
  });

  it('needs the project for OpenStack Flex only', async () => {
    await restart('flex');
    const other = await openCloudOn(fake, { ...environmentOf(fake), RACKSPACE_PROJECT_NAME: undefined, OS_PROJECT_NAME: undefined });
    expect(await other.validate(openStackLaunchRequest('flex'))).toMatchObject([{ message: 'RACKSPACE_PROJECT_NAME is not set' }]);
    expect(await cloud.validate(openStackLaunchRequest('flex'))).toEqual([]);
    const opened = await typeOfKind('flex').create(componentsOf(fake, { ...environmentOf(fake), RACKSPACE_API_KEY: undefined }));
    expect(opened).toMatchObject({ ok: false, problems: [{ message: 'RACKSPACE_API_KEY is not set' }] });
  });
});
