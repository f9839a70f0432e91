// k6-merge: runs one k6 script on three nodes and on plain k6. It verifies that both make the same iterations, and that the
// merged percentiles match the raw samples, which a wrapper copies in a second run. The figure is the CPU time of all
// quilt-swarm processes during the load, as a percentage of that of the k6 processes that they supervise.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/app/doctor/checks.ts';
import { k6Environment } from '../../../node/endpoints/k6/command.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { amount, type BenchOptions, type BenchResult, cpuSecondsOf, publish, quantile } from '../../bench-helpers.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = "CPU that supervising k6 on three nodes costs, relative to k6's own; iterations and percentiles against plain k6";

const PERCENTILES = [50, 90, 95, 99];
const COPIED_ITERATIONS = 30_000;
const PERCENTILE_ERROR_MAX = 0.01;

const script = (url: string, iterations: number): string => `import http from 'k6/http';
import { check } from 'k6';
export const options = {
  vus: 30,
  iterations: ${iterations},
  thresholds: { iterations: ['count>0'], http_req_duration: ${JSON.stringify(PERCENTILES.map((each) => `p(${each})<60000`))} },
};
export default function () {
  check(http.get('${url}/items'), { 'is ok': (response) => response.status === 200 });
}`;

interface CpuSeconds {
  readonly k6: number;
  readonly swarm: number;
}

function cpuOf(harness: SwarmHarness): CpuSeconds {
  const sum = (program: string): number =>
    harness
      .pids()
      .reduce((total, pid) => total + (readFileSync(`/proc/${pid}/cmdline`, 'utf8').startsWith(program) ? cpuSecondsOf(pid) : 0), 0);
  return { k6: sum(join(harness.folder, 'k6')), swarm: sum(process.execPath) };
}

/** Serves one run, and returns the CPU time between its first request and the end of its steady part. */
async function measure(harness: SwarmHarness, iterations: number, run: (path: string) => Promise<unknown>) {
  let requests = 0;
  const marks: CpuSeconds[] = [];
  const server = createServer((_request, response) => {
    requests++;
    // The first segment to finish takes its CPU time with it.
    if (requests === 1 || requests === iterations * 0.8) marks.push(cpuOf(harness));
    response.end('ok');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const path = join(harness.folder, 'test.js');
  writeFileSync(path, script(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, iterations));
  await run(path).finally(() => server.close());
  const [first, last] = marks;
  if (first === undefined || last === undefined) throw new Error(`the target got only ${requests} requests`);
  return { requests, k6: last.k6 - first.k6, swarm: last.swarm - first.swarm };
}

async function rawDurations(folder: string): Promise<number[]> {
  const values: number[] = [];
  for (const file of globSync(join(folder, 'raw-*')))
    for await (const line of createInterface({ input: createReadStream(file) }))
      if (line.startsWith('{"metric":"http_req_duration"')) values.push(JSON.parse(line).data.value);
  return values;
}

async function compare(harness: SwarmHarness, installed: string, iterations: number): Promise<BenchResult> {
  const { folder } = harness;
  const k6 = join(folder, 'k6');
  symlinkSync(installed, k6);
  mkdirSync(join(folder, 'sent'));
  const wrapper = `#!/bin/bash\nset -o pipefail\n[[ "$*" == *--paused* ]] || exec ${k6} "$@"\n${k6} "$@" | tee ${folder}/raw-$$\n`;
  writeFileSync(join(folder, 'sent/k6'), wrapper, { mode: 0o755 });
  const env = k6Environment({});
  const plain = await measure(harness, iterations, (path) => once(spawn(k6, ['run', '--quiet', path], { env, stdio: 'ignore' }), 'exit'));
  const runWith = (sent: string) => (path: string) =>
    harness.start(['run', path, '--nodes', '3', '--target', '127.0.0.1:*', '--with', `k6=${sent}`, '--quiet']).ended;
  // The copying changes how the samples arrive, so CPU time is measured in a run without it.
  mkdirSync(join(folder, 'direct'));
  writeFileSync(join(folder, 'direct/k6'), `#!/bin/sh\nexec ${k6} "$@"\n`, { mode: 0o755 });
  const merged = await measure(harness, iterations, runWith('direct'));
  await measure(harness, COPIED_ITERATIONS, runWith('sent'));

  const { thresholds }: Summary = JSON.parse(readFileSync(join(folder, 'runs/latest/summary.json'), 'utf8'));
  const observed = (expression: string): number => thresholds.find((each) => each.expression === expression)?.observed ?? Number.NaN;
  const raw = await rawDurations(folder);
  const errors = PERCENTILES.map((each) => Math.abs(observed(`p(${each})<60000`) / quantile(raw, each / 100) - 1));
  out(
    `iterations: ${plain.requests} with plain k6, ${merged.requests} on three nodes; ${observed('count>0')} of ${raw.length} copied ones reported`,
  );
  out(`error against the raw samples: ${PERCENTILES.map((each, at) => `p${each} ${(errors[at]! * 100).toFixed(3)} %`).join(', ')}`);
  publish('CPU time of the three k6 processes, which write their samples', amount(merged.k6, 's'), `Plain k6: ${amount(plain.k6, 's')}`);
  publish('CPU time of all quilt-swarm processes', amount(merged.swarm, 's'));
  if (plain.requests !== merged.requests || observed('count>0') !== raw.length) throw new Error('the iteration counts differ');
  if (!errors.every((error) => error <= PERCENTILE_ERROR_MAX)) throw new Error('a percentile is off by more than 1 %');
  publish('Iterations of one k6 script on three nodes', amount(merged.requests), `Plain k6: ${amount(plain.requests)}`);
  publish('Largest error of a percentile against the raw samples', amount(100 * Math.max(...errors), '%'));
  return { figure: (100 * merged.swarm) / merged.k6, unit: "% of k6's CPU", baseline: null, reach: 20, better: 'lower' };
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const installed = findExecutable('k6');
  if (installed === undefined) throw new Error('k6 is not on the PATH; quilt-swarm doctor --for-tests --install installs it');
  return withSwarmHarness((harness) => compare(harness, installed, quick ? 30_000 : 300_000));
}
