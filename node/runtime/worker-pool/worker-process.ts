// Starts one worker process with an IPC channel to its node. A worker must not outlive its node, so it exits when the
// channel closes. Where `setpriv` is available, the kernel also kills it with its parent, which covers a worker that is
// stuck in a loop.

import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync, closeSync, fstatSync, openSync, statSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import { tryOr } from '../../base/errors.ts';
import { v8FlagsFastPath } from '../../base/fast-paths/v8-flags.ts';
import { exitOf, exitStatusText } from '../../base/programs/exit-status.ts';
import { killedWithParent } from '../../base/programs/setpriv.ts';
import { v8PoolFlag } from '../../base/programs/v8-threads.ts';
import { OUT_OF_MEMORY, type SpawnWorker } from '../dependencies.ts';
import { readRange } from '../read-range.ts';

export interface WorkerProcessInit {
  /** worker.ts, or worker.mjs next to the bundle. */
  readonly scriptPath: string;
  /** File for the worker's stdout and stderr. It normally prints nothing. */
  readonly logPath: string;
  readonly runtimePath: string;
  /** Set if the node has less than a core. Other workers keep all of V8's threads, which optimize a heavy load. */
  readonly sharesCore?: boolean;
}

/** A worker that was started before its node had a folder. Its output waits in pipes until there is a log file. */
export interface IdleWorker {
  readonly child: ChildProcess;
  readonly exited: Promise<unknown>;
}

/**
 * Under load, V8 would grow the young generation to three times 16 MB and keep it, which is half the memory of 2,000
 * phones. Halving it has no measurable CPU cost.
 */
const SEMI_SPACE_FLAG = '--max-semi-space-size=8';

export const workerFlags = (): string[] => [SEMI_SPACE_FLAG, ...(v8FlagsFastPath.get()?.workerHeapFlags ?? [])];

const READ_BYTES_MAX = 64 * 1024;
/** Together these keep the output within the 4,096 bytes that a message in the swarm's log may have. */
const LINES_MAX = 5;
const LINE_LENGTH_MAX = 200;
/** Blank lines, stack frames, and the carets and version line that Node prints around an uncaught error. */
const NOISE = /^(|at .*|\^+|Node\.js v.*)$/;

/**
 * Returns the first lines of a log as one line without control codes. The workers of a node share the log and usually fail
 * alike, so repeated lines are dropped.
 */
function firstLines(output: string): string {
  const lines = stripVTControlCharacters(output)
    .split('\n')
    .map((line) =>
      line
        .replace(/\p{Cc}/gu, ' ')
        .trim()
        .slice(0, LINE_LENGTH_MAX),
    )
    .filter((line) => !NOISE.test(line));
  return [...new Set(lines)].slice(0, LINES_MAX).join(' | ');
}

/** Reads the first or the last part of what was added to the log after `offset`. */
function readLog(logPath: string, offset: number, part: 'first' | 'last'): string {
  // The exit must be reported even if the log has been removed.
  return tryOr('', () => {
    const position = part === 'first' ? offset : Math.max(offset, statSync(logPath).size - READ_BYTES_MAX);
    return new TextDecoder().decode(readRange(logPath, position, READ_BYTES_MAX));
  });
}

function startProcess(init: Omit<WorkerProcessInit, 'logPath'>, output: number | 'pipe'): ChildProcess {
  const flags = [...workerFlags(), ...(init.sharesCore ? [v8PoolFlag()] : [])];
  const [command = '', ...args] = killedWithParent([init.runtimePath, ...flags, init.scriptPath]);
  return spawn(command, args, { stdio: ['ignore', output, output, 'ipc'], serialization: 'advanced' });
}

export function startIdleWorker(init: Omit<WorkerProcessInit, 'logPath'>): IdleWorker {
  const child = startProcess(init, 'pipe');
  return { child, exited: exitOf(child) };
}

export const isRunning = ({ pid, exitCode, signalCode }: ChildProcess): boolean =>
  pid !== undefined && exitCode === null && signalCode === null;

/** A full disk loses the output, as it does for a worker that writes to the file itself. */
const appendToLog = (logPath: string, bytes: Buffer): void => tryOr(undefined, () => appendFileSync(logPath, bytes, { mode: 0o600 }));

/** The first call of the returned function adopts `idleWorker`, unless it has exited. */
export function createWorkerSpawner(init: WorkerProcessInit, idleWorker?: IdleWorker): SpawnWorker {
  let idleChild = idleWorker?.child;
  return (_workerIndex, handlers) => {
    const logFd = openSync(init.logPath, 'a', 0o600);
    const logOffset = fstatSync(logFd).size;
    const child = idleChild !== undefined && isRunning(idleChild) ? idleChild : startProcess(init, logFd);
    idleChild = undefined;
    for (const pipe of [child.stdout, child.stderr]) pipe?.on('data', (bytes) => appendToLog(init.logPath, bytes));
    closeSync(logFd);
    let hasExited = false;
    const reportExit = (description: string): void => {
      if (hasExited) return;
      hasExited = true;
      handlers.exit(description, firstLines(readLog(init.logPath, logOffset, 'first')));
    };
    child.on('message', (message) => handlers.message(message as Parameters<typeof handlers.message>[0]));
    child.on('error', (error) => {
      // A failed send on a closed channel arrives here too; only a process that never started has no pid.
      if (child.pid === undefined) reportExit(`could not start: ${error.message}`);
    });
    child.on('exit', (code, signal) => {
      if (signal === 'SIGABRT' && readLog(init.logPath, logOffset, 'last').includes('heap out of memory')) reportExit(OUT_OF_MEMORY);
      else reportExit(exitStatusText(code, signal));
    });
    return {
      pid: child.pid ?? -1,
      send: (message) => {
        if (child.connected) child.send(message, () => {});
      },
      kill: () => void child.kill('SIGKILL'),
    };
  };
}
