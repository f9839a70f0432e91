// A harness that runs real `quilt-swarm` processes for benchmarks, from a private build, and queries their nodes. The
// build's temporary folder appears in the command line of every node and worker, which is how the harness finds them
// all.
//
// Nothing outlives the benchmark. At the end or on Ctrl-C, all processes are killed and the folder is removed; after
// kill -9, the kernel kills the direct children (setpriv), which take the rest with them.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { monotonicNowMs, wallNowMs } from '../../node/adapters/clock.ts';
import { childEnvironment } from '../../node/adapters/environment.ts';
import { killedWithParent } from '../../node/base/programs/setpriv.ts';
import { sendControlRequest, socketPathOf } from '../../node/runtime/control.ts';
import type { StatusView } from '../../node/runtime/control-handler.ts';
import { createRuntimeClock, wait } from '../../node/runtime/runtime-clock.ts';
import { copyCurrentBuild } from '../current-build.ts';

export const rootPath = fileURLToPath(new URL('../..', import.meta.url));
export const sourceEntry = join(rootPath, 'node/main.ts');
const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
export const sleep = (ms: number): Promise<void> => wait(clock, ms);

export interface HarnessStartOptions {
  /** The program to run. Default: the harness's build. */
  readonly entry?: string;
  /** The Node binary. Default: that of this process. */
  readonly runtime?: string;
  readonly ticket?: string;
  /** Command prefix that runs it on a lab host. */
  readonly inside?: readonly string[];
}

export interface HarnessProcess {
  readonly pid: number;
  readonly startedAtMs: number;
  /** Returns all output so far, from both streams. */
  readonly text: () => string;
  readonly isRunning: () => boolean;
  /** Returns null while the process runs, or if a signal killed it. */
  readonly exitCode: () => number | null;
  readonly ended: Promise<void>;
}

export interface SwarmHarness {
  readonly folder: string;
  writeScenario(text: string): string;
  start(args: readonly string[], init?: HarnessStartOptions): HarnessProcess;
  /** Returns the PIDs of all processes of this harness. Zombies are excluded, because they have no command line. */
  pids(): number[];
}

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** Time limit for killed processes to disappear. Beyond it, they are stuck in the kernel. */
const KILL_TIMEOUT_MS = 5_000;

/** Returns the other processes whose command line contains `text`. */
function pidsWith(text: string): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .filter((name) => {
      try {
        return readFileSync(join('/proc', name, 'cmdline'), 'utf8').includes(text);
      } catch {
        return false; // The process exited in the meantime.
      }
    })
    .map(Number);
}

export function kill(pid: number, signal: NodeJS.Signals = 'SIGKILL'): void {
  try {
    process.kill(pid, signal);
  } catch {
    // The process has already exited.
  }
}

function startProcess(
  folder: string,
  args: readonly string[],
  { entry = join(folder, 'dist/quilt-swarm.mjs'), runtime = process.execPath, ticket, inside = [] }: HarnessStartOptions,
): HarnessProcess {
  const command = [...inside, ...killedWithParent([runtime, entry, ...args])];
  const startedAtMs = monotonicNowMs();
  const child: ChildProcess = spawn(command[0] as string, command.slice(1), {
    cwd: folder,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: childEnvironment(ticket === undefined ? {} : { QUILT_TICKET: ticket }),
  });
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk) => (text += chunk));
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const isRunning = (): boolean => child.exitCode === null && child.signalCode === null;
  return { pid: child.pid ?? -1, startedAtMs, text: () => text, isRunning, exitCode: () => child.exitCode, ended };
}

async function close(folder: string): Promise<void> {
  const untilMs = monotonicNowMs() + KILL_TIMEOUT_MS;
  for (let pids = pidsWith(folder); pids.length > 0 && monotonicNowMs() < untilMs; pids = pidsWith(folder)) {
    for (const pid of pids) kill(pid);
    await sleep(20);
  }
  rmSync(folder, { recursive: true, force: true });
}

async function buildProgram(dist: string): Promise<void> {
  if (copyCurrentBuild(rootPath, dist)) return;
  execFileSync(process.execPath, [join(rootPath, 'tools/build.ts'), '--out', dist], { cwd: rootPath, stdio: 'pipe' });
}

/** Runs `work` with a harness, and always cleans up afterward. `provideProgram` fills the folder of the built program. */
export async function withSwarmHarness<T>(work: (harness: SwarmHarness) => Promise<T>, provideProgram = buildProgram): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-bench-'));
  const onSignal = (signal: NodeJS.Signals): void => {
    for (const each of SIGNALS) process.removeListener(each, onSignal);
    void close(folder).finally(() => process.kill(process.pid, signal));
  };
  for (const each of SIGNALS) process.on(each, onSignal);
  try {
    await provideProgram(join(folder, 'dist'));
    return await work({
      folder,
      writeScenario(text) {
        const path = join(folder, 'bench.yaml');
        writeFileSync(path, text);
        return path;
      },
      start: (args, init = {}) => startProcess(folder, args, init),
      pids: () => pidsWith(folder),
    });
  } finally {
    await close(folder);
    for (const each of SIGNALS) process.removeListener(each, onSignal);
  }
}

/** Waits until `poll` returns a value. Throws with the output of these processes if one of them exits or `limitMs` passes. */
export async function until<T>(
  description: string,
  poll: () => Promise<T | null> | T | null,
  processes: readonly HarnessProcess[],
  limitMs = 60_000,
  pollMs = 50,
): Promise<T> {
  const untilMs = monotonicNowMs() + limitMs;
  for (;;) {
    const found = await poll();
    if (found !== null) return found;
    const isEnded = processes.some((each) => !each.isRunning());
    if (isEnded || monotonicNowMs() > untilMs) {
      const output = processes.map((each) => `[${each.pid}] ${each.text().slice(-1000)}`).join('\n');
      throw new Error(`${isEnded ? 'a process exited' : `${limitMs} ms passed`} while waiting until ${description}:\n${output}`);
    }
    await sleep(pollMs);
  }
}

/** Returns the ticket that `quilt-swarm seed` prints first. */
export const ticketOf = (seed: HarnessProcess): Promise<string> =>
  until('the seed prints its ticket', () => /^(quilt\S+)\n/m.exec(seed.text())?.[1] ?? null, [seed]);

/** Returns the status of the node with this data folder, without querying its coordinator, or null if it does not respond. */
export async function statusOf(dataFolder: string): Promise<StatusView | null> {
  const response = await sendControlRequest(socketPathOf(dataFolder), { ask: 'status', direct: true });
  return response.ok && response.value.ok ? (response.value.value as StatusView) : null;
}

export const pidOf = (dataFolder: string): number => Number(readFileSync(join(dataFolder, 'pid'), 'utf8'));
