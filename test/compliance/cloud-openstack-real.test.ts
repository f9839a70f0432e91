// Tests the OpenStack provider against a real OpenStack: the general compliance suite, plus behavior that only the real
// one shows (security groups, floating IPs, fallback types, quotas, tokens). It runs if QUILT_TEST_OPENSTACK_REGION and
// a project's OS_* variables are set; `npm run test:openstack` starts one on loopback. Its Nova returns pages of two
// rows.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { CloudLaunchRequest } from '../../bootstrap/cloud.ts';
import { cloudTypeNamed } from '../support/clouds/openstack-harness.ts';
import {
  metadataFor,
  openRealOpenStack,
  openRealOpenStackHarness,
  REAL_REGION,
  type RealOpenStackHarness,
  realAccess,
  realComponents,
} from '../support/clouds/openstack-real.ts';
import { needFor } from '../support/prerequisites.ts';
import { cloudCompliance } from './cloud.ts';

const lab = needFor(REAL_REGION === undefined ? 'npm run test:openstack runs it' : '');
const neverAborted = new AbortController().signal;

describe.skipIf(lab.isMissing)(lab.title('real OpenStack'), { timeout: 120_000 }, () => {
  cloudCompliance(cloudTypeNamed('openstack'), openRealOpenStackHarness);

  let harness: RealOpenStackHarness;
  const launchRequest = (overrides: Partial<CloudLaunchRequest> = {}): CloudLaunchRequest => ({
    runId: 'run1',
    orderId: 'os-0',
    expiresWallMs: 1_900_000_000_000,
    region: harness.region,
    zones: [],
    machineTypes: [harness.machineType],
    count: 2,
    image: null,
    userData: harness.userData,
    markets: ['on-demand'],
    address: 'ephemeral',
    meshPort: 4001,
    wallMsMax: 600_000,
    ...overrides,
  });
  const terminateAll = async () =>
    harness.cloud.terminate(
      { region: harness.region, runId: 'run1' },
      (await harness.alive()).map(({ id }) => id),
    );
  beforeEach(async () => {
    harness = await openRealOpenStackHarness();
  });
  afterEach(() => harness.close());

  it('gives each instance a floating IP, and releases them all', async () => {
    const { instances, errors } = await harness.cloud.launch(launchRequest({ address: 'reserved' }), neverAborted);
    expect(errors).toEqual([]);
    expect(new Set(instances.map(({ publicAddress }) => publicAddress)).size).toBe(2);
    for (const { publicAddress, privateAddress } of instances) {
      expect(publicAddress).toMatch(/^203\.0\.113\./);
      expect(privateAddress).toMatch(/^10\.77\.0\./);
    }
    const again = await harness.cloud.launch(launchRequest({ address: 'reserved' }), neverAborted);
    expect(again.errors).toEqual([]);
    expect((await harness.rows('network', 'floatingips', 'floatingips')).length).toBe(2);
    await harness.until(async () => (await harness.alive()).every(({ publicAddress }) => publicAddress !== null));
    expect((await terminateAll()).errors).toEqual([]);
    expect(await harness.rows('network', 'floatingips', 'floatingips')).toEqual([]);
  });

  // It has two launches and two teardowns, which take minutes on a busy machine.
  it('uses and keeps existing floating IPs, and takes none that is in use', { timeout: 360_000 }, async () => {
    const { token, urls } = await realAccess();
    const neutron = async (method: string, path: string, floatingip?: object, headers = {}) => {
      const init = { method, headers: { ...headers, 'x-auth-token': token, 'content-type': 'application/json' } };
      return fetch(`${urls.network}/v2.0/floatingips${path}`, { ...init, body: floatingip && JSON.stringify({ floatingip }) });
    };
    const floatingIps = () => harness.rows('network', 'floatingips', 'floatingips');
    const outside = (await harness.rows('network', 'networks', 'networks')).find(({ name }) => name === 'outside');
    for (const description of ['one', 'two']) await neutron('POST', '', { floating_network_id: outside?.id, description });
    const created = await floatingIps();
    onTestFinished(async () => void (await Promise.all(created.map(({ id }) => neutron('DELETE', `/${id}`)))));
    const existingAddresses = created.map((each) => String(each.floating_ip_address));
    const request = launchRequest({ address: 'reserved', existingAddresses });
    const unknown = await harness.cloud.validate({ ...request, existingAddresses: ['192.0.2.1'], count: 1 });
    expect(unknown).toMatchObject([{ message: expect.stringContaining('has no floating IP 192.0.2.1') }]);
    expect(await harness.cloud.validate(request)).toEqual([]);
    const { instances, errors } = await harness.cloud.launch(request, neverAborted);
    expect([instances.map(({ publicAddress }) => publicAddress).sort(), errors]).toEqual([existingAddresses.toSorted(), []]);
    const attached = await floatingIps();
    expect(attached.map((each) => each.fixed_ip_address).sort()).toEqual(instances.map(({ privateAddress }) => privateAddress).sort());

    const rival = { ...request, runId: 'run2', count: 1, existingAddresses: existingAddresses.slice(0, 1) };
    expect(await harness.cloud.validate(rival)).toMatchObject([{ message: expect.stringContaining('is in use by port') }]);
    expect(await harness.cloud.launch(rival, neverAborted)).toMatchObject({ instances: [], errors: [{ code: 'QUILT_LAUNCH_ADDRESS' }] });
    expect((await harness.cloud.terminate(rival, [])).errors).toEqual([]);
    // The provider relies on this refusal if an address is taken between its check and its update.
    const stale = { 'if-match': `revision_number=${created[0]?.revision_number}` };
    expect((await neutron('PUT', `/${created[0]?.id}`, { port_id: null }, stale)).status).toBe(412);
    expect((await floatingIps()).map((each) => each.port_id)).toEqual(attached.map((each) => each.port_id));

    expect((await terminateAll()).errors).toEqual([]);
    expect(await floatingIps()).toMatchObject(created.map(({ id, description }) => ({ id, description, port_id: null })));
    expect(await harness.cloud.listNetworkResources?.(harness.region)).toEqual({ ok: true, value: [] });
    expect(await harness.cloud.validate(request)).toEqual([]);
  });

  it('opens only the mesh port, and deletes the security group', async () => {
    await harness.cloud.launch(launchRequest(), neverAborted);
    const [group] = (await harness.rows('network', 'security-groups', 'security_groups')).filter(({ name }) => name === 'quilt-run1');
    const rules = group?.security_group_rules as ReadonlyArray<{ direction: string; ethertype: string; port_range_min: number | null }>;
    expect(rules.map(({ direction, ethertype, port_range_min }) => `${direction} ${ethertype} ${port_range_min}`).sort()).toEqual([
      'egress IPv4 null',
      'egress IPv6 null',
      'ingress IPv4 4001',
      'ingress IPv6 4001',
    ]);
    for (const server of await harness.rows('compute', 'servers/detail', 'servers'))
      expect(server.security_groups).toEqual([{ name: 'quilt-run1' }, ...[]]);
    expect((await terminateAll()).errors).toEqual([]);
    const remaining = await harness.rows('network', 'security-groups', 'security_groups');
    expect(remaining.map(({ name }) => name)).toEqual(['default']);
  });

  it('falls back to the second type if no host fits the first, and leaves no failed instance', async () => {
    const { instances, errors } = await harness.cloud.launch(launchRequest({ machineTypes: ['m1.giant', 'm1.small'] }), neverAborted);
    expect(instances.map(({ machineType }) => machineType)).toEqual(['m1.small', 'm1.small']);
    expect(errors).toMatchObject([{ cause: 'capacity', message: expect.stringContaining('No valid host') }]);
    expect(await harness.count()).toBe(2);
  });

  it('reports an insufficient quota in validation and at launch', async () => {
    expect(await harness.cloud.validate(launchRequest({ count: 15 }))).toMatchObject([{ cause: 'quota' }]);
    const { instances, errors } = await harness.cloud.launch(launchRequest({ count: 11, machineTypes: ['m1.small'] }), neverAborted);
    expect(errors).toMatchObject([{ cause: 'quota' }]);
    expect(instances.length).toBe(10);
  });

  it('validates zones', async () => {
    expect(await harness.cloud.validate(launchRequest({ zones: ['nova'] }))).toEqual([]);
    expect(await harness.cloud.validate(launchRequest({ zones: ['mars'] }))).toMatchObject([
      { cause: 'not-found', hint: 'its zones are nova' },
    ]);
    const { instances, errors } = await harness.cloud.launch(launchRequest({ zones: ['mars', 'nova'] }), neverAborted);
    expect(errors).toMatchObject([{ cause: 'not-found' }]);
    expect(instances.map(({ zone }) => zone)).toEqual(['nova', 'nova']);
  });

  it.each([
    ['a wrong password', { OS_PASSWORD: 'wrong' }, 'credentials'],
    ['an unknown project', { OS_PROJECT_NAME: 'nobodys' }, 'credentials'],
    ['an unknown network', { QUILT_OS_NETWORK: 'nobodys' }, 'not-found'],
    ['an unknown image', { QUILT_OS_IMAGE: 'nobodys' }, 'not-found'],
    ['a port without a listener', { OS_AUTH_URL: 'http://127.0.0.1:9/v3' }, 'unreachable'],
  ])('rejects %s with its cause', async (_title, overrides: Readonly<Record<string, string>>, cause) => {
    const cloud = await openRealOpenStack({ ...realComponents, environment: (name) => overrides[name] ?? process.env[name] });
    expect(await cloud.validate(launchRequest())).toMatchObject([{ cause }]);
  });

  it('lets an instance delete itself, and nothing else, with the script in its user data', async () => {
    const [machine, other] = (await harness.cloud.launch(launchRequest(), neverAborted)).instances;
    const [{ tenant_id }] = (await harness.rows('compute', 'servers/detail', 'servers')) as unknown as [{ tenant_id: string }];
    const metadata = await metadataFor(machine?.id ?? '', tenant_id);
    const userData = await (await fetch(`${metadata.url}/openstack/latest/user_data`)).text();
    expect(userData).toContain(harness.userData);
    const [, script = ''] = /quilt-swarm\/end <<'QUILT_END'\n([\s\S]*?)QUILT_END\n/.exec(userData) ?? [];
    const run = (text: string) => promisify(execFile)('/usr/bin/python3', ['-c', text, metadata.url]);
    // The credential is rejected for the other instance and for other calls.
    await expect(run(script.replace('me["uuid"]', JSON.stringify(other?.id)))).rejects.toThrow(/401/);
    await expect(run(script.replace('"DELETE"', '"GET"'))).rejects.toThrow(/401/);
    expect(await harness.count()).toBe(2);
    await run(script);
    await harness.until(async () => (await harness.count()) === 1);
    expect((await harness.alive()).map(({ id }) => id)).toEqual([other?.id]);
    metadata.close();
    expect((await terminateAll()).errors).toEqual([]);
    const access = await realAccess();
    for (const resource of ['application_credentials', 'access_rules']) expect(await access.identity(resource)).toEqual([]);
  });

  it.each([5, 10, 14, 17, 22, 26])('leaves nothing if the launcher dies at call %i, whose response is lost', async (k) => {
    const { fetch } = globalThis;
    let calls = 0;
    vi.stubGlobal('fetch', async (...args: Parameters<typeof fetch>) => {
      calls += 1;
      const response = calls <= k ? await fetch(...args) : null;
      if (response === null || calls >= k) throw new TypeError('fetch failed', { cause: new Error('cut') });
      return response;
    });
    try {
      await harness.cloud.launch(launchRequest({ address: 'reserved' }), neverAborted);
    } finally {
      vi.unstubAllGlobals();
    }
    expect(calls).toBeGreaterThan(k);
    harness = await openRealOpenStackHarness();
    await harness.until(async () => (await terminateAll()).errors.length === 0 && (await harness.count()) === 0);
    expect((await terminateAll()).errors).toEqual([]);
    expect(await harness.rows('network', 'floatingips', 'floatingips')).toEqual([]);
    expect((await harness.rows('network', 'security-groups', 'security_groups')).map(({ name }) => name)).toEqual(['default']);
    expect(await (await realAccess()).identity('application_credentials')).toEqual([]);
  });

  it('rejects a region that is not in the catalog, and lists those that are', async () => {
    expect(await harness.cloud.validate(launchRequest({ region: 'Nowhere' }))).toMatchObject([
      { cause: 'not-found', hint: expect.stringContaining('RegionOne') },
    ]);
  });
});
