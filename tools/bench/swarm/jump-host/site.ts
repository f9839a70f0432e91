// Builds a laptop, a jump host, SSH hosts and a target, each in a network namespace. The laptop reaches only the jump host, and
// nothing can connect to it. Every sshd has the default limits and algorithms.

import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type LabHost, openNetwork } from '../../../lab/network.ts';
import { type HarnessProcess, kill, type SwarmHarness, until } from '../../../lab/swarm-harness.ts';
import type { Installation } from '../../shared/installation.ts';

const ROUND_TRIP_MS = 60;
const LINK_PORT = 2222;

export interface SiteInit {
  readonly hostCount: number;
  /** The rate of the laptop's uplink, whose queue holds half a second. Unlimited if absent. */
  readonly uplinkBps?: number;
  readonly loadS: number;
}

export interface Site {
  readonly laptop: LabHost;
  readonly jumpHost: LabHost;
  readonly launcher: HarnessProcess;
  readonly summaryPath: string;
  /** Returns the number of logins in the log of each host's sshd. */
  logins(): number[];
  /** Returns how often the jump host began to drop connections. */
  throttlings(): number;
  requestCount(): number;
  /** Returns the boot logs of the instances whose files exist. */
  bootLogs(): string[];
  isCopying(): boolean;
}

const scenarioFor = (url: string, { hostCount, loadS }: SiteInit): string => `name: jump-host
groups:
  users:
    type: http
    load: { endpoints: ${4 * hostCount}, shape: [{ step: 100%, for: ${loadS}s }] }
    behavior: { think: 500ms, requests: [{ name: load, url: ${url} }] }
`;

const readIfExists = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');
const countOf = (text: string, part: string): number => text.split(part).length - 1;
const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

function writeSshFiles(folder: string, jumpHost: LabHost): void {
  const write = (name: string, ...lines: string[]): void => writeFileSync(join(folder, name), `${lines.join('\n')}\n`);
  const key = join(folder, 'key');
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  write('sshd_config', `HostKey ${key}`, 'PidFile none', `AuthorizedKeysFile ${key}.pub`, 'StrictModes no', `SetEnv HOME=${folder}/home`);
  write('known', `* ${readFileSync(`${key}.pub`, 'utf8')}`);
  const route = ['Host jump', `HostName ${jumpHost.address}`, `Port ${LINK_PORT}`, 'Host * !jump', 'ProxyJump jump'];
  write('ssh_config', `IdentityFile ${key}`, 'IdentitiesOnly yes', 'IdentityAgent none', `UserKnownHostsFile ${folder}/known`, ...route);
  for (const each of [join(folder, 'home'), '/run/sshd']) mkdirSync(each, { recursive: true });
}

/** Starts a launch with default settings on all hosts, and removes the site after `observe`. */
export async function withLaunch<T>(
  harness: SwarmHarness,
  build: Installation,
  init: SiteInit,
  observe: (site: Site) => Promise<T>,
): Promise<T> {
  const folder = mkdtempSync(join(harness.folder, 's'));
  const inInstances = (path: string): string[] => globSync(join(folder, 'home/.quilt/hosts/*/*', path));
  const network = await openNetwork();
  const processes: HarnessProcess[] = [];
  try {
    const jumpHost = await network.addHost();
    const laptop = await network.addContainer(jumpHost);
    jumpHost.run(['tee', '/proc/sys/net/ipv4/ip_forward'], '0');
    if (init.uplinkBps !== undefined)
      laptop.run(`tc qdisc add dev eth0 root tbf rate ${init.uplinkBps} burst 16k latency 500ms`.split(' '));
    const hosts: LabHost[] = [];
    while (hosts.length < init.hostCount) hosts.push(await network.addHost());
    writeSshFiles(folder, jumpHost);
    const { hub } = network;
    const requestLog = join(folder, 'requests');
    writeFileSync(join(folder, 'load.yaml'), scenarioFor(`http://${hub.address}/`, init));
    const sshds = [jumpHost, ...hosts].map(({ inside }) =>
      harness.start(['-e', '-f', join(folder, 'sshd_config')], { runtime: '/usr/sbin/sshd', entry: '-D', inside }),
    );
    const link = harness.start([LINK_PORT, ROUND_TRIP_MS].map(String), {
      entry: pathOf('link-main.ts'),
      inside: jumpHost.inside,
    });
    const target = harness.start([hub.address, '80', requestLog], { entry: pathOf('../../shared/counting-target.ts'), inside: hub.inside });
    processes.push(...sshds, link, target);
    await until('the servers listen', () => [...sshds, link].every((each) => each.text().includes('listening')) || null, processes);
    const inside = [...laptop.inside, 'env', '-C', folder, `QUILT_SSH_CONFIG=${folder}/ssh_config`, `XDG_STATE_HOME=${folder}/state`];
    const launcher = harness.start(['launch', 'load.yaml', '--on', `ssh:${hosts.map(({ address }) => address).join(',')}`], {
      ...build,
      inside,
    });
    processes.push(launcher);
    return await observe({
      laptop,
      jumpHost,
      launcher,
      summaryPath: join(folder, 'runs/latest/summary.json'),
      logins: () => sshds.slice(1).map((sshd) => countOf(sshd.text(), 'Accepted publickey')),
      throttlings: () => countOf(sshds[0]?.text() ?? '', 'beginning MaxStartups throttling'),
      requestCount: () => countOf(readIfExists(requestLog), '\n'),
      bootLogs: () => inInstances('machine/boot.log').map(readIfExists),
      isCopying: () => inInstances('machine/bundle.tar.gz*').length === init.hostCount,
    });
  } finally {
    for (const path of inInstances('process')) if (isInstanceAlive(path)) kill(-Number.parseInt(readIfExists(path), 10));
    for (const each of processes) if (each.isRunning()) kill(each.pid);
    network.close();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

const isInstanceAlive = (processFile: string): boolean => existsSync(`/proc/${Number.parseInt(readIfExists(processFile), 10)}/cwd/process`);
