// Benchmark `h2-rate`: requests per core-second of the `http` endpoint over HTTP/2 with TLS, compared with h2load and
// Node's own client. It measures both one connection per endpoint and one connection shared by a worker's endpoints.
// The method is that of http-rate.ts.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { CONNECTIONS, compareGenerators, type RequestRate, root, roundsOf, runCommand, runWorker, startServer } from './http-rate/rate.ts';

export const about = 'requests per core-second of the http endpoint over HTTP/2, compared with h2load';

const h2load = '/usr/bin/h2load';

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  if (!existsSync(h2load)) throw new Error('h2load is not installed: apt-get install nghttp2-client');
  const { rounds, forMs, seconds } = roundsOf(quick);
  const server = await startServer('server-h2.ts');
  const options = { http2: true, insecureTls: true };
  const load = (...args: string[]): Promise<RequestRate> => runCommand(server, forMs, h2load, ['-D', seconds, ...args], 'https');
  const generators: Record<string, () => Promise<RequestRate>> = {
    'quilt http': () => runWorker(server, forMs, 'https', options),
    h2load: () => load(`-c${CONNECTIONS}`, '-m1'),
    'quilt http, shared': () => runWorker(server, forMs, 'https', { ...options, connections: 'shared' }),
    'h2load, shared': () => load('-c1', `-m${CONNECTIONS}`),
    'node:http2': () =>
      runCommand(server, forMs, process.execPath, [join(root, 'tools/bench/web/http-rate/client-h2.ts'), String(CONNECTIONS)], 'https'),
  };
  try {
    const rates = await compareGenerators(generators, rounds);
    for (const [name, rate] of Object.entries(rates)) publish(`HTTP/2 requests per CPU-second, ${name}`, amount(rate));
    const { 'quilt http': figure = 0, h2load: baseline = 0 } = rates;
    return { figure, unit: 'requests/core-second', baseline, reach: 0.5, reachIs: 'ratio', better: 'higher' };
  } finally {
    server.close();
  }
}
