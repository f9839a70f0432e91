// Measures the CPU, memory and pressure stall information of the whole host. Inside a container these are still the
// host's values, as in top; the container's own limits are measured in cgroup.ts.

import { clampedRatio, createSeriesLimiter, type KernelReader, type Meter, type ReportMeterError } from './meter.ts';
import { numberAfter, parseCoreTicks, parseStalledUs } from './proc-text.ts';

/**
 * Maximum per-core series, because the series of all scouts and the load count against one limit on the coordinator.
 * The busiest core is still determined from all cores.
 */
const CORES_MAX = 32;
const KIB = 1024;

export function cpuMeter(kernel: KernelReader, reportError: ReportMeterError): Meter {
  const isTracked = createSeriesLimiter('cores', CORES_MAX, reportError);
  return ({ level, delta }) => {
    const utilizations: number[] = [];
    for (const ticks of parseCoreTicks(kernel.read('/proc/stat'))) {
      const { core } = ticks;
      const busy = delta(`busy ${core}`, ticks.busy);
      const steal = delta(`steal ${core}`, ticks.steal) || 0;
      const totalTicks = busy + steal + delta(`idle ${core}`, ticks.idle);
      const utilization = clampedRatio(busy, totalTicks);
      if (core === '') {
        level('host_cpu', utilization);
        level('host_cpu_steal', clampedRatio(steal, totalTicks));
        level('host_cpu_iowait', clampedRatio(delta('iowait', ticks.iowait) || 0, totalTicks));
      } else if (!Number.isNaN(utilization)) {
        utilizations.push(utilization);
        if (isTracked(core)) level('host_cpu_core', utilization, { core });
      }
    }
    if (utilizations.length > 0) level('host_cpu_busiest', Math.max(...utilizations));
    level('host_load', Number.parseFloat(kernel.read('/proc/loadavg')));
  };
}

export function memoryMeter(kernel: KernelReader): Meter {
  return ({ level, count, delta }) => {
    const meminfo = kernel.read('/proc/meminfo');
    const bytes = (name: string): number => numberAfter(meminfo, `${name}:`) * KIB;
    level('host_memory', 1 - clampedRatio(bytes('MemAvailable'), bytes('MemTotal')));
    level('host_memory_available', bytes('MemAvailable'));
    level('host_swap', bytes('SwapTotal') - bytes('SwapFree'));
    const vmstat = kernel.read('/proc/vmstat');
    const eventDelta = (name: string): number => delta(name, numberAfter(vmstat, `${name} `));
    count('host_swapped_pages', eventDelta('pswpin') + eventDelta('pswpout'));
    count('host_oom_kills', eventDelta('oom_kill'));
  };
}

/** Computed from the totals, because the kernel's own averages span at least ten seconds and would blur the start of a fault. */
export function pressureMeter(kernel: KernelReader): Meter {
  const stalledUs = (resource: string): number => parseStalledUs(kernel.read(`/proc/pressure/${resource}`));
  const resources = ['cpu', 'memory', 'io'].filter((resource) => stalledUs(resource) >= 0);
  return ({ level, delta, elapsedMs }) => {
    for (const resource of resources)
      level('host_pressure', clampedRatio(delta(`stalled ${resource}`, stalledUs(resource)) / 1000, elapsedMs), { resource });
  };
}
