// Boots real Debian systems with systemd and cloud-init as containers, with user data on their disks and a bridge to
// this process. Everything runs in the caller's isolated network namespace (run.ts), so no traffic leaves it. A
// machine's mounts, network and processes die with the process that started it. Its disk stays readable until `close`.

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** All machines share this computer. */
const MACHINES_MAX = 4;
const BRIDGE = 'quilt0';
const NETWORK = '10.93.0';
/** The unit's name before and since cloud-init 24.3. */
const NETWORK_STAGE = ['lib/systemd/system/cloud-init.service', 'lib/systemd/system/cloud-init-network.service'];
const SCRIPT = fileURLToPath(new URL('machine.sh', import.meta.url));

export interface LabBootOptions {
  readonly userData: string;
  /** Starts with the link down, until `setLink` brings it up. */
  readonly isUnplugged?: boolean;
  /** Emulates Ubuntu's unit ordering, whose only difference is that cloud-init does not wait for networkd. */
  readonly isUbuntu?: boolean;
}

export interface LabMachine {
  readonly name: string;
  readonly address: string;
  /** Resolves when the machine has powered off or was killed. */
  readonly ended: Promise<void>;
  isOn(): boolean;
  /** Reads a file from its disk. Returns an empty string if it does not exist. */
  read(path: string): string;
  has(path: string): boolean;
  /** Runs a command on the machine and returns its output, or an empty string if the system is not running. */
  run(...args: string[]): string;
  setLink(isUp: boolean): void;
  /** Cuts the power. The disk's content is kept. */
  kill(): Promise<void>;
}

export interface BootLab {
  /** The address at which machines reach this process. */
  readonly address: string;
  readonly machines: readonly LabMachine[];
  boot(init: LabBootOptions): LabMachine;
  /** Kills all machines and deletes their disks. */
  close(): Promise<void>;
}

const ip = (...args: string[]): string => execFileSync('ip', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });

/** Throws if the network namespace has any route, because it is then not an isolated one. */
export function openBootLab(base: string): BootLab {
  if (ip('route') !== '') throw new Error('machines must boot in an isolated network namespace: start this with npm run test:boot');
  ip('link', 'add', BRIDGE, 'type', 'bridge');
  ip('addr', 'add', `${NETWORK}.1/24`, 'dev', BRIDGE);
  ip('link', 'set', BRIDGE, 'up');
  const folder = mkdtempSync(join(tmpdir(), 'quilt-machines-'));
  const machines: LabMachine[] = [];
  return {
    address: `${NETWORK}.1`,
    machines,
    boot(init) {
      if (machines.filter((machine) => machine.isOn()).length >= MACHINES_MAX)
        throw new Error(`${MACHINES_MAX} machines are already running`);
      const machine = boot(base, folder, machines.length + 1, init);
      machines.push(machine);
      return machine;
    },
    async close() {
      await Promise.all(machines.map((machine) => machine.kill()));
      ip('link', 'delete', BRIDGE);
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

function boot(
  base: string,
  labFolder: string,
  number: number,
  { userData, isUnplugged = false, isUbuntu = false }: LabBootOptions,
): LabMachine {
  // Names are never reused, because the cgroups of a killed machine outlive it and systemd-nspawn cannot start in them.
  // With the `vb-` prefix the name is also a link name, which is limited to 15 characters.
  const name = `q${randomBytes(5).toString('hex')}`;
  const address = `${NETWORK}.${number + 1}`;
  const folder = join(labFolder, name);
  const disk = join(folder, 'disk');
  const write = (path: string, text: string): void => {
    mkdirSync(join(disk, path, '..'), { recursive: true });
    writeFileSync(join(disk, path), text);
  };
  for (const subfolder of ['work', 'root']) mkdirSync(join(folder, subfolder), { recursive: true });
  write('var/lib/cloud/seed/nocloud/meta-data', `instance-id: ${name}\nlocal-hostname: ${name}\n`);
  write('var/lib/cloud/seed/nocloud/user-data', userData);
  write('etc/systemd/network/10-line.network', `[Match]\nName=host0\n[Network]\nAddress=${address}/24\nLinkLocalAddressing=no\n`);
  if (isUbuntu)
    for (const unit of NETWORK_STAGE.filter((path) => existsSync(join(base, 'usr', path))))
      write(
        `etc/${unit.replace('lib/', '')}`,
        readFileSync(join(base, 'usr', unit), 'utf8').replace(/^After=systemd-networkd-wait-online.*\n/m, ''),
      );
  // The kernel kills a namespace's first process when its parent dies, and all others with it.
  const isolationArgs = ['--pdeathsig', 'KILL', 'unshare', '--mount', '--pid', '--fork', '--kill-child=KILL', '--mount-proc'];
  const child = spawn('setpriv', [...isolationArgs, 'sh', SCRIPT, base, folder, `--machine=${name}`, `--network-bridge=${BRIDGE}`], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes: Buffer) => (output = (output + bytes).slice(-10_000)));
  let isOn = true;
  const ended = new Promise<void>((resolve) =>
    child.once('close', () => {
      isOn = false;
      removeCgroups(name);
      writeFileSync(join(folder, 'console'), output);
      resolve();
    }),
  );
  const setLink = (isUp: boolean): void => void ip('link', 'set', `vb-${name}`, isUp ? 'up' : 'down');
  if (isUnplugged) unplugWhenCreated(child, setLink);
  return {
    name,
    address,
    ended,
    isOn: () => isOn,
    has: (path) => existsSync(join(disk, path)),
    read(path) {
      try {
        return readFileSync(join(disk, path), 'utf8');
      } catch {
        return '';
      }
    },
    run(...args) {
      const init = initPidOf(child.pid ?? 0);
      // The caller's PATH lists folders that the machine does not have.
      const command = ['/usr/bin/env', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', ...args];
      return init === null ? '' : spawnSync('nsenter', ['--target', String(init), '--all', '--', ...command], { encoding: 'utf8' }).stdout;
    },
    setLink,
    async kill() {
      child.kill('SIGKILL');
      await ended;
    },
  };
}

/** Removes the empty cgroups that machine.sh created, innermost first. */
function removeCgroups(name: string): void {
  const folders = ['', 'unified/', 'systemd/'].map((tree) => `/sys/fs/cgroup/${tree}${name}`).filter((path) => existsSync(path));
  if (folders.length > 0) spawnSync('find', [...folders, '-depth', '-type', 'd', '-exec', 'rmdir', '{}', ';']);
}

const POLL_MS = 50;

/** systemd-nspawn creates the link shortly after it starts, long before the machine's network is up. */
function unplugWhenCreated(child: ChildProcess, setLink: (isUp: boolean) => void): void {
  const polling = setInterval(() => {
    try {
      setLink(false);
      clearInterval(polling);
    } catch {
      // The link does not exist yet.
    }
  }, POLL_MS);
  child.once('close', () => clearInterval(polling));
}

/** Returns the host PID of the machine's init process: the first descendant that is systemd. */
function initPidOf(pid: number): number | null {
  try {
    if (readFileSync(`/proc/${pid}/comm`, 'utf8') === 'systemd\n') return pid;
    for (const task of readdirSync(`/proc/${pid}/task`))
      for (const child of readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').trim().split(' ').filter(Boolean)) {
        const found = initPidOf(Number(child));
        if (found !== null) return found;
      }
  } catch {
    // The process has exited in the meantime.
  }
  return null;
}
