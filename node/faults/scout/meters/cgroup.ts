// Measures how close the scout's container is to its limits, with cgroup v1, v2 or both (cgroups(7)). For each resource
// it uses the nearest enclosing cgroup that has a limit when the scout starts; without one there is no series. The
// limit is read at every sample, because it can change while the container runs.

import { dirname, join, relative } from 'node:path';
import { clampedRatio, type KernelReader, type Meter } from './meter.ts';
import { mountsIn, numberAfter } from './proc-text.ts';

interface Cgroup {
  readonly isVersion2: boolean;
  readonly read: (file: string) => string;
}

/** cgroup v1 represents "no limit" as its largest number. */
const LIMIT_MAX = 2 ** 62;

const numberIn = (cgroup: Cgroup, file: string): number => Number.parseFloat(cgroup.read(file));

/** Returns the scout's cgroup and its visible ancestors. */
function enclosingCgroups(kernel: KernelReader, controller: string): Cgroup[] {
  const mounts = mountsIn(kernel.read('/proc/self/mountinfo'));
  const old = mounts.findLast(({ type, options }) => type === 'cgroup' && options.includes(controller));
  const mount = old ?? mounts.findLast(({ type }) => type === 'cgroup2');
  const isVersion2 = old === undefined;
  const memberships = [...kernel.read('/proc/self/cgroup').matchAll(/^\d+:([^:]*):(.*)$/gm)];
  const own = memberships.find(([, controllers = '']) => controllers.split(',').includes(isVersion2 ? '' : controller))?.[2];
  if (mount === undefined || own === undefined) return [];
  const folders: string[] = [];
  for (let below = relative(mount.root, own) || '.'; below !== '.' && !below.startsWith('..'); below = dirname(below))
    folders.push(join(mount.path, below));
  return [...folders, mount.path].map((folder) => ({ isVersion2, read: (file) => kernel.read(`${folder}/${file}`) }));
}

const isLimit = (value: number): boolean => value > 0 && value < LIMIT_MAX;

function coresMax(cgroup: Cgroup): number {
  if (!cgroup.isVersion2) return numberIn(cgroup, 'cpu.cfs_quota_us') / numberIn(cgroup, 'cpu.cfs_period_us');
  const [quota, period] = cgroup.read('cpu.max').split(' ');
  return Number(quota) / Number(period);
}

function cpuLimit(kernel: KernelReader): Meter | null {
  const enclosing = enclosingCgroups(kernel, 'cpu');
  const index = enclosing.findIndex((each) => isLimit(coresMax(each)));
  const cgroup = enclosing[index];
  if (cgroup === undefined) return null;
  // In cgroup v1, usage and limits are in different controllers.
  const account = enclosingCgroups(kernel, 'cpuacct')[index] ?? cgroup;
  return ({ level, delta: grown, elapsedMs }) => {
    const counts = cgroup.read('cpu.stat');
    const delta = (name: string): number => grown(name, numberAfter(counts, `${name} `));
    const usedMs = cgroup.isVersion2 ? delta('usage_usec') / 1e3 : grown('cpuacct', numberIn(account, 'cpuacct.usage')) / 1e6;
    level('host_cgroup_cpu', clampedRatio(usedMs, elapsedMs * coresMax(cgroup)));
    level('host_cgroup_throttled', clampedRatio(delta('nr_throttled'), Math.max(1, delta('nr_periods'))));
  };
}

function memoryLimit(kernel: KernelReader): Meter | null {
  const bytesMax = (each: Cgroup): number => numberIn(each, each.isVersion2 ? 'memory.max' : 'memory.limit_in_bytes');
  const cgroup = enclosingCgroups(kernel, 'memory').find((each) => isLimit(bytesMax(each)));
  if (cgroup === undefined) return null;
  // The working set, as reported by Docker and Kubernetes.
  const used = cgroup.isVersion2 ? 'memory.current' : 'memory.usage_in_bytes';
  const idle = cgroup.isVersion2 ? 'inactive_file ' : 'total_inactive_file ';
  return ({ level }) =>
    level('host_cgroup_memory', clampedRatio(numberIn(cgroup, used) - numberAfter(cgroup.read('memory.stat'), idle), bytesMax(cgroup)));
}

function taskLimit(kernel: KernelReader): Meter | null {
  const cgroup = enclosingCgroups(kernel, 'pids').find((each) => isLimit(numberIn(each, 'pids.max')));
  if (cgroup === undefined) return null;
  return ({ level }) => level('host_cgroup_tasks', clampedRatio(numberIn(cgroup, 'pids.current'), numberIn(cgroup, 'pids.max')));
}

export const cgroupMeters = (kernel: KernelReader): Meter[] => [cpuLimit, memoryLimit, taskLimit].flatMap((open) => open(kernel) ?? []);
