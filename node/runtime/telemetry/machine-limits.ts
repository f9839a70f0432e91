// The CPU and memory that this process may use: those of the machine, or the tightest limits of its enclosing cgroups,
// as in a container or a pod. It also detects when the kernel enforces a CPU limit by pausing the node (throttling),
// and when a hypervisor withholds CPU time (steal time).

import { availableParallelism, cpus, totalmem } from 'node:os';
import { bytesMax, coresMax, enclosingCgroups, isLimit } from '../../faults/scout/meters/cgroup.ts';
import { localKernel } from '../../faults/scout/meters/kernel.ts';
import type { KernelReader } from '../../faults/scout/meters/meter.ts';
import { numberAfter, parseCoreTicks } from '../../faults/scout/meters/proc-text.ts';

/** The kernel counts only periods with activity. A second has this many periods of the default length. */
const PERIODS_MIN = 10;
/** The unit of /proc/stat (USER_HZ). */
const TICK_MS = 10;
/** Half a second of one core. On a nearly idle machine, a single stolen tick would otherwise be a large fraction. */
const TICKS_MIN = 50;
/** A read fails when no descriptor is left. With zeros, the next reading would cover all the time since boot. */
const UNKNOWN_TICKS = { busy: Number.NaN, steal: Number.NaN };

/** Counts the CPUs of the affinity mask. Node's own count is also capped by the CPU limit, rounded down. */
function allowedCpuCount(kernel: KernelReader): number {
  const ranges = /^Cpus_allowed_list:\s*(\S+)/m.exec(kernel.read('/proc/self/status'))?.[1]?.split(',') ?? [];
  const sizes = ranges.map((range) => range.split('-').map(Number)).map(([first = 0, last = first]) => last - first + 1);
  return sizes.reduce((sum, size) => sum + size, 0) || Number.POSITIVE_INFINITY;
}

/** Returns the number of cores that this process may use, which is a fraction under a limit such as `1500m`. */
export function machineCores(kernel = localKernel, onlineCount = (): number => cpus().length): number {
  const limits = enclosingCgroups(kernel, 'cpu').map(coresMax).filter(isLimit);
  if (limits.length === 0) return availableParallelism();
  return Math.min(...limits, allowedCpuCount(kernel), onlineCount() || Number.POSITIVE_INFINITY);
}

export const machineMemoryBytes = (kernel = localKernel): number =>
  Math.min(totalmem(), ...enclosingCgroups(kernel, 'memory').map(bytesMax).filter(isLimit));

/** Each call of the returned function gives the fraction of periods since the previous call in which a CPU limit was hit. */
export function createThrottlingMeter(kernel = localKernel): () => number {
  const limited = enclosingCgroups(kernel, 'cpu').filter((cgroup) => isLimit(coresMax(cgroup)));
  const meters = limited.map((cgroup) => {
    const read = () => {
      const text = cgroup.read('cpu.stat');
      return { periods: numberAfter(text, 'nr_periods '), throttled: numberAfter(text, 'nr_throttled ') };
    };
    let latest = read();
    return (): number => {
      const previous = latest;
      latest = read();
      return (latest.throttled - previous.throttled) / Math.max(PERIODS_MIN, latest.periods - previous.periods) || 0;
    };
  });
  return () => Math.max(0, ...meters.map((meter) => meter()));
}

export interface StealTime {
  /** The sum over all cores. */
  readonly totalMs: number;
  /** As a fraction of the time in which the cores had work. */
  readonly fraction: number;
}

/** Each call of the returned function gives the machine's steal time since the previous call. */
export function createStealMeter(kernel = localKernel): () => StealTime {
  const read = () => parseCoreTicks(kernel.read('/proc/stat').split('\n', 1)[0] ?? '')[0] ?? UNKNOWN_TICKS;
  let latest = read();
  return () => {
    const previous = latest;
    latest = read();
    const stolen = latest.steal - previous.steal || 0;
    return { totalMs: stolen * TICK_MS, fraction: stolen / Math.max(TICKS_MIN, stolen + latest.busy - previous.busy) || 0 };
  };
}
