// Tests how the limits of cgroups v1 and v2 become a node's cores and memory, and how throttling taints its windows.

import { availableParallelism, totalmem } from 'node:os';
import { describe, expect, it } from 'vitest';
import { localKernel } from '../../../../node/faults/scout/meters/kernel.ts';
import { TAINT_CAUSES } from '../../../../node/results/schemas/taint-causes.ts';
import { createHealthMonitor } from '../../../../node/runtime/telemetry/health.ts';
import {
  createStealMeter,
  createThrottlingMeter,
  machineCores,
  machineMemoryBytes,
} from '../../../../node/runtime/telemetry/machine-limits.ts';

const V1 = {
  '/proc/self/mountinfo':
    '1 0 0:1 / /cg/cpu rw - cgroup cgroup rw,cpu,cpuacct\n2 0 0:2 / /cg/memory rw - cgroup cgroup rw,memory\n3 0 0:3 / /cg/v2 rw - cgroup2 cgroup2 rw\n',
  '/proc/self/cgroup': '2:memory:/pod/node\n1:cpu,cpuacct:/pod/node\n0::/\n',
};
const V2 = { '/proc/self/mountinfo': '1 0 0:1 / /cg rw - cgroup2 cgroup2 rw\n', '/proc/self/cgroup': '0::/pod/node\n' };
const quotaV1 = (path: string, quotaUs: number) => ({
  [`/cg/cpu/${path}/cpu.cfs_quota_us`]: `${quotaUs}\n`,
  [`/cg/cpu/${path}/cpu.cfs_period_us`]: '100000\n',
});
const kernelOf = (files: Record<string, string>) => ({ ...localKernel, read: (path: string) => files[path] ?? '' });

describe('the cores of a node', () => {
  it.each<[string, number, Record<string, string>]>([
    ['half a core in v1', 0.5, { ...V1, ...quotaV1('pod/node', 50_000) }],
    ['a limit on the parent only in v1', 2.5, { ...V1, ...quotaV1('pod/node', -1), ...quotaV1('pod', 250_000) }],
    ['a tighter parent in v2', 1.5, { ...V2, '/cg/pod/node/cpu.max': '400000 100000\n', '/cg/pod/cpu.max': '75000 50000\n' }],
    ['a cgroup namespace in v2', 3, { ...V2, '/proc/self/cgroup': '0::/\n', '/cg/cpu.max': '300000 100000\n' }],
    ['a limit above the machine', 8, { ...V2, '/cg/pod/cpu.max': '1600000 100000\n' }],
    ['fewer allowed CPUs', 3, { ...V2, '/cg/pod/cpu.max': '600000 100000\n', '/proc/self/status': 'Cpus_allowed_list:\t0-1,5\n' }],
    ['no limit', availableParallelism(), { ...V2, '/cg/pod/node/cpu.max': 'max 100000\n' }],
    ['no cgroups', availableParallelism(), {}],
  ])('with %s', (_, cores, files) => {
    expect(machineCores(kernelOf(files), () => 8)).toBe(cores);
  });
});

it.each<[string, number, Record<string, string>]>([
  ['the limit in v1', 3e8, { ...V1, '/cg/memory/pod/node/memory.limit_in_bytes': '300000000\n' }],
  ['the tighter parent in v2', 2e8, { ...V2, '/cg/pod/node/memory.max': '300000000\n', '/cg/pod/memory.max': '200000000\n' }],
  ['that of the machine in v1', totalmem(), { ...V1, '/cg/memory/pod/memory.limit_in_bytes': '9223372036854771712\n' }],
  ['that of the machine in v2', totalmem(), { ...V2, '/cg/pod/memory.max': 'max\n' }],
])('the memory of a node is %s', (_, bytes, files) => {
  expect(machineMemoryBytes(kernelOf(files))).toBe(bytes);
});

it('taints the seconds in which the limit of any enclosing cgroup throttled more than a quarter of the periods', () => {
  const stat = (periods: number, throttled: number): string => `nr_periods ${periods}\nnr_throttled ${throttled}\n`;
  const files = { ...V2, '/cg/pod/node/cpu.max': '400000 100000\n', '/cg/pod/cpu.max': '50000 100000\n', '/cg/pod/cpu.stat': stat(90, 80) };
  const health = createHealthMonitor(0, { watchesLoop: false, cores: 0.5, throttling: createThrottlingMeter(kernelOf(files)) });
  const tainted = [stat(100, 80), stat(110, 83), stat(120, 85), stat(122, 86)].map((counters, second) => {
    files['/cg/pod/cpu.stat'] = counters;
    health.add(0, { cpuCores: 0.4, memoryMb: 80, loopDelayMsMax: 60, latenessMsP99: 50, socketDrops: 0, tainted: [] });
    return health.take(1000 * (second + 1)).tainted;
  });
  expect(tainted).toEqual([[], [TAINT_CAUSES.throttled.reason], [], []]);
});

it('measures steal time against the time in which the cores had work, and as none without /proc/stat', () => {
  const stat = (user: number, idle: number, steal: number): string =>
    `cpu  ${user} 0 0 ${idle} 0 0 0 ${steal} 0 0\ncpu0 1 0 0 1 0 0 0 999 0 0\n`;
  const files = { '/proc/stat': stat(1000, 1000, 500) };
  const meter = createStealMeter(kernelOf(files));
  const fractions = [stat(1080, 1700, 520), stat(1081, 2500, 521), stat(1181, 3000, 521)].map((text) => {
    files['/proc/stat'] = text;
    return meter().fraction;
  });
  expect(fractions).toEqual([0.2, 0.02, 0]);
  files['/proc/stat'] = stat(1251, 3000, 551);
  expect(meter()).toEqual({ totalMs: 300, fraction: 0.3 });
  expect(createStealMeter(kernelOf({}))()).toEqual({ totalMs: 0, fraction: 0 });
});

it('does not take the steal time since boot for that of a window after /proc/stat was unreadable', () => {
  const stat = (user: number, steal: number): string => `cpu  ${user} 0 0 0 0 0 0 ${steal} 0 0\n`;
  const files = { '/proc/stat': stat(1000, 4000) };
  const meter = createStealMeter(kernelOf(files));
  const fractions = ['', stat(1200, 4000), stat(1280, 4020)].map((text) => {
    files['/proc/stat'] = text;
    return meter().fraction;
  });
  expect(fractions).toEqual([0, 0, 0.2]);
});
