// Benchmark `million-rows`: a run on two nodes whose users come from a CSV file of 1,000,000 unique rows, which each
// node receives in full. It measures the time from starting the command until the load begins, and the peak memory of a
// node including its workers. The baseline is the same scenario with 1,000 rows. The result is whichever of the two
// came closer to its limit.

import { once } from 'node:events';
import { createWriteStream, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { kill, pidOf, type SwarmHarness, statusOf, until, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = 'startup time and memory with a CSV of a million unique rows on two nodes, compared with 1,000 rows';

const ROWS = 1_000_000;
const ROWS_BASELINE = 1_000;
const NODES = 2;
const FORMED_S_GOAL = 15;
const MEMORY_MB_GOAL = 300;
const BYTES_PER_MB = 1e6;
const LINES_PER_WRITE = 10_000;

interface Measured {
  readonly formedS: number;
  /** Peak memory of the seed, which is the command's own process, and of the larger node. */
  readonly seedMb: number;
  readonly nodeMb: number;
}

const scenario = (url: string): string => `name: million-rows
targets: { api: ${url} }
data: { people: { file: people.csv, unique: true } }
groups:
  people:
    type: http
    data: people
    load: { endpoints: 200, shape: [{ step: 100%, for: 1m }] }
    behavior:
      baseUrl: \${targets.api}
      think: 1s
      requests: [{ name: log in, method: POST, url: /, json: { user: '\${data.user}', password: '\${data.password}' } }]
`;

async function writeRows(path: string, count: number): Promise<void> {
  const file = createWriteStream(path);
  file.write('user,password\n');
  for (let first = 0; first < count; first += LINES_PER_WRITE) {
    const size = Math.min(LINES_PER_WRITE, count - first);
    const lines = Array.from({ length: size }, (_, index) => `user${first + index}@example.test,secret-${first + index}\n`);
    if (!file.write(lines.join(''))) await once(file, 'drain');
  }
  file.end();
  await finished(file);
}

/** Returns the peak resident set size. */
function peakMb(pid: number): number {
  const found = /^VmHWM:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return (Number(found?.[1] ?? Number.NaN) * 1024) / BYTES_PER_MB;
}

async function measure(swarm: SwarmHarness, url: string, count: number): Promise<Measured> {
  await writeRows(join(swarm.folder, 'people.csv'), count);
  const runs = join(swarm.folder, `runs-${count}`);
  const flags = ['--nodes', String(NODES), '--workers', '1', '--run-folder', runs, '--quiet', '--no-color'];
  const run = swarm.start(['run', swarm.writeScenario(scenario(url)), ...flags]);
  const folderOf = (name: string): string => join(runs, 'latest', 'nodes', name);
  const hasBegun = async (): Promise<true | null> => (((await statusOf(folderOf('seed')))?.sinceT0Ms ?? -1) >= 0 ? true : null);
  await until('the load begins', hasBegun, [run], 120_000);
  const formedS = (monotonicNowMs() - run.startedAtMs) / 1000;
  const nodes: number[] = [];
  for (let index = 1; index <= NODES; index++) {
    const folder = folderOf(`node-${index}`);
    const workers = (await statusOf(folder))?.workerPids ?? [];
    const [nodeProcessMb = Number.NaN, ...workerMbs] = [pidOf(folder), ...workers].map(peakMb);
    out(`  node ${index}: ${nodeProcessMb.toFixed(0)} MB, its worker ${workerMbs.map((mb) => mb.toFixed(0)).join(', ')} MB`);
    nodes.push(workerMbs.reduce((sum, mb) => sum + mb, nodeProcessMb));
  }
  const seedMb = peakMb(pidOf(folderOf('seed')));
  const nodeMb = Math.max(...nodes);
  publish(`Time until the load begins, with ${amount(count)} rows`, amount(formedS, 's'));
  publish('Peak memory of the seed; of a node with its workers', `${amount(seedMb, 'MB')}; ${amount(nodeMb, 'MB')}`);
  kill(run.pid, 'SIGINT');
  await run.ended;
  return { formedS, seedMb, nodeMb };
}

export async function bench(_options: BenchOptions): Promise<BenchResult> {
  const target = createServer((_request, response) => response.end('x'));
  await new Promise<void>((done) => target.listen(0, '127.0.0.1', done));
  const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}`;
  try {
    const [few, many] = await withSwarmHarness(
      async (swarm) => [await measure(swarm, url, ROWS_BASELINE), await measure(swarm, url, ROWS)] as const,
    );
    const memory = Math.max(many.seedMb, many.nodeMb);
    if (many.formedS / FORMED_S_GOAL > memory / MEMORY_MB_GOAL)
      return { figure: many.formedS, unit: 's', baseline: few.formedS, reach: FORMED_S_GOAL, better: 'lower' };
    return { figure: memory, unit: 'MB', baseline: Math.max(few.seedMb, few.nodeMb), reach: MEMORY_MB_GOAL, better: 'lower' };
  } finally {
    target.closeAllConnections();
    target.close();
  }
}
