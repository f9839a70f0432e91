// Benchmark `hls-density`: the number of viewers that one core of the generator sustains, with all metrics on. The
// stream is live, at 1 Mbit/s in two-second segments, from nginx on the same machine. The baseline makes the same
// requests with undici, with fewer viewers. Only the CPU time of the generator's process is counted.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { type BenchOptions, type BenchResult, cpuSecondsOf } from '../../bench-helpers.ts';
import { startStandaloneWorker } from '../shared/one-worker.ts';
import { type LiveStream, SEGMENT_S, startLiveStream } from './hls-density/stream.ts';

export const about = 'viewers of a 1 Mbit/s stream per core, compared with reading the bodies with undici';

const BPS = 1_000_000;
/**
 * nginx needs as much CPU for TLS as the viewers do. With more viewers, two cores are still catching up with the ramp
 * during the measurement.
 */
const SECURE_VIEWERS = 1000;
const RAMP_S = 10;
const bodiesPath = fileURLToPath(new URL('hls-density/bodies.ts', import.meta.url));
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function coresOf(pid: number, forMs: number): Promise<number> {
  const [startMs, before] = [monotonicNowMs(), cpuSecondsOf(pid)];
  await sleep(forMs);
  return (1000 * (cpuSecondsOf(pid) - before)) / (monotonicNowMs() - startMs);
}

async function measurePlayers(port: number, scheme: string, viewers: number, forMs: number, http2 = false): Promise<number> {
  const load = { endpoints: viewers, shape: [{ ramp: '100%', over: `${RAMP_S}s` }, { hold: '10m' }] };
  const behavior = { url: `${scheme}://127.0.0.1:${port}/live.m3u8`, insecureTls: true, http2 };
  const worker = await startStandaloneWorker({ name: 'hls', groups: { viewers: { type: 'hls', load, behavior } } }, [`127.0.0.1:${port}`]);
  let [played, stalled, segments] = [0, 0, 0];
  worker.onDelta(({ series }) => {
    for (const { metric, data } of series) {
      if (metric === 'hls_stalled' && data.kind === 'rate') [played, stalled] = [played + data.total - data.pass, stalled + data.pass];
      if (metric === 'hls_load_share' && data.kind === 'trend') segments += data.count;
    }
  });
  try {
    await sleep(RAMP_S * 1000 + 3000);
    [played, stalled, segments] = [0, 0, 0];
    const cores = await coresOf(worker.pid, forMs);
    const due = (viewers * forMs) / 1000 / SEGMENT_S;
    const perCore = viewers / cores;
    out(
      `${scheme}${http2 ? ', HTTP/2' : ''}: ${viewers} viewers, ${cores.toFixed(2)} cores: ${Math.round(perCore)} per core; ${segments} of ${Math.round(due)} segments, ` +
        `playback stalled ${((100 * stalled) / (played + stalled)).toFixed(2)} % of the time`,
    );
    return perCore;
  } finally {
    await worker.close();
  }
}

async function measureBaseline(port: number, viewers: number, forMs: number): Promise<number> {
  const child = spawn(process.execPath, [bodiesPath, String(viewers), `http://127.0.0.1:${port}`, String(SEGMENT_S * 1000)], {
    stdio: 'ignore',
  });
  await once(child, 'spawn');
  try {
    await sleep(5000);
    const cores = await coresOf(child.pid as number, forMs);
    out(`undici: ${viewers} viewers, ${cores.toFixed(2)} cores: ${Math.round(viewers / cores)} per core`);
    return viewers / cores;
  } finally {
    child.kill('SIGKILL');
  }
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  if (!existsSync('/usr/sbin/nginx')) throw new Error('nginx is not installed: apt-get install nginx-light');
  const stream: LiveStream = await startLiveStream(BPS);
  const forMs = quick ? 5000 : 20_000;
  try {
    const perCore = await measurePlayers(stream.httpPort, 'http', quick ? 1000 : 3000, forMs);
    if (!quick) for (const http2 of [false, true]) await measurePlayers(stream.httpsPort, 'https', SECURE_VIEWERS, forMs, http2);
    const baseline = await measureBaseline(stream.httpPort, 500, forMs);
    return { figure: perCore, unit: 'viewers/core', baseline, reach: 5000, better: 'higher' };
  } finally {
    await stream.close();
  }
}
