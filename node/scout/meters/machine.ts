// Measures the CPU, memory and pressure stall information of the whole host. Inside a container these are still the
// host's values, as in top; the container's own limits are measured in cgroup.ts.

import { type Complain, createPlaces, type Kernel, type Meter, shareOf } from './meter.ts';
import { coresIn, numberAfter, stalledUsIn } from './proc-text.ts';

/**
 * Maximum per-core series, because the series of all scouts and the load count against one limit on the coordinator.
 * The busiest core is still determined from all cores.
 */
const CORES_MAX = 32;
const KIB = 1024;

export function processorMeter(kernel: Kernel, complain: Complain): Meter {
  const hasPlace = createPlaces('cores', CORES_MAX, complain);
  return ({ level, grown }) => {
    const shares: number[] = [];
    for (const ticks of coresIn(kernel.read('/proc/stat'))) {
      const { core } = ticks;
      const busy = grown(`busy ${core}`, ticks.busy);
      const steal = grown(`steal ${core}`, ticks.steal) || 0;
      const all = busy + steal + grown(`idle ${core}`, ticks.idle);
      const share = shareOf(busy, all);
      if (core === '') {
        level('host_cpu', share);
        level('host_cpu_steal', shareOf(steal, all));
        level('host_cpu_iowait', shareOf(grown('iowait', ticks.iowait) || 0, all));
      } else if (!Number.isNaN(share)) {
        shares.push(share);
        if (hasPlace(core)) level('host_cpu_core', share, { core });
      }
    }
    if (shares.length > 0) level('host_cpu_busiest', Math.max(...shares));
    level('host_load', Number.parseFloat(kernel.read('/proc/loadavg')));
  };
}

export function memoryMeter(kernel: Kernel): Meter {
  return ({ level, count, grown }) => {
    const sizes = kernel.read('/proc/meminfo');
    const bytes = (name: string): number => numberAfter(sizes, `${name}:`) * KIB;
    level('host_memory', 1 - shareOf(bytes('MemAvailable'), bytes('MemTotal')));
    level('host_memory_available', bytes('MemAvailable'));
    level('host_swap', bytes('SwapTotal') - bytes('SwapFree'));
    const events = kernel.read('/proc/vmstat');
    const happened = (name: string): number => grown(name, numberAfter(events, `${name} `));
    count('host_swapped_pages', happened('pswpin') + happened('pswpout'));
    count('host_oom_kills', happened('oom_kill'));
  };
}

/** Computed from the totals, because the kernel's own averages span at least ten seconds and would blur the start of a fault. */
export function pressureMeter(kernel: Kernel): Meter {
  const stalledUs = (resource: string): number => stalledUsIn(kernel.read(`/proc/pressure/${resource}`));
  const resources = ['cpu', 'memory', 'io'].filter((resource) => stalledUs(resource) >= 0);
  return ({ level, grown, elapsedMs }) => {
    for (const resource of resources)
      level('host_pressure', shareOf(grown(`stalled ${resource}`, stalledUs(resource)) / 1000, elapsedMs), { resource });
  };
}
