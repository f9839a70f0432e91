// Runs programs and polls conditions on a host under test, each with a time limit. A program runs without a shell in
// its own process group, and the whole group is killed on timeout or abort. The result is returned only after the
// program has exited, so that a change is never undone while it is still being applied.

import { spawn } from 'node:child_process';
import { messageOf } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { HostCommand, HostProbe } from '../fault.ts';
import type { ContainerAccess } from './containers/kubernetes-api.ts';
import { networkPathOf } from './network-namespaces.ts';
import { FAULT_TAG_VARIABLE } from './processes.ts';
import type { SignalLog } from './signal-log.ts';

/** A monotonic clock. A canceled timer does not keep the process alive. */
export interface HostClock {
  readonly nowMs: () => number;
  /** Returns a function that cancels the timer. */
  readonly at: (atMs: number, callback: () => void) => () => void;
  readonly until: (atMs: number, signal?: AbortSignal) => Promise<void>;
}

export interface HostRuntime {
  readonly clock: HostClock;
  /** Environment for all started programs, without the swarm's secrets. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Path of the script that runs watchdogs, hogs and the healers of keepers. */
  readonly watchdogPath: string;
  readonly containers?: ContainerAccess;
  /** Aborts the operations in progress. */
  readonly signal?: AbortSignal;
  /** The log of the fault that is being applied or undone. */
  readonly signalLog?: SignalLog;
}

export const PROGRAM_MS_MAX = 30_000;
const STDERR_LENGTH_MAX = 200;
const OUTPUT_LENGTH_MAX = 16 * 1024 * 1024;
/** A background child of the program could keep its output pipes open forever. */
const OUTPUT_DRAIN_MS = 500;
/** The exit code with which a shell reports SIGKILL. */
const CODE_KILLED = 137;
const POLL_MS_FIRST = 5;
const POLL_MS_MAX = 250;

export const withFaultTag = (runtime: HostRuntime, tag: string): HostRuntime => ({
  ...runtime,
  environment: { ...runtime.environment, [FAULT_TAG_VARIABLE]: tag },
});

/** Environment variable by which a healer finds the programs that an earlier healer of the same fault has started. */
export const UNDO_TAG_VARIABLE = 'QUILT_UNDO';

export const withUndoTag = (runtime: HostRuntime, tag: string): HostRuntime => ({
  ...runtime,
  environment: { ...runtime.environment, [UNDO_TAG_VARIABLE]: tag },
});

export const hostProbeOf = (runtime: HostRuntime): HostProbe => ({
  query: (run) => runProgram(run, runtime),
  containers: runtime.containers,
});

/** Returns the program and its arguments, which are empty if the command's network namespace no longer exists. */
export function commandLineOf({ run, network }: HostCommand): readonly string[] {
  if (network === undefined) return run;
  const path = networkPathOf(network);
  return path === null ? [] : ['nsenter', `--net=${path}`, '--', ...run];
}

export async function runProgram(
  command: HostCommand,
  { clock, environment, signal }: HostRuntime,
  timeoutMs = command.timeoutMs ?? PROGRAM_MS_MAX,
): ReturnType<HostProbe['query']> {
  const [program, ...args] = commandLineOf(command);
  if (program === undefined) return { code: null, out: '', err: 'the container has exited' };
  return new Promise((resolve) => {
    const child = spawn(program, args, { env: environment, cwd: '/', detached: true });
    const { pid } = child;
    child.on('error', ({ message }) => resolve({ code: null, out: '', err: message }));
    if (pid === undefined) return;
    const output = { out: '', err: '' };
    const kill = (reason: string): void => {
      output.err = reason;
      try {
        process.kill(-pid, 'SIGKILL');
      } catch (error) {
        output.err += `, and could not be killed: ${messageOf(error)}`;
      }
    };
    const abort = (): void => kill('it was interrupted');
    const collect = (key: keyof typeof output) => (text: string) => {
      if (output[key].length < OUTPUT_LENGTH_MAX) output[key] += text;
    };
    let cancel = clock.at(clock.nowMs() + timeoutMs, () => kill(`it did not finish within ${timeoutMs / 1000} s`));
    signal?.addEventListener('abort', abort);
    child.stdout.setEncoding('utf8').on('data', collect('out'));
    child.stderr.setEncoding('utf8').on('data', collect('err'));
    // If a program does not read its input, its exit code reports the failure.
    child.stdin.on('error', () => undefined).end(command.input);
    child.on('exit', () => {
      signal?.removeEventListener('abort', abort);
      cancel();
      cancel = clock.at(clock.nowMs() + OUTPUT_DRAIN_MS, () => {
        child.stdout.destroy();
        child.stderr.destroy();
      });
    });
    child.on('close', (code) => {
      cancel();
      resolve({ code: code ?? CODE_KILLED, ...output });
    });
  });
}

export async function pollUntil(clock: HostClock, withinMs: number, condition: () => boolean | Promise<boolean>): Promise<boolean> {
  const endMs = clock.nowMs() + withinMs;
  for (let stepMs = POLL_MS_FIRST; !(await condition()); stepMs = Math.min(POLL_MS_MAX, 2 * stepMs)) {
    if (clock.nowMs() >= endMs) return false;
    await clock.until(clock.nowMs() + stepMs);
  }
  return true;
}

export async function runOrThrow(run: HostCommand, runtime: HostRuntime): Promise<string> {
  const { code, out: stdout, err } = await runProgram(run, runtime);
  if (code === 0) return stdout;
  const stderr = sanitizeLine(err.trim()).slice(0, STDERR_LENGTH_MAX);
  throw new Error(
    `${run.run[0]} ${code === null ? 'could not be started' : `exited with code ${code}`}${stderr === '' ? '' : `: ${stderr}`}`,
  );
}
