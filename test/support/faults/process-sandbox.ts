// Applies and undoes process faults on small shell services, and prints what became of them. Runs as PID 1 in dedicated
// PID and mount namespaces, because the services are selected by name.

import { execFileSync, execSync, spawn } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { localHostRuntime } from '../../../node/app/faults/host-environment.ts';
import { healHost, inspectHost } from '../../../node/app/faults/host-faults.ts';
import { planFaults, withLocation } from '../../../node/app/plan/fault-plan.ts';
import { bootId } from '../../../node/base/programs/boot-id.ts';
import type { HostChange } from '../../../node/faults/fault.ts';
import { performAction } from '../../../node/faults/scout/actions.ts';
import { FaultJournal } from '../../../node/faults/scout/journal.ts';
import { healLeftovers } from '../../../node/faults/scout/leftovers.ts';
import {
  allPids,
  type FoundProcess,
  findProcesses,
  hasProcessExited,
  isProcessRunning,
  isProcessStopped,
  processOf,
  readTextOrEmpty,
  softFileLimitOf,
  trySignal,
} from '../../../node/faults/scout/processes.ts';
import { SignalLog } from '../../../node/faults/scout/signal-log.ts';
import { confirmAll, undoAll } from '../../../node/faults/scout/undo.ts';
import { faultType as descriptors } from '../../../node/faults/types/descriptors.ts';
import { faultType as kill } from '../../../node/faults/types/kill.ts';
import { faultType as pause } from '../../../node/faults/types/pause.ts';
import { faultType as restart } from '../../../node/faults/types/restart.ts';
import { until } from '../until.ts';
import { faultOf, PEER_CONTEXT, scoutFileOf } from './fault-harness.ts';

if (process.pid !== 1) throw new Error('must run as PID 1 in dedicated namespaces');
execSync('mount -t tmpfs -o size=8m stage /srv');
process.chdir('/srv');
copyFileSync('/bin/sh', 'store');
execSync('mkfifo idle');

/** Blocks without starting a program. */
const IDLE = 'read line <> idle';
const storeOf = (script: string): string[] => ['/srv/store', '-c', `cd /srv; ${script}`];
const START = storeOf(`echo >> starts; ${IDLE}`);
const stores = (): FoundProcess[] => findProcesses({ comm: 'store' });

/** Waits until each store that runs has counted its start. */
async function startCount(): Promise<number> {
  await until('the starts are counted', () => readTextOrEmpty('starts').length >= stores().length);
  return readTextOrEmpty('starts').length;
}

async function launch([program = '', ...args]: readonly string[], isUp: () => boolean): Promise<FoundProcess> {
  const child = spawn(program, args, { detached: true, stdio: 'ignore' });
  child.unref();
  await until(`${program} runs`, isUp);
  return processOf(child.pid ?? 0);
}

/** Returns the changes, or the text of the refusal. */
async function prepare(
  type: 'descriptors' | 'kill' | 'pause' | 'restart',
  store: object,
  signal?: string,
): Promise<readonly HostChange[] | string> {
  const context = { ...PEER_CONTEXT, host: inspectHost(), file: scoutFileOf({ processes: { store } }), tag: '', forMs: 1, seed: 0 };
  const options = { process: 'store', ...(signal === undefined ? {} : { signal }) };
  const changes = await {
    descriptors: () => descriptors.changes(descriptors.options.parse(options), context),
    kill: () => kill.changes(kill.options.parse(options), context),
    pause: () => pause.changes(pause.options.parse(options), context),
    restart: () => restart.changes(restart.options.parse(options), context),
  }[type]();
  return changes.ok ? changes.value : changes.problems.map(({ message, hint }) => `${message}: ${hint}`).join();
}

/** Returns a function that undoes the changes as another process would, from the stored log. */
async function apply(changes: readonly HostChange[] | string, logPath = 'log.begun') {
  if (typeof changes === 'string') throw new Error(changes);
  const runtime = { ...localHostRuntime(), signalLog: new SignalLog(logPath) };
  for (const action of changes.flatMap(({ make }) => make)) await performAction(action, runtime);
  return (clock = runtime.clock) => undoAll(changes, { ...runtime, clock, signalLog: new SignalLog(logPath) });
}

/** A clock on which waiting takes no time, and that calls `onWait` with the time waited so far. */
function skippingClock(onWait: (waitedMs: number) => unknown = () => undefined) {
  const { clock } = localHostRuntime();
  const fromMs = clock.nowMs();
  let nowMs = fromMs;
  const skipTo = async (atMs: number): Promise<void> => {
    nowMs = atMs;
    await onWait(nowMs - fromMs);
    await new Promise(setImmediate);
  };
  return { ...clock, nowMs: () => nowMs, until: skipTo };
}

/** Shuts down only once the test lets it, and then saves. */
const launchSlowStore = () =>
  launch(storeOf(`trap 'while [ ! -e go ]; do sleep 0.02; done; : > saved; exit' TERM; : > up; ${IDLE}`), () => existsSync('up'));

/** Returns the problems and doubts that `plan` finds with a scout file that has these labels. */
async function planProblems(type: string, labels: object, target = '127.0.0.1:80', scoutsExpected = 0): Promise<string[]> {
  const file = scoutFileOf({ labels, processes: { store: { comm: 'store', start: START } }, allow: { faults: 'all', processes: 'all' } });
  const fault = { ...faultOf(type, 'store'), when: { kind: 'at', atMs: 0 } as const, search: null, recoverMsMax: 0 };
  const schedule = { faults: [fault], steady: [], steadyWindowMs: 0, scoutsExpected };
  const host = withLocation({ path: 'scout.yaml', file }, [target], schedule);
  const { plan, problems } = await planFaults(schedule, [host], { text: 'faults: {}', file: '' });
  const doubt = plan.faults[0]?.hosts[0]?.doubt;
  return [...problems.map(({ message }) => message), ...(doubt ? [`doubt: ${doubt}`] : [])];
}

/** Restarts a store and confirms that. `onWatch` runs whenever the confirmation waits for a store that has come up. */
async function restartAndConfirm(onWatch: () => Promise<unknown>) {
  const changes = await prepare('restart', { comm: 'store', start: START }, 'KILL');
  const undone = await (await apply(changes))();
  const real = localHostRuntime();
  let skippedMs = 0;
  const nowMs = (): number => real.clock.nowMs() + skippedMs;
  const clock = {
    ...real.clock,
    nowMs,
    async until(atMs: number): Promise<void> {
      if (atMs - nowMs() > 1000) await onWatch();
      else await real.clock.until(atMs - skippedMs);
      skippedMs += Math.max(0, atMs - nowMs());
    },
  };
  const runtime = { ...real, clock, signalLog: new SignalLog('log.begun') };
  return [undone, await confirmAll(undone, typeof changes === 'string' ? [] : changes, runtime)];
}

async function killStores(): Promise<void> {
  const all = stores();
  for (const each of all) trySignal(each, 'SIGKILL');
  await until('the stores have exited', () => all.every(hasProcessExited));
}

async function healAfterReboot(changes: readonly HostChange[] | string) {
  const journal = new FaultJournal('/srv/journal');
  journal.write('quilt_1', { pid: 0, startTicks: '' }, { runId: '', name: '', changes: typeof changes === 'string' ? [] : changes });
  const path = journal.records()[0]?.path ?? '';
  writeFileSync(path, readTextOrEmpty(path).replace(bootId(), 'an earlier boot'));
  const healed = await healLeftovers(journal, { ...localHostRuntime(), clock: skippingClock() }, 'all');
  return { outcome: healed.ok && healed.value[0]?.outcome, running: stores().length };
}

const CASES = {
  async hostRoot() {
    execSync('mkdir -p node; mount -t tmpfs -o size=1m node node; mkdir node/data; ln -s data node/near; ln -s /srv/node/data node/far');
    const script = 'mount -t tmpfs -o size=2m pod /srv/node; mkdir /srv/node/data; exec "$@"';
    const scout = [process.execPath, `${import.meta.dirname}/container-scout.ts`];
    return JSON.parse(execFileSync('unshare', ['--mount', 'sh', '-ec', script, 'sh', ...scout], { encoding: 'utf8' }));
  },

  async rebootOfTwo() {
    for (const count of [1, 2]) await launch(storeOf(IDLE), () => stores().length === count);
    const changes = await prepare('restart', { comm: 'store', start: START, instances: 2 });
    await killStores();
    return healAfterReboot(changes);
  },

  async lateDescriptors() {
    await launch(storeOf(IDLE), () => stores().length === 1);
    const changes = await prepare('descriptors', { comm: 'store' });
    await launch(storeOf(`: > up; ${IDLE}`), () => existsSync('up'));
    const areLimited = () => stores().map(({ pid }) => softFileLimitOf(pid) < 20);
    const undo = await apply(changes);
    return { during: areLimited(), outcome: await undo(), after: areLimited() };
  },

  async waitingSupervisor() {
    copyFileSync('/bin/sh', 'runsv');
    const script = `./store -c '${IDLE}'; while [ ! -e go ]; do sleep 0.02; done; ./store -c '${IDLE}'; :`;
    await launch(['/srv/runsv', '-c', script], () => stores().length === 1);
    const undo = await apply(await prepare('restart', { comm: 'store', start: START }, 'KILL'));
    await until('the store has exited', () => stores().length === 0);
    const clock = skippingClock(async (waitedMs) => {
      if (waitedMs < 3000) return;
      writeFileSync('go', '');
      await until('the store runs', () => stores().length > 0);
    });
    return { outcome: await undo(clock), isRestartedBySupervisor: existsSync('go') && !existsSync('starts') };
  },

  async readOnlyJournal() {
    const journal = new FaultJournal('/srv/journal');
    journal.write('quilt_1', { pid: 0, startTicks: '' }, { runId: '', name: '', changes: [] });
    execSync('mount --bind -o ro journal journal');
    const takeOver = () => journal.tryTakeOver(journal.records()[0]!);
    const [first, second] = [await takeOver(), await takeOver()];
    first?.();
    const third = await takeOver();
    third?.();
    execSync('umount journal');
    return [first, second, third].map((unlock) => unlock !== null);
  },

  async lateExit() {
    await launch(storeOf(IDLE), () => stores().length === 1);
    return restartAndConfirm(killStores);
  },

  async lateExitWithSupervisor() {
    await launch(storeOf(IDLE), () => stores().length === 1);
    return restartAndConfirm(() => killStores().then(() => launch(storeOf(IDLE), () => stores().length === 1)));
  },

  async misspelledStart() {
    await launch(storeOf(IDLE), () => stores().length === 1);
    return prepare('restart', { comm: 'store', start: ['/srv/stoer'] });
  },

  async hungStart() {
    await launch(storeOf(IDLE), () => stores().length === 1);
    const undo = await apply(await prepare('restart', { comm: 'store', start: ['sleep', '600'] }, 'KILL'));
    await until('the store has exited', () => stores().length === 0);
    return undo(skippingClock());
  },

  async reboot() {
    await launch(storeOf(IDLE), () => stores().length === 1);
    const changes = await prepare('restart', { comm: 'store', start: START });
    const startedAtBoot = await healAfterReboot(changes);
    await killStores();
    return { startedAtBoot, notStartedAtBoot: await healAfterReboot(changes), starts: await startCount() };
  },

  async pausedParent() {
    const parent = await launch(['sh', '-c', `./store -c '${IDLE}'; :`], () => stores().length === 1);
    writeFileSync('pid', String(parent.pid));
    const undoChild = await apply(await prepare('pause', { comm: 'store' }));
    const undoParent = await apply(await prepare('pause', { pidFile: '/srv/pid' }), 'other.begun');
    await until('both have stopped', () => [parent, ...stores()].every(isProcessStopped));
    const afterChild = { outcome: await undoChild(), stopped: [parent, ...stores()].map(isProcessStopped) };
    return { afterChild, afterParent: { outcome: await undoParent(), stopped: isProcessStopped(parent) } };
  },

  async fullJournalDisk() {
    await launch(storeOf(IDLE), () => stores().length === 1);
    const changes = await prepare('pause', { comm: 'store' });
    execSync('cat /dev/zero > filler 2>&-; :');
    const refusal = await apply(changes).catch((error: Error) => error.message);
    execSync('rm filler');
    return { refusal, isStopped: stores().some(isProcessStopped) };
  },

  async quit() {
    await launch(storeOf(`trap ': > saved; exit' QUIT; : > up; ${IDLE}`), () => existsSync('up'));
    const undo = await apply(await prepare('kill', { comm: 'store' }, 'QUIT'));
    await until('the store has exited', () => stores().length === 0);
    return { outcome: await undo(), isSaved: existsSync('saved') };
  },

  async slowShutdown() {
    const old = await launchSlowStore();
    const undo = await apply(await prepare('restart', { comm: 'store', start: START }));
    const clock = skippingClock(async (waitedMs) => {
      if (waitedMs < 60_000) return;
      writeFileSync('go', '');
      await until('it has exited', () => hasProcessExited(old));
    });
    return { outcomes: [await undo(clock), await undo()], isSaved: existsSync('saved'), starts: await startCount() };
  },

  async endlessShutdown() {
    await launch(storeOf(`trap '' TERM; : > up; ${IDLE}`), () => existsSync('up'));
    const undo = await apply(await prepare('restart', { comm: 'store', start: START, stopTimeout: '1ms' }));
    return { outcome: await undo(), running: stores().length };
  },

  async releasedJournal() {
    const after = [await launchSlowStore()];
    const finder = { comm: 'store' };
    const change = { what: 'store', isSlow: true, isAlwaysUndone: true, make: [{ signal: 'SIGTERM', to: after }] };
    const changes = [{ ...change, undo: [{ start: START, after, unless: finder }], isGone: { runs: finder, after } }];
    const journal = new FaultJournal('/srv/journal');
    journal.write('quilt_1', { pid: 0, startTicks: '' }, { runId: '', name: '', changes: JSON.parse(JSON.stringify(changes)) });
    journal.setBegun('quilt_1', true);
    for (const each of after) trySignal(each, 'SIGTERM');
    // The store is still shutting down when the healer first looks.
    const release = setTimeout(() => writeFileSync('go', ''), 400);
    const healed = await healHost(journal.folder).finally(() => clearTimeout(release));
    return { outcome: healed.ok && healed.value[0]?.outcome, isSaved: existsSync('saved'), starts: await startCount() };
  },

  async newWorkers() {
    await launch(storeOf(`while [ ! -e go ]; do sleep 0.02; done; (: > up; ${IDLE}) & ${IDLE}`), () => stores().length > 0);
    const changes = await prepare('restart', { comm: 'store', start: START }, 'KILL');
    writeFileSync('go', '');
    await until('it has a worker', () => existsSync('up'));
    const old = stores();
    const undo = await apply(changes);
    return { outcome: await undo(), old: old.map(isProcessRunning), starts: await startCount() };
  },

  async orphan() {
    await launch(storeOf(`trap '(: > orphaned; ${IDLE}) & exit' TERM; : > up; ${IDLE}`), () => existsSync('up'));
    const undo = await apply(await prepare('restart', { comm: 'store', start: START, stopTimeout: '1ms' }));
    await until('only the orphan is left', () => existsSync('orphaned') && stores().length === 1);
    return { outcome: await undo(), starts: await startCount(), running: stores().length };
  },

  async twoInstances() {
    await launch(storeOf(IDLE), () => stores().length === 1);
    const single = await prepare('restart', { comm: 'store', start: START });
    await launch(storeOf(IDLE), () => stores().length === 2);
    const refusal = await prepare('restart', { comm: 'store', start: START });
    const plans = [
      await planProblems('restart', {}),
      await planProblems('restart', { host: 'elsewhere' }),
      await planProblems('pause', {}),
      await planProblems('restart', {}, '10.0.0.1:80'),
      await planProblems('restart', {}, '127.0.0.1:80', 1),
    ];
    const lateRefusal = await apply(single).catch((error: Error) => error.message);
    const untouched = stores();
    const undo = await apply(await prepare('restart', { comm: 'store', start: START, instances: 2 }));
    await until('both have exited', () => untouched.every(hasProcessExited));
    const outcome = await undo(skippingClock());
    return { refusal, plans, lateRefusal, untouched: untouched.length, outcome };
  },

  async stoppedParent() {
    const parent = await launch(['runuser', '-u', 'root', '--', ...storeOf(`: > up; ${IDLE}`)], () => existsSync('up'));
    const undo = await apply(await prepare('pause', { comm: 'store' }));
    await until('the parent has stopped itself', () => isProcessStopped(parent));
    return { outcome: await undo(), stopped: [parent, ...stores()].map(isProcessStopped) };
  },

  async containerPidFile() {
    const bystander = await launch(['sleep', '600'], () => true);
    const script = `echo ${bystander.pid - 1} > /proc/sys/kernel/ns_last_pid; ./store -c 'echo $$ > pid; ${IDLE}'; ${IDLE}`;
    await launch(['unshare', '--pid', '--fork', '--mount-proc', 'sh', '-c', script], () => readTextOrEmpty('pid') !== '');
    const refusal = await prepare('kill', { pidFile: '/srv/pid' });
    await apply(await prepare('kill', { pidFile: '/srv/pid', comm: 'store' }));
    await until('the store has exited', () => stores().length === 0);
    const stale = await prepare('kill', { pidFile: '/srv/pid', comm: 'store' });
    return { isSameNumber: Number(readTextOrEmpty('pid')) === bystander.pid, refusal, stale, isSpared: isProcessRunning(bystander) };
  },

  async latePidFile() {
    const bystander = await launch(['sleep', '600'], () => true);
    writeFileSync('pid', String(bystander.pid));
    const refusalOf = async () => String(await prepare('kill', { pidFile: '/srv/pid' })).includes('another PID namespace');
    const isRefusedWhenFresh = await refusalOf();
    utimesSync('pid', 0, statSync('pid').mtimeMs / 1000 + 3600);
    return { isRefusedWhenFresh, isRefusedWhenLate: await refusalOf() };
  },

  async otherPidNamespace() {
    mkdirSync('journal', { mode: 0o700 });
    const journal = new FaultJournal('/srv/journal');
    await launch(
      ['unshare', '--pid', '--fork', ...storeOf('readlink /proc/self/ns/pid > up; read line <> idle')],
      () => readTextOrEmpty('up') !== '',
    );
    journal.write('quilt_1', { pid: 0, startTicks: '' }, { runId: '', name: '', changes: [] });
    const path = journal.records()[0]?.path ?? '';
    writeFileSync(path, JSON.stringify({ ...JSON.parse(readTextOrEmpty(path)), pids: readTextOrEmpty('up').trim() }));
    const healed = await healHost(journal.folder);
    return { outcome: healed.ok && healed.value[0]?.outcome };
  },
};

export type ProcessSandboxResult = { readonly [Name in keyof typeof CASES]: Awaited<ReturnType<(typeof CASES)[Name]>> };

const results: Record<string, unknown> = {};
for (const [name, run] of Object.entries(CASES)) {
  results[name] = await run().catch((error: Error) => error.stack);
  await until('all services have exited', () => allPids().filter((pid) => trySignal(processOf(pid), 'SIGKILL')).length === 0);
  execSync('rm -rf go journal *.begun orphaned pid saved starts up');
}
process.stdout.write(JSON.stringify(results));
