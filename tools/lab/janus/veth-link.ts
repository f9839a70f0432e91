// A network namespace whose only link is a veth pair to the caller's namespace. Both last as long as the calling
// process, even if the programs inside exit: without the link, traffic to its far end would leave by the machine's
// default route.

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { inIsolatedNetwork } from '../boot/isolated-network.ts';

export interface VethLink {
  /** Address of the end in the namespace, whose device is named `cable`. */
  readonly host: string;
  readonly localAddress: string;
  /** Wraps a command to run in the namespace. The command dies with the caller. */
  readonly wrapCommand: (command: readonly string[]) => [string, ...string[]];
}

const POLL_MS = 100;
const POLLS_MAX = 100;

/** Derives a /30 from the PID, within the range reserved for benchmarks (RFC 2544). */
const addressOf = (pid: number, end: 1 | 2): string => `198.${18 + ((pid >> 14) & 1)}.${(pid >> 6) & 255}.${(pid & 63) * 4 + end}`;

/** Returns the missing prerequisite for a namespace that runs these programs, or an empty string. */
export function missingForVethLink(...programs: string[]): string {
  const missing = [...programs, 'ip', 'setpriv', 'unshare', 'nsenter'].filter((program) => findExecutable(program) === undefined);
  if (missing.length > 0) return `${missing.join(' and ')} not found`;
  return spawnSync('unshare', ['--net', 'true']).status === 0 ? '' : 'creating network namespaces requires root';
}

export async function createVethLink(): Promise<VethLink> {
  const [program, ...args] = inIsolatedNetwork(['sh', '-c', 'exec sleep infinity >&-']);
  const holder = spawn(program, args, { stdio: ['ignore', 'pipe', 'ignore'] });
  // The holder closes its output once it is in the namespace.
  await once(holder.stdout.resume(), 'end');
  holder.unref();
  const pid = holder.pid as number;
  const netnsFlag = `--net=/proc/${pid}/ns/net`;
  const [localAddress, host] = [addressOf(pid, 1), addressOf(pid, 2)];
  const configureCommands = (device: string, address: string): string => `addr add ${address}/30 dev ${device}\nlink set ${device} up\n`;
  execFileSync('ip', ['-batch', '-'], {
    input: `link add cable${pid} type veth peer name cable netns ${pid}\n${configureCommands(`cable${pid}`, localAddress)}`,
  });
  execFileSync('nsenter', [netnsFlag, 'ip', '-batch', '-'], { input: configureCommands('cable', host) });
  // The kernel takes up to a second to report the link as up, and no ICE candidate is gathered on it until then.
  const isRunning = (): boolean => String(execFileSync('nsenter', [netnsFlag, 'ip', 'link', 'show', 'cable'])).includes('state UP');
  for (let polls = 0; !isRunning(); polls++) {
    if (polls === POLLS_MAX) throw new Error('the veth link to the namespace did not come up');
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  return { host, localAddress, wrapCommand: (command) => ['setpriv', '--pdeathsig', 'KILL', 'nsenter', netnsFlag, ...command] };
}
