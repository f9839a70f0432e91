// Measures the generator's health in one worker (P8): CPU, memory, event loop delay, and the lateness of scheduled
// work. It is read once per second with each delta. The node adds its own measurements and decides whether a window is
// tainted.

import { readFileSync } from 'node:fs';
import { tryOr } from '../../base/errors.ts';
import { BYTES_PER_MB } from '../../stats/units.ts';
import type { WorkerHealth } from './protocol.ts';

/** The first period can be a few milliseconds long, in which the compiler threads alone would seem to fill a core. */
const FIRST_PERIOD_MS_MIN = 1000;
/** Buckets grow by the fourth root of 2 (19%) from 0.05 ms, so 80 of them reach 50 s. */
const BUCKETS = 80;
const FIRST_MS = 0.05;
/** Maximum number of reasons per second. They are a few fixed strings. */
const REASONS_MAX = 10;

export function createHealthMeter(startMs: number, readWaitMs = runQueueWaitMs) {
  let loopDelayMsMax = 0;
  const buckets = new Uint32Array(BUCKETS);
  let lastMs = startMs;
  let periodMsMin = 1;
  let lastCpu = process.cpuUsage();
  let socketDrops = 0;
  const tainted = new Set<string>();
  let last: WorkerHealth = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };
  let lastWaitMs = readWaitMs();
  /**
   * Returns this second's delays and taints so far, with the previous second's CPU use, because a few milliseconds of
   * it would be noise.
   */
  const peek = (tickLateMs = 0): WorkerHealth => ({
    ...last,
    loopDelayMsMax: Math.max(tickLateMs, loopDelayMsMax),
    latenessMsP99: percentile(buckets, 0.99),
    socketDrops,
    tainted: [...tainted],
  });
  return {
    /** Records how late one scheduled action started. */
    noteLateMs(lateMs: number): void {
      const bucket = lateMs <= FIRST_MS ? 0 : Math.min(BUCKETS - 1, Math.ceil(Math.log2(lateMs / FIRST_MS) * 4));
      buckets[bucket] = (buckets[bucket] ?? 0) + 1;
    },
    /** Records a delay of the event loop that has ended at `nowMs`. */
    noteLoopDelay(delayMs: number, nowMs: number): void {
      // The part before the latest reading belongs to an earlier second.
      loopDelayMsMax = Math.max(loopDelayMsMax, Math.min(delayMs, nowMs - lastMs));
    },
    /** Records packets dropped at a local socket, or a socket that could not be created for lack of ports, descriptors or buffers. */
    noteSocketDrops(count: number): void {
      socketDrops += count;
    },
    /** Records an endpoint type's reason for tainting this second. */
    taint(reason: string): void {
      if (tainted.size < REASONS_MAX) tainted.add(reason);
    },
    /**
     * Returns the measurements since the last call. `tickLateMs` is the lateness of the call itself, which reveals a
     * stall that has not been recorded yet.
     */
    take(nowMs: number, tickLateMs: number): WorkerHealth {
      const cpu = process.cpuUsage(lastCpu);
      const elapsedMs = Math.max(periodMsMin, nowMs - lastMs);
      periodMsMin = 1;
      const waitMs = readWaitMs();
      last = {
        ...peek(tickLateMs),
        cpuCores: (cpu.user + cpu.system) / 1000 / elapsedMs,
        cpuWaitCores: Number.isNaN(waitMs - lastWaitMs) ? undefined : (waitMs - lastWaitMs) / elapsedMs,
        // The read needs a file descriptor, and the delta that reports their exhaustion must still be sent.
        memoryMb: tryOr(last.memoryMb, () => process.memoryUsage.rss() / BYTES_PER_MB),
      };
      lastWaitMs = waitMs;
      lastMs = nowMs;
      lastCpu = process.cpuUsage();
      socketDrops = 0;
      tainted.clear();
      buckets.fill(0);
      loopDelayMsMax = 0;
      return last;
    },
    peek,
    /** Discards all measurements so far. */
    reset(nowMs: number): void {
      last = { ...this.take(nowMs, 0), cpuCores: 0, cpuWaitCores: undefined };
      periodMsMin = FIRST_PERIOD_MS_MIN;
    },
  };
}

export type HealthMeter = ReturnType<typeof createHealthMeter>;

/** Returns the upper bound of the bucket that holds the given quantile, or 0 if there are no samples. */
function percentile(buckets: Uint32Array, quantile: number): number {
  const total = buckets.reduce((sum, count) => sum + count, 0);
  let seen = 0;
  for (const [index, count] of buckets.entries()) {
    seen += count;
    if (total > 0 && seen >= total * quantile) return FIRST_MS * 2 ** (index / 4);
  }
  return 0;
}

/** Returns the main thread's total run queue wait (Linux schedstat), or NaN if it cannot be read. */
const runQueueWaitMs = (): number => tryOr(Number.NaN, () => Number(readFileSync('/proc/self/schedstat', 'latin1').split(' ')[1]) / 1e6);
