// Finds the folder of a process's cgroup for one controller (cgroups(7)). A controller belongs to either a v1 hierarchy
// or the v2 hierarchy; a host may have both, and a container mounts only part of one. The scout never creates cgroups
// or moves other processes: a hog joins an existing cgroup.

import { accessSync, constants } from 'node:fs';
import { join, relative } from 'node:path';
import { ok, type Result } from '../../base/errors.ts';
import { succeeds } from '../../base/results.ts';
import type { HogLoad, HostChange, HostFaultContext } from '../fault.ts';
import { requireOneContainer, type TargetProcesses, targetProcessesOf } from './fault-targets.ts';
import { faultRejection } from './process-selection.ts';
import { readTextOrEmpty } from './processes.ts';
import { oomKillCount } from './recovery/service-state.ts';

export interface Cgroup {
  readonly version: 1 | 2;
  /** Path within the hierarchy. */
  readonly path: string;
  readonly folder: string;
}

/** Parses the contents of /proc/PID/cgroup and /proc/self/mountinfo. `controller` is the v1 name. */
export function parseCgroup(memberships: string, mountinfo: string, controller: string): Cgroup | null {
  const lines = [...memberships.matchAll(/^\d+:([^:]*):(.*)$/gm)].map(([, names = '', path = '']) => ({ names: names.split(','), path }));
  const v1Membership = lines.find(({ names }) => names.includes(controller));
  const path = (v1Membership ?? lines.find(({ names }) => names[0] === ''))?.path;
  if (path === undefined || path.startsWith('/..')) return null;
  for (const [, root = '', mountPoint = '', type, options = ''] of mountinfo.matchAll(
    /^\S+ \S+ \S+ (\S+) (\S+) .* - (cgroup2?) \S+ (\S+)$/gm,
  )) {
    const isMatchingMount = v1Membership === undefined ? type === 'cgroup2' : options.split(',').includes(controller);
    const relativePath = relative(root, path);
    if (isMatchingMount && !relativePath.startsWith('..'))
      return { version: v1Membership === undefined ? 2 : 1, path, folder: join(mountPoint, relativePath) };
  }
  return null;
}

export const cgroupOf = (pid: number, controller: string): Cgroup | null =>
  parseCgroup(readTextOrEmpty(`/proc/${pid}/cgroup`), readTextOrEmpty('/proc/self/mountinfo'), controller);

export const isWritable = (path: string): boolean => succeeds(() => accessSync(path, constants.W_OK));

/** `within` names a process whose cgroup limits the hog shares. */
export function hogChanges(hog: HogLoad, within: string | undefined, context: HostFaultContext): Result<HostChange[]> {
  const { tag } = context;
  const hits = { hog: 'cores' in hog ? 'cpu' : 'memory' } as const;
  const common = { hits, undo: [{ endMarked: tag }], isGone: { noneMarked: tag }, ...('bytes' in hog ? { oomKills: oomKillCount() } : {}) };
  if (within === undefined) return ok([{ ...common, what: 'a hog process', make: [{ hog, cgroups: [] }] }]);
  const target = targetProcessesOf(within, context);
  if (!target.ok) return target;
  const cgroups = cgroupFoldersOf(within, target.value, 'cores' in hog ? ['cpu', 'cpuacct', 'cpuset'] : ['memory']);
  if (!cgroups.ok) return cgroups;
  return ok([
    {
      ...common,
      what: `a hog process in ${cgroups.value[0]}`,
      make: [{ hog, cgroups: cgroups.value }],
      cgroupOwner: target.value.oldest,
    },
  ]);
}

function cgroupFoldersOf(name: string, target: TargetProcesses, controllers: readonly string[]): Result<string[]> {
  const single = requireOneContainer(name, target);
  if (!single.ok) return single;
  const folders = controllers.flatMap((controller) => {
    const cgroup = cgroupOf(target.oldest.pid, controller);
    return cgroup === null || cgroup.path === '/' || cgroup.path === cgroupOf(process.pid, controller)?.path ? [] : [cgroup.folder];
  });
  if (folders.length === 0) return faultRejection(`${name} has no dedicated ${controllers[0]} cgroup`, 'remove within');
  const unwritable = folders.find((folder) => !isWritable(join(folder, 'cgroup.procs')));
  return unwritable === undefined
    ? ok([...new Set(folders)])
    : faultRejection(`the scout has no permission to write to ${unwritable}`, 'start it as root, on the host itself');
}
