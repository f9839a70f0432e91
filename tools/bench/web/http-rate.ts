// Benchmark `http-rate`: requests per core-second of the `http` endpoint in a real worker process, with metrics and
// status checks, compared with autocannon and, if installed, wrk. All use the same server, the same number of
// connections and the server's request counter, and only the generator's CPU time is counted. The server and the
// generator share the machine, so the rounds alternate and medians are compared.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { CONNECTIONS, compareGenerators, type RequestRate, root, roundsOf, runCommand, runWorker, startServer } from './http-rate/rate.ts';

export const about = 'requests per core-second of the http endpoint, compared with autocannon and wrk';

const wrkPath = '/usr/bin/wrk';

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const { rounds, forMs, seconds } = roundsOf(quick);
  const server = await startServer('server.ts');
  const autocannon = [join(root, 'node_modules/autocannon/autocannon.js'), '-c', String(CONNECTIONS), '-d', seconds];
  const generators: Record<string, () => Promise<RequestRate>> = {
    'quilt http': () => runWorker(server, forMs),
    autocannon: () => runCommand(server, forMs, process.execPath, autocannon),
  };
  if (existsSync(wrkPath)) generators.wrk = () => runCommand(server, forMs, wrkPath, ['-t1', `-c${CONNECTIONS}`, `-d${seconds}s`]);
  else out('wrk is not installed (apt-get install wrk), so it is skipped');
  try {
    const { 'quilt http': figure = 0, autocannon: baseline = 0 } = await compareGenerators(generators, rounds);
    publish('Requests per CPU-second of a worker, relative to autocannon', amount(figure / baseline));
    return { figure, unit: 'requests/core-second', baseline, reach: 1, reachIs: 'ratio', better: 'higher' };
  } finally {
    server.close();
  }
}
