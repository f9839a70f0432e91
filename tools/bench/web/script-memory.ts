// Benchmark `script-memory`: the memory of an idle scripted user, which has made one request, keeps its connection and sleeps.
// It is the growth of the resident set from few to many users, each in a fresh process. The worker collects garbage first.
// k6 cannot be asked to, and is measured with fewer users.

import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/app/doctor/checks.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { residentBytesOf, sleep } from '../media/harness/harness.ts';
import { startStandaloneWorker } from '../shared/one-worker.ts';
import { withK6 } from './http-rate/k6.ts';
import { type CountingServer, root, startServer } from './http-rate/rate.ts';

export const about = 'resident memory of an idle scripted user with its connection, against k6';

const GOAL_KB = 20;
const JOIN_PER_S = 1000;
const JOIN_S_MAX = 120;
const COLLECT_MS = 3000;
const GARBAGE_FLAGS = ['--expose-gc', '--import', `${root}tools/bench/media/harness/collect-garbage.ts`];

const SCRIPT = `export default async function (user) {
  user.state.id = (await user.fetch('/')).json().id;
  await user.sleep('1h');
}`;

const k6ScriptOf = (url: string): string => `import { sleep } from 'k6';
import http from 'k6/http';
let id;
export default function () {
  id = http.get('${url}').json().id;
  sleep(3600);
}`;

async function untilAnswered(server: CountingServer, count: number): Promise<void> {
  for (let second = 0; (await server.answered()) < count; second++) {
    if (second === JOIN_S_MAX) throw new Error(`only ${await server.answered()} of ${count} users made their request`);
    await sleep(1000);
  }
}

async function residentOfWorker(server: CountingServer, endpoints: number): Promise<number> {
  const address = `127.0.0.1:${server.port}`;
  const load = { endpoints, shape: [{ ramp: '100%', over: `${endpoints / JOIN_PER_S}s` }, { hold: '1h' }] };
  const users = { type: 'script', load, behavior: { file: './idle.js', baseUrl: `http://${address}` } };
  const init = { files: { 'idle.js': SCRIPT }, nodeFlags: GARBAGE_FLAGS };
  const worker = await startStandaloneWorker({ name: 'script-memory', groups: { users } }, [address], init);
  try {
    await untilAnswered(server, endpoints);
    process.kill(worker.pid, 'SIGUSR2');
    await sleep(COLLECT_MS);
    return residentBytesOf(worker.pid);
  } finally {
    await worker.close();
  }
}

const residentOfK6 = (server: CountingServer, users: number): Promise<number> =>
  withK6(k6ScriptOf(`http://127.0.0.1:${server.port}/`), users, async (pid) => {
    await untilAnswered(server, users);
    await sleep(COLLECT_MS);
    return residentBytesOf(pid);
  });

async function growthKb(name: string, residentOf: typeof residentOfWorker, few: number, many: number): Promise<number> {
  const residentWith = async (users: number): Promise<number> => {
    const server = await startServer('server.ts');
    return residentOf(server, users).finally(server.close);
  };
  const fewBytes = await residentWith(few);
  const kb = ((await residentWith(many)) - fewBytes) / (many - few) / 1000;
  out(`  ${name}, ${few} to ${many} users: ${kb.toFixed(1)} kB each`);
  return kb;
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const figure = await growthKb('a worker', residentOfWorker, 1000, quick ? 8000 : 16_000);
  const hasK6 = findExecutable('k6') !== undefined;
  if (!hasK6) out('  k6 is not installed, so it is skipped');
  const baseline = hasK6 ? await growthKb('k6', residentOfK6, 200, quick ? 1000 : 2000) : null;
  return { figure, unit: 'kB/user', baseline, reach: GOAL_KB, better: 'lower' };
}
