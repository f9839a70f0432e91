// Runs a container's command as PID 1 of its own mount, PID and UTS namespaces, on a host of the lab network. Whatever
// image the pod names, its root file system holds this machine's /usr, read-only, and its volumes. It needs root.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { shellJoin } from '../../../node/base/shell-quote.ts';
import { createCpuLimit } from '../cpu-limit.ts';
import type { LabHost } from '../network.ts';
import { expand, type Mount, type Pod } from './pod-spec.ts';

export interface Container {
  /** Resolves to the exit code, which is 137 after SIGKILL. */
  readonly exited: Promise<number>;
  terminate(): void;
  kill(): void;
}

export interface ContainerInit {
  readonly pod: Pod;
  readonly host: LabHost;
  /** The pod's own folder. The output of the container goes to the file `log` in it. */
  readonly folder: string;
  readonly mounts: readonly Mount[];
  readonly variables: Readonly<Record<string, string>>;
}

const IMAGE_PATH = '/usr/sbin:/usr/bin:/sbin:/bin';
const KILLED = 137;

const IMAGE_SCRIPT = `mkdir -p root; mount -t tmpfs -o mode=755 image root; cd root
bind() { mkdir -p ".$2"; mount --bind -o "$3" "$1" ".$2"; }
for folder in /usr /bin /sbin /lib /lib64 /etc/alternatives /etc/ssl; do [ ! -d $folder ] || bind $folder $folder ro; done
cp /etc/passwd /etc/group /etc/ld.so.cache etc; echo '127.0.0.1 localhost' >etc/hosts
mkdir -m 1777 tmp; mkdir dev proc sys; mount --rbind /dev dev; mount --rbind /sys sys; mount -t proc proc proc`;

/** Creates a cgroup that enforces the CPU limit. Returns null without a limit, and under cgroup v2, where it is not enforced. */
function limitCpu({ pod, folder }: ContainerInit): string | null {
  const limit = pod.spec.containers[0].resources.limits?.cpu;
  if (limit === undefined) return null;
  const cores = Number.parseFloat(limit) / (limit.endsWith('m') ? 1000 : 1);
  return createCpuLimit(`quilt-pod-${basename(folder)}`, cores);
}

function scriptOf({ pod, mounts, variables }: ContainerInit, cgroup: string | null): string {
  const [{ command = [], args = [], workingDir = '/', securityContext }] = pod.spec.containers;
  const { runAsUser = 0, runAsGroup = 0, fsGroup, readOnlyRootFilesystem } = { ...pod.spec.securityContext, ...securityContext };
  const user = [`--reuid=${runAsUser}`, `--regid=${runAsGroup}`, `--groups=${fsGroup ?? runAsGroup}`, '--no-new-privs'];
  const environment = Object.entries({ PATH: IMAGE_PATH, HOME: '/', HOSTNAME: pod.metadata.name, ...variables });
  return [
    ...(cgroup === null ? [] : [`echo 0 >${shellJoin(join(cgroup, 'cgroup.procs'))}`]),
    shellJoin('hostname', pod.metadata.name.slice(0, 63)),
    IMAGE_SCRIPT,
    ...mounts.map(({ source, target, isReadOnly }) => shellJoin('bind', source, target, isReadOnly ? 'ro' : 'rw')),
    shellJoin('mkdir', '-p', `.${workingDir}`),
    ...(readOnlyRootFilesystem === true ? ['mount -o remount,bind,ro .'] : []),
    shellJoin(
      // Changing the user clears the parent death signal.
      ...['exec', 'chroot', '.', 'setpriv', ...user, '--pdeathsig=KILL', 'env', '-i', '-C', workingDir],
      ...environment.map(([name, value]) => `${name}=${value}`),
      ...[...command, ...args].map((word) => expand(word, variables)),
    ),
  ].join('\n');
}

export function startContainer(init: ContainerInit): Container {
  const { folder, host } = init;
  const cgroup = limitCpu(init);
  writeFileSync(join(folder, 'start.sh'), scriptOf(init, cgroup));
  const log = openSync(join(folder, 'log'), 'w');
  const unshare = ['unshare', '--mount', '--uts', '--pid', '--kill-child', 'sh', '-e', 'start.sh'];
  const child = spawn('setpriv', ['--pdeathsig=KILL', ...host.inside, ...unshare], {
    cwd: folder,
    env: { PATH: IMAGE_PATH },
    stdio: ['ignore', log, log],
  });
  closeSync(log);
  /** Returns false if PID 1 has not started or has exited. */
  const signalInit = (signal: NodeJS.Signals): boolean => {
    try {
      const pid = Number.parseInt(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8'), 10);
      return pid > 0 && process.kill(pid, signal);
    } catch {
      return false;
    }
  };
  let isKilled = false;
  return {
    exited: once(child, 'exit').then(([code]) => {
      if (cgroup !== null) rmdirSync(cgroup);
      return isKilled ? KILLED : (code ?? KILLED);
    }),
    terminate: () => void signalInit('SIGTERM'),
    kill() {
      isKilled = true;
      if (!signalInit('SIGKILL')) child.kill('SIGKILL');
    },
  };
}
