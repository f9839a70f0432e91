// Gives the test files that run side by side equal shares of the CPU, by putting each test process into its own cgroup.
// Without that, Linux divides the CPU between sessions (autogroups, sched(7)). All test processes share one session, and
// every supervised program, browser and local instance starts another, so a file with forty programs starves the rest.
//
// This needs root and cgroup v1. Under v2, a cgroup that has processes cannot pass its controllers on.

import { accessSync, constants, existsSync, globSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/** The kernel's default for `cpu.shares`. */
const FULL_SHARE = 1024;

/** The scout has a parser for this, but a test cannot mock the modules that a setup file has loaded. */
function writableCgroup(): string | null {
  try {
    const path = /^\d+:cpu(?:,cpuacct)?:(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
    if (path === undefined) return null;
    const folder = join('/sys/fs/cgroup/cpu', path);
    accessSync(join(folder, 'cpu.shares'), constants.W_OK);
    return folder;
  } catch {
    return null;
  }
}

/** Sets the share of this process and its future children. Returns false on a machine where that is impossible. */
export function setCpuShare(runFolder: string, fraction = 1): boolean {
  const current = writableCgroup();
  if (current === null) return false;
  const name = `${basename(runFolder)}-${process.pid}`;
  const own = basename(current) === name ? current : join(current, name);
  mkdirSync(own, { recursive: true });
  writeFileSync(join(own, 'cpu.shares'), String(FULL_SHARE * fraction));
  if (own !== current) writeFileSync(join(own, 'cgroup.procs'), String(process.pid));
  return true;
}

/** Linux 5.15 added idle cgroups. */
export function hasIdleCgroups(): boolean {
  const current = writableCgroup();
  return current !== null && existsSync(join(current, 'cpu.idle'));
}

/**
 * Limits this process or a child, and its future children, to the CPU time that nothing else wants. Unlike a small share,
 * this also gives the core to any other process as soon as that wakes (SCHED_IDLE, sched(7)). Needs `hasIdleCgroups`.
 */
export function moveToIdleCgroup(runFolder: string, pid = process.pid): void {
  const current = writableCgroup();
  const name = `${basename(runFolder)}-idle`;
  if (current === null || basename(current) === name) return;
  mkdirSync(join(current, name), { recursive: true });
  writeFileSync(join(current, name, 'cpu.idle'), '1');
  writeFileSync(join(current, name, 'cgroup.procs'), String(pid));
}

/** Removes the cgroups of a test run. A process that is still exiting moves to the parent cgroup first. */
export function removeCpuShares(runFolder: string): void {
  const parent = writableCgroup();
  if (parent === null) return;
  for (const cgroup of globSync(join(parent, `${basename(runFolder)}-*`))) {
    try {
      const pids = readFileSync(join(cgroup, 'cgroup.procs'), 'utf8').match(/\d+/g) ?? [];
      for (const pid of pids) writeFileSync(join(parent, 'cgroup.procs'), pid);
      rmdirSync(cgroup);
    } catch {
      // A process started or ended meanwhile. The cgroup that remains limits nothing.
    }
  }
}
