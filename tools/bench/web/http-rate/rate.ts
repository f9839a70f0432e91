// Shared code of the HTTP request benchmarks: a server that counts its responses, a standalone worker, other load
// generators run as commands, and the measurement of their CPU time.

import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { out } from '../../../../node/adapters/terminal.ts';
import { cpuSecondsOf, quantile } from '../../../bench-helpers.ts';
import { startStandaloneWorker } from '../../shared/one-worker.ts';

export const CONNECTIONS = 50;
const WARM_UP_MS = 2_000;
export const root = fileURLToPath(new URL('../../../../', import.meta.url));

/** Returns the number of rounds and the measurement time. An external command is run for `seconds`, which is longer. */
export function roundsOf(isQuick: boolean): { readonly rounds: number; readonly forMs: number; readonly seconds: string } {
  const [rounds, forMs] = isQuick ? [1, 4_000] : [5, 6_000];
  return { rounds, forMs, seconds: String(Math.ceil((WARM_UP_MS + forMs) / 1000) + 5) };
}

export interface CountingServer {
  readonly port: number;
  readonly answered: () => Promise<number>;
  readonly close: () => void;
}

/** `file` is relative to this folder. */
export async function startServer(file: string): Promise<CountingServer> {
  const child = fork(join(root, 'tools/bench/web/http-rate', file));
  const [{ port }] = (await once(child, 'message')) as [{ port: number }];
  const answered = async (): Promise<number> => {
    child.send('count');
    const [{ answered: count }] = (await once(child, 'message')) as [{ answered: number }];
    return count;
  };
  return { port, answered, close: () => child.disconnect() };
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

export interface RequestRate {
  readonly perCoreSecond: number;
  readonly perSecond: number;
}

export async function measure(server: CountingServer, pid: number, forMs: number): Promise<RequestRate> {
  await sleep(WARM_UP_MS);
  const startMs = monotonicNowMs();
  const startCpu = cpuSecondsOf(pid);
  const startCount = await server.answered();
  await sleep(forMs);
  const cpu = cpuSecondsOf(pid) - startCpu;
  const count = (await server.answered()) - startCount;
  const elapsedMs = monotonicNowMs() - startMs;
  return { perCoreSecond: count / cpu, perSecond: (count * 1000) / elapsedMs };
}

export async function killChild(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}

/** Measures a standalone worker with the load of one claim. */
export async function runWorker(server: CountingServer, forMs: number, scheme = 'http', options = {}): Promise<RequestRate> {
  const url = `${scheme}://127.0.0.1:${server.port}/`;
  const behavior = { ...options, requests: [{ name: 'root', url, checks: [{ status: 200 }] }] };
  const load = { endpoints: CONNECTIONS, shape: [{ step: CONNECTIONS, for: '5m' }] };
  const worker = await startStandaloneWorker({ name: 'http-rate', groups: { users: { type: 'http', load, behavior } } }, [
    `127.0.0.1:${server.port}`,
  ]);
  try {
    return await measure(server, worker.pid, forMs);
  } finally {
    await worker.close();
  }
}

export async function runCommand(
  server: CountingServer,
  forMs: number,
  command: string,
  args: readonly string[],
  scheme = 'http',
): Promise<RequestRate> {
  const child = spawn(command, [...args, `${scheme}://127.0.0.1:${server.port}/`], { stdio: 'ignore' });
  await once(child, 'spawn');
  try {
    return await measure(server, child.pid as number, forMs);
  } finally {
    await killChild(child);
  }
}

/** Runs the generators in turn for several rounds, and returns their median requests per core-second. */
export async function compareGenerators(
  generators: Readonly<Record<string, () => Promise<RequestRate>>>,
  rounds: number,
): Promise<Record<string, number>> {
  const results = new Map<string, number[]>(Object.keys(generators).map((name) => [name, []]));
  for (let round = 0; round < rounds; round++) {
    for (const [name, run] of Object.entries(generators)) {
      const { perCoreSecond, perSecond } = await run();
      results.get(name)?.push(perCoreSecond);
      out(`${name.padEnd(20)} ${perSecond.toFixed(0).padStart(8)} requests/s ${perCoreSecond.toFixed(0).padStart(8)} per core-second`);
    }
  }
  return Object.fromEntries([...results].map(([name, rates]) => [name, quantile(rates, 0.5)]));
}
