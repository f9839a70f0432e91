// Applies faults to real containers. Podman has its own storage and socket, and its image is a statically linked
// BusyBox from the PATH. The containers' only network is their own loopback interface.

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { localHostRuntime } from '../../../node/app/faults/host-environment.ts';
import { cgroupOf } from '../../../node/faults/scout/cgroups.ts';
import { FaultJournal } from '../../../node/faults/scout/journal.ts';
import { openHostMeters } from '../../../node/faults/scout/meters/meters.ts';
import { isProcessStopped, processOf, trySignal } from '../../../node/faults/scout/processes.ts';
import { createScoutExecutor } from '../../../node/faults/scout/scout-executor.ts';
import { loadFaultTypes } from '../../../node/runtime/registry/fault-registry.ts';
import { mockCluster, mockPod } from '../../support/faults/container-mocks.ts';
import { faultOf, inject, PEER_CONTEXT, scoutFileOf } from '../../support/faults/fault-harness.ts';
import { needsRoot } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

const need = needsRoot('podman', 'runc', 'busybox', 'nft', 'tc', 'ip', 'nsenter');
const moduleOf = (path: string): string => JSON.stringify(new URL(path, import.meta.url).href);
const SCOUT_SETUP = `import { openHostFaultExecutor } from ${moduleOf('../../../node/app/faults/host-faults.ts')};
import { faultOf, inject, PEER_CONTEXT } from ${moduleOf('../../support/faults/fault-harness.ts')};
const executor = openHostFaultExecutor(JSON.parse(process.argv[1]), process.argv[2]);`;
const SCOUT_SCRIPT = `${SCOUT_SETUP} inject(executor, faultOf('port', { ports: 8080, within: 'one' }));`;

describe.skipIf(need.isMissing)(need.title('faults on Podman containers'), { timeout: 120_000 }, () => {
  let folder: string;
  let journal: FaultJournal;
  let service: ReturnType<typeof spawn>;
  const flags = (): string[] => [
    ...['root', 'runroot', 'tmpdir', 'network-config-dir'].map((name) => `--${name}=${join(folder, name)}`),
    ...['--storage-driver=vfs', '--cgroup-manager=cgroupfs', '--events-backend=none', '--runtime=runc'],
  ];
  const podman = (...args: string[]): string => execFileSync('podman', [...flags(), ...args], { encoding: 'utf8', stdio: 'pipe' }).trim();
  const start = (name: string, more = ['--network=none'], command = ['httpd', '-f', '-p', '8080']): string =>
    podman(
      'run',
      '-d',
      `--name=${name}`,
      '--pull=never',
      '--ulimit=nofile=1024',
      '--ulimit=nproc=1024',
      ...more,
      'busybox',
      '/busybox',
      ...command,
    );
  const inspect = (name: string, field: string): string => podman('inspect', '-f', `{{.${field}}}`, name);
  const inside = (name: string, ...run: string[]) =>
    spawnSync('nsenter', ['-t', inspect(name, 'State.Pid'), '-n', ...run], { encoding: 'utf8' });
  const serves = (name: string): boolean => inside(name, 'busybox', 'wget', '-q', '--spider', 'http://127.0.0.1:8080/busybox').status === 0;
  const faultRecords = () => journal.records().filter(({ kind }) => kind === 'fault');
  const file = () =>
    scoutFileOf({
      containerSocket: join(folder, 'api.sock'),
      processes: { ...Object.fromEntries(['one', 'two', 'extra'].map((name) => [name, { container: name }])), pod: { pod: 'api-0' } },
      allow: { faults: 'all', processes: 'all', ports: 'all', peers: 'all' },
    });
  function openExecutor() {
    const containers = mockCluster([mockPod('api-0', { containerId: inspect('two', 'Id') })]);
    const executor = createScoutExecutor({
      file: file(),
      journal,
      runtime: { ...localHostRuntime(), containers },
      loadTypes: loadFaultTypes,
    });
    onTestFinished(() => executor.close());
    return executor;
  }
  async function applied(type: string, options: unknown) {
    const injection = inject(openExecutor(), faultOf(type, options));
    const outcome = await injection.first;
    expect(outcome, JSON.stringify(outcome)).toMatchObject({ is: 'applied' });
    return injection;
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'quilt-podman-'));
    journal = new FaultJournal(join(folder, 'journal'));
    mkdirSync(join(folder, 'image'));
    copyFileSync(execFileSync('sh', ['-c', 'command -v busybox'], { encoding: 'utf8' }).trim(), join(folder, 'image', 'busybox'));
    execFileSync('tar', ['-C', join(folder, 'image'), '-cf', join(folder, 'image.tar'), '.']);
    podman('import', join(folder, 'image.tar'), 'localhost/busybox');
    start('one', ['--network=none', '--restart=always']);
    start('two');
    service = spawn('podman', [...flags(), 'system', 'service', '--time=0', `unix://${join(folder, 'api.sock')}`], { stdio: 'ignore' });
    await until('the API is served', () => existsSync(join(folder, 'api.sock')));
  }, 120_000);
  afterAll(() => {
    service.kill();
    podman('rm', '--all', '--force', '--time=0', '--depend');
    rmSync(folder, { recursive: true, maxRetries: 5 });
  }, 120_000);

  it.each([
    ['one', 'one', 'two'],
    ['pod', 'two', 'one'],
  ])('closes a port within %s only', async (within, hit, spared) => {
    const injection = await applied('port', { ports: 8080, within });
    expect([serves(hit), serves(spared)]).toEqual([false, true]);
    expect(await injection.heal()).toMatchObject({ is: 'healed', hits: { unit: 'packets', count: 1, process: within } });
    expect([serves(hit), inside(hit, 'nft', 'list', 'tables').stdout]).toEqual([true, '']);
  });

  it('ends a fault whose container is gone', async () => {
    start('extra');
    onTestFinished(() => void podman('rm', '--force', '--ignore', '--time=0', 'extra'));
    const injection = await applied('bandwidth', { rate: '1Mbit', interfaces: 'lo', within: 'extra' });
    expect(inside('extra', 'tc', 'qdisc', 'show').stdout).toContain('htb');
    podman('rm', '--force', '--time=0', 'extra');
    const outcome = await injection.last;
    expect(outcome).toMatchObject({ is: 'healed', why: expect.stringContaining('its network is gone') });
    expect(outcome).not.toHaveProperty('hits.isRemoved');
  });

  it.each([
    ['flap', { down: '1s', up: '500ms', interfaces: 'lo' }],
    ['port', { ports: 8080 }],
  ])('continues %s in the replacement of its container', async (type, options) => {
    start('extra');
    onTestFinished(() => void podman('rm', '--force', '--time=0', 'extra'));
    const injection = await applied(type, { ...options, within: 'extra' });
    podman('rm', '--force', '--time=0', 'extra');
    start('extra');
    await until('the replacement has an outage', () => inside('extra', 'nft', 'list', 'tables').stdout.includes('quilt_'), 60_000);
    expect(await injection.heal()).toMatchObject({ is: 'healed', why: 'asked' });
  });

  it('heals through the keeper when the scout and the watchdog are killed', async () => {
    const scout = spawn(process.execPath, ['--input-type=module', '--eval', SCOUT_SCRIPT, JSON.stringify(file()), journal.folder]);
    onTestFinished(() => void scout.kill('SIGKILL'));
    await until('the port is closed', () => !serves('one'), 60_000);
    scout.kill('SIGSTOP');
    trySignal(faultRecords()[0]!.owner!, 'SIGKILL');
    scout.kill('SIGKILL');
    await until('the journal is empty', () => faultRecords().length === 0, 60_000);
    expect(serves('one')).toBe(true);
  });

  it.each([
    ['host', 'shares the network of the host'],
    ['container:two', 'shares its network with another container'],
  ])('refuses a network fault on a container in the network %s', async (network, message) => {
    start('extra', [`--network=${network}`], ['sleep', '600']);
    onTestFinished(() => void podman('rm', '--force', '--time=0', 'extra'));
    expect(await openExecutor().preflight(faultOf('dns', { within: 'extra' }), PEER_CONTEXT)).toContain(message);
  });

  it.each([
    ['pause', 'two', 'paused'],
    ['restart', { process: 'two', signal: 'KILL' }, 'exited'],
  ])('applies %s through the runtime', async (type, options, status) => {
    const injection = await applied(type, options);
    await until(`the container is ${status}`, () => inspect('two', 'State.Status') === status);
    expect(await injection.heal()).toMatchObject({ is: 'healed', hits: { count: 1 } });
    expect(serves('two')).toBe(true);
  });

  it('never hits the container that the scout is in', async () => {
    const { folder: cgroup } = cgroupOf(Number(inspect('two', 'State.Pid')), 'pids')!;
    const script = `${SCOUT_SETUP} console.log(await executor.preflight(faultOf('pause', 'two'), PEER_CONTEXT));`;
    const scout = [process.execPath, '--input-type=module', '--eval', script, JSON.stringify(file()), journal.folder];
    const output = execFileSync('sh', ['-c', 'echo $$ > "$0"; exec "$@"', join(cgroup, 'cgroup.procs'), ...scout], { encoding: 'utf8' });
    expect(output).toContain("two matches only the scout's own container");
  });

  it('refuses a signal that the main process would ignore', async () => {
    expect(await openExecutor().preflight(faultOf('kill', { process: 'two', signal: 'SEGV' }, 0), PEER_CONTEXT)).toContain('would ignore');
  });

  it('measures the CPU time of processes that have exited, and a pause', async () => {
    const meters = openHostMeters({ file: file(), labels: {}, reportError: () => undefined });
    const take = (metric: string): unknown => meters.take(1000).find((each) => each.metric === metric && each.tags.process === 'two')?.data;
    const { folder: cgroup, version } = cgroupOf(Number(inspect('two', 'State.Pid')), 'cpuacct')!;
    const busySeconds = (): number =>
      Number(/\d+/.exec(readFileSync(join(cgroup, version === 1 ? 'cpuacct.usage' : 'cpu.stat'), 'utf8'))) / (version === 1 ? 1e9 : 1e6);
    meters.take(1000);
    await meters.settled();
    meters.take(1000);
    const before = busySeconds();
    podman('exec', 'two', '/busybox', 'awk', 'BEGIN { for (i = 0; i < 300000; i++); }');
    podman('pause', 'two');
    onTestFinished(() => void podman('unpause', 'two'));
    expect(take('process_cpu')).toMatchObject({ max: expect.closeTo(busySeconds() - before, 2) });
    expect(take('process_stopped')).toMatchObject({ max: 1 });
  });

  it('pauses the processes of a pod', async () => {
    const main = processOf(Number(inspect('two', 'State.Pid')));
    const injection = await applied('pause', 'pod');
    await until('the process is stopped', () => isProcessStopped(main));
    expect(await injection.heal()).toMatchObject({ is: 'healed', hits: { count: 1 } });
    expect(isProcessStopped(main)).toBe(false);
  });

  it('leaves the restart policy in force after a kill, and counts a restart and a replacement', async () => {
    const meters = openHostMeters({ file: file(), labels: {}, reportError: () => undefined });
    const restarts: Record<string, number> = {};
    const sample = async (): Promise<void> => {
      for (const { metric, tags, data } of meters.take(1000))
        if (metric === 'process_restarts' && data.kind === 'counter') restarts[tags.process!] = (restarts[tags.process!] ?? 0) + data.sum;
      await meters.settled();
    };
    await sample();
    expect(await inject(openExecutor(), faultOf('kill', 'one', 0)).last).toMatchObject({ is: 'healed', hits: { count: 1 } });
    podman('rm', '--force', '--time=0', 'two');
    start('two');
    await until('both run again', () => sample().then(() => Boolean(restarts.one && restarts.two)));
    expect(restarts).toEqual({ one: 1, two: 1, extra: 0 });
  });
});
