// Verifies that a fault is always undone, however it ends. Uses real watchdogs on processes and files that the test
// creates.

import { type ChildProcess, execSync, spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { localHostRuntime } from '../../../node/app/faults/host-environment.ts';
import { healHost, healHostLeftovers } from '../../../node/app/faults/host-faults.ts';
import { bootId } from '../../../node/base/programs/boot-id.ts';
import { WITHDRAWALS } from '../../../node/core/fault-injection.ts';
import type { HostChange } from '../../../node/faults/fault.ts';
import type { FaultExecutor } from '../../../node/faults/scheduler/fault-executor.ts';
import { FaultJournal } from '../../../node/faults/scout/journal.ts';
import {
  type FoundProcess,
  findProcesses,
  isProcessRunning,
  isProcessStopped,
  processOf,
  readTextOrEmpty,
  softFileLimitOf,
  trySignal,
} from '../../../node/faults/scout/processes.ts';
import { createScoutExecutor } from '../../../node/faults/scout/scout-executor.ts';
import { startWatchdog } from '../../../node/faults/scout/watchdog-process.ts';
import { loadFaultTypes } from '../../../node/runtime/registry/fault-registry.ts';
import { faultOf, inject, LONG_MS, PEER_CONTEXT, type RunningInjection, scoutFileOf } from '../../support/faults/fault-harness.ts';
import { linux } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

describe.skipIf(linux.isMissing)(linux.title('a fault on a host'), () => {
  const root = mkdtempSync(join(tmpdir(), 'quilt-watchdog-'));
  const runtime = { ...localHostRuntime(), watchdogPath: join(root, 'watchdog.mjs') };
  const PAUSE = faultOf('pause', 'mixer');
  const ONE_PROCESS = { unit: 'processes', count: 1, process: 'mixer' };
  const DEAD_OWNER = { pid: process.pid, startTicks: '1' };
  let folder: string;
  let journal: FaultJournal;
  let child: ChildProcess;
  let mixer: FoundProcess;
  let executor: FaultExecutor;
  const pathOf = (name: string): string => join(folder, name);
  const sh = (script: string): string[] => ['sh', '-c', `cd "$0"; ${script}`, folder];
  const faults = () => journal.records().filter(({ kind }) => kind === 'fault');
  const signalWatchdog = (signal: NodeJS.Signals) => trySignal(faults()[0]!.owner!, signal);
  const removal = (name: string): HostChange => ({
    what: name,
    make: [{ run: ['touch', pathOf(name)] }],
    undo: [{ remove: pathOf(name) }],
    isGone: { noFile: pathOf(name) },
  });

  function open(mixerKeys = {}): FaultExecutor {
    const commands = {
      copy: { run: sh('cat journal/quilt*.json > copy'), undo: ['true'] },
      slow: { run: sh('echo $$ > maker; exec sleep 200'), undo: sh('cat /proc/$(cat maker)/cmdline > seen; true') },
      half: { run: sh('touch half; echo no luck >&2; exit 3'), undo: sh('rm half') },
      stubborn: { run: sh('touch broken'), undo: sh('test -e key && rm broken'), healed: sh('test ! -e broken') },
      misspelt: { run: ['true'], undo: [pathOf('none')] },
    };
    const processes = { mixer: { pidFile: pathOf('pid'), start: sh('echo >> starts; echo $$ > pid; exec sleep 200'), ...mixerKeys } };
    const file = scoutFileOf({ processes, allow: { faults: 'all', processes: 'all', commands, maxConcurrent: 2 } });
    return createScoutExecutor({ file, journal, runtime, loadTypes: loadFaultTypes });
  }

  // Bundle the watchdog once. Starting it from source takes five times as long.
  beforeAll(
    () =>
      void buildSync({
        entryPoints: [localHostRuntime().watchdogPath],
        outfile: runtime.watchdogPath,
        bundle: true,
        platform: 'node',
        format: 'esm',
      }),
  );
  beforeEach(async () => {
    folder = mkdtempSync(join(root, 'host-'));
    journal = new FaultJournal(pathOf('journal'));
    child = spawn('sleep', ['200']);
    mixer = processOf(child.pid!);
    writeFileSync(pathOf('pid'), String(mixer.pid));
    executor = open();
    await until('the process runs', () => findProcesses({ pidFile: pathOf('pid') }).length > 0);
  });
  afterEach(async () => {
    await executor.close();
    for (const each of [mixer, ...findProcesses({ pidFile: pathOf('pid') })]) trySignal(each, 'SIGKILL');
  });
  afterAll(() => rmSync(root, { recursive: true }));

  it('is journaled with its undo before it is applied, and ends after its duration', async () => {
    expect(await inject(executor, faultOf('command', 'copy', 10)).last).toEqual({ is: 'healed', hits: { unit: null, count: null } });
    expect(JSON.parse(readTextOrEmpty(pathOf('copy')))).toMatchObject({ runId: 'first', changes: [{ undo: [{ run: ['true'] }] }] });
    await executor.close();
    expect(readdirSync(journal.folder)).toEqual([]);
  });

  const REMOVED = { ...ONE_PROCESS, isRemoved: true };
  it.each<[string, (injection: RunningInjection) => unknown, string, object | undefined]>([
    ['the lease expires', () => executor.renew(monotonicNowMs() + 20), 'lease', REMOVED],
    ['the scout leaves the run', ({ heal }) => heal(WITHDRAWALS.leaving), 'is leaving', REMOVED],
    // The count is lost with the watchdog.
    ['its watchdog is killed', () => signalWatchdog('SIGKILL'), 'watchdog died', undefined],
    ['the scout exits while its watchdog is stopped', () => signalWatchdog('SIGSTOP') && executor.close(), 'is shutting down', REMOVED],
    ['an operator heals the host', () => healHost(journal.folder), 'SIGTERM', ONE_PROCESS],
  ])('is healed when %s', async (_, trigger, reason, hits) => {
    const injection = inject(executor, PAUSE);
    const { first, last } = injection;
    expect(await first).toEqual({ is: 'applied', touched: [`mixer (sleep, process ${mixer.pid})`] });
    await until('the process is paused', () => isProcessStopped(mixer));
    const watchdog = faults()[0]!.owner!;
    expect(await healHostLeftovers(journal.folder)).toEqual({ ok: true, value: [] });
    await trigger(injection);
    expect(await last).toEqual({ is: 'healed', why: expect.stringContaining(reason), hits });
    expect([isProcessStopped(mixer), isProcessRunning(watchdog), faults()]).toEqual([false, false, []]);
  });

  it('ends as removed when something else resumes the process', async () => {
    const { first, last } = inject(executor, PAUSE);
    await first;
    trySignal(mixer, 'SIGCONT');
    const why = expect.stringContaining(`something else undid the fault on mixer (sleep, process ${mixer.pid})`);
    expect(await last).toEqual({ is: 'healed', why, hits: { ...ONE_PROCESS, isRemoved: true } });
  });

  it('is not removed when a supervisor kills the paused process', async () => {
    const injection = inject(executor, faultOf('pause', 'mixer', 300));
    await injection.first;
    trySignal(mixer, 'SIGKILL');
    expect(await injection.last).toEqual({ is: 'healed', why: 'mixer exited during the fault and is not back', hits: ONE_PROCESS });
  });

  it("is healed when the scout's pipe closes, as on kill -9", async () => {
    journal.write('quilt_1', DEAD_OWNER, { runId: '', name: '', changes: [] });
    const watchdogProcess = await startWatchdog('quilt_1', journal.folder, monotonicNowMs() + LONG_MS, runtime);
    watchdogProcess.send({ leaseUntilMs: monotonicNowMs() + LONG_MS });
    watchdogProcess.send({ turn: { changes: [removal('made')], atMs: 0, forMs: LONG_MS, isLast: true } });
    const seen: boolean[] = [];
    for await (const { is } of watchdogProcess.messages) if (is === 'made' && seen.push(existsSync(pathOf('made')))) break;
    expect([...seen, existsSync(pathOf('made'))]).toEqual([true, false]);
  });

  it('is stuck, and stays in the journal, if its healing does not last', async () => {
    const passesOnce = { run: sh('mkdir checked') };
    const change = { ...removal('made'), isAlwaysUndone: true, undo: [], isGone: passesOnce, confirmMs: 1 };
    const watchdogProcess = await startWatchdog('quilt_1', journal.folder, monotonicNowMs() + LONG_MS, runtime);
    journal.write('quilt_1', watchdogProcess.watchdog, { runId: '', name: '', changes: [change] });
    watchdogProcess.send({ leaseUntilMs: monotonicNowMs() + LONG_MS });
    let last: unknown;
    for await (const message of watchdogProcess.messages) {
      if (message.is === 'idle') watchdogProcess.send({ turn: { changes: [change], atMs: 0, forMs: 0, isLast: true } });
      last = message;
    }
    expect([last, faults().length]).toMatchObject([{ ending: { is: 'stuck' } }, 1]);
  });

  it('is stuck until the ready command of its service succeeds', async () => {
    executor = open({ ready: sh('test -e works'), startTimeout: '1s' });
    expect(await executor.preflight(PAUSE, PEER_CONTEXT)).toContain('mixer is not ready even before the fault');
    writeFileSync(pathOf('works'), '');
    expect(await executor.preflight(PAUSE, PEER_CONTEXT)).toBeNull();
    rmSync(pathOf('works'));
    const why = expect.stringMatching(/mixer is not ready after 1s.*to give up on it, delete \/.*quilt_\w+\.\*$/s);
    expect(await inject(executor, faultOf('pause', 'mixer', 1)).last).toMatchObject({ is: 'stuck', why });
    writeFileSync(pathOf('works'), '');
    expect(await healHost(journal.folder)).toMatchObject({ value: [{ outcome: { is: 'healed' } }] });
    expect(await open({ ready: [pathOf('none')] }).preflight(PAUSE, PEER_CONTEXT)).toContain('processes.mixer.ready');
  });

  it('passes the check of its service to a fault that ends later', async () => {
    executor = open({ ready: sh('test ! -e copy'), startTimeout: '1s' });
    const pause = inject(executor, PAUSE);
    await pause.first;
    const copy = inject(executor, faultOf('command', 'copy'));
    await copy.first;
    expect(await pause.heal()).toMatchObject({ is: 'healed', why: expect.stringContaining('checked again after the fault command') });
    expect(await copy.heal()).toMatchObject({ is: 'stuck', why: expect.stringContaining('mixer is not ready') });
    expect(await healHost(journal.folder)).toMatchObject({ value: [{ outcome: { is: 'stuck' } }] });
  });

  it('has the time to check a slow service for an overlapping fault', async () => {
    executor = open({ startTimeout: '5m' });
    const copy = inject(executor, faultOf('command', 'copy'));
    expect(await copy.first).toMatchObject({ is: 'applied', graceMs: 600_000 });
    expect(await copy.heal()).toMatchObject({ is: 'healed' });
  });

  it('does not start a service that an overlapping kill has left to its supervisor', async () => {
    const limit = inject(executor, faultOf('descriptors', 'mixer'));
    await limit.first;
    expect(await inject(executor, faultOf('kill', 'mixer', 0)).last).toMatchObject({ is: 'healed' });
    expect([await limit.heal(), existsSync(pathOf('starts'))]).toMatchObject([{ is: 'healed', why: 'asked' }, false]);
  });

  it('is healed although an allowed process that it does not name has ended meanwhile', async () => {
    executor = open({ ready: ['false'] });
    const injection = inject(executor, faultOf('command', 'copy'));
    await injection.first;
    child.kill();
    await until('the process has exited', () => !isProcessRunning(mixer));
    expect(await injection.heal()).toMatchObject({ is: 'healed', why: 'asked' });
  });

  it('restores a limit on open files without its watchdog', async () => {
    const original = softFileLimitOf(mixer.pid);
    const { first, last } = inject(executor, faultOf('descriptors', 'mixer'));
    expect(await first).toEqual({ is: 'applied', touched: [`the limit of open files of mixer (sleep, process ${mixer.pid})`] });
    expect(softFileLimitOf(mixer.pid)).toBeLessThan(original);
    signalWatchdog('SIGKILL');
    expect([(await last).is, softFileLimitOf(mixer.pid)]).toEqual(['healed', original]);
  });

  it('has a watchdog that exits when its time to live expires', async () => {
    const { messages } = await startWatchdog('quilt_1', journal.folder, monotonicNowMs(), runtime);
    let last: unknown;
    for await (const message of messages) last = message;
    expect(last).toMatchObject({ ending: { why: expect.stringContaining('time to live') } });
  });

  it.each(['SIGTERM', 'SIGKILL'] as const)('is not undone while it is still being applied, when the watchdog gets %s', async (signal) => {
    const { last } = inject(executor, faultOf('command', 'slow'));
    await until('the fault is being applied', () => readTextOrEmpty(pathOf('maker')) !== '');
    signalWatchdog(signal);
    expect((await last).is).toBe('refused');
    expect([existsSync(pathOf('seen')), readTextOrEmpty(pathOf('seen'))]).toEqual([true, '']);
  });

  it('is not undone if it has not started', async () => {
    const { last } = inject(executor, faultOf('restart', 'mixer'), monotonicNowMs() + LONG_MS);
    await until('the fault is journaled', () => faults().length > 0);
    signalWatchdog('SIGKILL');
    expect([(await last).is, isProcessRunning(mixer)]).toEqual(['refused', true]);
  });

  it('is rolled back when it fails halfway, and is not started without a working undo', async () => {
    expect(await inject(executor, faultOf('command', 'half')).last).toEqual({ is: 'refused', why: 'sh exited with code 3: no luck' });
    expect(existsSync(pathOf('half'))).toBe(false);
    expect(await executor.preflight(faultOf('command', 'misspelt'), PEER_CONTEXT)).toContain(`program ${pathOf('none')} was not found`);
  });

  it('reports working recovery commands when stuck, and stays in the journal until it is undone', async () => {
    const stuck = await inject(executor, faultOf('command', 'stubborn', 1)).last;
    await executor.close();
    expect(await open().preflight(PAUSE, { ...PEER_CONTEXT, runId: 'second' })).toContain('quilt-swarm heal');
    writeFileSync(pathOf('key'), '');
    execSync(stuck.is === 'stuck' ? stuck.commands.join('\n') : 'false');
    expect(existsSync(pathOf('broken'))).toBe(false);
    expect(await healHost(journal.folder)).toMatchObject({ value: [{ name: 'command', outcome: { is: 'healed' } }] });
    expect(readdirSync(journal.folder)).toEqual([]);
  });

  it('has exclusive use of its resource, and its run has exclusive use of the host until the scout exits', async () => {
    const second = () => open().preflight(PAUSE, { ...PEER_CONTEXT, runId: 'second' });
    const copy = inject(executor, faultOf('command', 'copy'));
    await copy.first;
    expect(await inject(executor, faultOf('command', 'copy')).last).toEqual({
      is: 'refused',
      why: expect.stringContaining('is already changing the command copy'),
    });
    const pause = inject(executor, PAUSE);
    await pause.first;
    expect(await inject(executor, faultOf('command', 'half')).last).toEqual({
      is: 'refused',
      why: expect.stringContaining('allow.maxConcurrent'),
    });
    await Promise.all([copy.heal(), pause.heal()]);
    expect(await second()).toContain('run first is injecting faults on this host');
    await executor.close();
    expect(await second()).toBeNull();
  });

  it('may follow another fault on the same resource without a gap', async () => {
    const atMs = monotonicNowMs();
    const injections = [atMs, atMs + 200].map((each) => inject(executor, faultOf('pause', 'mixer', 200), each).last);
    expect(await Promise.all(injections)).toEqual([
      { is: 'healed', hits: ONE_PROCESS },
      { is: 'healed', hits: ONE_PROCESS },
    ]);
  });

  it('repeats in cycles, and finds the current processes for each', async () => {
    expect(await inject(executor, faultOf('crash-loop', { process: 'mixer', every: '1010ms', down: '10ms' }, 1500)).last).toEqual({
      is: 'healed',
      hits: { ...ONE_PROCESS, count: 2 },
    });
    expect([readTextOrEmpty(pathOf('starts')), findProcesses({ pidFile: pathOf('pid') }).length]).toEqual(['\n\n', 1]);
  });

  it('does not signal a process that only reuses the PID of the paused one', async () => {
    child.kill('SIGSTOP');
    await until('the process is paused', () => isProcessStopped(mixer));
    const former = { ...mixer, startTicks: '1' };
    const change: HostChange = {
      what: '',
      make: [],
      undo: [{ signal: 'SIGCONT', to: [former] }],
      isGone: { notStopped: former },
      isAlwaysUndone: true,
    };
    journal.write('quilt_1', former, { runId: '', name: '', changes: [change] });
    journal.setBegun('quilt_1', true);
    expect(await healHost(journal.folder)).toMatchObject({ value: [{ outcome: { is: 'healed' } }] });
    expect(isProcessStopped(mixer)).toBe(true);
  });

  it('is undone after a reboot only for changes that survive a reboot', async () => {
    for (const name of ['lasting', 'foreign']) writeFileSync(pathOf(name), '');
    journal.write('quilt_1', DEAD_OWNER, {
      runId: '',
      name: '',
      changes: [{ ...removal('lasting'), outlivesBoot: true }, removal('foreign')],
    });
    const { path } = faults()[0]!;
    writeFileSync(path, readTextOrEmpty(path).replace(bootId(), 'an earlier boot'));
    await healHostLeftovers(journal.folder);
    expect([existsSync(pathOf('lasting')), existsSync(pathOf('foreign')), faults()]).toEqual([false, true, []]);
  });

  it('is not read from a journal that other users can write', async () => {
    journal.write('quilt_1', DEAD_OWNER, { runId: '', name: '', changes: [] });
    chmodSync(faults()[0]!.path, 0o666);
    expect(await healHost(journal.folder)).toMatchObject({ value: [{ outcome: { is: 'stuck' } }] });
    chmodSync(journal.folder, 0o777);
    expect(await healHost(journal.folder)).toMatchObject({ problems: [{ code: 'QUILT_JOURNAL' }] });
    expect(await inject(executor, PAUSE).last).toEqual({ is: 'refused', why: expect.stringContaining('only this user') });
  });
});
