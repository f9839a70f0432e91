// console-load: measures the CPU cost to the coordinator of five console viewers. It runs one local node with
// --console, so one process is seed, coordinator and console, which is the worst case. CPU time is read from /proc with
// no viewers, and again while five sockets receive everything that a page does. The result is the difference, in cores.

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import WebSocket from 'ws';
import { monotonicNowMs, wallNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { createRuntimeClock, wait } from '../../../node/runtime/runtime-clock.ts';
import { type BenchOptions, type BenchResult, cpuSecondsOf } from '../../bench-helpers.ts';

export const about = 'CPU cost of five console viewers to the coordinator, in cores, compared with none';

const VIEWERS = 5;
const LINK_MS_MAX = 60_000;
const entry = fileURLToPath(new URL('../../../node/quilt-swarm.mjs', import.meta.url));
const clock = createRuntimeClock(monotonicNowMs, wallNowMs);

async function coresOver(pid: number, seconds: number): Promise<number> {
  const before = cpuSecondsOf(pid);
  const fromMs = monotonicNowMs();
  await wait(clock, seconds * 1000);
  return ((cpuSecondsOf(pid) - before) * 1000) / (monotonicNowMs() - fromMs);
}

async function readConsoleLink(child: ChildProcess): Promise<URL> {
  let output = '';
  child.stderr?.on('data', (bytes: Buffer) => (output += bytes.toString()));
  child.stdout?.on('data', (bytes: Buffer) => (output += bytes.toString()));
  for (const untilMs = monotonicNowMs() + LINK_MS_MAX; monotonicNowMs() < untilMs; await wait(clock, 100)) {
    const link = /http:\/\/\S+#\S+/.exec(output)?.[0];
    if (link !== undefined) return new URL(link);
  }
  throw new Error(`no link: ${output}`);
}

async function connectViewers(link: URL): Promise<{ close(): void; bytes(): number }> {
  const headers = { origin: link.origin, 'content-type': 'application/json' };
  const body = JSON.stringify({ code: link.hash.slice(1) });
  const response = await fetch(`${link.origin}/api/v1/login`, { method: 'POST', headers, body });
  const cookie = (response.headers.get('set-cookie') ?? '').split(';')[0] ?? '';
  let bytes = 0;
  const sockets = Array.from({ length: VIEWERS }, () => {
    const socket = new WebSocket(`${link.origin.replace('http', 'ws')}/api/v1/live`, { headers: { cookie, origin: link.origin } });
    socket.on('message', (data: Buffer) => (bytes += data.length));
    return socket;
  });
  return { close: () => sockets.forEach((socket) => void socket.terminate()), bytes: () => bytes };
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const seconds = quick ? 8 : 25;
  const folder = mkdtempSync(join(tmpdir(), 'quilt-console-load-'));
  const target = createServer((_request, response) => response.end('x'));
  await new Promise<void>((done) => target.listen(0, '127.0.0.1', done));
  const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}`;
  const behavior = `{ baseUrl: '${url}', think: 1s, requests: [{ name: front, url: / }] }`;
  const load = `{ endpoints: 50, shape: [{ ramp: 100%, over: 2s }, { hold: 5m }] }`;
  writeFileSync(join(folder, 'load.yaml'), `name: load\ngroups:\n  visitors: { type: http, load: ${load}, behavior: ${behavior} }\n`);
  const child = spawn(process.execPath, [entry, 'run', 'load.yaml', '-n', '1', '--console'], {
    cwd: folder,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  try {
    const link = await readConsoleLink(child);
    await wait(clock, 6000);
    const pid = child.pid ?? -1;
    const idleCores = await coresOver(pid, seconds);
    const viewers = await connectViewers(link);
    await wait(clock, 2000);
    const viewedCores = await coresOver(pid, seconds);
    out(
      `${VIEWERS} viewers received ${(viewers.bytes() / 1e6).toFixed(2)} MB; the coordinator used ${idleCores.toFixed(4)} cores without them and ${viewedCores.toFixed(4)} with them`,
    );
    viewers.close();
    return { figure: Math.max(0, viewedCores - idleCores), unit: 'cores', baseline: idleCores, reach: 0.03, better: 'lower' };
  } finally {
    child.kill('SIGKILL');
    target.closeAllConnections();
    target.close();
    rmSync(folder, { recursive: true, force: true });
  }
}
