// Runs a script in a temporary network namespace. Chromium gathers no ICE candidates on loopback, so the namespace has
// a veth pair. Both ends are inside the namespace, so no traffic can leave it.

import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { missingForVethLink } from '../../../tools/lab/janus/veth-link.ts';
import { needsCapability, type Prerequisite, type SystemProgram } from '../prerequisites.ts';

export const NAMESPACE_ADDRESS = '10.77.0.1';

const SET_UP = [
  'ip link set lo up',
  'ip link add v0 type veth peer name v1',
  `ip address add ${NAMESPACE_ADDRESS}/24 dev v0`,
  // Chromium aborts its requests (ERR_NETWORK_CHANGED) when an IPv6 link-local address or a carrier appears after its start.
  'ip link set v0 addrgenmode none',
  'ip link set v1 addrgenmode none',
  'ip link set v0 up',
  'ip link set v1 up',
  'for try in $(seq 50); do [ "$(ip link | grep -c "state UP")" = 2 ] && break; sleep 0.1; done',
  'exec "$@"',
].join(' && ');
const UNSHARE = ['--net', 'sh', '-c', SET_UP, 'sh'];

export function needsNetworkNamespace(...programs: SystemProgram[]): Prerequisite {
  const probe = (): string =>
    spawnSync('unshare', [...UNSHARE, 'true']).status === 0 ? '' : 'cannot create a network namespace on this machine';
  return needsCapability(probe, 'unshare', 'ip', ...programs);
}

/** For tests with a server at the other end of a veth pair (tools/lab/janus/veth-link.ts). */
export const needsVethPair = (...programs: SystemProgram[]): Prerequisite =>
  needsCapability(missingForVethLink, 'ip', 'setpriv', 'unshare', 'nsenter', ...programs);

export const needsChromiumInNamespace = (): Prerequisite => needsNetworkNamespace('chromium');

/** Returns the script's output, parsed as JSON. */
export async function runInNetworkNamespace<Result>(script: URL, ...args: string[]): Promise<Result> {
  const { stdout } = await promisify(execFile)('unshare', [...UNSHARE, process.execPath, fileURLToPath(script), ...args], {
    timeout: 100_000,
  });
  return JSON.parse(stdout);
}

/** Starts the script with an IPC channel. */
export const forkInNetworkNamespace = (script: URL): ChildProcess =>
  spawn('unshare', [...UNSHARE, process.execPath, fileURLToPath(script)], { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });

/** For tests that boot machines in containers (tools/lab/boot). */
export const needsBootLab = (): Prerequisite => needsVethPair('systemd-nspawn');
