// Tests the operator's own addresses against the mock of each provider: the instances get them, an unusable one is refused
// before anything is created, and no launch, teardown or `reap` releases one or takes it from another user.

import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { Cloud, CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { KEY_ID } from '../../support/clouds/ec2.ts';
import { LAB_REGION, LAB_TYPE, openEc2Harness } from '../../support/clouds/ec2-harness.ts';
import { startFakeGoogle } from '../../support/clouds/gce.ts';
import { gceLaunchRequest, neverAborted, openGce } from '../../support/clouds/gce-harness.ts';
import { createOpenStackHarness, openStackLaunchRequest } from '../../support/clouds/openstack-harness.ts';
import { BUILD_MS_MAX, builtProgram } from '../../support/shared-build.ts';
import { createSwarmHarness } from '../../support/swarm/swarm-harness.ts';

beforeAll(async () => void (await builtProgram()), BUILD_MS_MAX);

const [FIRST, SECOND] = ['192.0.2.101', '192.0.2.102'];
const OURS = { address: 'reserved', existingAddresses: [FIRST, SECOND], count: 2 } as const;
const STRANGER = 'stranger';

interface AddressOptions {
  readonly runId?: string;
  readonly isElsewhere?: boolean;
}

/** An account whose quota allows no further address. */
interface Account {
  readonly cloud: Cloud;
  readonly request: CloudLaunchRequest;
  add(address: string, options?: AddressOptions): void;
  /** Gives the address to STRANGER if it is free. */
  take(address: string): void;
  /** Returns the user of each address in the region, or null for a free one. */
  users(): Record<string, string | null>;
  count(): Promise<number>;
  close(): Promise<void>;
}

async function openAws() {
  const harness = await openEc2Harness('library');
  const { addresses, limits } = harness.account;
  limits.addresses = 0;
  const account: Account = {
    ...harness,
    request: gceLaunchRequest({ ...OURS, region: LAB_REGION, machineTypes: [LAB_TYPE] }),
    add(ip, { runId, isElsewhere } = {}) {
      const tags = new Map(runId === undefined ? [] : [['quilt-run', runId]]);
      harness.fake.region(isElsewhere ? 'us-east-1' : LAB_REGION).addresses.set(ip, { id: ip, ip, tags, association: null });
    },
    take(ip) {
      addresses.get(ip)!.association ??= { id: 'eipassoc-0', instanceId: STRANGER };
    },
    users: () => Object.fromEntries([...addresses.values()].map(({ ip, association }) => [ip, association?.instanceId ?? null])),
  };
  return { ...account, harness };
}

async function openGoogle(): Promise<Account> {
  const google = await startFakeGoogle();
  const { addresses, machines, quotas } = google.project;
  const request = gceLaunchRequest(OURS);
  const nameOf = (address: string): string => `ours-${address.replaceAll('.', '-')}`;
  quotas.STATIC_ADDRESSES = 0;
  return {
    cloud: await openGce(google),
    request,
    add(address, { runId, isElsewhere } = {}) {
      const [name, region] = [nameOf(address), isElsewhere ? 'europe-west1' : request.region];
      const networkTier = address === FIRST ? 'STANDARD' : 'PREMIUM';
      const description = runId === undefined ? '' : `quilt-run=${runId}`;
      addresses.set(`${region}/${name}`, { name, region, address, description, networkTier, status: 'RESERVED' });
    },
    take: (address) => void Object.assign(addresses.get(`${request.region}/${nameOf(address)}`)!, { status: 'IN_USE', user: STRANGER }),
    users: () => Object.fromEntries([...addresses.values()].map(({ address, user = null }) => [address, user as string | null])),
    count: async () => machines.size,
    async close() {
      await google.close();
      expect(google.violations).toEqual([]);
    },
  };
}

async function openOpenStack() {
  const harness = await createOpenStackHarness('v3');
  const { floating, quota } = harness.fake.project;
  quota.floatingip = 0;
  const account: Account = {
    ...harness,
    request: openStackLaunchRequest('v3', OURS),
    add(address, { runId, isElsewhere } = {}) {
      const description = runId === undefined ? '' : `quilt-run=${runId}`;
      if (!isElsewhere) floating.set(address, { id: address, address, description, portId: null, revision: 1 });
    },
    take(address) {
      const found = floating.get(address)!;
      if (found.portId === null) Object.assign(found, { portId: STRANGER, revision: found.revision + 1 });
    },
    users: () => Object.fromEntries([...floating.values()].map(({ address, portId }) => [address, portId])),
  };
  return { ...account, harness };
}

async function withAddresses<Opened extends Account>(open: () => Promise<Opened>): Promise<Opened> {
  const account = await open();
  onTestFinished(account.close);
  for (const address of OURS.existingAddresses) account.add(address);
  return account;
}

async function tearDown({ cloud, request }: Account, runId = request.runId): Promise<void> {
  const listed = await cloud.list({ ...request, runId });
  const ids = listed.ok ? listed.value.map(({ id }) => id) : [];
  expect((await cloud.terminate({ ...request, runId }, ids)).errors).toEqual([]);
}

describe.each<[string, () => Promise<Account>]>([
  ['AWS', openAws],
  ['GCE', openGoogle],
  ['OpenStack', openOpenStack],
])('on %s', (_name, open) => {
  it('two runs in a row have the same addresses, which are never listed for reap', async () => {
    const account = await withAddresses(open);
    const { cloud } = account;
    for (const runId of ['run1', 'run2']) {
      const request = { ...account.request, runId };
      expect(await cloud.validate(request)).toEqual([]);
      const repeatedLaunches = [await cloud.launch(request, neverAborted), await cloud.launch(request, neverAborted)];
      for (const { instances, errors } of repeatedLaunches)
        expect([instances.map(({ publicAddress }) => publicAddress).sort(), errors]).toEqual([[FIRST, SECOND], []]);
      expect(account.users()).toEqual({ [FIRST]: expect.any(String), [SECOND]: expect.any(String) });
      expect(await cloud.listNetworkResources?.(request.region)).toMatchObject({ value: [{ kind: 'group' }] });
      await tearDown(account, runId);
      expect(account.users()).toEqual({ [FIRST]: null, [SECOND]: null });
    }
  });

  it.each<[string, AddressOptions]>([
    [`is in use by .*${STRANGER}`, {}],
    [`has no .* ${SECOND} .*only in its own region`, { isElsewhere: true }],
    ['belongs to run old', { runId: 'old' }],
  ])('an address is refused with "%s", even with --ignore-checks', async (expected, options) => {
    const account = await open();
    onTestFinished(account.close);
    account.add(FIRST);
    account.add(SECOND, options);
    if (Object.keys(options).length === 0) account.take(SECOND);
    const errors = await account.cloud.validate({ ...account.request, ignoresChecks: true });
    expect(errors.map(({ message, hint }) => `${message} (${hint})`)).toEqual([expect.stringMatching(expected)]);
  });

  it('an address that is taken after the check stays with its user, and no instance runs without its own', async () => {
    const account = await withAddresses(open);
    account.take(SECOND);
    const { instances, errors } = await account.cloud.launch(account.request, neverAborted);
    expect([instances.map(({ publicAddress }) => publicAddress), errors.length]).toEqual([[FIRST], 1]);
    await tearDown(account);
    expect(account.users()).toEqual({ [FIRST]: null, [SECOND]: STRANGER });
  });
});

describe.each([
  ['AWS', openAws, 'AssociateAddress'],
  ['OpenStack', openOpenStack, 'PUT /network/v2.0/floatingips/'],
] as const)('%s attaches an address after the start', (_name, open, attachCall) => {
  /** The number of the call that attaches the address. */
  let call: number;
  async function openForOne() {
    const account = await withAddresses<Awaited<ReturnType<typeof open>>>(open);
    return { ...account, request: { ...account.request, count: 1, existingAddresses: [FIRST] } };
  }
  beforeEach(async () => {
    const { cloud, request, harness } = await openForOne();
    await cloud.launch(request, neverAborted);
    call = harness.fake.log.findIndex((each) => each.includes(attachCall)) + 1;
    expect(call).toBeGreaterThan(0);
  });

  it('and does not take one that was free a moment ago', async () => {
    const account = await openForOne();
    account.harness.atCall(call, () => account.take(FIRST));
    expect(await account.cloud.launch(account.request, neverAborted)).toMatchObject({ instances: [], errors: [{}] });
    expect(account.users()[FIRST]).toBe(STRANGER);
  });

  it('and keeps it if the launcher dies during that call', async () => {
    const account = await openForOne();
    const { harness } = account;
    harness.cutAfter(call);
    await account.cloud.launch(account.request, neverAborted);
    expect(account.users()[FIRST]).toEqual(expect.any(String));
    harness.restore();
    await tearDown({ ...account, cloud: await harness.reopen() });
    expect([await account.count(), account.users()]).toEqual([0, { [FIRST]: null, [SECOND]: null }]);
  });
});

it("Rackspace's classic cloud refuses addresses", async () => {
  const { cloud, close } = await createOpenStackHarness('classic');
  onTestFinished(close);
  expect(await cloud.validate(openStackLaunchRequest('classic', OURS))).toMatchObject([
    { message: expect.stringContaining('no floating IPs') },
  ]);
});

it('launch refuses an address that is in use before it creates anything, and reap --all keeps it', async () => {
  const [account, harness] = [await withAddresses(openAws), await createSwarmHarness()];
  onTestFinished(() => harness.close());
  const { fake } = account.harness;
  await account.cloud.launch(account.request, neverAborted);
  fake.dateBy(wallNowMs);
  const login = { AWS_ACCESS_KEY_ID: KEY_ID, AWS_SECRET_ACCESS_KEY: 'not-a-secret', AWS_EC2_METADATA_DISABLED: 'true' };
  Object.assign(harness.environment, login, { AWS_ENDPOINT_URL: fake.url });
  const before = account.harness.account.leftovers();
  const on = `aws:${LAB_REGION}:${LAB_TYPE}=1,address=${FIRST}`;
  const { code, err } = await harness.run('launch', harness.scenario('ours', { holdS: 1 }), '--on', on, '--committee', '1', '--yes');
  expect(err()).toContain(`the Elastic IP address ${FIRST} is in use by i-`);
  expect([code, account.harness.account.leftovers()]).toEqual([104, before]);
  const ticker = setInterval(() => fake.advance(30_000), 50);
  onTestFinished(() => clearInterval(ticker));
  expect((await harness.run('reap', '--on', `aws:${LAB_REGION}`, '--all')).code).toBe(0);
  expect(account.harness.account.leftovers()).toEqual([FIRST, SECOND]);
}, 120_000);
