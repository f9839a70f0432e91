// Monitors the health of the load generator (P8): the CPU, memory and event loop delay of the node process, combined
// with what its workers report. If a metric shows that the generator, not the target, influenced the samples of a
// second, that window is tainted with the reason. The verdict decides what tainted windows mean.

import { monitorEventLoopDelay } from 'node:perf_hooks';
import { TAINT_CAUSES } from '../../results/schemas/taint-causes.ts';
import type { GeneratorHealth, GroupLoad } from '../../stats/stats-types.ts';
import { BYTES_PER_MB } from '../../stats/units.ts';
import type { WorkerHealth } from '../worker/protocol.ts';
import type { AllowanceMonitor } from './network-allowances.ts';
import { taintCauseOf } from './taint-cause.ts';

export const HEALTH_LIMITS = {
  /** Endpoints that start this late no longer represent the planned load. */
  latenessMsP99Max: 250,
  /** A worker whose event loop stalled this long added the delay to every sample in progress. */
  workerLoopDelayMsMax: 250,
  /** A worker can use only one core, and starts queuing at this utilization. */
  workerCpuCoresMax: 0.95,
} as const;

const NS_PER_MS = 1e6;
const US_PER_MS = 1e3;
/** A worker averages its CPU use over at least this time. */
const WORKER_PERIOD_MS = 1000;
/** Sampling period of the delay monitor, which is subtracted from its readings. */
const RESOLUTION_MS = 20;

export interface HealthMonitor {
  /**
   * Adds a worker's report for the current second. With several reports in one second, the latest memory use and the
   * worst other values count.
   */
  add(worker: number, health: WorkerHealth, load?: readonly GroupLoad[]): void;
  /** Returns the health since the last call. */
  take(nowMs: number): GeneratorHealth;
  close(): void;
}

export interface HealthOptions {
  /** Monitoring the event loop wakes the process 50 times per second, which is too much overhead for a host under test. */
  readonly watchesLoop?: boolean;
  /** The cores that the node may use. If set, a tainted window also names the cause. */
  readonly cores?: number;
  readonly allowances?: AllowanceMonitor | null;
}

export function createHealthMonitor(
  startMs: number,
  { watchesLoop = true, cores = 0, allowances = null }: HealthOptions = {},
): HealthMonitor {
  const delays = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  if (watchesLoop) delays.enable();
  const workers = new Map<number, WorkerHealth>();
  let cpu = process.cpuUsage();
  let takenAtMs = startMs;
  let residentMb = 0;
  let [turnover, turnoverBefore] = [0, 0];

  const ownMb = (): number => {
    try {
      residentMb = process.memoryUsage.rss() / BYTES_PER_MB;
    } catch {
      // No file descriptor is available to read it. Keep the last value, because the window must still close.
    }
    return residentMb;
  };

  const ownCores = (nowMs: number): number => {
    const before = cpu;
    cpu = process.cpuUsage();
    const elapsedMs = Math.max(1, nowMs - takenAtMs);
    takenAtMs = nowMs;
    return (cpu.user - before.user + cpu.system - before.system) / US_PER_MS / elapsedMs;
  };

  return {
    add(worker, health, load = []) {
      for (const { started, finished, failed } of load) turnover += started + finished + failed;
      const before = workers.get(worker);
      workers.set(worker, before === undefined ? health : worse(before, health));
    },
    take(nowMs) {
      const each = [...workers.values()];
      const highest = (pick: (health: WorkerHealth) => number): number => each.reduce((max, one) => Math.max(max, pick(one)), 0);
      const sum = (pick: (health: WorkerHealth) => number): number => each.reduce((total, one) => total + pick(one), 0);
      const ownDelayMs = Math.max(0, delays.max / NS_PER_MS - RESOLUTION_MS);
      delays.reset();
      const durationMs = Math.max(WORKER_PERIOD_MS, nowMs - takenAtMs);
      const cpuCores = ownCores(nowMs) + sum((one) => one.cpuCores);
      const tainted = taintReasonsOf(each);
      const usage = { workers: each, durationMs, utilization: cpuCores / cores, turnover, turnoverBefore };
      const cause = tainted.length > 0 && cores > 0 ? taintCauseOf(usage) : null;
      if (cause !== null) tainted.push(TAINT_CAUSES[cause].reason);
      const exceeded = allowances?.take() ?? [];
      if (exceeded.length > 0) tainted.push(...exceeded, TAINT_CAUSES['network-allowance'].reason);
      [turnover, turnoverBefore] = [0, turnover];
      const health: GeneratorHealth = {
        cpuCores,
        memoryMb: ownMb() + sum((one) => one.memoryMb),
        loopDelayMsMax: Math.max(
          Number.isFinite(ownDelayMs) ? ownDelayMs : 0,
          highest((one) => one.loopDelayMsMax),
        ),
        latenessMsP99: highest((one) => one.latenessMsP99),
        socketDrops: sum((one) => one.socketDrops),
        tainted,
      };
      workers.clear();
      return health;
    },
    close() {
      delays.disable();
      allowances?.close();
    },
  };
}

function worse(before: WorkerHealth, now: WorkerHealth): WorkerHealth {
  return {
    cpuCores: Math.max(before.cpuCores, now.cpuCores),
    cpuWaitCores: Math.max(before.cpuWaitCores ?? 0, now.cpuWaitCores ?? 0),
    memoryMb: now.memoryMb,
    loopDelayMsMax: Math.max(before.loopDelayMsMax, now.loopDelayMsMax),
    latenessMsP99: Math.max(before.latenessMsP99, now.latenessMsP99),
    socketDrops: Math.max(before.socketDrops, now.socketDrops),
    tainted: [...before.tainted, ...now.tainted],
  };
}

/** Returns the reasons why this second's samples are tainted. The node process's own delay is not one, because it generates no load. */
export function taintReasonsOf(workers: readonly WorkerHealth[]): string[] {
  const reasons = new Set<string>();
  for (const { cpuCores, loopDelayMsMax, latenessMsP99, socketDrops, tainted } of workers) {
    for (const reason of tainted) reasons.add(reason);
    if (latenessMsP99 > HEALTH_LIMITS.latenessMsP99Max) reasons.add('endpoints started late');
    if (loopDelayMsMax > HEALTH_LIMITS.workerLoopDelayMsMax) reasons.add('worker stalled');
    if (cpuCores > HEALTH_LIMITS.workerCpuCoresMax) reasons.add('worker at its CPU limit');
    if (socketDrops > 0) reasons.add(TAINT_CAUSES['socket-drops'].reason);
  }
  return [...reasons];
}
