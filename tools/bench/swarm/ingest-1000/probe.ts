// Loaded into each voter's process with --import. Once per second, it appends a sample of the main event loop and of
// the process to a file in the working directory that is named after the process ID.

import { appendFileSync, readFileSync } from 'node:fs';
import { monitorEventLoopDelay, performance } from 'node:perf_hooks';
import { isMainThread } from 'node:worker_threads';
import { wallNowMs } from '../../../../node/adapters/clock.ts';

/** Totals since the start of the process, except the stall and the memory. */
export interface VoterSample {
  readonly wallMs: number;
  readonly loopCpuMs: number;
  /** Includes the time for which the loop was waiting for a core. */
  readonly loopActiveMs: number;
  readonly processCpuMs: number;
  /** The longest event loop stall since the previous sample. */
  readonly stallMs: number;
  readonly residentBytes: number;
  readonly writtenBytes: number;
}

const RESOLUTION_MS = 10;
const cpuMs = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1000;

if (isMainThread) {
  const delays = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  delays.enable();
  let sampledMs = performance.now();
  setInterval(() => {
    // Resetting the histogram loses the interval in progress, so this timer's own lateness is counted too.
    const lateMs = performance.now() - sampledMs - 1000;
    sampledMs = performance.now();
    const sample: VoterSample = {
      wallMs: wallNowMs(),
      loopCpuMs: cpuMs(process.threadCpuUsage()),
      loopActiveMs: performance.eventLoopUtilization().active,
      processCpuMs: cpuMs(process.cpuUsage()),
      stallMs: Math.max(0, lateMs, delays.max / 1e6 - RESOLUTION_MS),
      residentBytes: process.memoryUsage.rss(),
      writtenBytes: Number(/^write_bytes: (\d+)/m.exec(readFileSync('/proc/self/io', 'utf8'))?.[1]),
    };
    delays.reset();
    appendFileSync(`samples-${process.pid}.jsonl`, `${JSON.stringify(sample)}\n`);
  }, 1000).unref();
}
