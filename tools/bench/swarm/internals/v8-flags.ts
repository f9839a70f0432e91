// Compares the built program with copies in which a V8 flag has been replaced by one without an effect.

import { cpSync, existsSync, globSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { numberAfter } from '../../../../node/faults/scout/meters/proc-text.ts';
import { sum } from '../../../../node/stats/numbers.ts';
import { startTarget } from '../../../../node/target/target.ts';
import { cpuSecondsOf } from '../../../bench-helpers.ts';
import { kill, pidOf, type SwarmHarness, sleep, statusOf, until, withSwarmHarness } from '../../../lab/swarm-harness.ts';
import { type Comparison, comparisonOf } from './programs.ts';

const SCOUT_MEMORY = 'Resident memory of a scout';
/** All variants start at once. */
const START_MS_MAX = 240_000;
const MEASURED_MS = 12_000;
/** V8 accepts it with and without `no-`, and it only affects tracing that is turned off. */
const INERT_FLAG = 'trace-gc-ignore-scavenger';

/** Makes each worker of a build append the durations of its major collections to a file that has its process ID. */
function recordPauses(dist: string): void {
  const observer = `{
    const { appendFileSync } = process.getBuiltinModule('node:fs');
    const { PerformanceObserver, constants } = process.getBuiltinModule('node:perf_hooks');
    new PerformanceObserver((list) => {
      const major = list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR);
      for (const { duration } of major) appendFileSync(import.meta.dirname + '/pauses-' + process.pid, duration + ' ');
    }).observe({ entryTypes: ['gc'] });
  }`;
  const path = join(dist, 'worker.mjs');
  writeFileSync(path, `${observer}\n${readFileSync(path, 'utf8')}`);
}

function pausedMs(dist: string, pid: number): number {
  const path = join(dist, `pauses-${pid}`);
  return existsSync(path) ? sum(readFileSync(path, 'utf8').split(' ').map(Number)) : 0;
}

/** Returns the entry point of a build without the flags that the variant names. */
function buildWithout({ folder }: SwarmHarness, variant: string | null): string {
  const flags = variant?.match(/(?<=--(no-)?)(?!no-)[\w=-]+/g) ?? [];
  const dist = join(folder, `without-${flags.join('-')}`);
  if (!existsSync(dist)) {
    cpSync(join(folder, 'dist'), dist, { recursive: true });
    recordPauses(dist);
    for (const flag of flags) {
      const pattern = new RegExp(`(?<=["\`]--(no-)?)${flag}(?=["\`])`, 'g');
      const paths = globSync(join(dist, '**/*.{mjs,js}')).filter((path) => readFileSync(path, 'utf8').search(pattern) >= 0);
      if (paths.length === 0) throw new Error(`the build does not use the flag ${flag}`);
      for (const path of paths) writeFileSync(path, readFileSync(path, 'utf8').replace(pattern, INERT_FLAG));
    }
  }
  return join(dist, 'quilt-swarm.mjs');
}

function commandOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    // It belongs to another variant's run, which has just ended.
    return '';
  }
}

const residentMb = (pid: number): number => (numberAfter(readFileSync(`/proc/${pid}/status`, 'utf8'), 'VmRSS:') * 1024) / 1e6;

/** Runs users that send one request per second each, and returns the CPU time, memory and pauses of the run's scout or worker. */
async function costOf(harness: SwarmHarness, entry: string, url: string, subject: 'scout' | 'worker', users: number) {
  const load = { endpoints: users, shape: [{ ramp: '100%', over: '2s' }, { hold: '10m' }] };
  const groups = { users: { type: 'http', load, behavior: { think: '1s', requests: [{ url: `${url}/api/meetings` }] } } };
  const folder = mkdtempSync(join(harness.folder, 'run-'));
  writeFileSync(`${folder}.yaml`, JSON.stringify({ name: 'flags', groups }));
  writeFileSync(join(folder, 'scout.yaml'), '{ labels: { role: media } }');
  const scout = subject === 'scout' ? ['--scout', join(folder, 'scout.yaml')] : [];
  const args = ['run', `${folder}.yaml`, '--nodes', '1', '--workers', '1', '--run-folder', basename(folder), '--quiet', ...scout];
  const run = harness.start(args, { entry, inside: ['env', `QUILT_JOURNAL=${join(folder, 'journal')}`] });
  const dataOf = (name: string): string => join(folder, 'latest', 'nodes', name);
  const isRunning = async () => (existsSync(dataOf('seed')) && (await statusOf(dataOf('seed')))?.phase === 'running') || null;
  await until('the load is running', isRunning, [run], START_MS_MAX);
  await sleep(MEASURED_MS);
  const ownPids = harness.pids().filter((pid) => commandOf(pid).includes(`${dirname(entry)}/`));
  const pids = subject === 'scout' ? [pidOf(dataOf('scout-1'))] : ownPids.filter((pid) => commandOf(pid).includes('/worker.mjs'));
  const costs = pids.map((pid) => [cpuSecondsOf(pid), residentMb(pid), pausedMs(dirname(entry), pid)]);
  const [cost = []] = costs.sort(([one = 0], [other = 0]) => other - one);
  for (const pid of ownPids) kill(pid);
  await run.ended;
  return cost;
}

const without = (flags: readonly string[], quantities: readonly string[]): Comparison['variants'] =>
  Object.fromEntries(flags.map((flag) => [`Without ${flag}`, quantities]));

function workerComparison(harness: SwarmHarness, url: string, flag: string, users: number): Comparison {
  const worker = `a worker in 12 s of ${users} HTTP requests per second`;
  const units = { [`CPU time of ${worker}`]: 's', [`Resident memory of ${worker}`]: 'MB', [`Major collections of ${worker}`]: 'ms' };
  return comparisonOf(without([flag], Object.keys(units)), units, (variant) =>
    costOf(harness, buildWithout(harness, variant), url, 'worker', users),
  );
}

function comparisonsOf(harness: SwarmHarness, url: string) {
  const scoutFlags = ['--optimize-for-size', '--no-opt', '--no-maglev', '--liftoff-only'];
  return {
    scout: comparisonOf(without(scoutFlags, [SCOUT_MEMORY]), { [SCOUT_MEMORY]: 'MB' }, async (variant) =>
      (await costOf(harness, buildWithout(harness, variant), url, 'scout', 1)).slice(1, 2),
    ),
    worker: workerComparison(harness, url, '--initial-old-space-size=64', 500),
    // V8 compacts a small heap only while the load is light.
    'light-worker': workerComparison(harness, url, '--no-memory-reducer-for-small-heaps', 50),
  };
}

export const FLAG_ROWS = ['scout', 'worker', 'light-worker'];

export async function withFlagComparisons(measure: (comparisons: Record<string, Comparison>) => Promise<void>): Promise<void> {
  const target = await startTarget({});
  await withSwarmHarness((harness) => measure(comparisonsOf(harness, target.url))).finally(() => target.stop());
}
