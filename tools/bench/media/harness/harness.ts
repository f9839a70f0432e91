// Manages the processes of a media benchmark: C baselines built in a temporary folder, SIPp, and quilt-swarm's
// generators. The generator is pinned to one core and everything else to the others (with taskset, if installed), so
// the peer's work is not counted. CPU and memory come from /proc. All processes are killed at the end, or by the kernel
// if the benchmark itself is killed.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { killedWithParent } from '../../../../node/base/programs/setpriv.ts';
import { cpuSecondsOf } from '../../../bench-helpers.ts';
import { cpuListOf } from './parse.ts';

export const HOST = '127.0.0.1';
export const root = fileURLToPath(new URL('../../../../', import.meta.url));
const tasksetPath = '/usr/bin/taskset';
const STOP_MS_MAX = 5_000;
/** Limit on buffered lines, because SIPp prints a screen every second that is never read. */
const LINES_MAX = 1_000;

export type CBaseline = 'echo' | 'webcast';
type Side = 'generator' | 'peer';

export interface BenchProcess {
  readonly pid: number;
  readonly child: ChildProcess;
  /** Returns the next line of standard output. Rejects with the end of its standard error if it exits first, or after `limitMs`. */
  readonly line: (limitMs?: number) => Promise<string>;
  /** Returns the user and system CPU seconds of all threads so far. Throws if the process has exited. */
  readonly cpuSeconds: () => number;
  readonly residentBytes: () => number;
  readonly isRunning: () => boolean;
  /** Sends the signal (default SIGTERM) and waits for the exit. Sends SIGKILL after five seconds. */
  readonly stop: (signal?: NodeJS.Signals) => Promise<void>;
  readonly ended: Promise<void>;
}

export interface BenchHarness {
  readonly folder: string;
  /** Builds and starts a C baseline. Throws if this machine has no compiler. */
  readonly baseline: (name: CBaseline, side: Side, args: readonly (string | number)[]) => BenchProcess;
  readonly start: (side: Side, command: string, args: readonly (string | number)[]) => BenchProcess;
  /** Starts a Node script with an IPC channel, as a node forks its workers. */
  readonly fork: (side: Side, script: string, nodeFlags?: readonly string[]) => BenchProcess;
}

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** The generator gets the last allowed CPU and the peers the rest. Null with a single CPU or without taskset. */
const cpuSets: Readonly<Record<Side, string>> | null = (() => {
  const allowed = /^Cpus_allowed_list:\s*(\S+)/m.exec(existsSync('/proc/self/status') ? readFileSync('/proc/self/status', 'utf8') : '');
  const cores = cpuListOf(allowed?.[1] ?? '');
  if (cores.length < 2 || !existsSync(tasksetPath)) return null;
  return { generator: String(cores.at(-1)), peer: cores.slice(0, -1).join(',') };
})();

/** Describes the CPU pinning, for the benchmark's output. */
export function describeCores(): string {
  if (cpuSets === null) return `not pinned: ${availableParallelism()} CPUs, ${existsSync(tasksetPath) ? '' : 'no '}taskset`;
  return `pinned: generator on CPU ${cpuSets.generator}, peer on ${cpuSets.peer}`;
}

/** Returns the prefix that runs a command on its side's CPUs. */
export const pinnedTo = (side: Side): string[] => (cpuSets === null ? [] : [tasksetPath, '-c', cpuSets[side]]);

/** Pins all threads of a process that was started elsewhere. */
export function pinProcess(side: Side, pid: number): void {
  if (cpuSets !== null) execFileSync(tasksetPath, ['--all-tasks', '--pid', '--cpu-list', cpuSets[side], String(pid)]);
}

function build(name: CBaseline, folder: string): string {
  const path = join(folder, name);
  if (existsSync(path)) return path;
  const source = join(root, 'tools/bench/c', `${name}.c`);
  try {
    execFileSync('cc', ['-O2', '-Wall', '-o', path, source], { stdio: ['ignore', 'ignore', 'pipe'] });
  } catch (error) {
    const isMissing = error instanceof Error && 'code' in error && error.code === 'ENOENT';
    if (isMissing) throw new Error(`the C baseline ${name}.c needs a compiler named cc (apt-get install gcc libc6-dev)`);
    throw error;
  }
  return path;
}

/**
 * Wraps the command so that it dies with this process and runs on its side's CPUs. Both wrappers exec the command, so
 * the child's PID is the command's.
 */
function wrapCommand(side: Side, command: string, args: readonly (string | number)[]): string[] {
  return killedWithParent([...pinnedTo(side), command, ...args.map(String)]);
}

/** Buffers the child's output lines until they are requested. */
function lineQueue(child: ChildProcess, ended: Promise<void>, name: string): BenchProcess['line'] {
  const lines: string[] = [];
  let stderr = '';
  let wake = (): void => {};
  child.stderr?.on('data', (chunk) => (stderr = (stderr + chunk).slice(-2000)));
  if (child.stdout !== null) {
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (lines.push(line) > LINES_MAX) lines.shift();
      wake();
    });
  }
  let isEnded = false;
  void ended.then(() => {
    isEnded = true;
    wake();
  });
  return async (limitMs = 20_000) => {
    const untilMs = performance.now() + limitMs;
    for (;;) {
      const line = lines.shift();
      if (line !== undefined) return line;
      if (isEnded) throw new Error(`${name} exited without output on stdout: ${stderr.trim()}`);
      if (performance.now() > untilMs) throw new Error(`${name} printed nothing for ${limitMs} ms: ${stderr.trim()}`);
      await new Promise<void>((resolve) => {
        const timeout = setTimeout(resolve, Math.max(1, untilMs - performance.now()));
        wake = () => {
          clearTimeout(timeout);
          resolve();
        };
      });
    }
  };
}

export const residentBytesOf = (pid: number): number =>
  Number(/^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? Number.NaN) * 1024;

function program(child: ChildProcess, name: string): BenchProcess {
  const ended = new Promise<void>((resolve) => {
    // 'close' means that the output was read. It never fires if only an IPC channel was open and this side closed it.
    child.once(child.stdout === null ? 'exit' : 'close', () => resolve());
    child.once('error', () => resolve());
  });
  const isRunning = (): boolean => child.pid !== undefined && child.exitCode === null && child.signalCode === null;
  const pid = child.pid ?? -1;
  return {
    pid,
    child,
    line: lineQueue(child, ended, name),
    cpuSeconds: () => cpuSecondsOf(pid),
    residentBytes: () => residentBytesOf(pid),
    isRunning,
    async stop(signal = 'SIGTERM') {
      if (!isRunning()) return;
      child.kill(signal);
      const timeout = setTimeout(() => child.kill('SIGKILL'), STOP_MS_MAX);
      await ended;
      clearTimeout(timeout);
    },
    ended,
  };
}

/** Runs `work`, and then always stops its processes and removes the folder. */
export async function withBenchHarness<T>(work: (harness: BenchHarness) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-bench-'));
  const programs: BenchProcess[] = [];
  const launch = (side: Side, command: string, args: readonly (string | number)[], isForked: boolean): BenchProcess => {
    const [first, ...rest] = wrapCommand(side, command, args) as [string, ...string[]];
    const stdio = isForked ? (['ignore', 'inherit', 'inherit', 'ipc'] as const) : (['pipe', 'pipe', 'pipe'] as const);
    const child = spawn(first, rest, { cwd: folder, stdio: [...stdio], serialization: 'advanced' });
    // Ignore write errors after an early exit, which `line` and `ended` report.
    child.stdin?.on('error', () => {});
    // Without a listener Node buffers messages, and an old measurement would be mistaken for the next one.
    if (isForked) child.on('message', () => {});
    const started = program(child, command);
    programs.push(started);
    return started;
  };
  try {
    return await work({
      folder,
      baseline: (name, side, args) => launch(side, build(name, folder), args, false),
      start: (side, command, args) => launch(side, command, args, false),
      fork: (side, script, nodeFlags = []) => launch(side, process.execPath, [...nodeFlags, join(root, script)], true),
    });
  } finally {
    await Promise.all(programs.map((each) => each.stop('SIGKILL')));
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Returns the next message from a forked process that `select` accepts. Rejects if the process exits first, or after `limitMs`. */
export async function nextMessage<T>(from: BenchProcess, select: (received: unknown) => T | null, limitMs = 30_000): Promise<T> {
  const abort = new AbortController();
  const timeout = setTimeout(() => abort.abort(), limitMs);
  void from.ended.then(() => abort.abort());
  try {
    for (;;) {
      const [received] = (await once(from.child, 'message', { signal: abort.signal })) as [unknown];
      const selected = select(received);
      if (selected !== null) return selected;
    }
  } catch (error) {
    if (!abort.signal.aborted) throw error;
    throw new Error(
      from.isRunning() ? `process ${from.pid} did not respond in ${limitMs} ms` : `process ${from.pid} exited before it responded`,
    );
  } finally {
    clearTimeout(timeout);
  }
}
