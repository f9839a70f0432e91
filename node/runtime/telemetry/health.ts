// Monitors the health of the load generator (P8): the CPU, memory and event loop delay of the node process, combined
// with what its workers report. If a metric shows that the generator, not the target, influenced the samples of a
// second, that window is tainted with the reason. The verdict decides what tainted windows mean.

import { monitorEventLoopDelay } from 'node:perf_hooks';
import { tryOr } from '../../base/errors.ts';
import { STALL_MS_MIN } from '../../results/measure/incidents.ts';
import { LATENESS, TAINT_CAUSES, WORKER_LOOP_DELAY_MS_MAX } from '../../results/schemas/taint-causes.ts';
import { sumOf } from '../../stats/numbers.ts';
import type { GeneratorHealth, GroupLoad } from '../../stats/stats-types.ts';
import { BYTES_PER_MB, formatElapsed } from '../../stats/units.ts';
import type { WorkerHealth } from '../worker/protocol.ts';
import type { StealTime } from './machine-limits.ts';
import type { AllowanceMonitor } from './network-allowances.ts';
import { taintCauseOf } from './taint-cause.ts';

export const HEALTH_LIMITS = {
  /** Endpoints that start this late no longer represent the planned load. */
  latenessMsP99Max: 250,
  workerLoopDelayMsMax: WORKER_LOOP_DELAY_MS_MAX,
  /** A worker can use only one core, and starts queuing at this utilization. */
  workerCpuCoresMax: 0.95,
  /** Each throttled period pauses all workers for up to 100 ms. Kubernetes' usual alert, CPUThrottlingHigh, has this limit too. */
  throttledFractionMax: 0.25,
} as const;

const NS_PER_MS = 1e6;
const US_PER_MS = 1e3;
/** A worker averages its CPU use over at least this time. */
const WORKER_PERIOD_MS = 1000;
/** Sampling period of the delay monitor, which is subtracted from its readings. */
const RESOLUTION_MS = 20;

export interface HealthOptions {
  /** Monitoring the event loop wakes the process 50 times per second. A witness has no use for it, and a scout must stay light. */
  readonly watchesLoop?: boolean;
  /** The cores that the node may use. If set, a tainted window also names the cause. */
  readonly cores?: number;
  readonly allowances?: AllowanceMonitor | null;
  /** Returns the fraction of periods since its last call in which a CPU limit paused the node. */
  readonly throttling?: (() => number) | null;
  /** Returns the CPU time that the hypervisor withheld since its last call. */
  readonly steal?: (() => StealTime) | null;
  /** Receives a description of a long pause of this process that did not affect the load. */
  readonly onPause?: (message: string) => void;
}

export function createHealthMonitor(
  startMs: number,
  { watchesLoop = true, cores = 0, allowances = null, throttling = null, steal = null, onPause }: HealthOptions = {},
) {
  const loopDelays = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  if (watchesLoop) loopDelays.enable();
  const workers = new Map<number, WorkerHealth>();
  const reportCounts = new Map<number, number>();
  let cpu = process.cpuUsage();
  let takenAtMs = startMs;
  let residentMb = 0;
  let [turnover, turnoverBefore] = [0, 0];

  const processCpuCores = (nowMs: number): number => {
    const previous = cpu;
    cpu = process.cpuUsage();
    const elapsedMs = Math.max(1, nowMs - takenAtMs);
    takenAtMs = nowMs;
    return (cpu.user - previous.user + cpu.system - previous.system) / US_PER_MS / elapsedMs;
  };

  /** A long delay counts as time without load, so it is omitted if every worker kept reporting meanwhile. */
  const takeProcessDelayMs = (durationMs: number): number => {
    const delayMs = Math.max(0, loopDelays.max / NS_PER_MS - RESOLUTION_MS);
    const reportsMin = Math.max(2, Math.floor(durationMs / WORKER_PERIOD_MS) - 1);
    const haveWorkersRun =
      workers.size > 0 &&
      workers
        .entries()
        .every(([worker, { loopDelayMsMax }]) => (reportCounts.get(worker) ?? 0) >= reportsMin && loopDelayMsMax < WORKER_PERIOD_MS);
    loopDelays.reset();
    reportCounts.clear();
    if (durationMs < STALL_MS_MIN || !haveWorkersRun) return delayMs;
    if (delayMs >= STALL_MS_MIN) onPause?.(`stalled for ${formatElapsed(delayMs)} in the main process, but not in the workers`);
    return 0;
  };

  return {
    /**
     * Adds a worker's report for the current second. With several reports in one second, the latest memory use and the
     * worst other values count.
     */
    add(worker: number, health: WorkerHealth, load: readonly GroupLoad[] = []): void {
      for (const { started, finished, failed } of load) turnover += started + finished + failed;
      reportCounts.set(worker, (reportCounts.get(worker) ?? 0) + 1);
      const previous = workers.get(worker);
      workers.set(worker, previous === undefined ? health : mergeWorst(previous, health));
    },
    /** Returns the health since the last call. */
    take(nowMs: number): GeneratorHealth {
      const reports = [...workers.values()];
      const highest = (pick: (health: WorkerHealth) => number): number => reports.reduce((max, report) => Math.max(max, pick(report)), 0);
      const durationMs = Math.max(WORKER_PERIOD_MS, nowMs - takenAtMs);
      const processDelayMs = takeProcessDelayMs(durationMs);
      const cpuCores = processCpuCores(nowMs) + sumOf(reports, (report) => report.cpuCores);
      const tainted = taintReasonsOf(reports);
      const usage = {
        workers: reports,
        durationMs,
        utilization: cpuCores / cores,
        steal: steal?.() ?? { totalMs: 0, fraction: 0 },
        turnover,
        turnoverBefore,
      };
      const isThrottled = (throttling?.() ?? 0) > HEALTH_LIMITS.throttledFractionMax && reports.length > 0;
      // A lack of sockets has nothing to do with the CPU.
      const mayLackCpu = tainted.some((reason) => reason !== TAINT_CAUSES.sockets.reason);
      const usageCause = mayLackCpu && cores > 0 ? taintCauseOf(usage) : null;
      const cause = isThrottled ? 'throttled' : usageCause;
      if (cause !== null) tainted.push(TAINT_CAUSES[cause].reason);
      const exceeded = allowances?.take() ?? [];
      if (exceeded.length > 0) tainted.push(...exceeded, TAINT_CAUSES['network-allowance'].reason);
      [turnover, turnoverBefore] = [0, turnover];
      // Without a free file descriptor it cannot be read. The last value is kept, because the window must still close.
      residentMb = tryOr(residentMb, () => process.memoryUsage.rss() / BYTES_PER_MB);
      const health: GeneratorHealth = {
        cpuCores,
        memoryMb: residentMb + sumOf(reports, (report) => report.memoryMb),
        loopDelayMsMax: Math.max(
          Number.isFinite(processDelayMs) ? processDelayMs : 0,
          highest((report) => report.loopDelayMsMax),
        ),
        latenessMsP99: highest((report) => report.latenessMsP99),
        socketDrops: sumOf(reports, (report) => report.socketDrops),
        tainted,
      };
      workers.clear();
      return health;
    },
    close(): void {
      loopDelays.disable();
      allowances?.close();
    },
  };
}

export type HealthMonitor = ReturnType<typeof createHealthMonitor>;

function mergeWorst(previous: WorkerHealth, latest: WorkerHealth): WorkerHealth {
  const knownWaits = [previous, latest].flatMap(({ cpuWaitCores }) => cpuWaitCores ?? []);
  return {
    cpuCores: Math.max(previous.cpuCores, latest.cpuCores),
    cpuWaitCores: knownWaits.length === 0 ? undefined : Math.max(...knownWaits),
    memoryMb: latest.memoryMb,
    loopDelayMsMax: Math.max(previous.loopDelayMsMax, latest.loopDelayMsMax),
    latenessMsP99: Math.max(previous.latenessMsP99, latest.latenessMsP99),
    socketDrops: Math.max(previous.socketDrops, latest.socketDrops),
    tainted: [...previous.tainted, ...latest.tainted],
  };
}

/** Returns the reasons why this second's samples are tainted. The node process's own delay is not one, because it generates no load. */
export function taintReasonsOf(workers: readonly WorkerHealth[]): string[] {
  const reasons = new Set<string>();
  for (const { cpuCores, loopDelayMsMax, latenessMsP99, socketDrops, tainted } of workers) {
    for (const reason of tainted) reasons.add(reason);
    if (latenessMsP99 > HEALTH_LIMITS.latenessMsP99Max) reasons.add(LATENESS.endpoints);
    if (loopDelayMsMax > HEALTH_LIMITS.workerLoopDelayMsMax) reasons.add(LATENESS.stall);
    if (cpuCores > HEALTH_LIMITS.workerCpuCoresMax) reasons.add(LATENESS.cpuLimit);
    if (socketDrops > 0) reasons.add(TAINT_CAUSES['socket-drops'].reason);
  }
  return [...reasons];
}
