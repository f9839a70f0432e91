// Benchmark `scout-rest`: the overhead of a scout during a run without faults, while it monitors the host, a named
// process and a log. CPU time covers all its threads, and memory is the peak resident set (VmRSS), more than half of
// which is the runtime's executable. The baseline is the load node's process on the same machine. The result is
// whichever of the two came closer to its limit.

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { numberAfter } from '../../../node/faults/scout/meters/proc-text.ts';
import { sum } from '../../../node/stats/numbers.ts';
import { startTarget } from '../../../node/target/target.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { kill, pidOf, type SwarmHarness, sleep, statusOf, until, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = 'CPU and memory of a scout that monitors its host and injects no faults';

const PERCENT_GOAL = 1;
const MEMORY_MB_GOAL = 90;
/** Wait until the garbage from startup has been collected. */
const SETTLE_MS = 15_000;

interface Cost {
  readonly percent: number;
  readonly residentMb: number;
  readonly ownMb: number;
}

const scenarioFor = (url: string): string => `name: scout-rest
targets: { api: '${url}' }
groups:
  one:
    type: http
    load: { endpoints: 1, shape: [{ ramp: 100%, over: 1s }, { hold: 10m }] }
    behavior: { think: 2s, requests: [{ url: '${url}/api/meetings' }] }
`;

const busyMs = (pid: number): number =>
  sum(readdirSync(`/proc/${pid}/task`).map((task) => Number.parseFloat(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8')))) / 1e6;

async function costOf(pid: number, seconds: number): Promise<Cost> {
  const from = { atMs: monotonicNowMs(), busyMs: busyMs(pid) };
  const samples: string[] = [];
  while (samples.length < seconds) {
    await sleep(1000);
    samples.push(readFileSync(`/proc/${pid}/status`, 'utf8'));
  }
  const highestMb = (field: string): number => (Math.max(...samples.map((status) => numberAfter(status, field))) * 1024) / 1e6;
  const percent = (100 * (busyMs(pid) - from.busyMs)) / (monotonicNowMs() - from.atMs);
  return { percent, residentMb: highestMb('VmRSS:'), ownMb: highestMb('RssAnon:') };
}

async function measure(harness: SwarmHarness, url: string, seconds: number): Promise<[scout: Cost, node: Cost]> {
  const runFolder = join(harness.folder, 'runs', 'latest');
  const dataOf = (name: string): string => join(runFolder, 'nodes', name);
  const host = {
    labels: { role: 'media', zone: 'a' },
    processes: { worker: { pattern: join(harness.folder, 'dist', 'worker') } },
    watch: { logs: { errors: { file: join(dataOf('seed'), 'node.log'), match: 'error' } } },
  };
  writeFileSync(join(harness.folder, 'scout.yaml'), JSON.stringify(host));
  const inside = ['env', `QUILT_JOURNAL=${join(harness.folder, 'journal')}`];
  // These counts give the load node a process of its own, and the scout a worker to monitor.
  const flags = ['--nodes', '1', '--workers', '1', '--scout', 'scout.yaml', '--quiet'];
  const run = harness.start(['run', harness.writeScenario(scenarioFor(url)), ...flags], { inside });
  await until('the load is running', async () => (existsSync(runFolder) && (await statusOf(dataOf('seed')))?.phase === 'running') || null, [
    run,
  ]);
  await sleep(SETTLE_MS);
  const costs = await Promise.all([costOf(pidOf(dataOf('scout-1')), seconds), costOf(pidOf(dataOf('node-1')), seconds)]);
  kill(run.pid, 'SIGINT');
  await run.ended;
  if (!readFileSync(join(runFolder, 'timeline.json'), 'utf8').includes('process_cpu'))
    throw new Error(`nothing was measured:\n${run.text()}`);
  return costs;
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const target = await startTarget({});
  const [scout, node] = await withSwarmHarness((harness) => measure(harness, target.url, quick ? 20 : 60)).finally(() => target.stop());
  for (const [name, { percent, residentMb, ownMb }] of Object.entries({ scout, node }))
    publish(
      `CPU and resident memory of a ${name}`,
      `${amount(percent)} % of a core; ${amount(residentMb)} MB, of which ${amount(ownMb)} MB are anonymous`,
    );
  if (scout.percent / PERCENT_GOAL > scout.residentMb / MEMORY_MB_GOAL)
    return { figure: scout.percent, unit: '%', baseline: node.percent, reach: PERCENT_GOAL, better: 'lower' };
  return { figure: scout.residentMb, unit: 'MB', baseline: node.residentMb, reach: MEMORY_MB_GOAL, better: 'lower' };
}
