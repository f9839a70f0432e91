// Tests the GCE provider against a mock of Google's API: instance requests, throttling, lost responses, fallbacks, spot
// instances, addresses, termination and invalid launch requests. After each test, all requests and responses must have
// matched Google's schema. The mock controls the clock.

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type Cloud, type CloudLaunchRequest, TAG_KEYS } from '../../../../../bootstrap/cloud.ts';
import {
  firewallRuleName,
  gceImageOf,
  gceInstanceName,
  insertBody,
  instanceFromGce,
  requestIdOf,
} from '../../../../../bootstrap/clouds/gce/instance.ts';
import { type FakeGoogle, startFakeGoogle } from '../../../../support/clouds/gce.ts';
import { filter, gceLaunchRequest, listGce, neverAborted, openGce, region } from '../../../../support/clouds/gce-harness.ts';
import { HOST_PROJECT, type Json } from '../../../../support/clouds/gce-project.ts';

const callsOf = (name: string): number => google.calls.filter((call) => call === name).length;
const bodies = () => [...google.project.machines.values()].map(({ body }) => body);

const SETTINGS = { network: 'default', subnetwork: null, serviceAccount: null };
const NEEDS = { address: null, imageGb: 0, isMaintenanceFlipped: false };

let google: FakeGoogle;
const open = (): Promise<Cloud> => openGce(google);
const launch = async (changes: Partial<CloudLaunchRequest> = {}, cloud?: Cloud) =>
  (cloud ?? (await open())).launch(gceLaunchRequest(changes), neverAborted);
const launchRequest = gceLaunchRequest;
const list = listGce;
const terminateAll = async (cloud: Cloud) =>
  cloud.terminate(
    filter,
    (await list(cloud)).map(({ id }) => id),
  );

beforeEach(async () => {
  google = await startFakeGoogle();
});
afterEach(async () => {
  await google.close();
  expect(google.violations).toEqual([]);
});

describe('an instance', () => {
  it.each([
    ['e2-standard-4', 'pd-balanced', 'amd64'],
    ['n2d-highcpu-8', 'pd-balanced', 'amd64'],
    ['c3-standard-4', 'pd-balanced', 'amd64'],
    ['t2a-standard-4', 'pd-balanced', 'arm64'],
    ['c4-standard-4', 'hyperdisk-balanced', 'amd64'],
    ['n4d-standard-4', 'hyperdisk-balanced', 'amd64'],
    ['c4a-standard-4', 'hyperdisk-balanced', 'arm64'],
  ])('of type %s gets a compatible disk and image', (machineType, disk, architecture) => {
    const placement = { zone: 'europe-west1-b', machineType, market: 'spot' as const };
    const body = insertBody({ ...gceLaunchRequest(), image: null }, 0, placement, SETTINGS, NEEDS);
    expect(JSON.stringify(body.disks)).toContain(`zones/europe-west1-b/diskTypes/${disk}"`);
    expect(gceImageOf(null, machineType)).toMatch(new RegExp(`-${architecture}$`));
  });

  it('has the tags, its user data and a maximum run duration, and no service account', async () => {
    await launch({ count: 1 });
    const [body] = bodies();
    expect(body).toMatchObject({
      name: 'quilt-run1-gce-0-0',
      labels: { [TAG_KEYS.run]: 'run1', [TAG_KEYS.order]: 'gce-0', [TAG_KEYS.expires]: '1900000000000' },
      metadata: { items: [{ key: 'user-data', value: '#cloud-config\n' }] },
      scheduling: { maxRunDuration: { seconds: '600' }, instanceTerminationAction: 'DELETE', automaticRestart: false },
    });
    expect(body).not.toHaveProperty('serviceAccounts');
  });

  it('uses the service account that the operator specifies', async () => {
    google.environment.QUILT_GCE_SERVICE_ACCOUNT = 'load@lab-123456.iam.gserviceaccount.com';
    await launch({ count: 1 });
    const scopes = ['https://www.googleapis.com/auth/cloud-platform'];
    expect(bodies()[0]?.serviceAccounts).toEqual([{ email: 'load@lab-123456.iam.gserviceaccount.com', scopes }]);
  });

  it.each([
    ['n2-standard-2', 'MIGRATE'],
    ['c4a-standard-4', 'MIGRATE'],
    ['h3-standard-88', 'TERMINATE'],
    ['g2-standard-4', 'TERMINATE'],
    ['c3-highcpu-192-metal', 'TERMINATE'],
  ])('of type %s gets a supported host maintenance policy', (machineType, policy) => {
    const placement = { zone: 'europe-west1-b', machineType, market: 'on-demand' as const };
    expect(insertBody(gceLaunchRequest(), 0, placement, SETTINGS, NEEDS)).toMatchObject({ scheduling: { onHostMaintenance: policy } });
  });

  it.each([
    ['z3-highmem-14-standardlssd', 'MIGRATE', 2],
    ['z3-highmem-88-standardlssd', 'TERMINATE', 4],
  ])('of type %s is requested again with the maintenance policy that Google requires', async (machineType, policy, calls) => {
    const { instances, errors } = await launch({ machineTypes: [machineType], zones: ['us-central1-a'], count: 2 });
    expect({ refusals: errors, count: instances.length, asked: callsOf('Instances.Insert') }).toEqual({
      refusals: [],
      count: 2,
      asked: calls,
    });
    for (const { scheduling } of bodies()) expect(scheduling).toMatchObject({ onHostMaintenance: policy });
  });

  it('of a type without spot instances falls back to on-demand if the request allows it', async () => {
    const overrides = { machineTypes: ['z3-highmem-14-standardlssd'], count: 1 };
    expect(await launch({ ...overrides, markets: ['spot'] })).toMatchObject({
      instances: [],
      errors: [{ hint: expect.stringContaining('@spot+') }, {}, {}],
    });
    expect(await launch({ ...overrides, runId: 'run2', markets: ['spot', 'on-demand'] })).toMatchObject({
      instances: [{ market: 'on-demand' }],
    });
  });

  it('has a disk large enough for its image', async () => {
    await launch({ count: 1 });
    await launch({ count: 1, runId: 'run2', image: 'projects/lab-123456/global/images/own' });
    const disks = bodies().flatMap((body) => body.disks as Json[]);
    expect(disks).toMatchObject([{ initializeParams: { diskSizeGb: '20' } }, { initializeParams: { diskSizeGb: '50' } }]);
  });

  it.each([
    ['default', 'global/networks/default'],
    [`projects/${HOST_PROJECT}/regions/us-central1/subnetworks/shared`, `projects/${HOST_PROJECT}/global/networks/shared`],
  ])('with only the subnetwork %s set uses the network of that subnetwork', async (subnetwork, network) => {
    google.environment.QUILT_GCE_SUBNETWORK = subnetwork;
    google.environment.QUILT_GCE_NETWORK = '';
    const cloud = await open();
    expect(await cloud.validate(gceLaunchRequest())).toEqual([]);
    expect((await launch({ count: 1 }, cloud)).errors).toEqual([]);
    expect(bodies()[0]?.networkInterfaces).toMatchObject([{ subnetwork: expect.stringMatching(new RegExp(`${subnetwork}$`)) }]);
    expect([...google.project.firewalls.values()][0]?.network).toMatch(new RegExp(`${network}$`));
    expect((await terminateAll(cloud)).errors).toEqual([]);
    expect(google.project.firewalls.size).toBe(0);
  });

  it("may use another project's network, where its firewall rule is created and deleted", async () => {
    google.environment.QUILT_GCE_NETWORK = `projects/${HOST_PROJECT}/global/networks/shared`;
    const cloud = await open();
    expect(await cloud.validate(gceLaunchRequest())).toEqual([]);
    expect((await launch({ count: 1 }, cloud)).instances.length).toBe(1);
    expect(google.project.firewalls.size).toBe(1);
    expect((await terminateAll(cloud)).errors).toEqual([]);
    expect(google.project.firewalls.size).toBe(0);
  });

  it('is deleted by Google after its maximum run duration, without an API call', async () => {
    await launch();
    const calls = google.calls.length;
    google.project.advance(600_000);
    expect(google.project.machines.size).toBe(0);
    expect(google.calls.length).toBe(calls);
  });

  it("is reachable only on its mesh port, through a firewall rule for this run's instances", async () => {
    await launch();
    const [rule] = [...google.project.firewalls.values()];
    expect(rule).toMatchObject({
      direction: 'INGRESS',
      allowed: [{ IPProtocol: 'tcp', ports: ['4001'] }],
      targetTags: ['quilt-run1-us-central1'],
    });
    for (const { tags } of bodies()) expect(tags).toEqual({ items: ['quilt-run1-us-central1'] });
  });

  it('has no firewall rule without a mesh port, and no public address unless requested', async () => {
    const { instances } = await launch({ meshPort: 0, address: 'none', count: 1 });
    expect(google.project.firewalls.size).toBe(0);
    expect(instances).toMatchObject([{ publicAddress: null, privateAddress: expect.stringMatching(/^10\./) }]);
  });

  it('is requested on the spot market with the required scheduling options', async () => {
    const { instances } = await launch({ markets: ['spot'], count: 1 });
    expect(instances).toMatchObject([{ market: 'spot' }]);
    expect(bodies()[0]).toMatchObject({ scheduling: { provisioningModel: 'SPOT', onHostMaintenance: 'TERMINATE' } });
  });

  it('has a name and a request ID derived from the launch request', () => {
    expect(requestIdOf('a', 'b')).toBe(requestIdOf('a', 'b'));
    expect(requestIdOf('a', 'b')).not.toBe(requestIdOf('ab'));
    for (let index = 0; index < 50; index++)
      expect(requestIdOf(String(index))).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    const long = { runId: 'r'.repeat(40), orderId: 'o'.repeat(20) };
    expect(gceInstanceName(long, 999).length).toBeLessThanOrEqual(63);
    expect(gceInstanceName(long, 1)).not.toBe(gceInstanceName({ ...long, orderId: 'p'.repeat(20) }, 1));
    expect(firewallRuleName('r'.repeat(40), 'northamerica-northeast1').length).toBeLessThanOrEqual(63);
  });

  it('is not recognized as ours unless it has all tags', () => {
    expect(instanceFromGce({ name: 'x', zone: 'zones/us-central1-a', labels: { [TAG_KEYS.run]: 'run1' } })).toBeNull();
    expect(instanceFromGce({ name: 'x', zone: 'zones/us-central1-a' })).toBeNull();
  });
});

describe('a launch', () => {
  it('limits concurrent requests, spreads instances over the zones, and lists them across pages', async () => {
    const cloud = await open();
    google.project.operationMs = 60_000;
    const { instances } = await launch({ count: 60 }, cloud);
    expect(instances.length).toBe(60);
    expect(google.concurrentCallsMax).toBeGreaterThan(4);
    expect(google.concurrentCallsMax).toBeLessThanOrEqual(16);
    // Only the calls are limited: more instances are starting than there are concurrent calls.
    expect(google.project.provisioningPeak).toBeGreaterThan(32);
    expect(new Set(instances.map(({ zone }) => zone)).size).toBe(3);
    expect((await list(cloud)).length).toBe(60);
  });

  it('backs off while Google throttles, and creates no duplicates', async () => {
    google.failNext(3, 403, 'rateLimitExceeded');
    google.failNext(1, 429, 'rateLimitExceeded');
    google.failNext(1, 503, 'backendError');
    expect(await launch({ count: 1 })).toMatchObject({ instances: [{}], errors: [] });
    const waits = google.sleptMs.slice(0, 5);
    expect(waits).toEqual([...waits].sort((a, b) => a - b));
    expect(new Set(waits).size).toBe(5);
  });

  it.each([
    ['Instances.Insert', 4],
    ['Addresses.Insert', 2],
    ['Firewalls.Insert', 1],
  ])('creates no duplicates when responses to %s are lost', async (method, count) => {
    google.dropResponses(count, method);
    const { instances, errors } = await launch({ address: 'reserved' });
    expect({ refusals: errors, count: instances.length }).toEqual({ refusals: [], count: 3 });
    expect(callsOf(method)).toBeGreaterThan(count);
    expect([google.project.machines.size, google.project.addresses.size, google.project.firewalls.size]).toEqual([3, 3, 1]);
  });

  it('terminates its resources even if the responses are lost', async () => {
    const cloud = await open();
    await launch({ address: 'reserved' }, cloud);
    for (const method of ['Instances.Delete', 'Addresses.Delete', 'Firewalls.Delete']) google.dropResponses(2, method);
    expect((await terminateAll(cloud)).errors).toEqual([]);
    expect([google.project.machines.size, google.project.addresses.size, google.project.firewalls.size]).toEqual([0, 0, 0]);
  });

  it('returns the same instances when repeated before they are listed', async () => {
    google.project.listingDelay = 3;
    const cloud = await open();
    const first = await launch({}, cloud);
    const again = await launch({}, cloud);
    expect(again.instances.map(({ id }) => id)).toEqual(first.instances.map(({ id }) => id));
    expect(google.project.machines.size).toBe(3);
  });

  it('gives up after a limited number of attempts when Google is unavailable', async () => {
    google.failNext(1000, 503, 'backendError');
    const { instances, errors } = await launch();
    expect(instances).toEqual([]);
    expect(errors).toMatchObject([{ cause: 'vendor' }]);
    expect(google.calls.length).toBe(6);
  });

  it('stops at an error that would also affect the remaining instances', async () => {
    const cloud = await open();
    google.environment.QUILT_GCE_NETWORK = 'global/networks/other';
    const { instances, errors } = await launch({ count: 50, meshPort: 0 }, await open());
    expect(instances).toEqual([]);
    expect(errors).toMatchObject([{ cause: 'invalid' }]);
    // The requests in flight, plus those that replaced them before an error was read.
    expect(callsOf('Instances.Insert')).toBeLessThanOrEqual(32);
    expect(await list(cloud)).toEqual([]);
  });

  it('creates no instances when the port cannot be opened', async () => {
    google.environment.QUILT_GCE_NETWORK = 'global/networks/other';
    expect(await launch()).toMatchObject({ instances: [], errors: [{ cause: 'invalid', message: expect.stringContaining('firewall') }] });
    expect(callsOf('Instances.Insert')).toBe(0);
  });
});

describe('an AI zone', () => {
  it('is used when specified, and its instances are listed and terminated like others', async () => {
    const cloud = await open();
    expect(await cloud.validate(gceLaunchRequest({ zones: ['us-central1-ai1a'] }))).toEqual([]);
    expect((await launch({ zones: ['us-central1-ai1a'] }, cloud)).instances.length).toBe(3);
    expect((await list(cloud)).map(({ region: regionName, zone }) => `${regionName} ${zone}`)).toEqual(
      Array.from({ length: 3 }, () => 'us-central1 us-central1-ai1a'),
    );
    expect((await terminateAll(cloud)).errors).toEqual([]);
    expect(google.project.machines.size).toBe(0);
  });

  it('is not used otherwise', async () => {
    expect(new Set((await launch({ count: 8 })).instances.map(({ zone }) => zone)).size).toBe(3);
    expect([...google.project.machines.keys()].join()).not.toContain('ai1a');
  });
});

describe('an unreachable zone', () => {
  it('in another region has no effect', async () => {
    google.project.unreachableZones.add('europe-west1-b');
    const cloud = await open();
    expect((await launch({}, cloud)).instances.length).toBe(3);
    expect((await terminateAll(cloud)).errors).toEqual([]);
    expect(google.project.machines.size).toBe(0);
  });

  it('does not block termination in other zones, and the run is not complete until it responds', async () => {
    const cloud = await open();
    await launch({}, cloud);
    google.project.unreachableZones.add('us-central1-b');
    const visible = await list(cloud);
    expect(visible.map(({ zone }) => zone).sort()).toEqual(['us-central1-a', 'us-central1-c']);
    const ended = await cloud.terminate(
      filter,
      visible.map(({ id }) => id),
    );
    expect(ended).toMatchObject({
      terminated: [{}, {}],
      errors: [{ cause: 'unreachable', message: expect.stringContaining('us-central1-b') }],
    });
    expect([google.project.machines.size, google.project.firewalls.size]).toEqual([1, 1]);
    // No instances are visible, which must not be reported as an empty list.
    for (const runId of ['run1', null]) expect(await cloud.list({ region, runId })).toMatchObject({ ok: false });
    expect((await launch({}, cloud)).errors).toMatchObject([{ cause: 'unreachable' }]);
    expect((await cloud.check(region)).find(({ name }) => name === 'machines')).toMatchObject({ isOk: false });
    google.project.unreachableZones.clear();
    expect((await terminateAll(cloud)).errors).toEqual([]);
    expect([google.project.machines.size, google.project.firewalls.size]).toEqual([0, 0]);
  });
});

describe('the fallback', () => {
  it('moves to another zone, and tries an exhausted zone only once', async () => {
    google.project.exhausted.add('us-central1-a');
    const { instances, errors } = await launch({ count: 6, zones: ['us-central1-a', 'us-central1-b'] });
    expect(instances.map(({ zone }) => zone)).toEqual(Array.from({ length: 6 }, () => 'us-central1-b'));
    expect(errors).toMatchObject([{ code: 'QUILT_GCE_CAPACITY', cause: 'capacity' }]);
    const before = callsOf('Instances.Insert');
    expect(before).toBeLessThanOrEqual(12);
  });

  it('moves to another zone when one does not offer the type', async () => {
    const { instances, errors } = await launch({ machineTypes: ['n2-standard-2'], count: 6 });
    expect([...new Set(instances.map(({ zone }) => zone))].sort()).toEqual(['us-central1-a', 'us-central1-b']);
    expect({ count: instances.length, refusals: errors }).toMatchObject({ count: 6, refusals: [{ cause: 'not-found' }] });
  });

  it('moves to the next requested type, and to no other', async () => {
    google.project.exhausted.add('us-central1-a e2-standard-2');
    google.project.exhausted.add('us-central1-b e2-standard-2');
    google.project.exhausted.add('us-central1-c e2-standard-2');
    expect((await launch()).instances).toEqual([]);
    const { instances } = await launch({ runId: 'run2', machineTypes: ['e2-standard-2', 'n2-standard-2'], count: 4 });
    expect(instances.map(({ machineType }) => machineType)).toEqual(Array.from({ length: 4 }, () => 'n2-standard-2'));
    // This zone does not offer the type.
    expect(instances.map(({ zone }) => zone)).not.toContain('us-central1-c');
  });

  it('moves from spot to on-demand if the request allows it', async () => {
    google.project.exhausted.add('spot');
    expect(await launch({ markets: ['spot'] })).toMatchObject({ instances: [] });
    const { instances } = await launch({ runId: 'run2', markets: ['spot', 'on-demand'] });
    expect(instances.map(({ market }) => market)).toEqual(['on-demand', 'on-demand', 'on-demand']);
  });

  it('launches as many instances as the quota allows, and reports the quota', async () => {
    google.project.quotas.CPUS = 4;
    const { instances, errors } = await launch({ count: 4 });
    expect(instances.length).toBeLessThan(4);
    expect(google.project.machines.size).toBe(instances.length);
    expect(errors[0]).toMatchObject({
      code: 'QUILT_GCE_QUOTA',
      cause: 'quota',
      message: expect.stringContaining("Quota 'CPUS' exceeded"),
    });
  });
});

describe('reserved addresses', () => {
  it('are allocated per instance, and released with the last instance', async () => {
    const cloud = await open();
    const { instances } = await launch({ address: 'reserved' }, cloud);
    expect(new Set(instances.map(({ publicAddress }) => publicAddress)).size).toBe(3);
    for (const { publicAddress } of instances) expect(publicAddress).toMatch(/^203\.0\.113\./);
    const [first, ...others] = instances.map(({ id }) => id) as [string, ...string[]];
    expect((await cloud.terminate(filter, [first])).errors).toEqual([]);
    expect([google.project.addresses.size, google.project.firewalls.size]).toEqual([3, 1]);
    expect((await cloud.terminate(filter, others)).errors).toEqual([]);
    expect([google.project.addresses.size, google.project.firewalls.size]).toEqual([0, 0]);
  });

  it('are released immediately if the instance cannot be launched', async () => {
    google.project.exhausted.add('us-central1-a').add('us-central1-b').add('us-central1-c');
    expect(await launch({ address: 'reserved' })).toMatchObject({ instances: [] });
    expect(google.project.addresses.size).toBe(0);
  });

  it('over the quota cause an error', async () => {
    google.project.quotas.STATIC_ADDRESSES = 2;
    const { instances, errors } = await launch({ address: 'reserved' });
    expect(instances.length).toBeLessThanOrEqual(2);
    expect(errors).toMatchObject([{ cause: 'quota' }]);
  });

  it('of another run are left alone', async () => {
    const cloud = await open();
    await launch({ address: 'reserved', count: 1 }, cloud);
    await launch({ address: 'reserved', count: 1, runId: 'run2' }, cloud);
    // Including an address that is not attached to an instance.
    for (const address of google.project.addresses.values()) if (address.name.includes('run2')) address.status = 'RESERVED';
    expect((await terminateAll(cloud)).errors).toEqual([]);
    expect([...google.project.addresses.keys()]).toEqual(['us-central1/quilt-run2-gce-0-0']);
    expect([...google.project.firewalls.keys()]).toEqual(['quilt-run2-us-central1']);
  });
});

describe('ending', () => {
  it('deletes instances that powered themselves off, and their network resources', async () => {
    const cloud = await open();
    await launch({ count: 2, address: 'reserved' }, cloud);
    for (const machine of google.project.machines.values()) Object.assign(machine, { status: 'TERMINATED', endsAtMs: null });
    expect((await list(cloud)).map(({ state }) => state)).toEqual(['stopping', 'stopping']);
    expect((await cloud.terminate(filter, [])).errors).toEqual([]);
    expect([google.project.machines.size, google.project.addresses.size, google.project.firewalls.size]).toEqual([0, 0, 0]);
  });

  it('requests a retry while an instance is stopping', async () => {
    const cloud = await open();
    await launch({ count: 1 }, cloud);
    const [machine] = [...google.project.machines.values()];
    Object.assign(machine ?? {}, { status: 'STOPPING' });
    expect((await cloud.terminate(filter, [])).errors).toMatchObject([{ code: 'QUILT_GCE_LEAVING' }]);
    google.project.machines.clear();
    expect((await cloud.terminate(filter, [])).errors).toEqual([]);
    expect(google.project.firewalls.size).toBe(0);
  });

  it('reports what it could not terminate', async () => {
    const cloud = await open();
    await launch({ count: 1 }, cloud);
    google.failNext(1, 403, 'forbidden');
    expect(await cloud.terminate(filter, [])).toMatchObject({
      terminated: [],
      errors: [{ cause: 'permission', hint: expect.stringContaining('role') }],
    });
  });

  it('leaves instances without our tags alone, even if their ID is given', async () => {
    const cloud = await open();
    await launch({ count: 1 }, cloud);
    const [[key, machine] = ['', undefined]] = [...google.project.machines];
    if (machine !== undefined)
      google.project.machines.set('us-central1-a/stranger', { ...machine, body: { ...machine.body, name: 'stranger', labels: {} } });
    await cloud.terminate(filter, [key, 'us-central1-a/stranger']);
    expect([...google.project.machines.keys()]).toEqual(['us-central1-a/stranger']);
  });
});

describe('a launch request', () => {
  it.each([
    ['region', { region: 'mars-north1' }, 'QUILT_GCE_NOT_FOUND'],
    ['zone', { zones: ['europe-west1-b'] }, 'QUILT_GCE_NOT_FOUND'],
    ['machine type', { machineTypes: ['e2-standard-2', 'x9-mega'] }, 'QUILT_GCE_NOT_FOUND'],
    ['image', { image: 'projects/lab-123456/global/images/none' }, 'QUILT_GCE_NOT_FOUND'],
    ['image name', { image: 'debian' }, 'QUILT_GCE_ORDER'],
    ['run id', { runId: 'Run_1' }, 'QUILT_GCE_ORDER'],
    ['instance lifetime', { wallMsMax: 1000 }, 'QUILT_GCE_ORDER'],
    ['mesh port', { meshPort: 70_000 }, 'QUILT_GCE_ORDER'],
    ['type that is a path', { machineTypes: ['../../global'] }, 'QUILT_GCE_ORDER'],
  ])('with an invalid %s is rejected before anything is created', async (_title, changes, code) => {
    const cloud = await open();
    expect(await cloud.validate(launchRequest(changes))).toMatchObject([{ code, hint: expect.stringMatching(/./) }]);
    expect(google.project.operations.size).toBe(0);
  });

  it('is rejected if the network does not exist, and accepts short network names as gcloud does', async () => {
    google.environment.QUILT_GCE_NETWORK = 'other';
    expect(await (await open()).validate(launchRequest())).toMatchObject([
      { code: 'QUILT_GCE_NOT_FOUND', hint: expect.stringContaining('QUILT_GCE_NETWORK') },
    ]);
    google.environment.QUILT_GCE_NETWORK = 'default';
    expect(await (await open()).validate(launchRequest())).toEqual([]);
  });

  it("may specify an image from the user's project", async () => {
    expect(await (await open()).validate(launchRequest({ image: 'projects/lab-123456/global/images/own' }))).toEqual([]);
  });
});

it('a check shows the quotas and flags an exhausted one', async () => {
  google.project.quotas.INSTANCES = 0;
  const findings = await (await open()).check(region);
  expect(findings.map(({ name }) => name)).toContain('rights to launch');
  expect(findings.find(({ name }) => name === 'quota CPUS')).toMatchObject({ isOk: true, detail: '0 of 200 are in use' });
  expect(findings.find(({ name }) => name === 'quota INSTANCES')).toMatchObject({ isOk: false, remedy: expect.stringContaining('Quotas') });
  const globalQuota = { name: 'quota CPUS_ALL_REGIONS', isOk: true, detail: '0 of 400 are in use' };
  expect(findings).toContainEqual(globalQuota);
  google.project.coresMax = 0;
  expect(await (await open()).check(region)).toContainEqual(expect.objectContaining({ name: globalQuota.name, isOk: false }));
});
