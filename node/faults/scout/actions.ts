// Performs the actions and checks of a fault (faults/fault.ts) on a host, and formats actions as shell commands.
// Failures are thrown with a user-facing message. This code may run as root in other users' folders, so it never writes
// through a symbolic link. The order of actions and the handling of failures are in watchdog.ts and undo.ts.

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
  writeFileSync,
  writeSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { tryOr } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { HostAction, HostCheck } from '../fault.ts';
import { disruptContainers, isAnyUnpaused, requireRestored, restoreCommands, restoreContainers } from './containers/container-actions.ts';
import { awaitReplacements, describePodsCommand } from './containers/pod-actions.ts';
import { isAnyLimitLifted, liftCommandsOf, liftFileLimits, lowerFileLimits, pidsWithLimit } from './file-limits.ts';
import { rootOf } from './host-paths.ts';
import { commandLineOf, type HostRuntime, runOrThrow } from './host-runtime.ts';
import { type FoundProcess, findByFaultTag, isProcessResumed, isProcessRunning, isProcessStopped, trySignal } from './processes.ts';
import {
  ancestorsOf,
  awaitUnitStop,
  followersOf,
  killAll,
  pausedBy,
  remainsOf,
  resumeAll,
  type ServiceRuntime,
  signalService,
  startService,
  whyNotRunning,
} from './services.ts';
import type { SignalLog } from './signal-log.ts';

const FILL_ROUNDS_MAX = 64;

/**
 * Open descriptors of the folders that contain this process's fill files, so that a file is still found after its
 * folder is rotated. The file itself is not kept open, so deleting it frees the space immediately. The descriptors
 * close when the watchdog exits.
 */
const fillFolderDescriptors = new Map<string, number>();

function currentPathOf(file: string): string {
  const folder = fillFolderDescriptors.get(file);
  return folder === undefined ? file : `/proc/self/fd/${folder}/${basename(file)}`;
}

/** Like `currentPathOf`, but valid in other processes. */
const printablePathOf = (file: string): string =>
  fillFolderDescriptors.has(file) ? join(rootOf(file), readlinkSync(dirname(currentPathOf(file))), basename(file)) : file;

const limitsOf = (action: Extract<HostAction, { lift: unknown }>, { state }: SignalLog) =>
  'toSoft' in action ? [action] : (state.limits ?? []);

/** Performs any action except a hog and the removal of pods, which the watchdog prepares in advance. */
export async function performAction(action: HostAction, runtime: ServiceRuntime): Promise<void> {
  if ('run' in action) await runOrThrow(action, runtime);
  else if ('start' in action) await startService(action, runtime);
  else if ('leaveDescriptors' in action) await lowerFileLimits(action.target, action.leaveDescriptors, runtime);
  else if ('target' in action) signalService(action.signal, action.target, action.graceMs ?? 0, runtime);
  else if ('resume' in action) await resumeAll(runtime.signalLog.state.signaled.toReversed(), followersOf(runtime.signalLog), runtime);
  else if ('awaitStop' in action) await awaitUnitStop(action.awaitStop, action.withinMs, runtime);
  else if ('write' in action) overwrite(action.write, action.text);
  else if ('create' in action) writeFileSync(action.create, action.text, { flag: 'wx', mode: 0o600 });
  else if ('fill' in action) await fill(action.fill, action.leaveBytes, runtime);
  else if ('remove' in action) unlinkSync(currentPathOf(action.remove));
  else if ('endMarked' in action) await killAll(() => findByFaultTag(action.endMarked), runtime);
  else if ('lift' in action) await liftFileLimits(limitsOf(action, runtime.signalLog), runtime);
  else if ('disrupt' in action) await disruptContainers(action.disrupt, runtime);
  else if ('restore' in action) await restoreContainers(action.restore, runtime);
  else if ('awaitPods' in action) await awaitReplacements(action.awaitPods, runtime);
  else if ('hog' in action || 'removePods' in action) throw new Error('this action cannot be used to undo a change');
  else if (action.signal === 'SIGCONT') await resumeAll(action.to, ancestorsOf(action.to).filter(isProcessStopped), runtime);
  else if (action.to.filter((each) => trySignal(each, action.signal)).length === 0) throw new Error('the process has already exited');
}

/** May throw the reason why the check does not pass. */
export async function isCheckMet(check: HostCheck, runtime: ServiceRuntime): Promise<boolean> {
  const { signalLog } = runtime;
  if ('notStopped' in check) return !(check.notStopped === 'signaled' ? pausedBy(signalLog) : [check.notStopped]).some(isProcessStopped);
  if ('resumed' in check) return signalLog.state.signaled.some(isProcessResumed);
  if ('runs' in check) {
    const reason = whyNotRunning(check.runs, signalLog);
    if (reason !== null) throw new Error(reason);
    return true;
  }
  if ('noFile' in check) return isMissing(currentPathOf(check.noFile));
  if ('file' in check) return isMissing(check.file) || !readPlainFile(check.file).split('\n').includes(check.lacksLine);
  if ('noneMarked' in check) return findByFaultTag(check.noneMarked).length === 0;
  if ('noneUnder' in check) {
    const limits = check.noneUnder === 'logged' ? (signalLog.state.limits ?? []).map(({ lift }) => lift) : [check.noneUnder];
    return limits.flatMap(pidsWithLimit).length === 0;
  }
  if ('anyLifted' in check) return isAnyLimitLifted(signalLog.state.limits ?? []);
  if ('restored' in check) return requireRestored(check.restored, runtime);
  if ('unpaused' in check) return isAnyUnpaused(check.unpaused, runtime);
  if (commandLineOf(check).length === 0) return true;
  const stdout = await runOrThrow(check, runtime);
  return check.lacks === undefined || !stdout.includes(check.lacks);
}

/** Cleanup commands are run by root, whose files a service of the scout's user could not replace later. */
function asThisUser(): string[] {
  const uid = process.geteuid?.() ?? 0;
  return uid === 0 ? [] : ['setpriv', `--reuid=${uid}`, `--regid=${process.getegid?.()}`, `--groups=${process.getgroups?.().join()}`];
}

/** Formats an undo action as shell commands, using the current process IDs. */
export function shellCommandsOf(action: HostAction, log: SignalLog): string[] {
  const kill = (signal: string, processes: readonly FoundProcess[]) =>
    processes.filter(isProcessRunning).map(({ pid }) => `kill -${signal.slice(3)} ${pid}`);
  const print = (text: string): string => shellJoin('printf', '%b', text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n'));
  if ('run' in action) return [`${action.input === undefined ? '' : `${print(action.input)} | `}${shellJoin(...commandLineOf(action))}`];
  if ('restore' in action) return restoreCommands(action.restore);
  if ('awaitPods' in action) return [describePodsCommand(action.awaitPods)];
  if ('to' in action) return kill(action.signal, action.to);
  if ('resume' in action) return kill('SIGCONT', pausedBy(log).filter(isProcessStopped));
  if ('start' in action)
    return [...kill('SIGKILL', remainsOf(action.unless, log)), shellJoin(...asThisUser(), 'setsid', '-f', ...action.start)];
  if ('write' in action) return [`${print(action.text)} > ${shellJoin(action.write)}`];
  if ('remove' in action) return [shellJoin('rm', printablePathOf(action.remove))];
  if ('endMarked' in action) return kill('SIGKILL', findByFaultTag(action.endMarked));
  return 'lift' in action ? liftCommandsOf(limitsOf(action, log)).map(({ run }) => shellJoin(...run)) : [];
}

/** Returns 0 for a file that is missing or cannot be examined. */
export const fileSizeOf = (path: string): number => tryOr(0, () => lstatSync(currentPathOf(path)).size);

const isMissing = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false }) === undefined;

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
async function fill(path: string, leaveBytes: number, runtime: HostRuntime): Promise<void> {
  fillFolderDescriptors.set(path, openSync(dirname(path), constants.O_RDONLY | constants.O_DIRECTORY));
  const file = openSync(path, 'wx', 0o600);
  const descriptorPath = `/proc/${process.pid}/fd/${file}`;
  try {
    let chunkBytes = Number.POSITIVE_INFINITY;
    for (let round = 0; round < FILL_ROUNDS_MAX && !runtime.signal?.aborted; round++) {
      const { bavail, bsize } = statfsSync(descriptorPath);
      chunkBytes = Math.floor(Math.min(chunkBytes, bavail * bsize - leaveBytes));
      if (chunkBytes < bsize) return;
      const run = ['fallocate', '-o', String(fstatSync(file).size), '-l', String(chunkBytes), descriptorPath];
      await runOrThrow({ run }, { ...runtime, environment: { ...runtime.environment, LC_ALL: 'C' } }).catch((error: Error) => {
        if (!error.message.includes('No space left')) throw error;
        chunkBytes /= 2;
      });
    }
  } finally {
    closeSync(file);
  }
}
