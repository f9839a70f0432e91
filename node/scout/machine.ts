// Runs programs and polls conditions on a host under test, each with a time limit. A program runs without a shell in
// its own process group, and the whole group is killed on timeout or abort. The result is returned only after the
// program has exited, so that a change is never undone while it is still being applied.

import { spawn } from 'node:child_process';
import type { Host, Run } from '../faults/fault.ts';
import { MARK } from './processes.ts';

/** A monotonic clock. A canceled timer does not keep the process alive. */
export interface HostClock {
  readonly nowMs: () => number;
  /** Returns a function that cancels the timer. */
  readonly at: (atMs: number, callback: () => void) => () => void;
  readonly until: (atMs: number, signal?: AbortSignal) => Promise<void>;
}

export interface Machine {
  readonly clock: HostClock;
  /** Environment for all started programs, without the swarm's secrets. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Path of the script that runs watchdogs and hogs. */
  readonly watchdogPath: string;
  /** Aborts the operations in progress. */
  readonly signal?: AbortSignal;
}

export const PROGRAM_MS_MAX = 30_000;
const OUTPUT_LENGTH_MAX = 16 * 1024 * 1024;
/** A background child of the program could keep its output pipes open forever. */
const LAST_OUTPUT_MS = 500;
/** The exit code with which a shell reports SIGKILL. */
const CODE_KILLED = 137;
const LOOK_MS_FIRST = 5;
const LOOK_MS_MAX = 250;

export const marked = (machine: Machine, tag: string): Machine => ({ ...machine, environment: { ...machine.environment, [MARK]: tag } });

export const hostOf = (machine: Machine): Host => ({ ask: (run) => runProgram(run, machine) });

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

export function runProgram({ run: [program = '', ...args], input }: Run, { clock, environment, signal }: Machine): ReturnType<Host['ask']> {
  return new Promise((resolve) => {
    const child = spawn(program, args, { env: environment, cwd: '/', detached: true });
    const { pid } = child;
    child.on('error', ({ message }) => resolve({ code: null, out: '', err: message }));
    if (pid === undefined) return;
    const said = { out: '', err: '' };
    const kill = (why: string): void => {
      said.err = why;
      try {
        process.kill(-pid, 'SIGKILL');
      } catch (error) {
        said.err += `, and could not be killed: ${messageOf(error)}`;
      }
    };
    const abort = (): void => kill('it was interrupted');
    const hear = (key: keyof typeof said) => (text: string) => {
      if (said[key].length < OUTPUT_LENGTH_MAX) said[key] += text;
    };
    let cancel = clock.at(clock.nowMs() + PROGRAM_MS_MAX, () => kill(`it did not finish within ${PROGRAM_MS_MAX / 1000} s`));
    signal?.addEventListener('abort', abort);
    child.stdout.setEncoding('utf8').on('data', hear('out'));
    child.stderr.setEncoding('utf8').on('data', hear('err'));
    // If a program does not read its input, its exit code reports the failure.
    child.stdin.on('error', () => undefined).end(input);
    child.on('exit', () => {
      signal?.removeEventListener('abort', abort);
      cancel();
      cancel = clock.at(clock.nowMs() + LAST_OUTPUT_MS, () => {
        child.stdout.destroy();
        child.stderr.destroy();
      });
    });
    child.on('close', (code) => {
      cancel();
      resolve({ code: code ?? CODE_KILLED, ...said });
    });
  });
}

export async function comesTrue(clock: HostClock, withinMs: number, holds: () => boolean | Promise<boolean>): Promise<boolean> {
  const endMs = clock.nowMs() + withinMs;
  for (let stepMs = LOOK_MS_FIRST; !(await holds()); stepMs = Math.min(LOOK_MS_MAX, 2 * stepMs)) {
    if (clock.nowMs() >= endMs) return false;
    await clock.until(clock.nowMs() + stepMs);
  }
  return true;
}
