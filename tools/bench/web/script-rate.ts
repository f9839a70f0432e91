// Benchmark `script-rate`: requests per core-second of a script, relative to the same journey in YAML, with k6 beside it if
// it is installed. The journey reads a field of a JSON response, posts it back, and checks both statuses. The method is
// that of `http-rate`.

import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/app/doctor/checks.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { startStandaloneWorker } from '../shared/one-worker.ts';
import { withK6 } from './http-rate/k6.ts';
import { CONNECTIONS, compareGenerators, measure, type RequestRate, roundsOf, startServer } from './http-rate/rate.ts';

export const about = 'requests per core-second of a script, relative to the same journey in YAML, and compared with k6';

const GOAL = { ofYaml: 0.6, timesK6: 3 };

const REQUESTS = [
  { name: 'item', url: '/item', checks: [{ status: 200 }], captures: { id: '$.id' } },
  { name: 'order', method: 'POST', url: '/order', json: { id: '${captured.id}' }, checks: [{ status: 200 }] },
];

const SCRIPT = `export default async function (user) {
  const item = await user.fetch('/item', { name: 'item' });
  user.check(item, { 'is 200': (response) => response.status === 200 });
  const order = await user.fetch('/order', { name: 'order', json: { id: item.json().id } });
  user.check(order, { 'is 200': (response) => response.status === 200 });
}`;

const k6ScriptOf = (baseUrl: string): string => `import { check } from 'k6';
import http from 'k6/http';
export default function () {
  const item = http.get('${baseUrl}/item', { tags: { name: 'item' } });
  check(item, { 'is 200': (response) => response.status === 200 });
  const settings = { tags: { name: 'order' }, headers: { 'content-type': 'application/json' } };
  const order = http.post('${baseUrl}/order', JSON.stringify({ id: item.json().id }), settings);
  check(order, { 'is 200': (response) => response.status === 200 });
}`;

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const { rounds, forMs } = roundsOf(quick);
  const server = await startServer('server.ts');
  const address = `127.0.0.1:${server.port}`;
  const baseUrl = `http://${address}`;
  const runWorker = async (type: string, behavior: object): Promise<RequestRate> => {
    const users = { type, load: { endpoints: CONNECTIONS, shape: [{ step: '100%', for: '5m' }] }, behavior: { baseUrl, ...behavior } };
    const worker = await startStandaloneWorker({ name: 'script-rate', groups: { users } }, [address], { files: { 'journey.js': SCRIPT } });
    const errors: string[] = [];
    worker.onDelta((delta) => errors.push(...delta.errors.map(({ example }) => example)));
    const rate = await measure(server, worker.pid, forMs).finally(worker.close);
    if (errors.length > 0) throw new Error(`the ${type} journey failed: ${errors[0]}`);
    return rate;
  };
  const generators: Record<string, () => Promise<RequestRate>> = {
    script: () => runWorker('script', { file: './journey.js' }),
    yaml: () => runWorker('http', { cookies: true, requests: REQUESTS }),
  };
  if (findExecutable('k6') === undefined) out('k6 is not installed, so it is skipped');
  else generators.k6 = () => withK6(k6ScriptOf(baseUrl), CONNECTIONS, (pid) => measure(server, pid, forMs));
  try {
    const { script: figure = 0, yaml: baseline = 0, k6 } = await compareGenerators(generators, rounds);
    if (k6 !== undefined) out(`  ${(figure / k6).toFixed(1)} times k6, which makes ${k6.toFixed(0)}; the goal is ${GOAL.timesK6} times`);
    const ofK6 = k6 === undefined ? '' : `; k6: ${amount(k6)}`;
    publish('Requests per CPU-second of a script', amount(figure), `The same journey in YAML: ${amount(baseline)}${ofK6}`);
    return { figure, unit: 'requests/core-second', baseline, reach: GOAL.ofYaml, reachIs: 'ratio', better: 'higher' };
  } finally {
    server.close();
  }
}
