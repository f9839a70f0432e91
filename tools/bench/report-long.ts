// report-long: time, memory and size of the page of `report`, in a process of its own. The aim is for 700 nodes, 3 hours
// and 40 metrics: 7.56 million windows. Two cuts through that are run: all the time with few nodes, and all nodes for a
// short time. The figure is NOT measured at full size: it is the first cut, and the other windows at the pace of the
// second. Windows are drawn, not simulated: 10 trends of 50 log-normal samples, 20 counters, 5 rates, 5 gauges.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createRng, type Rng } from '../../node/base/rng.ts';
import { createStatistics } from '../../node/report/stats.ts';
import type { Series } from '../../node/report/stats-types.ts';
import { formatBytes } from '../../node/report/units.ts';
import { encodeWindow } from '../../node/report/window-codec.ts';
import { openRunFolder, RUN_FILES } from '../../node/runtime/run-folder.ts';
import type { BenchOptions, BenchResult } from '../bench-kit.ts';
import { sourceEntry } from './kit/swarm-kit.ts';

export const about = 'the report of 700 nodes, 3 hours and 40 metrics, worked out from a long and a wide part of it';

const NODES = 700;
const SECONDS = 3 * 3600;
const TELL_USAGE = `data:text/javascript,import { writeSync } from 'node:fs';
  process.on('exit', () => writeSync(3, JSON.stringify(process.resourceUsage())));`;
const health = { cpuCores: 1, memoryMb: 200, loopDelayMsMax: 5, latenessMsP99: 1, socketDrops: 0, tainted: [] };
const load = [{ group: 'visitors', owned: 100, active: 100, started: 1, finished: 1, failed: 0, claims: ['0.0'] }];

function drawSeries(rng: Rng): readonly Series[] {
  const statistics = createStatistics();
  const recorder = statistics.tagged({ group: 'visitors' });
  const normal = (): number => Math.sqrt(-2 * Math.log(1 - rng.float())) * Math.cos(2 * Math.PI * rng.float());
  for (let index = 0; index < 10; index++) {
    const trend = recorder.trend(index === 0 ? 'http_req_duration' : `step_${index}_duration`);
    for (let sample = 0; sample < 50; sample++) trend.record(30 * Math.exp(normal() / 2));
  }
  for (let index = 0; index < 20; index++) recorder.counter(`counter_${index}`).add(1 + rng.below(100));
  for (let index = 0; index < 5; index++) {
    recorder.rate(`rate_${index}`).add(rng.float() < 0.99, 50);
    recorder.gauge(`gauge_${index}`).set(1 + rng.below(100));
  }
  return statistics.snapshot().series;
}

function writeLongRun(folder: string, nodes: number, seconds: number): void {
  const rng = createRng(1);
  const pool = Array.from({ length: 200 }, () => drawSeries(rng));
  const run = openRunFolder(folder);
  for (let number = 1; number <= seconds; number++) {
    const payloads = new Map<number, Uint8Array>();
    for (let node = 0; node < nodes; node++) {
      const drawn = rng.below(pool.length);
      const window = { number, startMs: number * 1000, durationMs: 1000, series: pool[drawn]!, errors: [], health, load };
      const payload = payloads.get(drawn) ?? encodeWindow(window);
      payloads.set(drawn, payload);
      run.appendWindows(`node-${node}`, [{ number, payload }]);
    }
  }
  run.close();
}

/** Seconds of processor time. */
function measure(nodes: number, seconds: number): number {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-report-long-'));
  try {
    writeLongRun(folder, nodes, seconds);
    const words = ['--import', TELL_USAGE, sourceEntry, 'report', folder];
    const { status, stderr, output } = spawnSync(process.execPath, words, { stdio: ['ignore', 'ignore', 'pipe', 'pipe'] });
    if (status !== 0) throw new Error(`report failed: ${stderr}`);
    const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(String(output[3])) as NodeJS.ResourceUsage;
    const busyS = (userCPUTime + systemCPUTime) / 1e6;
    const sizeOf = (name: string): string => formatBytes(statSync(join(folder, name)).size);
    const took = `${busyS.toFixed(1)} core-seconds, ${formatBytes(maxRSS * 1024)} of memory, a page of ${sizeOf('report.html')}`;
    process.stdout.write(`${nodes} nodes for ${seconds} s, ${sizeOf(RUN_FILES.windows)}: ${took}\n`);
    return busyS;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [fewNodes, fewSeconds] = quick ? [1, 20] : [7, 108];
  const longS = measure(fewNodes, SECONDS);
  const windowS = measure(NODES, fewSeconds) / (NODES * fewSeconds);
  const figure = longS + windowS * (NODES - fewNodes) * SECONDS;
  return { figure, unit: 'core-seconds, extrapolated', baseline: null, reach: 60, better: 'lower' };
}
