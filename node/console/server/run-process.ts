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
import { readStartRecord, rerunArgs } from '../../app/report/start-record.ts';
import { hasRun, isRunning as isAnswering } from '../../app/report/stored-run.ts';
import { EXIT } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import type { StartedProcessView, WatchRequest } from '../protocol.ts';

const STDERR_BYTES_MAX = 8 * 1024;
const STDERR_LINES_MAX = 60;
/**
 * Maximum time from the first file in a run folder to the seed's PID file on a busy machine. A run that dies in between
 * counts as forming for this long.
 */
const BEGIN_MS_MAX = 20_000;

export interface RunProcess {
  /** `command` is the command line to display. */
  start(verb: StartedProcessView['verb'], args: readonly string[], command: string): void;
  view(): StartedProcessView | null;
  /** Returns the process of the watched run. For a newer run that was started elsewhere, returns null if it ended before it was seen. */
  watched(): StartedProcessView | null;
  isRunning(): boolean;
  /** Returns the folder of the watched run, or null while the process started here has none yet. */
  runFolder(): string | null;
  /** Returns false if the console's own run is requested but does not exist. */
  watch(run: WatchRequest['run']): boolean;
  /** Sends SIGINT and returns the process ID, or null if no process is running. */
  interrupt(): number | null;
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
function isAlive(folder: string): boolean {
  if (isAnswering(folder)) return true;
  const first = statSync(join(folder, RUN_FILES.started), { throwIfNoEntry: false });
  const hasBegun = existsSync(join(folder, RUN_FILES.nodes, 'seed', 'pid')) || existsSync(join(folder, RUN_FILES.summary));
  return first !== undefined && !hasBegun && wallNowMs() - first.mtimeMs < BEGIN_MS_MAX;
}

/** `root` is the working folder of the started processes. */
export function createRunProcess(root: string): RunProcess {
  let last: { child: ChildProcess; fd: number; verb: StartedProcessView['verb']; command: string; failure: string | null } | null = null;
  let before: string | null = null;
  /** The run folder of the process started here: the first folder that appeared while it was running. */
  let own: string | null = null;
  /** A run that was started elsewhere and was seen running. */
  let others: string | null = null;
  /** The newest run at the time when the user selected this console's own run, or null. */
  let passedOver: string | null = null;

  const newestRun = (): string | null => {
    const latest = latestRun();
    return latest === null ? null : realpathSync(latest);
  };
  const newestSince = (): string | null => {
    const newest = newestRun();
    return newest === before ? null : newest;
  };
  const isRunning = (): boolean => last !== null && last.failure === null && last.child.exitCode === null && last.child.signalCode === null;
  const findOwn = (): void => {
    own ??= newestSince();
  };
  const runFolder = (): string | null => {
    const newest = newestSince();
    return own !== null && passedOver !== null && (isRunning() || newest === passedOver) ? own : newest;
  };

  const view = (): StartedProcessView | null => {
    if (last === null) return null;
    if (isRunning()) findOwn();
    const { verb, command, child, fd, failure } = last;
    const isGoing = isRunning();
    return {
      verb,
      command,
      isRunning: isGoing,
      exitCode: child.exitCode,
      run: own === null ? null : basename(own),
      said: failure === null ? readTail(fd) : [failure],
      // A process that passed had a run, even if its folder is gone.
      hasFailed: !isGoing && child.exitCode !== EXIT.pass && (own === null || !hasRun(own)),
    };
  };

  const viewOfOthers = (folder: string): StartedProcessView | null => {
    const isGoing = isAlive(folder);
    if (isGoing) others = folder;
    const record = readStartRecord(folder);
    // A run that ended before it was seen is shown only if it hides a run in progress.
    if (record === null || (others !== folder && !isRunning())) return null;
    const command = shellJoin('quilt-swarm', ...rerunArgs(record));
    const hasFailed = !isGoing && !hasRun(folder);
    return { verb: record.verb, command, isRunning: isGoing, exitCode: null, run: basename(folder), said: [], hasFailed, isOfOthers: true };
  };

  const besideOf = (folder: string | null): Pick<StartedProcessView, 'beside'> => {
    const newest = newestSince();
    if (own === null || folder === null || newest === null) return {};
    if (folder !== own) return isRunning() ? { beside: { run: basename(own), isOwn: true } } : {};
    return newest !== own && isAlive(newest) ? { beside: { run: basename(newest), isOwn: false } } : {};
  };

  return {
    runFolder,
    isRunning,
    view,
    watched() {
      const here = view();
      const folder = runFolder();
      const shown = folder === null || folder === own ? here : viewOfOthers(folder);
      return shown === null ? null : { ...shown, ...besideOf(folder) };
    },
    watch(run) {
      if (own === null) return run === 'newest';
      passedOver = run === 'own' ? newestRun() : null;
      return true;
    },
    start(verb, args, command) {
      if (last !== null) closeSync(last.fd);
      before = newestRun();
      own = null;
      passedOver = null;
      const fd = openUnlinkedFile();
      const child = spawn(process.execPath, [entryPaths().node, verb, ...args], {
        cwd: root,
        env: childEnvironment(),
        detached: true,
        stdio: ['ignore', 'ignore', fd],
      });
      const started = { child, fd, verb, command, failure: null as string | null };
      last = started;
      child.on('error', ({ message }) => {
        started.failure = message;
      });
      // The run may not have been polled while the process was running.
      child.on('exit', () => {
        if (last === started) findOwn();
      });
      child.unref();
    },
    interrupt() {
      if (last === null || !isRunning() || last.child.pid === undefined) return null;
      last.child.kill('SIGINT');
      return last.child.pid;
    },
  };
}
