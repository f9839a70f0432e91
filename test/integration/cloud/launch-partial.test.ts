// Tests against each provider's mock that a launch with --min-nodes starts without instances that stay pending, fail to
// boot or are never created, and leaks none of them. Also tests that the requests of one launch are checked against the
// quotas in total.

import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Cloud, CloudComponents, CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { createAwsCloud } from '../../../bootstrap/clouds/aws/index.ts';
import { createSshCloud } from '../../../bootstrap/clouds/ssh/index.ts';
import { validateParts } from '../../../bootstrap/fleet.ts';
import type { FleetComponents, FleetRecord } from '../../../bootstrap/fleet-record.ts';
import { type FleetRunOptions, launchCommittee, runOnFleet } from '../../../node/app/launch/fleet.ts';
import { createDiskCollector } from '../../../node/app/launch/report-collector.ts';
import type { LaunchContext } from '../../../node/app/launch/types.ts';
import type { DriveRunOptions } from '../../../node/app/run/drive-run.ts';
import type { NodeExit } from '../../../node/runtime/node-contract.ts';
import { KEY_ID } from '../../support/clouds/ec2.ts';
import { minimalEc2Client } from '../../support/clouds/ec2-client.ts';
import { componentsOf as awsComponents, LAB_REGION, LAB_TYPE, openEc2Harness } from '../../support/clouds/ec2-harness.ts';
import { startFakeGoogle } from '../../support/clouds/gce.ts';
import { gceLaunchRequest, neverAborted, openGce } from '../../support/clouds/gce-harness.ts';
import { GoogleError } from '../../support/clouds/gce-project.ts';
import { cloudTypeNamed, componentsOf, createOpenStackHarness, openStackLaunchRequest } from '../../support/clouds/openstack-harness.ts';
import { until } from '../../support/until.ts';

interface Mock {
  readonly cloud: Cloud;
  readonly request: CloudLaunchRequest;
  nowMs(): number;
  advance(ms: number): void;
  running(): number;
  /** Keeps the first instance pending forever. */
  keepOnePending(): void;
  allow(instances: number): void;
  /** Powers an instance off, as after a failed boot. */
  powerOff(id: string): void;
  leftovers(): readonly string[];
}

/**
 * While `isHeld` is true, a cancelable sleep ends only when it is canceled. This keeps a launch request open regardless
 * of how fast the mock's time runs.
 */
const withHeldSleep = (components: CloudComponents, isHeld: () => boolean): CloudComponents => ({
  ...components,
  async sleep(ms, signal) {
    if (signal?.aborted === false && isHeld()) await once(signal, 'abort');
    return components.sleep(ms, signal);
  },
});

async function aws(): Promise<Mock> {
  const { fake, account, allow, close } = await openEc2Harness('small');
  onTestFinished(close);
  const sendTo = (region: string, onProviderTime: (wallMs: number) => void) =>
    minimalEc2Client({ url: fake.url, region, keyId: KEY_ID, onProviderTime });
  return {
    cloud: createAwsCloud({ ...awsComponents(fake), sendTo }),
    request: gceLaunchRequest({ region: LAB_REGION, machineTypes: [LAB_TYPE] }),
    nowMs: fake.nowMs,
    advance: fake.advance,
    running: () => account.alive().filter((each) => account.stateOf(each) === 'running').length,
    keepOnePending() {
      const stateOf = account.stateOf.bind(account);
      account.stateOf = (instance) =>
        instance === [...account.instances.values()][0] && instance.endedMs === null ? 'pending' : stateOf(instance);
    },
    allow,
    powerOff: (id) => void Object.assign(account.alive().find((each) => each.id === id) ?? {}, { endedMs: fake.nowMs() }),
    leftovers: () => account.leftovers(),
  };
}

async function gce(): Promise<Mock> {
  const google = await startFakeGoogle();
  onTestFinished(() => google.close());
  const { project } = google;
  const insert = project.insertMachine.bind(project);
  const running = (): number => [...project.machines.values()].filter(({ status }) => status === 'RUNNING').length;
  let isStuck = false;
  return {
    cloud: await openGce({ ...google, components: withHeldSleep(google.components, () => isStuck && running() === 2) }),
    request: gceLaunchRequest({ wallMsMax: 86_400_000 }),
    nowMs: () => project.nowMs,
    advance: (ms) => project.advance(ms),
    running,
    keepOnePending() {
      isStuck = true;
      project.insertMachine = (...request) => {
        const { operationMs } = project;
        if (project.machines.size === 0) project.operationMs = Number.POSITIVE_INFINITY;
        const operation = insert(...request);
        project.operationMs = operationMs;
        return operation;
      };
    },
    allow(instances) {
      let inserts = 0;
      project.insertMachine = (...request) => {
        if (++inserts > instances) throw new GoogleError(403, 'quotaExceeded', "Quota 'CPUS' exceeded.");
        return insert(...request);
      };
    },
    powerOff: (id) => void Object.assign(project.machines.get(id) ?? {}, { status: 'TERMINATED' }),
    leftovers: () => [...project.machines.keys(), ...project.firewalls.keys()],
  };
}

async function openstack(): Promise<Mock> {
  const { fake, allow, close } = await createOpenStackHarness('v3');
  onTestFinished(close);
  const { project } = fake;
  const running = (): number =>
    project.listedServers().filter((each) => each.endedMs === null && project.stateOf(each).status === 'ACTIVE').length;
  let isStuck = false;
  const opened = await cloudTypeNamed('openstack').create(withHeldSleep(componentsOf(fake), () => isStuck && running() === 2));
  if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
  return {
    cloud: opened.value,
    request: openStackLaunchRequest('v3'),
    nowMs: () => project.nowMs,
    advance(ms) {
      project.nowMs += ms;
    },
    running,
    keepOnePending() {
      isStuck = true;
      const stateOf = project.stateOf.bind(project);
      project.stateOf = (server) =>
        stateOf(server === project.listedServers()[0] && server.endedMs === null ? { ...server, createdMs: project.nowMs } : server);
    },
    allow,
    powerOff: (id) => void Object.assign(project.servers.get(id) ?? {}, { isStopped: true }),
    leftovers: () => project.leftovers(),
  };
}

const launchInterrupts = { signal: neverAborted, abandoned: new Promise<null>(() => {}), release() {} };

/** Builds fleet components whose clock runs 100 times faster than real time. */
function createFleetOn({ cloud, nowMs, advance }: Mock) {
  const records = new Map<string, FleetRecord>();
  const fleet: FleetComponents = {
    clouds: new Map([['mock', cloud]]),
    journal: { write: (record) => void records.set(record.runId, record), remove: (runId) => void records.delete(runId) },
    sleep: (ms) => new Promise<void>((wake) => setTimeout(wake, ms / 100)).then(() => advance(ms)),
    wallNowMs: nowMs,
  };
  return { fleet, records };
}

interface Run {
  readonly swarm: { phase: string };
  readonly records: ReadonlyMap<string, FleetRecord>;
  readonly givenUp: readonly NodeExit[];
}

/** Launches three instances with --min-nodes 2. A running instance counts as a node, and `during` takes the place of the run. */
async function launchOn(mock: Mock, during: (run: Run) => Promise<void>): Promise<{ runFolder: string }> {
  const runFolder = mkdtempSync(join(tmpdir(), 'quilt-partial-'));
  onTestFinished(() => rmSync(runFolder, { recursive: true }));
  const { fleet, records } = createFleetOn(mock);
  const swarm = { phase: 'forming', sinceT0Ms: null };
  const givenUp: NodeExit[] = [];
  let hasRun = false;
  const drive = async ({ managed }: DriveRunOptions) => {
    managed?.watch?.(
      () => {},
      (nodeExit) => givenUp.push(nodeExit),
    );
    await during({ swarm, records, givenUp });
    hasRun = true;
    await managed?.end({ phase: swarm.phase === 'sealed' ? 'sealed' : 'forming', interrupts: 0 });
    return 'pass';
  };
  const context = {
    prepared: { plan: { shards: [] }, scenario: { policies: {}, secrets: { values: [] } } },
    runFolder,
    flags: { joinWithin: 3_600_000, onCoordinatorLoss: 'reelect' },
    clouds: { fleet: { ...fleet, collector: createDiskCollector({ runId: 'run1', runFolder }) }, typeOf: () => ({}) },
    requests: [{ ...mock.request, cloud: 'mock' }],
    minNodes: 2,
    controlled: { drive },
    keepRun() {},
    gate: async (exit: string) => exit,
  };
  const seed = { node: { report: () => null, status: () => ({ ...swarm, nodes: Array(mock.running()).fill({ load: true }) }) } };
  const init = { seed, parts: [{ cloud: 'mock', request: mock.request }], launchInterrupts, server: {} };
  await runOnFleet(context as unknown as LaunchContext, init as unknown as FleetRunOptions);
  expect(hasRun).toBe(true);
  expect([mock.leftovers(), [...records.keys()]]).toEqual([[], []]);
  return { runFolder };
}

describe.each([aws, gce, openstack].map((open) => ({ name: open.name, open })))('--min-nodes on $name', ({ open }) => {
  it('starts while an instance is pending, and only then records that the run outlives its launcher', async () => {
    const mock = await open();
    mock.keepOnePending();
    await launchOn(mock, async ({ swarm, records }) => {
      expect(records.get('run1')).toMatchObject({ places: [{ region: mock.request.region }] });
      expect(records.get('run1')?.outlivesLauncher).toBeUndefined();
      await until('two instances run', () => mock.running() === 2);
      swarm.phase = 'running';
      await until('the record is updated', () => records.get('run1')?.outlivesLauncher === true);
    });
  });

  it('starts with a partially fulfilled request, and gives up when another instance fails to boot', async () => {
    const mock = await open();
    mock.allow(2);
    const { runFolder } = await launchOn(mock, async ({ records, givenUp }) => {
      await until('the launch is recorded', () => records.get('run1')?.launched !== undefined);
      const ids = records.get('run1')?.launched?.machines.map(({ id }) => id) ?? [];
      expect([ids.length, givenUp]).toEqual([2, []]);
      mock.powerOff(ids[0] ?? '');
      await until('the launch gives up', () => givenUp.length > 0);
      expect(givenUp).toMatchObject([{ exit: 'capacityNeverReached' }]);
    });
    const folder = join(runFolder, 'boot-logs');
    const logs = readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'));
    expect(logs).toEqual(Array(2).fill(expect.stringContaining('the console of')));
  });
});

it('keeps the boot logs when the coordinator ends the wait for instances', async () => {
  const { runFolder } = await launchOn(await aws(), async ({ swarm, records }) => {
    await until('the launch is recorded', () => records.get('run1')?.launched !== undefined);
    swarm.phase = 'sealed';
  });
  expect(readdirSync(join(runFolder, 'boot-logs'))).toHaveLength(3);
});

it('a committee continues without a member whose launch request stays open, and records its instance', async () => {
  const mock = await openstack();
  const launch: Cloud['launch'] = async (launchRequest, signal) => {
    const outcome = await mock.cloud.launch(launchRequest, signal);
    if (launchRequest.orderId === 'c0' && !signal.aborted) await once(signal, 'abort');
    return outcome;
  };
  const { fleet, records } = createFleetOn({ ...mock, cloud: { ...mock.cloud, launch } });
  const parts = ['c0', 'c1', 'c2'].map((orderId) => ({ cloud: 'mock', request: { ...mock.request, orderId, count: 1 } }));
  expect(await launchCommittee(fleet, parts, launchInterrupts)).toMatchObject({ ok: true });
  expect(records.get('run1')?.launched?.machines).toHaveLength(3);
});

describe('the requests of one launch', () => {
  const errorsOf = async (cloud: Cloud, ...requests: CloudLaunchRequest[]): Promise<string[]> => {
    const parts = requests.map((request) => ({ cloud: 'mock', request }));
    return (await validateParts(() => cloud, parts)).map(({ message }) => message);
  };

  it('share the Elastic IP quota of an AWS region', async () => {
    const { cloud, request: launchRequest } = await aws();
    const reserved = { ...launchRequest, address: 'reserved' } as const;
    expect(await errorsOf(cloud, reserved, { ...reserved, count: 2 })).toEqual([]);
    expect(await errorsOf(cloud, reserved, reserved)).toEqual([
      expect.stringContaining('6 Elastic IP addresses are needed for the whole launch'),
    ]);
  });

  it('share the quotas of an OpenStack project', async () => {
    const { cloud, request: launchRequest } = await openstack();
    expect(await errorsOf(cloud, { ...launchRequest, count: 17 }, launchRequest)).toEqual([]);
    expect(await errorsOf(cloud, { ...launchRequest, count: 18 }, launchRequest)).toEqual([
      expect.stringContaining('21 more instances are needed'),
    ]);
  });

  it('need distinct ssh hosts', async () => {
    const hosts = [8, null, null].map((cores, index) => ({
      name: `h${index}`,
      host: `h${index}`,
      user: null,
      port: 22,
      cores,
      labels: {},
      folder: 'f',
    }));
    const cloud = createSshCloud(new Map([['lab', hosts]]), async () => ({ lines: [], error: null }));
    const launchRequest = (type: string, count: number) => gceLaunchRequest({ region: 'lab', machineTypes: [type], count, userData: '' });
    expect(await errorsOf(cloud, launchRequest('host', 2), launchRequest('c8', 1))).toEqual([]);
    expect(await errorsOf(cloud, launchRequest('host', 3), launchRequest('c8', 1))).toEqual([
      'this launch needs 4 hosts of lab in total, but only 3 match',
    ]);
  });
});
