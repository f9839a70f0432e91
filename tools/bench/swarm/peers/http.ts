// The HTTP comparisons of the `peers` benchmark. They measure whole programs as a user starts them: a build of
// quilt-swarm with its default numbers of nodes and workers, k6 and wrk. All request the same small response from
// nginx, which runs on another core and counts the requests.
//
// k6 discards the response bodies, as its guide for large tests advises. wrk has one thread and records only latency.

import { copyFileSync, cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { cpuSecondsOf } from '../../../bench-helpers.ts';
import { kill, type SwarmHarness, sleep, until, withSwarmHarness } from '../../../lab/swarm-harness.ts';
import { type BenchHarness, HOST, pinnedTo, root, withBenchHarness } from '../../media/harness/harness.ts';
import { type Contender, interleave, UPPER_BOUND } from '../../media/harness/rounds.ts';
import { startLiveStream } from '../../web/hls-density/stream.ts';
import type { Row } from './table.ts';

const EARLIER_BUILD = 'earlier build';

export const CONNECTIONS = 50;
const WARM_UP_MS = 3_000;
const MEMORY_LOAD = { users: 2_000, thinkS: 1 };
/** Long enough for the heaps to reach their size. */
const MEMORY_WARM_UP_MS = 15_000;

export interface HttpLab {
  readonly swarm: SwarmHarness;
  readonly harness: BenchHarness;
  readonly url: string;
  /** The dist folder of an earlier build to compare with. */
  readonly before: string | undefined;
  /** Returns the number of requests that nginx has received. */
  readonly requests: () => Promise<number>;
}

export interface Load {
  readonly users: number;
  readonly thinkS: number;
  /** Further options of quilt-swarm, and their equivalents in k6. */
  readonly behavior?: object;
  readonly k6Options?: object;
}

export interface Generator {
  readonly pids: () => number[];
  readonly stop: () => Promise<void>;
}

export const requestCountOf = async (origin: string): Promise<number> =>
  Number(/^ \d+ \d+ (\d+)/m.exec(await (await fetch(`${origin}/status`)).text())?.[1]);

export async function withHttpLab<T>(before: string | undefined, work: (lab: HttpLab) => Promise<T>): Promise<T> {
  const nginx = await startLiveStream(8);
  const origin = `http://${HOST}:${nginx.httpPort}`;
  const requests = (): Promise<number> => requestCountOf(origin);
  try {
    return await withSwarmHarness((swarm) =>
      withBenchHarness((harness) => work({ swarm, harness, before, url: `${origin}/hello`, requests })),
    );
  } finally {
    await nginx.close();
  }
}

export const httpGroupOf = (url: string, { users, thinkS, behavior }: Load) => ({
  type: 'http',
  load: { endpoints: users, shape: [{ step: '100%', for: '5m' }] },
  behavior: { ...behavior, ...(thinkS > 0 && { think: `${thinkS}s` }), requests: [{ url }] },
});

export const writeScenario = ({ swarm, url }: HttpLab, group: object): string =>
  swarm.writeScenario(JSON.stringify({ name: 'peers', targets: { web: new URL(url).origin }, groups: { users: group } }));

export const startQuilt = (lab: HttpLab, load: Load, dist?: string): Generator =>
  startScenario(lab, writeScenario(lab, httpGroupOf(lab.url, load)), dist);

export function startScenario({ swarm }: HttpLab, file: string, dist = 'dist'): Generator {
  // Pages that this process shared with the run would be missing from the run's proportional set.
  const runtime = join(swarm.folder, 'node');
  if (!existsSync(runtime)) copyFileSync(process.execPath, runtime);
  const entry = join(swarm.folder, dist, 'quilt-swarm.mjs');
  const run = swarm.start(['run', file, '--quiet'], { entry, runtime, inside: pinnedTo('generator') });
  return {
    pids: swarm.pids,
    async stop() {
      if (!run.isRunning()) throw new Error(`the run ended early:\n${run.text().slice(-2000)}`);
      for (const pid of swarm.pids()) kill(pid);
      await run.ended;
    },
  };
}

/** The build is copied, because the harness finds its processes by its folder. */
function startEarlierBuild(lab: HttpLab, load: Load): Generator {
  cpSync(lab.before as string, join(lab.swarm.folder, 'before'), { recursive: true, force: false });
  return startQuilt(lab, load, 'before');
}

export function startProgram({ harness }: HttpLab, command: string, args: readonly string[]): Generator {
  const program = harness.start('generator', command, args);
  return { pids: () => [program.pid], stop: () => program.stop('SIGKILL') };
}

export function startK6(lab: HttpLab, { users, thinkS, k6Options }: Load, variables: readonly string[] = []): Generator {
  const script = join(lab.harness.folder, 'script.js');
  writeFileSync(
    script,
    `import http from 'k6/http';
import { sleep } from 'k6';
export const options = ${JSON.stringify({ vus: users, duration: '5m', discardResponseBodies: true, ...k6Options })};
export default function () { http.get('${lab.url}'); ${thinkS > 0 ? `sleep(${thinkS});` : ''} }`,
  );
  return startProgram(lab, 'env', [...variables, 'k6', 'run', '--no-usage-report', '--quiet', '--address=', script]);
}

/** Returns the request rate and the CPU usage of a generator after its warm-up. */
export async function measureRate(lab: HttpLab, start: () => Generator, warmUpMs: number, seconds: number) {
  const idle = await lab.requests();
  const generator = start();
  // Every reading of the counter is a request itself.
  let readings = 0;
  await until('the generator sends requests', async () => ((await lab.requests()) > idle + ++readings ? true : null), []);
  await sleep(warmUpMs);
  const read = async () => ({
    requests: await lab.requests(),
    cpuSeconds: generator.pids().reduce((sum, pid) => sum + cpuSecondsOf(pid), 0),
    atS: monotonicNowMs() / 1000,
  });
  const before = await read();
  await sleep(seconds * 1000);
  const after = await read();
  const perS = (key: keyof typeof after): number => (after[key] - before[key]) / (after.atS - before.atS);
  return { generator, requestsPerS: perS('requests'), cores: perS('cpuSeconds') };
}

export function rateContenders(lab: HttpLab, seconds: number): Contender[] {
  const load = { users: CONNECTIONS, thinkS: 0 };
  const starters = {
    'quilt-swarm': () => startQuilt(lab, load),
    k6: () => startK6(lab, load),
    wrk: () => startProgram(lab, 'wrk', ['-t1', `-c${CONNECTIONS}`, '-d5m', lab.url]),
    [UPPER_BOUND]: () => startProgram(lab, process.execPath, [`${root}tools/bench/web/http-rate/io-only.ts`, `${CONNECTIONS}`, lab.url]),
  };
  return Object.entries(starters).map(([name, start]) => ({
    name,
    async run() {
      const { generator, requestsPerS, cores } = await measureRate(lab, start, WARM_UP_MS, seconds);
      await generator.stop();
      return { figure: requestsPerS, words: `${cores.toFixed(2)} core` };
    },
  }));
}

/**
 * Two builds differ by less than a machine's speed drifts between rounds, so they share the core at the same time. Each
 * has an nginx of its own, which counts its requests.
 */
export function earlierBuildRow(before: string, seconds: number, rounds: number): Promise<Row> {
  const load = { users: CONNECTIONS, thinkS: 0 };
  const measureRounds = async (ourLab: HttpLab, earlierLab: HttpLab): Promise<Row> => {
    const ours: number[] = [];
    const values: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const [current, earlier] = await Promise.all([
        measureRate(ourLab, () => startQuilt(ourLab, load), 2 * WARM_UP_MS, 2 * seconds),
        measureRate(earlierLab, () => startEarlierBuild(earlierLab, load), 2 * WARM_UP_MS, 2 * seconds),
      ]);
      await Promise.all([current.generator.stop(), earlier.generator.stop()]);
      ours.push(current.requestsPerS / current.cores);
      values.push(earlier.requestsPerS / earlier.cores);
    }
    return { work: 'HTTP requests per CPU-second on a shared core', ours, peer: { name: EARLIER_BUILD, values }, goal: 1 };
  };
  return withHttpLab(before, (ourLab) => withHttpLab(before, (earlierLab) => measureRounds(ourLab, earlierLab)));
}

const megabytesOf = (pids: readonly number[], field: 'Pss' | 'Rss'): number =>
  pids.reduce(
    (sum, pid) => sum + Number(new RegExp(`^${field}: +(\\d+)`, 'm').exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1]),
    0,
  ) *
  (1024 / 1e6);

/** Returns the sum of the processes' resident sets, and of their proportional sets, which count a shared page once. */
export async function memoryRows(lab: HttpLab, goal: number, rounds: number): Promise<Row[]> {
  const contenderOf = (name: string, start: typeof startEarlierBuild): Contender & { readonly proportional: number[] } => ({
    name,
    proportional: [],
    async run() {
      const { generator, requestsPerS } = await measureRate(lab, () => start(lab, MEMORY_LOAD), MEMORY_WARM_UP_MS - 4_000, 4);
      const pids = generator.pids();
      const [resident, proportional] = [megabytesOf(pids, 'Rss'), megabytesOf(pids, 'Pss')];
      await generator.stop();
      if (requestsPerS < (0.9 * MEMORY_LOAD.users) / MEMORY_LOAD.thinkS)
        throw new Error(`${name} sent only ${requestsPerS} requests per second`);
      this.proportional.push(proportional);
      return { figure: resident, words: `${pids.length} processes, proportional set ${proportional.toFixed(0)} MB` };
    },
  });
  const [quilt, k6] = [contenderOf('quilt-swarm', startQuilt), contenderOf('k6', startK6)];
  const earlier = lab.before === undefined ? [] : [contenderOf(EARLIER_BUILD, startEarlierBuild)];
  const [ours = [], values = []] = await interleave([quilt, k6, ...earlier], rounds, 'MB');
  const work = 'Memory in MB with 2,000 HTTP users';
  return [
    { work: `${work} (RSS)`, ours, peer: { name: 'k6', values }, goal, isLowerBetter: true },
    { work: `${work} (PSS)`, ours: quilt.proportional, peer: { name: 'k6', values: k6.proportional }, goal, isLowerBetter: true },
  ];
}
