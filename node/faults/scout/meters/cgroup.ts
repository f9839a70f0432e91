// Measures how close the scout's container is to its limits, with cgroup v1, v2 or both (cgroups(7)). For each resource
// it uses the nearest enclosing cgroup that has a limit when the scout starts; without one there is no series. The
// limit is read at every sample, because it can change while the container runs.

import { dirname, join, relative } from 'node:path';
import { clampedRatio, type KernelReader, type Meter } from './meter.ts';
import { numberAfter, parseMounts } from './proc-text.ts';

export interface Cgroup {
  readonly isVersion2: boolean;
  readonly read: (file: string) => string;
}

/** cgroup v1 represents "no limit" as its largest number. */
const LIMIT_MAX = 2 ** 62;

const readNumber = (cgroup: Cgroup, file: string): number => Number.parseFloat(cgroup.read(file));

/** Returns this process's cgroup and its visible ancestors. */
export function enclosingCgroups(kernel: KernelReader, controller: string): Cgroup[] {
  const mounts = parseMounts(kernel.read('/proc/self/mountinfo'));
  const v1Mount = mounts.findLast(({ type, options }) => type === 'cgroup' && options.includes(controller));
  const mount = v1Mount ?? mounts.findLast(({ type }) => type === 'cgroup2');
  const isVersion2 = v1Mount === undefined;
  const memberships = [...kernel.read('/proc/self/cgroup').matchAll(/^\d+:([^:]*):(.*)$/gm)];
  const ownPath = memberships.find(([, controllers = '']) => controllers.split(',').includes(isVersion2 ? '' : controller))?.[2];
  if (mount === undefined || ownPath === undefined) return [];
  const folders: string[] = [];
  for (
    let relativePath = relative(mount.root, ownPath) || '.';
    relativePath !== '.' && !relativePath.startsWith('..');
    relativePath = dirname(relativePath)
  )
    folders.push(join(mount.path, relativePath));
  return [...folders, mount.path].map((folder) => ({ isVersion2, read: (file) => kernel.read(`${folder}/${file}`) }));
}

export const isLimit = (value: number): boolean => value > 0 && value < LIMIT_MAX;

export function coresMax(cgroup: Cgroup): number {
  if (!cgroup.isVersion2) return readNumber(cgroup, 'cpu.cfs_quota_us') / readNumber(cgroup, 'cpu.cfs_period_us');
  const [quota, period] = cgroup.read('cpu.max').split(' ');
  return Number(quota) / Number(period);
}

/** In cgroup v1, this takes a cgroup of the controller cpuacct. */
export const busyMsOf = (cgroup: Cgroup): number =>
  cgroup.isVersion2 ? numberAfter(cgroup.read('cpu.stat'), 'usage_usec ') / 1e3 : readNumber(cgroup, 'cpuacct.usage') / 1e6;

function cpuLimitMeter(kernel: KernelReader): Meter | null {
  const enclosing = enclosingCgroups(kernel, 'cpu');
  const index = enclosing.findIndex((each) => isLimit(coresMax(each)));
  const cgroup = enclosing[index];
  if (cgroup === undefined) return null;
  // In cgroup v1, usage and limits are in different controllers.
  const accountingCgroup = enclosingCgroups(kernel, 'cpuacct')[index] ?? cgroup;
  return ({ level, delta: counterDelta, elapsedMs }) => {
    const counts = cgroup.read('cpu.stat');
    const delta = (name: string): number => counterDelta(name, numberAfter(counts, `${name} `));
    const usedMs = counterDelta('cgroup busy', busyMsOf(cgroup.isVersion2 ? cgroup : accountingCgroup));
    level('host_cgroup_cpu', clampedRatio(usedMs, elapsedMs * coresMax(cgroup)));
    level('host_cgroup_throttled', clampedRatio(delta('nr_throttled'), Math.max(1, delta('nr_periods'))));
  };
}

export const bytesMax = (cgroup: Cgroup): number => readNumber(cgroup, cgroup.isVersion2 ? 'memory.max' : 'memory.limit_in_bytes');

/** The memory use that Docker and Kubernetes report. */
export const workingSetBytes = (cgroup: Cgroup): number =>
  readNumber(cgroup, cgroup.isVersion2 ? 'memory.current' : 'memory.usage_in_bytes') -
  numberAfter(cgroup.read('memory.stat'), cgroup.isVersion2 ? 'inactive_file ' : 'total_inactive_file ');

function memoryLimitMeter(kernel: KernelReader): Meter | null {
  const cgroup = enclosingCgroups(kernel, 'memory').find((each) => isLimit(bytesMax(each)));
  if (cgroup === undefined) return null;
  return ({ level }) => level('host_cgroup_memory', clampedRatio(workingSetBytes(cgroup), bytesMax(cgroup)));
}

function taskLimitMeter(kernel: KernelReader): Meter | null {
  const cgroup = enclosingCgroups(kernel, 'pids').find((each) => isLimit(readNumber(each, 'pids.max')));
  if (cgroup === undefined) return null;
  return ({ level }) => level('host_cgroup_tasks', clampedRatio(readNumber(cgroup, 'pids.current'), readNumber(cgroup, 'pids.max')));
}

export const cgroupMeters = (kernel: KernelReader): Meter[] =>
  [cpuLimitMeter, memoryLimitMeter, taskLimitMeter].flatMap((open) => open(kernel) ?? []);
