// Builds a laptop, a target and a pool of three SSH hosts with a shared home folder, each in a network namespace.

import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { LabHost, LabNetwork } from '../network.ts';
import { type HarnessProcess, kill, type SwarmHarness, until } from '../swarm-harness.ts';

export interface Site {
  readonly laptop: LabHost;
  readonly runFolder: string;
  /** Starts quilt-swarm on the laptop. */
  start(...args: string[]): HarnessProcess;
  requestsTo(path: string): number;
  /** Returns the process groups of the instances that are alive. */
  instanceGroups(): number[];
  instanceFolders(): string[];
  close(): void;
}

const scenarioFor = (url: string, loadS: number): string => `name: absent
setup: [{ url: ${url}/setup }]
teardown: [{ url: ${url}/teardown }]
groups:
  users:
    type: http
    load: { endpoints: 6, shape: [{ step: 100%, for: ${loadS}s }] }
    behavior: { think: 500ms, requests: [{ name: load, url: ${url}/load }] }
`;

function writeSshFiles(folder: string, hosts: readonly LabHost[]): void {
  const write = (name: string, ...lines: string[]): void => writeFileSync(join(folder, name), `${lines.join('\n')}\n`);
  const key = join(folder, 'key');
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const login = [`AuthorizedKeysFile ${key}.pub`, 'StrictModes no', 'UsePAM no', `SetEnv HOME=${folder}/home`];
  write('sshd_config', `HostKey ${key}`, 'PidFile none', 'KexAlgorithms curve25519-sha256', ...login);
  write('known', `* ${readFileSync(`${key}.pub`, 'utf8')}`);
  write('ssh_config', `IdentityFile ${key}`, 'IdentitiesOnly yes', 'IdentityAgent none', `UserKnownHostsFile ${folder}/known`);
  write('pool.yaml', JSON.stringify(hosts.map(({ address }) => ({ host: address, cores: 1 }))));
  for (const each of [join(folder, 'home'), '/run/sshd']) mkdirSync(each, { recursive: true });
}

function liveGroupOf(instanceFolder: string): number[] {
  try {
    const group = Number.parseInt(readFileSync(join(instanceFolder, 'process'), 'utf8'), 10);
    return existsSync(`/proc/${group}/cwd/process`) ? [group] : [];
  } catch {
    return [];
  }
}

/** The laptop's working folder has the scenario as absent.yaml. */
export async function openSite(harness: SwarmHarness, network: LabNetwork, loadS: number): Promise<Site> {
  const folder = mkdtempSync(join(harness.folder, 's'));
  const laptop = await network.addHost();
  const hosts = [await network.addHost(), await network.addHost(), await network.addHost()];
  writeSshFiles(folder, hosts);
  writeFileSync(join(folder, 'absent.yaml'), scenarioFor(`http://${network.hub.address}`, loadS));
  const target = harness.start([], { entry: fileURLToPath(new URL('target-main.ts', import.meta.url)), inside: network.hub.inside });
  const startSshd = ({ inside }: LabHost): HarnessProcess =>
    harness.start(['-e', '-f', join(folder, 'sshd_config')], { runtime: '/usr/sbin/sshd', entry: '-D', inside });
  const processes = [target, ...hosts.map(startSshd)];
  await until('the servers listen', () => processes.every((each) => each.text().includes('listening')) || null, processes);
  const variables = [`QUILT_SSH_HOSTS=${folder}/pool.yaml`, `QUILT_SSH_CONFIG=${folder}/ssh_config`, `XDG_STATE_HOME=${folder}/state`];
  const instanceFolders = (): string[] => globSync(join(folder, 'home/.quilt/machines/*.*'));
  const instanceGroups = (): number[] => instanceFolders().flatMap(liveGroupOf);
  return {
    laptop,
    runFolder: join(folder, 'runs/latest'),
    instanceFolders,
    instanceGroups,
    start(...args) {
      const command = harness.start(args, { inside: [...laptop.inside, 'env', '-C', folder, ...variables] });
      processes.push(command);
      return command;
    },
    requestsTo: (path) => target.text().split(`${path}\n`).length - 1,
    close() {
      for (const group of instanceGroups()) kill(-group);
      for (const each of processes) if (each.isRunning()) kill(each.pid);
    },
  };
}
