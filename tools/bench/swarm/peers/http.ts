// The HTTP comparisons of the `peers` benchmark. They measure whole programs as a user starts them: a build of
// quilt-swarm with its default numbers of nodes and workers, k6 and wrk. All request the same small response from
// nginx, which runs on another core and counts the requests.
//
// k6 discards the response bodies, as its guide for large tests advises. wrk has one thread and records only latency.

import { copyFileSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { cpuSecondsOf } from '../../../bench-helpers.ts';
import { kill, type SwarmHarness, sleep, until, withSwarmHarness } from '../../../lab/swarm-harness.ts';
import { type BenchHarness, HOST, pinnedTo, root, withBenchHarness } from '../../media/harness/harness.ts';
import { type Contender, UPPER_BOUND } from '../../media/harness/rounds.ts';
import { startLiveStream } from '../../web/hls-density/stream.ts';

export const CONNECTIONS = 50;
const WARM_UP_MS = 3_000;

export interface HttpLab {
  readonly swarm: SwarmHarness;
  readonly harness: BenchHarness;
  readonly url: string;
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

export async function withHttpLab<T>(work: (lab: HttpLab) => Promise<T>): Promise<T> {
  const nginx = await startLiveStream(8);
  const origin = `http://${HOST}:${nginx.httpPort}`;
  const requests = (): Promise<number> => requestCountOf(origin);
  try {
    return await withSwarmHarness((swarm) => withBenchHarness((harness) => work({ swarm, harness, url: `${origin}/hello`, requests })));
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

export const startQuilt = (lab: HttpLab, load: Load): Generator => startScenario(lab, writeScenario(lab, httpGroupOf(lab.url, load)));

export function startScenario({ swarm }: HttpLab, file: string): Generator {
  // Pages that this process shared with the run would be missing from the run's proportional set.
  const runtime = join(swarm.folder, 'node');
  if (!existsSync(runtime)) copyFileSync(process.execPath, runtime);
  const entry = join(swarm.folder, 'dist', 'quilt-swarm.mjs');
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
    [UPPER_BOUND]: () => startProgram(lab, process.execPath, [`${root}tools/bench/swarm/peers/http-io-only.ts`, `${CONNECTIONS}`, lab.url]),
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
