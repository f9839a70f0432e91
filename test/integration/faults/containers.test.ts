// Verifies the selection of containers and pods, and the faults that go through a runtime, against mocks.
// test/long/faults has the same with Podman and with a real control plane.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { checkWorkloads } from '../../../node/app/doctor/scout.ts';
import { localHostRuntime } from '../../../node/app/faults/host-environment.ts';
import { openHostFaultExecutor } from '../../../node/app/faults/host-faults.ts';
import { planFaults } from '../../../node/app/plan/fault-plan.ts';
import type { HostChange, HostFaultType } from '../../../node/faults/fault.ts';
import { performAction } from '../../../node/faults/scout/actions.ts';
import type { Pod } from '../../../node/faults/scout/containers/kubernetes-api.ts';
import { isInside, workloadOfPod } from '../../../node/faults/scout/containers/workloads.ts';
import { policyViolationOf } from '../../../node/faults/scout/fault-policy.ts';
import { changesOf } from '../../../node/faults/scout/fault-targets.ts';
import { FaultJournal } from '../../../node/faults/scout/journal.ts';
import { busyMsOf, workingSetBytes } from '../../../node/faults/scout/meters/cgroup.ts';
import { containerCgroups } from '../../../node/faults/scout/meters/workloads.ts';
import { isInContainer, trySignal } from '../../../node/faults/scout/processes.ts';
import { SignalLog } from '../../../node/faults/scout/signal-log.ts';
import { undoAll } from '../../../node/faults/scout/undo.ts';
import { Watchdog, type WatchdogMessage } from '../../../node/faults/scout/watchdog.ts';
import type { FaultSchedule } from '../../../node/plan/fault-types.ts';
import { loadFaultTypes } from '../../../node/runtime/registry/fault-registry.ts';
import { type MockContainer, mockCluster, mockContainer, mockPod, serveRuntime } from '../../support/faults/container-mocks.ts';
import { faultOf, inject, LONG_MS, PEER_CONTEXT, scoutFileOf } from '../../support/faults/fault-harness.ts';
import { linux } from '../../support/prerequisites.ts';

const types = await loadFaultTypes();
const ID = 'a'.repeat(64);
const PROCESSES = {
  db: { container: 'db', stopTimeout: '0s', startTimeout: '1s' },
  web: { container: { labels: { app: 'web' } } },
  prefix: { container: 'we' },
  api: { pod: { labels: { app: 'api' } } },
  named: { pod: 'api-0' },
  plain: { comm: 'nginx' },
};

let folder: string;
let socket: string;
let containers: MockContainer[];
let commands: string[];
const fileOf = (allow = {}) =>
  scoutFileOf({ containerSocket: socket, processes: PROCESSES, allow: { faults: 'all', processes: 'all', ...allow } });

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-containers-'));
  socket = join(folder, 'runtime.sock');
  const labels = { app: 'web' };
  containers = [
    mockContainer('a', 'db'),
    mockContainer('b', 'web-1', { labels }),
    mockContainer('c', 'web-2', { labels }),
    mockContainer('d', 'web-old', { labels, status: 'exited' }),
  ];
  commands = await serveRuntime(socket, containers);
});
afterEach(() => rmSync(folder, { recursive: true }));

async function changeOf(name: string, options: unknown, allow = {}, pods: Pod[] = []): Promise<HostChange> {
  const type = types.get(name) as HostFaultType<unknown>;
  const host = { query: async () => ({ code: 0, out: '', err: '' }), containers: mockCluster(pods) };
  const context = { ...PEER_CONTEXT, host, file: fileOf(allow), tag: 'quilt_0', forMs: 0, seed: 1 };
  const changes = await changesOf(type, type.options.parse(options), context);
  if (!changes.ok) throw new Error(changes.problems[0]?.message);
  return changes.value[0]!;
}

async function makeAndUndo(change: HostChange, meanwhile = (): unknown => null) {
  const runtime = { ...localHostRuntime(), signalLog: new SignalLog() };
  await performAction(change.make[0]!, runtime);
  meanwhile();
  return undoAll([change], runtime);
}

it.each([
  [`0::/system.slice/docker-${ID}.scope`, true],
  [`4:memory:/docker/${ID}\n0::/`, true],
  [`0::/machine.slice/libpod-${ID}.scope/container`, true],
  [`0::/../../kubepods-pod1_2.slice/cri-containerd-${ID}.scope`, true],
  [`0::/system.slice/containerd.service/kubepods-pod1.slice:cri-containerd:${ID}`, true],
  [`0::/machine.slice/libpod-conmon-${ID}.scope`, false],
  [`0::/system.slice/${ID}-5e1f.service`, false],
  [`0::/docker/${'b'.repeat(64)}`, false],
])('a process in %j belongs to the container: %s', (cgroups, expected) => {
  expect(isInContainer(cgroups, [ID])).toBe(expected);
});

it.each([
  ['0::/kubepods.slice/kubepods-pod12_34.slice/x.scope', '', true],
  ['0::/', `9 8 8:1 /var/lib/docker/containers/${ID}/hostname /etc/hostname rw - ext4 /dev/sda1 rw`, true],
  ['0::/', '9 8 8:1 /var/lib/kubelet/pods/12-34/etc-hosts /etc/hosts rw - ext4 /dev/sda1 rw', true],
  ['0::/', `9 8 0:5 / /var/lib/docker/containers/${ID}/mounts/shm rw - tmpfs shm rw`, false],
])('a scout in %j with the mount %j is inside the workload: %s', (cgroups, mountinfo, expected) => {
  expect(isInside({ name: 'scout', id: '12-34', containerIds: [ID] }, cgroups, mountinfo)).toBe(expected);
});

it.each([
  [{ container: 'web*' }, 'without wildcards'],
  [{ container: { labels: {} } }, 'at least one label'],
  [{ pod: { namespace: 'shop' } }, 'exactly one of name and labels'],
  [{ pod: { labels: { app: 'a,b' } } }, 'value of a Kubernetes label'],
  [{ container: 'db', start: ['true'] }, 'which its runtime starts'],
])('rejects the entry %j', (entry, message) => {
  expect(() => scoutFileOf({ processes: { entry } })).toThrow(message);
});

it.each([
  ['delete-pod', 'db', 'db does not select pods'],
  ['restart', 'api', 'only the kubelet can start the containers of api'],
  ['crash-loop', 'api', 'only the kubelet can start the containers of api'],
  ['dns', { within: 'plain' }, 'plain is not a container or pod'],
])('the file alone refuses %s of %j', (type, options, message) => {
  expect(policyViolationOf(fileOf({ ports: 'all', peers: 'all' }), faultOf(type, options), types.get(type)!)).toContain(message);
});

it('reads the cgroup v2 of the whole container, not that of its main process', () => {
  const scope = `/machine.slice/libpod-${ID}.scope`;
  const files: Record<string, string> = {
    '/proc/7/cgroup': `0::${scope}/container/init.scope\n`,
    '/proc/self/mountinfo': '30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n',
    [`/sys/fs/cgroup${scope}/cpu.stat`]: 'usage_usec 2500000\nuser_usec 2000000\n',
    [`/sys/fs/cgroup${scope}/memory.current`]: '9000\n',
    [`/sys/fs/cgroup${scope}/memory.stat`]: 'anon 5000\ninactive_file 3000\n',
  };
  const { cpuacct, memory } = containerCgroups(
    { read: (path) => files[path] ?? '', usedFraction: () => 0, descriptorCount: () => 0 },
    7,
    ID,
  );
  expect([busyMsOf(cpuacct), workingSetBytes(memory)]).toEqual([2500, 6000]);
});

describe('containers', () => {
  it.each([
    ['prefix', {}, /no running container has the name we:/],
    ['web', {}, /would hit 2 containers of web \(web-1, web-2\), but scout.yaml allows 1/],
    ['web', { maxContainers: 2 }, /^$/],
  ])('plan judges a pause of %s with %j', async (name, allow, expected) => {
    const faults = [{ ...faultOf('pause', name), when: { kind: 'at', atMs: 0 }, search: null }];
    const host = { path: 'scout.yaml', file: fileOf(allow), isHere: 'yes' } as const;
    const { problems } = await planFaults({ faults } as unknown as FaultSchedule, [host], { text: 'faults: {}', file: '' });
    expect(problems.map(({ message }) => message).join()).toMatch(expected);
    expect(commands).toEqual([]);
  });

  it('restarts each with its own stop signal', async () => {
    expect(await makeAndUndo(await changeOf('restart', 'web', { maxContainers: 2 }))).toEqual({ is: 'healed' });
    expect(commands.toSorted()).toEqual(['web-1 kill?signal=3', 'web-1 start', 'web-2 kill?signal=3', 'web-2 start']);
  });

  it('counts a hit if the fault is healed before the runtime has responded', async () => {
    const changes = [await changeOf('pause', 'db')];
    const runtime = localHostRuntime();
    const deadlineMs = runtime.clock.nowMs() + LONG_MS;
    const messages: WatchdogMessage[] = [];
    const send = (message: WatchdogMessage): void => void messages.push(message);
    const watchdog = new Watchdog({ tag: 'quilt_0', deadlineMs, journal: new FaultJournal(folder), runtime, send });
    vi.spyOn(commands, 'push').mockImplementationOnce(() => {
      watchdog.end(null);
      return 1;
    });
    const ended = watchdog.run();
    watchdog.handleCommand({ leaseUntilMs: deadlineMs });
    watchdog.handleCommand({ turn: { changes, atMs: 0, forMs: LONG_MS, isLast: true } });
    await ended;
    expect(messages).toMatchObject([{ is: 'idle' }, { is: 'over', ending: { is: 'healed' }, hits: { count: 1 } }]);
  });

  it('kills one that does not shut down in time, and says so', async () => {
    containers[0] = mockContainer('a', 'db', { isStubborn: true });
    expect(await makeAndUndo(await changeOf('restart', 'db'))).toEqual({
      is: 'healed',
      killed: expect.stringContaining('db did not shut down'),
    });
    expect(commands).toEqual(['db kill?signal=3', 'db kill?signal=SIGKILL', 'db start']);
  });

  it.each([
    ['restarted', () => Object.assign(containers[0]!, { status: 'running', starts: 2 })],
    ['replaced', () => containers.splice(0, 1, mockContainer('e', 'db'))],
  ])('leaves one alone that something else has %s', async (_, meanwhile) => {
    expect(await makeAndUndo(await changeOf('restart', 'db'), meanwhile)).toEqual({ is: 'healed' });
    expect(commands).toEqual(['db kill?signal=3']);
  });

  it('is stuck if one is removed and not replaced', async () => {
    const why = expect.stringContaining('db was removed, and nothing has replaced it');
    expect(await makeAndUndo(await changeOf('restart', 'db'), () => containers.shift())).toMatchObject({ is: 'stuck', why });
    expect(commands).toEqual(['db kill?signal=3']);
  });

  it.each([
    ['restart', 'db', { isAutoRemoved: true }, 'db is removed when it stops'],
    ['restart', 'db', {}, 'sidecar uses the network of db'],
    ['dns', { within: 'db' }, {}, 'db shares its network with the container sidecar'],
    ['dns', { within: 'db' }, { hostConfig: { NetworkMode: 'host' } }, 'db shares the network of the host'],
  ])('plan refuses %s of %j with %j', async (type, options, more, message) => {
    containers.splice(0, 1, mockContainer('a', 'db', more), mockContainer('e', 'sidecar', { hostConfig: { NetworkMode: 'container:db' } }));
    const faults = [{ ...faultOf(type, options), when: { kind: 'at', atMs: 0 }, search: null }];
    const host = { path: 'scout.yaml', file: fileOf({ ports: 'all', peers: 'all' }), isHere: 'yes' } as const;
    const { problems } = await planFaults({ faults } as unknown as FaultSchedule, [host], { text: 'faults: {}', file: '' });
    expect([problems[0]?.message, commands]).toEqual([expect.stringContaining(message), []]);
  });

  it('does not resume one that something else paused first', async () => {
    const change = await changeOf('pause', 'db');
    containers[0]!.status = 'paused';
    const runtime = { ...localHostRuntime(), signalLog: new SignalLog() };
    await expect(performAction(change.make[0]!, runtime)).rejects.toThrow('is already paused');
    expect(await undoAll([change], runtime)).toEqual({ is: 'healed' });
    expect(commands).toEqual(['db pause']);
  });

  it('refuses to stop one that would be removed', async () => {
    containers[0] = mockContainer('a', 'db', { isAutoRemoved: true });
    await expect(changeOf('crash-loop', 'db')).rejects.toThrow('db is removed when it stops');
  });

  it.each([ID, 'db'])('refuses to stop one whose network another has joined as %s', async (owner) => {
    containers.push(mockContainer('e', 'sidecar', { hostConfig: { NetworkMode: `container:${owner}` } }));
    await expect(changeOf('restart', 'db')).rejects.toThrow('sidecar uses the network of db');
    expect((await changeOf('pause', 'db')).what).toBe('db (container db)');
    expect((await changeOf('restart', 'web', { maxContainers: 2 })).what).toBe('web (containers web-1, web-2)');
  });

  it('refuses a signal after which the restart policy would start it', async () => {
    const options = { process: 'db', signal: 'INT' };
    expect((await changeOf('restart', options)).what).toBe('db (container db)');
    containers[0] = mockContainer('a', 'db', { hostConfig: { RestartPolicy: { Name: 'always' } } });
    await expect(changeOf('restart', options)).rejects.toThrow('the restart policy of db');
  });

  it.skipIf(linux.isMissing)(linux.title('selects again at the injection, and heals from the journal without the watchdog'), async () => {
    const journal = new FaultJournal(join(folder, 'journal'));
    const executor = openHostFaultExecutor(fileOf(), journal.folder);
    expect(await executor.preflight(faultOf('pause', 'db'), PEER_CONTEXT)).toBeNull();
    containers[0] = mockContainer('e', 'db');
    const { first, last } = inject(executor, faultOf('pause', 'db'));
    expect(await first).toEqual({ is: 'applied', touched: ['db (container db)'] });
    expect(containers[0].status).toBe('paused');
    trySignal(journal.records().find(({ kind }) => kind === 'fault')!.owner!, 'SIGKILL');
    expect(await last).toMatchObject({ is: 'healed' });
    expect(containers[0].status).toBe('running');
    await executor.close();
  });

  it('doctor names the matches, and a runtime that cannot be used', async () => {
    const processes = { web: PROCESSES.web };
    const check = async (more: object) => (await checkWorkloads(scoutFileOf({ processes, ...more }), mockCluster([])))[0];
    expect(await check({ containerSocket: socket })).toEqual({
      name: 'web',
      found: `2 containers (web-1, web-2) at ${socket}`,
      lacks: null,
    });
    expect((await check({ containerSocket: join(folder, 'none') }))?.lacks).toContain('cannot be reached (ENOENT)');
    expect((await check({}))?.lacks).toContain('DOCKER_HOST is not a Unix socket');
  });
});

describe('pods', () => {
  const pods = [mockPod('api-0', { isReady: false }), mockPod('api-1'), mockPod('api-2')];

  it('counts sidecars, but other init containers only by name', () => {
    const { metadata, status } = mockPod('api-0', { containerId: ID });
    const [setup, proxy] = ['b'.repeat(64), 'c'.repeat(64)];
    const initContainerStatuses = Object.entries({ setup, proxy }).map(([name, id]) => ({ name, containerID: `cri-o://${id}` }));
    const spec = { initContainers: [{ name: 'setup' }, { name: 'proxy', restartPolicy: 'Always' }] };
    const pod = { metadata, spec, status: { ...status, initContainerStatuses } };
    expect([workloadOfPod(pod).containerIds, workloadOfPod(pod, 'setup').containerIds]).toEqual([[ID, proxy], [setup]]);
  });

  it('are awaited by a healer that did not remove them', async () => {
    const change = await changeOf('delete-pod', 'api', {}, pods);
    const signalLog = new SignalLog();
    signalLog.record({ workloads: ['uid-of-api-1'], stopByMs: 1 });
    const heal = (all: Pod[]) => undoAll([change], { ...localHostRuntime(), containers: mockCluster(all), signalLog });
    expect(await heal(pods)).toMatchObject({ is: 'stuck', why: expect.stringContaining('only 1 of 2 pods are Ready') });
    expect(await heal([...pods, mockPod('api-3')])).toEqual({ is: 'healed' });
  });

  it('takes a share of the pods, Ready ones first', async () => {
    const { make } = await changeOf('evict-pod', { pod: 'api', count: '50%', gracePeriod: '5s' }, { maxPods: 2 }, pods);
    const all = expect.arrayContaining(['api-1', 'api-2'].map((name) => ({ name, namespace: 'shop', uid: `uid-of-${name}` })));
    expect(make).toMatchObject([{ removePods: { by: 'evict', all, gracePeriodSeconds: 5, readyCount: 2, readyWithinMs: 125_000 } }]);
  });

  it.each([
    ['delete-pod', 'api', [], 'no running pod in the namespace shop has the labels app=api'],
    ['delete-pod', { pod: 'api', count: 'all' }, pods, 'would hit 3 pods of api'],
    ['delete-pod', { pod: 'api', count: 4 }, pods, 'api has only 3 pods'],
    ['delete-pod', 'api', [mockPod('bare', { owner: '' })], 'no controller would replace the pod bare'],
    ['delete-pod', 'named', [mockPod('api-0')], 'would have another name'],
    ['kill', 'api', [mockPod('far', { containerId: ID })], 'no process of api (far) is visible on this host'],
  ])('refuses %s of %j', async (type, options, all, message) => {
    await expect(changeOf(type, options, {}, all)).rejects.toThrow(message);
  });
});
