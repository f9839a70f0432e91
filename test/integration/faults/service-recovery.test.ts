// Tests what follows the undo of a fault. Files mock a cgroup, and a script mocks systemctl.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { localHostRuntime } from '../../../node/app/faults/host-environment.ts';
import type { HostChange, HostFaultType } from '../../../node/faults/fault.ts';
import { performAction } from '../../../node/faults/scout/actions.ts';
import { changesOf } from '../../../node/faults/scout/fault-targets.ts';
import { hostProbeOf } from '../../../node/faults/scout/host-runtime.ts';
import { FaultJournal } from '../../../node/faults/scout/journal.ts';
import { findProcesses, isProcessRunning, processOf, readTextOrEmpty, trySignal } from '../../../node/faults/scout/processes.ts';
import { traitsOf } from '../../../node/faults/scout/recovery/instance-traits.ts';
import { SignalLog } from '../../../node/faults/scout/signal-log.ts';
import { confirmAll, undoAll } from '../../../node/faults/scout/undo.ts';
import { Watchdog, type WatchdogMessage } from '../../../node/faults/scout/watchdog.ts';
import { faultType as diskFull } from '../../../node/faults/types/disk-full.ts';
import { faultType as restart } from '../../../node/faults/types/restart.ts';
import { throttleChanges } from '../../../node/faults/types/slow-disk.ts';
import { LONG_MS, PEER_CONTEXT, scoutFileOf } from '../../support/faults/fault-harness.ts';
import { linux } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

const SYSTEMCTL = `#!/bin/sh
cd "\${0%/*}"
case $2 in
  is-active) cat state ;;
  start) test -e broken && exit 1; sleep 200 >&- 2>&- & echo $! > pid; echo active > state ;;
esac`;

describe.skipIf(linux.isMissing)(linux.title('after the undo of a fault'), () => {
  const EXITED = { pid: process.pid, startTicks: '1' };
  let folder: string;
  const write = (name: string, text: string): void => writeFileSync(join(folder, name), text, { mode: 0o700 });
  const finder = () => ({ unit: 'web.service', pidFile: join(folder, 'pid') });
  const service = (exhausts?: string) => ({
    name: 'web',
    definition: finder(),
    instances: [traitsOf(EXITED)],
    exhausts,
    mayStart: true,
    spared: [],
  });

  /** In this runtime, each wait lasts only long enough for other processes to run. */
  function runtimeOf() {
    const real = localHostRuntime();
    let skippedMs = 0;
    const nowMs = (): number => real.clock.nowMs() + skippedMs;
    const until = async (atMs: number, signal?: AbortSignal): Promise<void> => {
      if (signal === undefined) skippedMs += Math.max(0, atMs - nowMs());
      await real.clock.until(signal === undefined ? real.clock.nowMs() + 5 : atMs, signal);
    };
    return { ...real, clock: { ...real.clock, nowMs, until }, environment: { PATH: `${folder}:${real.environment.PATH}` } };
  }

  async function slowDisk(more: Partial<HostChange>, meanwhile: (watchdog: Watchdog) => void): Promise<WatchdogMessage | undefined> {
    const change = throttleChanges({ version: 2, path: '/web', folder }, '8:0', 1000)[0]!;
    const changes = [{ ...change, ...more, services: [service()], undo: [...change.undo, ...(more.undo ?? [])] }];
    const runtime = runtimeOf();
    const deadlineMs = runtime.clock.nowMs() + LONG_MS;
    let last: WatchdogMessage | undefined;
    const send = (message: WatchdogMessage): void => {
      last = message;
      if (message.is === 'idle') watchdog.handleCommand({ turn: { changes, atMs: 0, forMs: LONG_MS, isLast: true } });
      if (message.is === 'made') meanwhile(watchdog);
    };
    const watchdog = new Watchdog({ tag: 'quilt_1', deadlineMs, journal: new FaultJournal(folder), runtime, send });
    watchdog.handleCommand({ leaseUntilMs: deadlineMs });
    await watchdog.run();
    return last;
  }

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quilt-recovery-'));
    const files = { systemctl: SYSTEMCTL, state: 'failed', 'io.max': '', 'io.stat': '', 'io.pressure': 'some avg10=0.00 total=7' };
    for (const [name, text] of Object.entries(files)) write(name, text);
  });
  afterEach(() => {
    for (const each of findProcesses(finder())) trySignal(each, 'SIGKILL');
    rmSync(folder, { recursive: true });
  });

  it.each([
    ['that was stalled until the undo is a hit', 14_700_000, '8:0', 2000],
    ['that began after the undo is no hit', 7, '8:0', 0],
    ['to another disk is no hit', 14_700_000, '8:16', 0],
  ])('a write %s', async (_, stalledUs, disk, count) => {
    const undo = [{ write: join(folder, 'io.stat'), text: `${disk} rbytes=0 wbytes=2000` }];
    const last = await slowDisk({ undo }, (watchdog) => {
      write('io.pressure', `some avg10=0.00 total=${stalledUs}`);
      watchdog.end(null);
    });
    expect(last).toMatchObject({ ending: { is: 'healed' }, hits: { count } });
  });

  it.each([
    ['has restarted', 'active', true, 'ended early, because the service stopped', {}],
    ['is shutting down', 'deactivating', false, 'ended early, because the service stopped', {}],
    ['still runs', 'active', false, 'something else undid', { isRemoved: true }],
  ])('the loss of the limit of a service that %s is explained', async (_, state, hasExited, why, removal) => {
    write('state', state);
    const last = await slowDisk({ cgroupOwner: hasExited ? EXITED : processOf(process.pid) }, () => write('io.max', ''));
    expect(last).toMatchObject({ ending: { is: 'healed', why: expect.stringContaining(why) } });
    expect(last).toHaveProperty('hits', { count: 0, ...removal });
  });

  it('a stop of the service is reported even if the healing comes before the next reading', async () => {
    const last = await slowDisk({ cgroupOwner: EXITED }, (watchdog) => watchdog.end('asked'));
    expect(last).toMatchObject({ ending: { is: 'healed', why: expect.stringContaining('asked; the service stopped') } });
  });

  const confirmLeak = (oomKills: number) =>
    confirmAll(
      { is: 'healed' },
      [{ what: '', make: [], undo: [], isGone: null, services: [service('memory')], cgroupOwner: EXITED, oomKills }],
      runtimeOf(),
    );

  it('a unit that ran out of memory is started, and the fault is stuck until that works', async () => {
    write('broken', '');
    expect(await confirmLeak(-1)).toMatchObject({ is: 'stuck', commands: ['systemctl start web.service'] });
    rmSync(join(folder, 'broken'));
    expect(await confirmLeak(-1)).toEqual({ is: 'healed', why: 'web ran out of memory and stopped, and the scout had to start it' });
    expect(await confirmLeak(-1)).toEqual({ is: 'healed', why: 'web ran out of memory and stopped, and it was restarted' });
  });

  it('the unit of a service that is selected otherwise is started too', async () => {
    const web = {
      ...service('memory'),
      definition: { pidFile: finder().pidFile },
      instances: [{ ...traitsOf(EXITED), unit: 'web.service' }],
    };
    const result = await confirmAll({ is: 'healed' }, [{ what: '', make: [], undo: [], isGone: null, services: [web] }], runtimeOf());
    expect(result).toMatchObject({ is: 'healed', why: expect.stringContaining('the scout had to start it') });
  });

  const byPattern = () => ({ pattern: `^tail -f ${folder}/` });
  const tail = (name: string) => ['tail', '-f', join(folder, name)];
  const startTail = (name: string) => spawn('tail', tail(name).slice(1), { stdio: 'ignore' });

  async function plan(type: HostFaultType<unknown>, options: unknown, keys: object, processes: unknown = 'all') {
    const web = { ...byPattern(), startTimeout: '1s', ...keys };
    onTestFinished(() => {
      for (const each of findProcesses(web)) trySignal(each, 'SIGKILL');
    });
    const file = scoutFileOf({ processes: { web, alias: web }, allow: { faults: 'all', processes, paths: [folder] } });
    const context = { ...PEER_CONTEXT, host: hostProbeOf(runtimeOf()), file, tag: 'quilt_1', forMs: 0, seed: 0 };
    const changes = await changesOf(type, type.options.parse(options), context);
    if (!changes.ok) throw new Error(changes.problems[0]?.message);
    return changes.value;
  }

  it.each([
    ['is started', () => ({ start: tail('state') }), 'all', 'healed', 'had no disk space, and the scout had to start it', 2],
    ['is stuck if the scout may not start it', () => ({ start: tail('state') }), [], 'stuck', 'did not come back', 1],
    ['is only reported if it may be a job', () => ({}), 'all', 'healed', 'web exited during the fault and is not back', 1],
  ])('an instance that exits on a full disk beside a sibling %s', async (_, keys, allowed, is, why, count) => {
    const [victim] = [startTail('state'), startTail('io.max')];
    const changes = await plan(diskFull, { path: folder, leave: '50MB' }, keys(), allowed);
    victim.kill();
    await once(victim, 'exit');
    expect(await confirmAll({ is: 'healed' }, changes, runtimeOf())).toMatchObject({ is, why: expect.stringContaining(why) });
    expect(findProcesses(byPattern())).toHaveLength(count);
  });

  it('a worker that outlives its master is replaced with it', async () => {
    const start = ['sh', '-c', '"$@" & exec "$@"', 'sh', ...tail('state')];
    const master = spawn('sh', start.slice(1), { stdio: 'ignore' });
    await until('both run', () => findProcesses(byPattern()).length === 2);
    const before = findProcesses(byPattern());
    const changes = await plan(diskFull, { path: folder, leave: '50MB' }, { start: tail('state') });
    master.kill();
    await once(master, 'exit');
    expect(await confirmAll({ is: 'healed' }, changes, runtimeOf())).toMatchObject({ why: expect.stringContaining('had to start it') });
    expect([before.filter(isProcessRunning), findProcesses(byPattern()).length]).toEqual([[], 1]);
  });

  it.each([
    ['1s', 'stuck', 'no longer listens'],
    [undefined, 'healed', 'does not listen yet'],
  ])('a server that has closed its port, with a startTimeout of %s, is %s', async (startTimeout, is, why) => {
    const script = `const server = net.createServer().listen(0, '127.0.0.1', console.log);
      process.stdin.on('data', () => server.close(console.log))`;
    const server = spawn(process.execPath, ['-e', script, folder]);
    await once(server.stdout, 'data');
    const changes = await plan(diskFull, { path: folder, leave: '50MB' }, { pattern: ` ${folder}$`, startTimeout });
    expect(await confirmAll({ is: 'healed' }, changes, runtimeOf())).toEqual({ is: 'healed' });
    server.stdin.write('close');
    await once(server.stdout, 'data');
    expect(await confirmAll({ is: 'healed' }, changes, runtimeOf())).toMatchObject({ is, why: expect.stringContaining(why) });
  });

  it('an instance that another user starts during a restart is not taken for the service', async () => {
    const exited = once(startTail('state'), 'exit');
    const changes = await plan(restart, 'web', { start: tail('state') });
    const runtime = { ...runtimeOf(), signalLog: new SignalLog() };
    await performAction(changes[0]!.make[0]!, runtime);
    await exited;
    execFileSync('setsid', ['-f', ...tail('io.max')], { stdio: 'ignore' });
    await until('the other instance runs', () => findProcesses(byPattern()).length === 1);
    expect([await undoAll(changes, runtime), findProcesses(byPattern()).length]).toEqual([{ is: 'healed' }, 2]);
  });

  it('a service that ended without an OOM kill is left alone', async () => {
    expect([await confirmLeak(Number.MAX_SAFE_INTEGER), readTextOrEmpty(join(folder, 'state'))]).toEqual([
      { is: 'healed', why: 'web exited during the fault and is not back' },
      'failed',
    ]);
  });
});
