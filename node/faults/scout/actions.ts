// Performs the actions and checks of a fault (faults/fault.ts) on a host, and formats actions as shell commands.
// Failures are thrown with a user-facing message. This code may run as root in other users' folders, so it never writes
// through a symbolic link. The order of actions and the handling of failures are in watchdog.ts and undo.ts.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  lstatSync,
  openSync,
  readFileSync,
  readlinkSync,
  statfsSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { FileLimit, HostAction, HostCheck, HostCommand } from '../fault.ts';
import { type HostRuntime, pollUntil, runProgram } from './host-runtime.ts';
import {
  allPids,
  ancestryOf,
  type FoundProcess,
  findByFaultTag,
  findProcesses,
  isRunning,
  isStopped,
  matcherOf,
  processOf,
  softFileLimitOf,
  trySignal,
} from './processes.ts';

/** A process with a lot of memory takes seconds to exit. */
const DYING_MS_MAX = 10_000;
/** A service that exits with an error within this time counts as not started. */
const STARTING_MS = 300;
const FILLS_MAX = 64;
const STDERR_LENGTH_MAX = 200;

/**
 * Open descriptors of the folders that contain this process's fill files, so that a file is still found after its
 * folder is rotated. The file itself is not kept open, so deleting it frees the space immediately. The descriptors
 * close when the watchdog exits.
 */
const foldersOfFills = new Map<string, number>();

function presentPathOf(file: string): string {
  const folder = foldersOfFills.get(file);
  return folder === undefined ? file : join(readlinkSync(`/proc/self/fd/${folder}`), basename(file));
}

/** Performs any action except a hog, which is started in advance (hog.ts). */
export async function performAction(action: HostAction, machine: HostRuntime): Promise<void> {
  if ('run' in action) await runOrThrow(action, machine);
  else if ('start' in action) await start(action, machine);
  else if ('write' in action) overwrite(action.write, action.text);
  else if ('fill' in action) await fill(action.fill, action.leaveBytes, machine);
  else if ('remove' in action) unlinkSync(presentPathOf(action.remove));
  else if ('endMarked' in action) await killAll(() => findByFaultTag(action.endMarked), machine);
  else if ('lift' in action) for (const pid of pidsUnder(action.lift)) await runOrThrow(limitFiles(pid, action.toSoft), machine);
  else if ('hog' in action) throw new Error('a hog cannot be used as an undo action');
  else if (action.to.filter((each) => trySignal(each, action.signal)).length === 0) throw new Error('the process has already exited');
}

export async function isCheckMet(check: HostCheck, machine: HostRuntime): Promise<boolean> {
  if ('notStopped' in check) return !isStopped(check.notStopped);
  if ('runs' in check) return !check.after.some(isRunning) && findProcesses(check.runs).length > 0;
  if ('noFile' in check) return isMissing(presentPathOf(check.noFile));
  if ('file' in check) return isMissing(check.file) || !readPlainFile(check.file).split('\n').includes(check.lacksLine);
  if ('noneMarked' in check) return findByFaultTag(check.noneMarked).length === 0;
  if ('noneUnder' in check) return pidsUnder(check.noneUnder).length === 0;
  const out = await runOrThrow(check, machine);
  return check.lacks === undefined || !out.includes(check.lacks);
}

/** Formats an undo action as shell commands, using the current process IDs. */
export function shellCommandsOf(action: HostAction): string[] {
  const kill = (signal: string, all: readonly FoundProcess[]) => all.filter(isRunning).map(({ pid }) => `kill -${signal.slice(3)} ${pid}`);
  const print = (text: string): string => shellJoin('printf', '%b', text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n'));
  if ('run' in action) return [`${action.input === undefined ? '' : `${print(action.input)} | `}${shellJoin(...action.run)}`];
  if ('signal' in action) return kill(action.signal, action.to);
  if ('start' in action) return [...kill('SIGKILL', action.after), shellJoin('setsid', '-f', ...action.start)];
  if ('write' in action) return [`${print(action.text)} > ${shellJoin(action.write)}`];
  if ('remove' in action) return [shellJoin('rm', presentPathOf(action.remove))];
  if ('endMarked' in action) return kill('SIGKILL', findByFaultTag(action.endMarked));
  return 'lift' in action ? pidsUnder(action.lift).flatMap((pid) => shellCommandsOf(limitFiles(pid, action.toSoft))) : [];
}

export const limitFiles = (pid: number, soft: number): HostCommand => ({ run: ['prlimit', `--pid=${pid}`, `--nofile=${soft}:`] });

const isMissing = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false }) === undefined;

async function runOrThrow(run: HostCommand, machine: HostRuntime): Promise<string> {
  const { code, out, err } = await runProgram(run, machine);
  if (code === 0) return out;
  const stderr = sanitizeLine(err.trim()).slice(0, STDERR_LENGTH_MAX);
  throw new Error(
    `${run.run[0]} ${code === null ? 'could not be started' : `exited with code ${code}`}${stderr === '' ? '' : `: ${stderr}`}`,
  );
}

/** Searches again after each round, because a process may have started another. */
async function killAll(find: () => readonly FoundProcess[], { clock }: HostRuntime): Promise<void> {
  let dying: FoundProcess[] = [];
  const areGone = await pollUntil(clock, DYING_MS_MAX, () => {
    dying = [...dying, ...find().filter(({ pid }) => !dying.some((each) => each.pid === pid))].filter((each) => trySignal(each, 'SIGKILL'));
    return dying.length === 0;
  });
  if (!areGone) throw new Error(`process ${dying[0]?.pid} did not exit`);
}

async function start(
  { start: [program = '', ...args], after, unless }: Extract<HostAction, { start: unknown }>,
  machine: HostRuntime,
): Promise<void> {
  await killAll(() => after, machine);
  if (findProcesses(unless).length > 0) return;
  const child = spawn(program, args, { env: machine.environment, cwd: '/', detached: true, stdio: 'ignore' });
  await once(child, 'spawn');
  child.unref();
  await pollUntil(machine.clock, STARTING_MS, () => child.exitCode !== null);
  if ((child.exitCode ?? 0) !== 0) throw new Error(`${program} exited with code ${child.exitCode}`);
}

function withPlainFile<Value>(path: string, flags: number, use: (file: number) => Value): Value {
  const file = openSync(path, flags | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    return use(file);
  } finally {
    closeSync(file);
  }
}

export const readPlainFile = (path: string): string => withPlainFile(path, constants.O_RDONLY, (file) => readFileSync(file, 'utf8'));

/** Overwrites in place, so that the file keeps its owner, needs no free space, and is never empty for a concurrent reader. */
export function overwrite(path: string, text: string): void {
  withPlainFile(path, constants.O_WRONLY, (file) => {
    const bytes = writeSync(file, text);
    if (fstatSync(file).size > bytes) ftruncateSync(file, bytes);
  });
}

/** A file system needs some space for metadata, so the last of it is allocated in decreasing chunks. */
async function fill(path: string, leaveBytes: number, machine: HostRuntime): Promise<void> {
  foldersOfFills.set(path, openSync(dirname(path), constants.O_RDONLY | constants.O_DIRECTORY));
  const file = openSync(path, 'wx', 0o600);
  const opened = `/proc/${process.pid}/fd/${file}`;
  try {
    let chunkBytes = Number.POSITIVE_INFINITY;
    for (let round = 0; round < FILLS_MAX && !machine.signal?.aborted; round++) {
      const { bavail, bsize } = statfsSync(opened);
      chunkBytes = Math.floor(Math.min(chunkBytes, bavail * bsize - leaveBytes));
      if (chunkBytes < bsize) return;
      const run = ['fallocate', '-o', String(fstatSync(file).size), '-l', String(chunkBytes), opened];
      await runOrThrow({ run }, { ...machine, environment: { ...machine.environment, LC_ALL: 'C' } }).catch((error: Error) => {
        if (!error.message.includes('No space left')) throw error;
        chunkBytes /= 2;
      });
    }
  } finally {
    closeSync(file);
  }
}

function pidsUnder({ of, kin, sinceTicks, soft }: FileLimit): number[] {
  const isRelated = matcherOf(kin);
  const isHeir = (pid: number): boolean =>
    Number(processOf(pid).startTicks) > sinceTicks && (isRelated(pid) || (isRunning(of) && ancestryOf(pid).includes(of.pid)));
  return allPids().filter((pid) => softFileLimitOf(pid) === soft && (pid === of.pid ? isRunning(of) : isHeir(pid)));
}
