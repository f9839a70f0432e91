// Benchmark `first-request`: how long a user waits for `quilt-swarm URL --users N --for 1s`, with one node and with
// four. It measures the time from starting the command until the target receives the first request, and from the end of
// the load until the command exits. The program is a fresh build behind the package's entry script, as npm installs it.
// The baseline is k6 with one virtual user against the same target, if `k6` is on the PATH.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/app/doctor/checks.ts';
import { type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { rootPath, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = 'time from the command to the first request, and from the end of the load to the exit, compared with k6';

const LOAD_MS = 1000;
const FIRST_REQUEST_MS_MAX = 1500;

interface Timing {
  readonly firstRequestMs: number;
  readonly exitMs: number;
}

/** Runs one command against a dedicated target. `argvFor` receives the target's URL. */
async function timeOnce(folder: string, argvFor: (url: string) => readonly string[]): Promise<Timing> {
  let firstRequestAtMs = Number.NaN;
  const server = createServer((_request, response) => {
    if (Number.isNaN(firstRequestAtMs)) firstRequestAtMs = monotonicNowMs();
    response.end('ok');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const [program = '', ...args] = argvFor(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    const startedAtMs = monotonicNowMs();
    const child = spawn(program, args, { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'], timeout: 60_000 });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    const [exitCode] = await once(child, 'close');
    if (exitCode !== 0) throw new Error(`${program} exited with ${exitCode}:\n${output}`);
    return { firstRequestMs: firstRequestAtMs - startedAtMs, exitMs: monotonicNowMs() - firstRequestAtMs - LOAD_MS };
  } finally {
    server.closeAllConnections();
    server.close();
  }
}

/** Prints the median and the worst of both times, and returns the median time to the first request. */
async function measure(name: string, runs: number, time: () => Promise<Timing>): Promise<number> {
  const timings: Timing[] = [];
  for (let run = 0; run < runs; run++) timings.push(await time());
  const firsts = timings.map(({ firstRequestMs }) => firstRequestMs);
  const text = (values: readonly number[]): string => `${quantile(values, 0.5).toFixed(0)} ms (worst ${Math.max(...values).toFixed(0)})`;
  publish(`Time from the command to the first request, ${name}`, text(firsts));
  publish(`Time from the end of the load to exit, ${name}`, text(timings.map(({ exitMs }) => exitMs)));
  return quantile(firsts, 0.5);
}

/** One node is the default for this load, and `--nodes 1` would move it into a process of its own. */
const nodeFlags = (nodes: number): string[] => (nodes === 1 ? [] : ['--nodes', `${nodes}`]);

function k6Command(k6: string, folder: string, url: string): string[] {
  const script = join(folder, 'k6.js');
  writeFileSync(script, `import http from 'k6/http';\nexport default function () { http.get('${url}'); }\n`);
  return [k6, 'run', '--no-usage-report', '--address', '127.0.0.1:0', '--vus', '1', '--duration', `${LOAD_MS}ms`, script];
}

export const bench = ({ quick }: BenchOptions): Promise<BenchResult> =>
  withSwarmHarness(async ({ folder }) => {
    const runs = quick ? 2 : 10;
    const entry = join(folder, 'node', 'quilt-swarm.mjs');
    cpSync(join(rootPath, 'node', 'quilt-swarm.mjs'), entry);
    const timeSwarm = (nodes: number) => (): Promise<Timing> =>
      timeOnce(folder, (url) => [process.execPath, entry, url, '--users', `${nodes}`, '--for', `${LOAD_MS}ms`, ...nodeFlags(nodes)]);
    const medianMs = await measure('1 node', runs, timeSwarm(1));
    await measure('4 nodes', runs, timeSwarm(4));
    const k6 = findExecutable('k6');
    if (k6 === undefined) out('k6 is not on the PATH, so there is no baseline (conda-forge has it)');
    const baseline = k6 === undefined ? null : await measure('k6', runs, () => timeOnce(folder, (url) => k6Command(k6, folder, url)));
    return { figure: medianMs, unit: 'ms', baseline, reach: FIRST_REQUEST_MS_MAX, better: 'lower' };
  });
