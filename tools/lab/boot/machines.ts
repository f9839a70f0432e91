// Machines that boot for real, as containers: Debian's own systemd and cloud-init, with user data on their disk, on one
// bridge with this process. Everything is in the network namespace of the caller, who has one of his own (run.ts), so
// nothing that is sent leaves it. A machine dies with the process that started it, and its mounts, network and
// processes with it: they are in namespaces of the machine. What it wrote to its disk can be read until `close`.

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** They share this computer. */
const MACHINES_MAX = 4;
const BRIDGE = 'quilt0';
const NETWORK = '10.93.0';
/** Its name before and since cloud-init 24.3. */
const NETWORK_STAGE = ['lib/systemd/system/cloud-init.service', 'lib/systemd/system/cloud-init-network.service'];
const SCRIPT = fileURLToPath(new URL('machine.sh', import.meta.url));

export interface BootInit {
  readonly userData: string;
  /** The line is dead from the start, until `plug`. */
  readonly isUnplugged?: boolean;
  /** Ubuntu's cloud-init does not wait for networkd: the one line in which its order of units is another than Debian's. */
  readonly isUbuntu?: boolean;
}

export interface Machine {
  readonly name: string;
  readonly address: string;
  /** It has powered off, or was ended. */
  readonly ended: Promise<void>;
  isOn(): boolean;
  /** A file of its disk; empty when it is not there. */
  read(path: string): string;
  has(path: string): boolean;
  /** What a command prints that is run on it; empty when it has no system yet, or none any more. */
  run(...words: string[]): string;
  plug(isIn: boolean): void;
  /** Pulls the plug: what is on its disk stays. */
  kill(): Promise<void>;
}

export interface BootLab {
  /** Where machines reach this process. */
  readonly address: string;
  readonly machines: readonly Machine[];
  boot(init: BootInit): Machine;
  /** Ends all machines and forgets their disks. */
  close(): Promise<void>;
}

const ip = (...words: string[]): string => execFileSync('ip', words, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });

/** Throws in a network namespace that leads anywhere: it is somebody else's. */
export function openBootLab(base: string): BootLab {
  if (ip('route') !== '') throw new Error('machines boot in a network namespace of their own: start this with npm run test:boot');
  ip('link', 'add', BRIDGE, 'type', 'bridge');
  ip('addr', 'add', `${NETWORK}.1/24`, 'dev', BRIDGE);
  ip('link', 'set', BRIDGE, 'up');
  const folder = mkdtempSync(join(tmpdir(), 'quilt-machines-'));
  const machines: Machine[] = [];
  return {
    address: `${NETWORK}.1`,
    machines,
    boot(init) {
      if (machines.filter((machine) => machine.isOn()).length >= MACHINES_MAX) throw new Error(`${MACHINES_MAX} machines are on already`);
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

function boot(base: string, labFolder: string, number: number, { userData, isUnplugged = false, isUbuntu = false }: BootInit): Machine {
  // Never the same twice: cgroups of a machine whose plug was pulled outlive it, and systemd-nspawn does not start in
  // them. With `vb-` it is the name of a link, which has 15 characters at most.
  const name = `q${randomBytes(5).toString('hex')}`;
  const address = `${NETWORK}.${number + 1}`;
  const folder = join(labFolder, name);
  const disk = join(folder, 'disk');
  const write = (path: string, text: string): void => {
    mkdirSync(join(disk, path, '..'), { recursive: true });
    writeFileSync(join(disk, path), text);
  };
  for (const each of ['work', 'root']) mkdirSync(join(folder, each), { recursive: true });
  write('var/lib/cloud/seed/nocloud/meta-data', `instance-id: ${name}\nlocal-hostname: ${name}\n`);
  write('var/lib/cloud/seed/nocloud/user-data', userData);
  write('etc/systemd/network/10-line.network', `[Match]\nName=host0\n[Network]\nAddress=${address}/24\nLinkLocalAddressing=no\n`);
  if (isUbuntu)
    for (const unit of NETWORK_STAGE.filter((path) => existsSync(join(base, 'usr', path))))
      write(
        `etc/${unit.replace('lib/', '')}`,
        readFileSync(join(base, 'usr', unit), 'utf8').replace(/^After=systemd-networkd-wait-online.*\n/m, ''),
      );
  // The kernel kills the first process of a namespace with its parent, and the others with the first.
  const guard = ['--pdeathsig', 'KILL', 'unshare', '--mount', '--pid', '--fork', '--kill-child=KILL', '--mount-proc'];
  const child = spawn('setpriv', [...guard, 'sh', SCRIPT, base, folder, `--machine=${name}`, `--network-bridge=${BRIDGE}`], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let said = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes: Buffer) => (said = (said + bytes).slice(-10_000)));
  let isOn = true;
  const ended = new Promise<void>((resolve) =>
    child.once('close', () => {
      isOn = false;
      removeGroups(name);
      writeFileSync(join(folder, 'console'), said);
      resolve();
    }),
  );
  const plug = (isIn: boolean): void => void ip('link', 'set', `vb-${name}`, isIn ? 'up' : 'down');
  if (isUnplugged) unplugWhenThere(child, plug);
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
    run(...words) {
      const init = systemOf(child.pid ?? 0);
      // The caller's PATH names folders that the machine does not have.
      const command = ['/usr/bin/env', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', ...words];
      return init === null ? '' : spawnSync('nsenter', ['--target', String(init), '--all', '--', ...command], { encoding: 'utf8' }).stdout;
    },
    plug,
    async kill() {
      child.kill('SIGKILL');
      await ended;
    },
  };
}

/** Of machine.sh; only the empty ones go, the innermost first. */
function removeGroups(name: string): void {
  const folders = ['', 'unified/', 'systemd/'].map((tree) => `/sys/fs/cgroup/${tree}${name}`).filter((path) => existsSync(path));
  if (folders.length > 0) spawnSync('find', [...folders, '-depth', '-type', 'd', '-exec', 'rmdir', '{}', ';']);
}

const LOOK_MS = 50;

/** systemd-nspawn makes the line a moment after its start, long before the machine's own network is up. */
function unplugWhenThere(child: ChildProcess, plug: (isIn: boolean) => void): void {
  const looking = setInterval(() => {
    try {
      plug(false);
      clearInterval(looking);
    } catch {
      // Not there yet.
    }
  }, LOOK_MS);
  child.once('close', () => clearInterval(looking));
}

/** The machine's own first process, seen from here: the last in the line of first children, once it is systemd. */
function systemOf(pid: number): number | null {
  try {
    if (readFileSync(`/proc/${pid}/comm`, 'utf8') === 'systemd\n') return pid;
    for (const task of readdirSync(`/proc/${pid}/task`))
      for (const child of readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').trim().split(' ').filter(Boolean)) {
        const found = systemOf(Number(child));
        if (found !== null) return found;
      }
  } catch {
    // It ended meanwhile.
  }
  return null;
}
