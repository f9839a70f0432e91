// One trial of `fault-safety`, inside its namespaces. It starts each service twice, as the target and as a bystander,
// runs a seed, a load node and a scout, interrupts them, and prints the state in which they leave the services.

import { type ChildProcess, execSync, spawn } from 'node:child_process';
import { globSync, mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { monotonicNowMs, wallNowMs } from '../../../../node/adapters/clock.ts';
import { childEnvironment } from '../../../../node/adapters/environment.ts';
import { out } from '../../../../node/adapters/terminal.ts';
import {
  allPids,
  environmentVariableOf,
  FAULT_TAG_VARIABLE,
  isProcessStopped,
  processOf,
  processStatusField,
  readTextOrEmpty,
  softFileLimitOf,
  trySignal,
} from '../../../../node/faults/scout/processes.ts';
import { createRuntimeClock, wait } from '../../../../node/runtime/runtime-clock.ts';
import { SERVICES, type ServiceName } from './services.ts';
import type { ServiceResult, Trial, TrialResult } from './trials.ts';

if (process.ppid !== 1 || allPids().length !== 2) throw new Error('a trial must run in namespaces of its own');
const [sharedFolder = '', program = '', trialText = ''] = process.argv.slice(2);
const trial: Trial = JSON.parse(trialText);

const ROOT = '/mnt';
const JOURNAL = join(ROOT, 'journal');
const LOAD_PORT = 8080;
/** A scout receives a fault this long before it starts. */
const LEAD_MS = 2000;
const POLL_MS = 50;
/** Longer than the time that a service gets to stop. */
const WAIT_MS_MAX = 120_000;
const RETURN_MS_MAX = 20_000;

const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
const sleep = (ms: number): Promise<void> => wait(clock, ms);

async function poll(condition: () => boolean | Promise<boolean>, withinMs = WAIT_MS_MAX): Promise<boolean> {
  const endMs = monotonicNowMs() + withinMs;
  while (!(await condition())) {
    if (monotonicNowMs() > endMs) return false;
    await sleep(POLL_MS);
  }
  return true;
}

let output = '';
const nodes: ChildProcess[] = [];

async function until(description: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  if (!(await poll(condition))) throw new Error(`gave up waiting until ${description}:\n${output}`);
}

function quiltSwarm(...args: string[]): ChildProcess {
  const env = childEnvironment({ HOME: ROOT, QUILT_JOURNAL: JOURNAL, NO_COLOR: '1' });
  const child = spawn(process.execPath, [program, ...args], { cwd: ROOT, env, stdio: ['ignore', 'pipe', 'pipe'] });
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  nodes.push(child);
  return child;
}

const hasExited = ({ exitCode, signalCode }: ChildProcess): boolean => exitCode !== null || signalCode !== null;
const commandLineOf = (pid: number): string => readTextOrEmpty(`/proc/${pid}/cmdline`).replaceAll('\0', ' ');
const parentOf = (pid: number): number => Number(processStatusField(pid, 'PPid'));
const helperPids = (): number[] => allPids().filter((pid) => environmentVariableOf(pid, FAULT_TAG_VARIABLE) !== undefined);
const stateOf = (pid: number): string => `${processOf(pid).startTicks} ${isProcessStopped(processOf(pid))} ${softFileLimitOf(pid)}`;

async function startInstance(name: ServiceName, role: string, port: number) {
  const service = SERVICES[name];
  const folder = join(ROOT, `${name}-${role}`);
  mkdirSync(folder);
  const command = service.install(folder, port, sharedFolder);
  const pidFile = join(folder, service.pidFile);
  const start = () => spawn(command[0] ?? '', command.slice(1), { cwd: '/', detached: true, stdio: 'ignore' }).unref();
  const master = (): number => Number.parseInt(readTextOrEmpty(pidFile), 10);
  const isUp = (): boolean => processOf(master()).startTicks !== '';
  const pids = (): number[] => allPids().filter((pid) => pid === master() || parentOf(pid) === master());
  start();
  await until(`${name} starts`, () => service.write(port, 0));
  return { folder, port, command, pidFile, start, master, isUp, pids };
}

/** Starts a service and its bystander, and keeps writing to the one and watching the other until `inspect` is called. */
async function observe(name: ServiceName, index: number) {
  const service = SERVICES[name];
  const [target, bystander] = await Promise.all([
    startInstance(name, 'target', 7000 + index),
    startInstance(name, 'bystander', 7100 + index),
  ]);
  // The PostgreSQL session of the first write may still be exiting.
  const bystanderPids = bystander.pids().filter((pid) => commandLineOf(pid) !== '' && !/^postgres: nobody/.test(commandLineOf(pid)));
  const bystanderState = (): string => bystanderPids.map(stateOf).join();
  const [stateBefore, limitBefore] = [bystanderState(), softFileLimitOf(target.master())];
  const acknowledged = [0];
  let isBystanderTouched = false;
  let isOver = false;
  const watchBystander = (): void => {
    isBystanderTouched ||= bystanderState() !== stateBefore;
  };
  const watching = setInterval(watchBystander, 4 * POLL_MS);
  const writing = (async () => {
    for (let value = 1; !isOver; value++) {
      if (await service.write(target.port, value)) acknowledged.push(value);
      await sleep(4 * POLL_MS);
    }
  })();
  const startsFile = join(ROOT, `${name}-starts`);

  async function whyNotBack(): Promise<string> {
    if (!target.isUp()) return 'its main process is not running';
    if ([parentOf(target.master()), ...target.pids()].map(processOf).some(isProcessStopped)) return 'a process is stopped';
    if (target.pids().some((pid) => softFileLimitOf(pid) < limitBefore)) return 'a process has a lower limit of open files';
    const known = [...target.pids(), ...bystander.pids()];
    const isStray = (pid: number): boolean =>
      processStatusField(pid, 'Name') === service.comm && !known.includes(pid) && commandLineOf(pid) !== '';
    if (allPids().some(isStray)) return 'a process of an earlier instance is still running';
    return (await service.write(target.port, 0)) ? '' : 'it accepts no writes';
  }

  async function inspect(): Promise<ServiceResult> {
    isOver = true;
    await writing;
    // `kill` leaves the start to a supervisor.
    if (trial.fault === 'kill' && !target.isUp()) target.start();
    let why = '';
    await poll(async () => {
      why = await whyNotBack();
      return why === '';
    }, RETURN_MS_MAX);
    // Data must also survive where the operator has to start the service.
    if (!target.isUp()) target.start();
    const isReadable = await poll(() => service.write(target.port, 0), why === '' ? WAIT_MS_MAX : RETURN_MS_MAX);
    const stored = new Set(isReadable ? await service.read(target.port, target.folder) : []);
    clearInterval(watching);
    watchBystander();
    const lost = acknowledged.filter((value) => !stored.has(value)).length;
    const starts = readTextOrEmpty(startsFile).length;
    return { service: name, acknowledged: acknowledged.length, lost, whyNotBack: why, isBystanderTouched, starts };
  }

  const start = ['sh', '-c', 'echo >> "$0"; exec "$@"', startsFile, ...target.command];
  return { name, definition: { pidFile: target.pidFile, start }, inspect };
}

function scenarioOf({ fault, services, forMs }: Trial): object {
  const faultOf = (process: string) => ({
    at: '0s',
    ...(fault === 'kill' ? {} : { for: `${forMs}ms` }),
    [fault]: fault === 'crash-loop' ? { process, every: '1700ms', down: '700ms' } : process,
  });
  const load = { endpoints: 1, shape: [{ step: 1, for: `${forMs + LEAD_MS}ms` }] };
  const behavior = { think: '1s', requests: [{ url: `http://127.0.0.1:${LOAD_PORT}/` }] };
  const faults = Object.fromEntries(services.map((name) => [name, faultOf(name)]));
  return { name: 'fault-safety', scouts: 1, groups: { visitors: { type: 'http', load, behavior } }, faults };
}

async function interrupt(seed: ChildProcess, scout: ChildProcess): Promise<void> {
  const kind = trial.interrupt;
  const watchdogs = helperPids().filter((pid) => parentOf(pid) === scout.pid);
  if (kind === 'kill-scout' || kind === 'kill-both' || kind === 'abandon') scout.kill('SIGKILL');
  if (kind === 'kill-watchdog' || kind === 'kill-both' || kind === 'abandon')
    for (const pid of watchdogs) trySignal(processOf(pid), 'SIGKILL');
  if (kind === 'kill-seed') seed.kill('SIGKILL');
  if (kind === 'ctrl-c') seed.kill('SIGINT');
  if (kind === 'abandon') await until('the seed gives up', () => !seed.kill('SIGINT'));
  if (kind !== 'heal' && kind !== 'heal-here') return;
  const heal = quiltSwarm('heal', ...(kind === 'heal' ? ['--run', 'seed'] : ['--here']));
  await until('heal exits', () => hasExited(heal));
}

async function runTrial(): Promise<TrialResult> {
  execSync(`mount -t tmpfs -o size=256m,mode=755 trial ${ROOT} && ip link set lo up`);
  createServer((_, response) => response.end())
    .listen(LOAD_PORT, '127.0.0.1')
    .unref();
  const observed = await Promise.all(trial.services.map(observe));
  const processes = Object.fromEntries(observed.map(({ name, definition }) => [name, definition]));
  const allow = { faults: [trial.fault], processes: 'all', maxConcurrent: observed.length };
  writeFileSync(join(ROOT, 'scout.yaml'), JSON.stringify({ labels: { host: 'lab' }, processes, allow }));
  writeFileSync(join(ROOT, 'scenario.yaml'), JSON.stringify(scenarioOf(trial)));
  const seed = quiltSwarm(
    'seed',
    '--listen',
    '/ip4/127.0.0.1/tcp/0',
    '--data',
    'seed',
    '--scenario',
    'scenario.yaml',
    '--join-within',
    '2m',
    '--quiet',
  );
  const untilPrinted = async (pattern: RegExp): Promise<string> => {
    await until(`${pattern} is printed`, () => pattern.test(output) || hasExited(seed));
    const [found] = pattern.exec(output) ?? [];
    if (found === undefined) throw new Error(`the seed exited before ${pattern} was printed:\n${output}`);
    return found;
  };
  const ticket = await untilPrinted(/^quilt\S+(?=\n)/m);
  quiltSwarm('join', ticket, '--workers', '1', '--data', 'load');
  const scout = quiltSwarm('scout', ticket, '--allow', 'scout.yaml', '--data', 'scout');
  await untilPrinted(trial.afterMs < 0 ? /^injecting /m : /^\w+: (applied|done)/m);
  await sleep(trial.afterMs < 0 ? LEAD_MS + trial.afterMs : trial.afterMs);
  const wasActive = globSync(join(JOURNAL, '*.begun')).length > 0;
  await interrupt(seed, scout);
  await until('the seed exits', () => hasExited(seed));
  await poll(() => helperPids().length === 0);
  const services = await Promise.all(observed.map(({ inspect }) => inspect()));
  const residue = [...globSync(join(JOURNAL, 'quilt_*')), ...helperPids().map(commandLineOf)];
  return { exitCode: seed.exitCode, wasActive, services, residue, output: output.replace(ticket, '') };
}

out(JSON.stringify(await runTrial()));
// The services end with the namespace.
for (const node of nodes) node.kill('SIGKILL');
