// Manages the process that this console started last, which outlives the console. Its standard error goes to an
// unlinked file that both hold open, because a pipe would break when the console exits. Other users may start runs in
// the same folder: the newest run is watched unless the user selects this console's own, and a concurrent run is
// reported alongside it.

import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, fstatSync, mkdtempSync, openSync, readSync, realpathSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { wallNowMs } from '../../adapters/clock.ts';
import { childEnvironment } from '../../adapters/environment.ts';
import { latestRun } from '../../app/control/control-client.ts';
import { entryPaths } from '../../app/entry-paths.ts';
import { maskArguments } from '../../app/options/secret-arguments.ts';
import { readStartRecord, rerunArgs } from '../../app/report/start-record.ts';
import { hasProcess, hasRun, isRunInProgress } from '../../app/report/stored-run.ts';
import { EXIT } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import type { StartedProcessView, WatchRequest } from '../protocol.ts';
import { findSecretsInText } from './run-variables.ts';

const STDERR_BYTES_MAX = 8 * 1024;
const STDERR_LINES_MAX = 60;
/**
 * Maximum time from the first file in a run folder to the seed's socket on a busy machine. A run that dies without a PID file
 * counts as forming for this long.
 */
const STARTUP_MS_MAX = 20_000;

export interface ProcessInit {
  readonly verb: StartedProcessView['verb'];
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** The command line to display. */
  readonly command: string;
  readonly variables: Readonly<Record<string, string>>;
}

function openUnlinkedFile(): number {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-said-'));
  const fd = openSync(join(folder, 'said'), 'a+', 0o600);
  rmSync(folder, { recursive: true });
  return fd;
}

function readTail(fd: number): string[] {
  const { size } = fstatSync(fd);
  const bytes = Buffer.alloc(Math.min(size, STDERR_BYTES_MAX));
  const length = readSync(fd, bytes, 0, bytes.byteLength, size - bytes.byteLength);
  const lines = bytes.toString('utf8', 0, length).split('\n');
  // The first line may be incomplete.
  return lines
    .slice(size > bytes.byteLength ? 1 : 0)
    .filter((line) => line.trim() !== '')
    .slice(-STDERR_LINES_MAX);
}

/** Returns whether the run's process is running or still starting. */
export function isAlive(folder: string): boolean {
  if (isRunInProgress(folder)) return true;
  if (existsSync(join(folder, RUN_FILES.summary))) return false;
  // The seed writes its PID some time before it opens its socket.
  const seedFolder = join(folder, RUN_FILES.nodes, 'seed');
  const pidBytes = statSync(join(seedFolder, 'pid'), { throwIfNoEntry: false })?.size ?? 0;
  if (pidBytes > 0 && !hasProcess(seedFolder)) return false;
  const startFile = statSync(join(folder, RUN_FILES.started), { throwIfNoEntry: false });
  return startFile !== undefined && wallNowMs() - startFile.mtimeMs < STARTUP_MS_MAX;
}

interface StartedProcess {
  readonly child: ChildProcess;
  /** The file that receives the process's standard error. */
  readonly fd: number;
  readonly verb: StartedProcessView['verb'];
  readonly command: string;
  readonly variables: ProcessInit['variables'];
  /** The message of the process's `error` event, such as a failure to spawn. */
  failure: string | null;
}

/** Starts a quilt-swarm command in `root` as a process that outlives the console. */
function spawnDetached(root: string, { verb, args, environment, command, variables }: ProcessInit): StartedProcess {
  const fd = openUnlinkedFile();
  const child = spawn(process.execPath, [entryPaths().node, verb, ...args], {
    cwd: root,
    env: childEnvironment(environment),
    detached: true,
    stdio: ['ignore', 'ignore', fd],
  });
  const started: StartedProcess = { child, fd, verb, command, variables, failure: null };
  child.on('error', ({ message }) => {
    started.failure = message;
  });
  child.unref();
  return started;
}

/** Returns null if the run has no start record. */
function recordedViewOf(folder: string, isRunning: boolean): StartedProcessView | null {
  const record = readStartRecord(folder);
  if (record === null) return null;
  // A stored record may contain secrets.
  const command = shellJoin('quilt-swarm', ...maskArguments(rerunArgs(record), findSecretsInText('', record.variables)));
  const hasFailed = !isRunning && !hasRun(folder);
  return { verb: record.verb, command, isRunning, exitCode: null, run: basename(folder), said: [], hasFailed, isOfOthers: true };
}

/** `root` is the working folder of the started processes. */
export function createRunProcess(root: string) {
  let last: StartedProcess | null = null;
  let previousRun: string | null = null;
  /** The run folder of the process started here: the first folder that appeared while it was running. */
  let ownRun: string | null = null;
  /** A run that was started elsewhere and was seen running. */
  let externalRun: string | null = null;
  /** The newest run at the time when the user selected this console's own run, or null. */
  let skippedRun: string | null = null;
  const variablesByRun = new Map<string, ProcessInit['variables']>();

  const newestRun = (): string | null => {
    const latest = latestRun();
    return latest === null ? null : realpathSync(latest);
  };
  const newestSinceStart = (): string | null => {
    const newest = newestRun();
    return newest === previousRun ? null : newest;
  };
  const isRunning = (): boolean => last !== null && last.failure === null && last.child.exitCode === null && last.child.signalCode === null;
  const findOwnRun = (): void => {
    ownRun ??= newestSinceStart();
    if (ownRun !== null && last !== null) variablesByRun.set(basename(ownRun), last.variables);
  };
  const runFolder = (): string | null => {
    const newest = newestSinceStart();
    return ownRun !== null && skippedRun !== null && (isRunning() || newest === skippedRun) ? ownRun : newest;
  };

  const view = (): StartedProcessView | null => {
    if (last === null) return null;
    if (isRunning()) findOwnRun();
    const { verb, command, child, fd, failure } = last;
    const isActive = isRunning();
    return {
      verb,
      command,
      isRunning: isActive,
      exitCode: child.exitCode,
      run: ownRun === null ? null : basename(ownRun),
      said: failure === null ? readTail(fd) : [failure],
      // A process that passed had a run, even if its folder is gone.
      hasFailed: !isActive && child.exitCode !== EXIT.pass && (ownRun === null || !hasRun(ownRun)),
    };
  };

  const externalViewOf = (folder: string): StartedProcessView | null => {
    const isActive = isAlive(folder);
    if (isActive) externalRun = folder;
    // A run that ended before it was seen is shown only if it hides a run in progress.
    return externalRun !== folder && !isRunning() ? null : recordedViewOf(folder, isActive);
  };

  const concurrentRunOf = (folder: string | null): Pick<StartedProcessView, 'beside'> => {
    const newest = newestSinceStart();
    if (ownRun === null || folder === null || newest === null) return {};
    if (folder !== ownRun) return isRunning() ? { beside: { run: basename(ownRun), isOwn: true } } : {};
    return newest !== ownRun && isAlive(newest) ? { beside: { run: basename(newest), isOwn: false } } : {};
  };

  return {
    /** Returns the folder of the watched run, or null while the process started here has none yet. */
    runFolder,
    isRunning,
    view,
    /** Returns the process of the watched run. For a newer run that was started elsewhere, returns null if it ended before it was seen. */
    watched(): StartedProcessView | null {
      const ownView = view();
      const folder = runFolder();
      const watchedView = folder === null || folder === ownRun ? ownView : externalViewOf(folder);
      return watchedView === null ? null : { ...watchedView, ...concurrentRunOf(folder) };
    },
    /** Returns false if the console's own run is requested but does not exist. */
    watch(run: WatchRequest['run']): boolean {
      if (ownRun === null) return run === 'newest';
      skippedRun = run === 'own' ? newestRun() : null;
      return true;
    },
    /** Returns the form's values of a run that was started here. They include secrets, which the run folder lacks. */
    variablesOf: (run: string): ProcessInit['variables'] => variablesByRun.get(run) ?? {},
    start(init: ProcessInit): void {
      if (last !== null) closeSync(last.fd);
      previousRun = newestRun();
      ownRun = null;
      skippedRun = null;
      const started = spawnDetached(root, init);
      last = started;
      // The run may not have been polled while the process was running.
      started.child.on('exit', () => {
        if (last === started) findOwnRun();
      });
    },
    /** Sends SIGINT and returns the process ID, or null if no process is running. */
    interrupt(): number | null {
      if (last === null || !isRunning() || last.child.pid === undefined) return null;
      last.child.kill('SIGINT');
      return last.child.pid;
    },
  };
}
