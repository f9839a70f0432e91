// A host of the planted-causes lab. Like a container, it has a network namespace and a CPU limit, so its scout reports
// network metrics and `host_cgroup_*` of its own. All other host metrics are those of the shared machine.

import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { killedWithParent } from '../../../node/base/programs/setpriv.ts';
import { cgroupOf } from '../../../node/faults/scout/cgroups.ts';
import { createCpuLimit, setCpuLimit } from '../cpu-limit.ts';
import { type Daemon, startDaemon } from '../daemon.ts';
import type { LabHost } from '../network.ts';
import { kill, until } from '../swarm-harness.ts';

export interface LimitedHost extends LabHost {
  /** Starts a program within the host's limit. */
  start(command: readonly string[]): Daemon;
  /** Changes the CPU limit, or restores it. */
  limitCpu(cores?: number): void;
  /** Kills the host's processes and removes its cgroups. */
  close(): Promise<void>;
}

const CORES = 1;
/** Ten times the default, so that other work on the machine does not look like a defect. */
const CPU_SHARES = 10_240;

export function limitHost(host: LabHost, name: string): LimitedHost {
  const cgroupName = `quilt-${name}-${host.pid}`;
  const cpuCgroup = createCpuLimit(cgroupName, CORES);
  const accountingParent = cgroupOf(process.pid, 'cpuacct');
  if (cpuCgroup === null || accountingParent === null) throw new Error("the CPU limits of the lab's hosts need cgroup v1");
  writeFileSync(join(cpuCgroup, 'cpu.shares'), String(CPU_SHARES));
  // Most systems mount both controllers together, and then the folder exists.
  const accountingCgroup = join(accountingParent.folder, cgroupName);
  const isSeparate = mkdirSync(accountingCgroup, { recursive: true }) !== undefined;
  const cgroups = isSeparate ? [cpuCgroup, accountingCgroup] : [cpuCgroup];
  const enterCgroups = cgroups.map((cgroup) => `echo $$ > '${cgroup}/cgroup.procs'`).join(' && ');
  const inside = ['sh', '-c', `${enterCgroups} && exec "$@"`, 'sh', ...host.inside] as const;
  const killProcesses = (): true | null => {
    const pids = readFileSync(join(cpuCgroup, 'cgroup.procs'), 'utf8').match(/\d+/g) ?? [];
    for (const pid of pids) kill(Number(pid));
    return pids.length === 0 || null;
  };
  return {
    ...host,
    inside,
    start: (command) => startDaemon(inside[0], [...inside.slice(1), ...killedWithParent(command)], '/'),
    limitCpu: (cores = CORES) => setCpuLimit(cpuCgroup, cores),
    async close() {
      await until(`the processes of ${name} have exited`, killProcesses, []);
      for (const cgroup of cgroups) rmdirSync(cgroup);
    },
  };
}
