// Running programs and waiting on a host under test, each with a bound. A program gets no shell and a process group of its
// own, which is killed as a whole when it takes too long or is no longer wanted; its answer comes only when it has ended,
// so that nothing is undone while it is still being made.

import { spawn } from 'node:child_process';
import type { Host, Run } from '../faults/fault.ts';
import { MARK } from './processes.ts';

/** Monotonic. A wait that is called off does not keep the process from ending. */
export interface HostClock {
  readonly nowMs: () => number;
  /** Returns what calls it off. */
  readonly at: (atMs: number, callback: () => void) => () => void;
  readonly until: (atMs: number, signal?: AbortSignal) => Promise<void>;
}

export interface Machine {
  readonly clock: HostClock;
  /** For all that is started; without the swarm's secrets. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The script of watchdogs and hogs. */
  readonly watchdogPath: string;
  /** Ends what is under way. */
  readonly signal?: AbortSignal;
}

export const PROGRAM_MS_MAX = 30_000;
const OUTPUT_LENGTH_MAX = 16 * 1024 * 1024;
/** What a program has left running may hold its output open for good. */
const LAST_OUTPUT_MS = 500;
/** As a shell tells a program that was killed. */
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
    let cancel = clock.at(clock.nowMs() + PROGRAM_MS_MAX, () => kill(`it did not end within ${PROGRAM_MS_MAX / 1000} s`));
    signal?.addEventListener('abort', abort);
    child.stdout.setEncoding('utf8').on('data', hear('out'));
    child.stderr.setEncoding('utf8').on('data', hear('err'));
    // Who does not read its input says so by its exit code.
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
