// Benchmark `proxy-fault`: the fault proxy of a real `run --proxy`. It measures the round-trip time that the proxy adds without
// a fault, the delay that a fault applies, and the throughput of one connection in each direction. The baseline is haproxy
// in TCP mode with one thread, in alternating rounds. The clients and the upstream run in this process.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { isConnectionRefused } from '../../../node/adapters/connection-probe.ts';
import { findFreePort } from '../../../node/base/programs/free-port.ts';
import { amount, type BenchOptions, type BenchResult, cpuSecondsOf, publish, quantile } from '../../bench-helpers.ts';
import { type HarnessProcess, pidOf, type SwarmHarness, until, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about =
  'throughput of the fault proxy in its slower direction, compared with haproxy in TCP mode; also its added and applied delay';

const HOST = '127.0.0.1';
const BLOCK = Buffer.alloc(2 ** 20, 1);
const BLOCKS = 512;
const DELAYS_MS = [20, 100];
const DIRECTIONS = ['download', 'upload'] as const;

const scenario = (port: number): string => `name: proxy-fault
groups:
  idle:
    type: http
    load: { endpoints: 1, shape: [{ step: 1, for: 5m }] }
    behavior: { think: 5s, requests: [{ url: 'http://${HOST}:${port}/' }] }
`;

async function sendBlocks(socket: Socket): Promise<void> {
  for (let block = 0; block < BLOCKS; block++) if (!socket.write(BLOCK)) await once(socket, 'drain');
  socket.end();
}

let scenarioRequests = 0;

/** The first byte selects the service. Anything else is the scenario's request. */
function serve(socket: Socket): void {
  socket.on('error', () => undefined);
  socket.once('data', (first: Buffer) => {
    const service = first.toString('latin1', 0, 1);
    if (service === 'd') void sendBlocks(socket);
    else if (service === 'e') socket.pipe(socket).write(first);
    else if (service !== 'u') {
      scenarioRequests++;
      socket.end('HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n');
    }
  });
}

async function medianRoundTripMs(port: number, count: number): Promise<number> {
  const socket = connect({ host: HOST, port, noDelay: true });
  const times: number[] = [];
  while (times.length < count) {
    const startMs = performance.now();
    socket.write('e');
    await once(socket, 'data');
    times.push(performance.now() - startMs);
  }
  socket.destroy();
  return quantile(times, 0.5);
}

async function megabytesPerS(port: number, direction: (typeof DIRECTIONS)[number]): Promise<number> {
  const startMs = performance.now();
  const socket = connect({ host: HOST, port, onread: { buffer: Buffer.alloc(BLOCK.length), callback: () => true } });
  socket.write(direction.slice(0, 1));
  await Promise.all([direction === 'upload' && sendBlocks(socket), once(socket, 'end')]);
  const bytes = direction === 'upload' ? socket.bytesWritten - 1 : socket.bytesRead;
  if (bytes !== BLOCKS * BLOCK.length) throw new Error(`the ${direction} ended after ${bytes} bytes`);
  return bytes / 1000 / (performance.now() - startMs);
}

interface Contender {
  readonly port: number;
  readonly pid: number;
}

async function compareThroughput(contenders: readonly Contender[], rounds: number): Promise<{ figure: number; baseline: number }> {
  const results = [];
  for (const direction of DIRECTIONS) {
    const runs = contenders.map((each) => ({ ...each, rates: [] as number[], cpuS: cpuSecondsOf(each.pid) }));
    for (let round = 0; round < rounds; round++) for (const { port, rates } of runs) rates.push(await megabytesPerS(port, direction));
    const [figure = Number.NaN, baseline = Number.NaN] = runs.map(({ rates }) => quantile(rates, 0.5));
    const costs = runs.map(({ pid, cpuS }) => (((cpuSecondsOf(pid) - cpuS) * 1e9) / (rounds * BLOCKS * BLOCK.length)).toFixed(2));
    publish(`Throughput of one connection, ${direction}`, amount(figure, 'MB/s'), `haproxy: ${amount(baseline, 'MB/s')}`);
    publish(`CPU time per GB, ${direction}`, `${costs[0]} s`, `haproxy: ${costs[1]} s`);
    results.push({ figure, baseline });
  }
  return results.reduce((worst, each) => (each.figure / each.baseline < worst.figure / worst.baseline ? each : worst));
}

async function measureDelays(harness: SwarmHarness, runFolder: string, port: number, baseMs: number): Promise<void> {
  async function command(...args: string[]): Promise<void> {
    const child = harness.start([...args, '--run', runFolder]);
    await child.ended;
    if (child.exitCode() !== 0) throw new Error(`${args[0]} failed:\n${child.text()}`);
  }
  for (const delayMs of DELAYS_MS) {
    await command('break', 'proxy', `{ name: bench, delay: ${delayMs}ms }`, '--for', '1m');
    const appliedMs = (await medianRoundTripMs(port, 2000 / delayMs)) - baseMs;
    await command('heal');
    const error = (100 * (appliedMs / delayMs - 1)).toFixed(1);
    publish(`Applied delay for ${delayMs} ms, p50`, `${appliedMs.toFixed(2)} ms, ${error} % off`);
  }
}

const untilListening = (port: number, processes: readonly HarnessProcess[]): Promise<true> =>
  until(`port ${port} is open`, async () => ((await isConnectionRefused(HOST, port)) ? null : true), processes);

async function measure(harness: SwarmHarness, upstreamPort: number, rounds: number): Promise<BenchResult> {
  const [port, haproxyPort] = [await findFreePort('tcp', HOST), await findFreePort('tcp', HOST)];
  const config = join(harness.folder, 'haproxy.cfg');
  const section = `listen bench\n mode tcp\n bind ${HOST}:${haproxyPort}\n server upstream ${HOST}:${upstreamPort}`;
  writeFileSync(config, `global\n nbthread 1\n maxconn 100\n${section}\n`);
  const haproxy = spawn('haproxy', ['-db', '-f', config], { stdio: 'ignore' });
  try {
    await once(haproxy, 'spawn');
    const runs = join(harness.folder, 'runs');
    const flags = ['--proxy', `bench=${port}:${HOST}:${upstreamPort}`, '--run-folder', runs];
    const run = harness.start(['run', harness.writeScenario(scenario(upstreamPort)), ...flags]);
    await Promise.all([untilListening(port, [run]), untilListening(haproxyPort, [run])]);
    await until('the load runs', () => scenarioRequests > 0 || null, [run]);
    const runFolder = join(runs, readdirSync(runs, { withFileTypes: true }).find((entry) => entry.isDirectory())?.name ?? '');
    const directMs = await medianRoundTripMs(upstreamPort, 5000);
    const proxiedMs = await medianRoundTripMs(port, 5000);
    const haproxyMs = await medianRoundTripMs(haproxyPort, 5000);
    publish(
      'Added round-trip time without a fault, p50',
      amount(proxiedMs - directMs, 'ms'),
      `haproxy: ${amount(haproxyMs - directMs, 'ms')}`,
    );
    await measureDelays(harness, runFolder, port, proxiedMs);
    const ours = { port, pid: pidOf(join(runFolder, 'nodes', 'scout-1')) };
    const throughput = await compareThroughput([ours, { port: haproxyPort, pid: haproxy.pid ?? 0 }], rounds);
    return { ...throughput, unit: 'MB/s', reach: 0.5, reachIs: 'ratio', better: 'higher' };
  } finally {
    haproxy.kill();
  }
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const upstream = createServer({ noDelay: true }, serve).listen(0, HOST);
  await once(upstream, 'listening');
  try {
    return await withSwarmHarness((harness) => measure(harness, (upstream.address() as AddressInfo).port, quick ? 1 : 5));
  } finally {
    upstream.close();
  }
}
