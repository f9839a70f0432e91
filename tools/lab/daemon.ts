// Starts a third-party program for a test, waits until it is ready, and stops it by its process ID, so that no process
// is left behind.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';

export interface Daemon {
  readonly pid: number;
  /** Returns everything it has printed so far on stdout and stderr. */
  readonly output: () => string;
  /** Writes a line to its stdin. */
  readonly type: (line: string) => void;
  /** Resolves to its exit code, or to null if a signal ended it. */
  readonly ended: Promise<number | null>;
  readonly stop: () => Promise<void>;
}

const KILL_AFTER_MS = 3_000;

export function startDaemon(command: string, args: readonly string[], cwd?: string): Daemon {
  const child: ChildProcess = spawn(command, args, { cwd, stdio: 'pipe' });
  // Writing to a process that has exited fails; ignore the error.
  child.stdin?.on('error', () => {});
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (data: Buffer) => (text += data.toString('latin1')));
  const ended = once(child, 'exit').then(([code]) => code as number | null);
  return {
    pid: child.pid ?? -1,
    output: () => text,
    type: (line) => void child.stdin?.write(`${line}\n`),
    ended,
    async stop() {
      if (child.exitCode !== null || child.signalCode !== null) return;
      child.kill('SIGTERM');
      const killTimer = setTimeout(() => child.kill('SIGKILL'), KILL_AFTER_MS);
      await ended;
      clearTimeout(killTimer);
    },
  };
}

/** Polls until `isReady`. Rejects with the program's output if it exits or times out. */
export async function whenReady(daemon: Daemon, isReady: () => boolean | Promise<boolean>, withinMs = 25_000): Promise<void> {
  let isEnded = false;
  void daemon.ended.then(() => {
    isEnded = true;
  });
  const deadlineMs = performance.now() + withinMs;
  while (!(await isReady())) {
    if (isEnded || performance.now() > deadlineMs) throw new Error(`a peer did not become ready: ${daemon.output().slice(-2000)}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Retries once with other ports, because another process may have taken a port since it was found free. */
export async function retryOnPortConflict<T>(start: () => Promise<T>): Promise<T> {
  try {
    return await start();
  } catch (error) {
    if (!/already in use/i.test(String(error))) throw error;
    return start();
  }
}
