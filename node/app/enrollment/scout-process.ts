// Runs the scout of one run as a child of the agent. The command line comes from the host alone, and the operator
// contributes only the ticket, on standard input. If the agent dies, that input closes and the scout heals the host.

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { childEnvironment } from '../../adapters/environment.ts';
import { err } from '../../adapters/terminal.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';
import { entryPaths } from '../entry-paths.ts';
import type { HostProxies } from '../faults/host-proxies.ts';
import type { AgentLink } from './agent-link.ts';

export interface ScoutStart {
  readonly ticket: string;
  readonly dataFolder: string;
  readonly link: AgentLink;
}

const LINES_KEPT = 3;
/** The proxies' counts lag by up to this time in the scout's metrics. */
const COUNTS_MS = 100;

/** `hostArgs` are the agent's own flags for its scouts. */
export function startScoutProcess(
  hostArgs: readonly string[],
  { ticket, dataFolder, link }: ScoutStart,
  proxies: HostProxies,
  clock: RuntimeClock,
) {
  const args = ['scout', ...hostArgs, '--data', dataFolder, '--agent', JSON.stringify(link), '--with-parent'];
  const child = spawn(process.execPath, [entryPaths().node, ...args], {
    stdio: ['pipe', 'ignore', 'pipe'],
    env: childEnvironment({ QUILT_TICKET: '' }),
  });
  child.stdin.on('error', () => undefined).write(`${ticket}\n`);
  const sendCounts = (): void => {
    if (!child.stdin.writable || proxies.counts().length === 0) return;
    if (!child.stdin.writableNeedDrain) child.stdin.write(`${JSON.stringify(proxies.counts())}\n`);
    clock.after(COUNTS_MS, sendCounts);
  };
  sendCounts();
  let lines: string[] = [];
  createInterface({ input: child.stderr }).on('line', (line) => {
    err(line);
    lines = [...lines, line.trim()].filter(Boolean).slice(-LINES_KEPT);
  });
  return {
    /** `output` holds the scout's last lines. */
    exited: new Promise<{ readonly code: number | null; readonly output: string }>((resolve) => {
      child.on('error', ({ message }) => resolve({ code: null, output: message }));
      child.on('close', (code) => resolve({ code, output: lines.join('; ') }));
    }),
    /** Makes the scout heal its faults, report that and leave. */
    leave: (): void => void child.kill('SIGTERM'),
    /** Makes the scout heal its faults and exit without waiting for the swarm. */
    abandon: (): void => void child.stdin.end(),
  };
}

export type ScoutProcess = ReturnType<typeof startScoutProcess>;
