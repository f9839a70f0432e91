// Starts the ssh processes that hold connections, and makes sure that neither they nor their control sockets outlive this
// process. Each has its own process group, which includes its ProxyCommand and does not receive the Ctrl-C that begins a drain.

import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { succeeds } from '../../../node/base/results.ts';

/**
 * A socket's path has at most 104 bytes on macOS (unix(4)), and ssh first binds it with a suffix of 17. ssh would also expand
 * % and $ in it.
 */
const USABLE_PARENT = /^\/[\w./-]{0,55}$/;

/** Its input closes however this process ends. The folder has a file named after each process group. */
const WATCHDOG_SCRIPT = 'read -r line; cd "$0" || exit; for file in *.group; do kill -TERM "-${file%.*}"; done; command -p rm -rf "$0"';

interface SocketFolder {
  readonly path: string;
  readonly watchdog: ChildProcess;
}

export interface SshProcess {
  readonly child: ChildProcessWithoutNullStreams;
  /** Null if no temporary folder is writable. Only port forwards need the socket. */
  readonly socketPath: string | null;
  /** Ends the process group. It may be called repeatedly. */
  stop(): void;
}

const running = new Set<SshProcess>();
/** Exists while any process runs. Only this user can enter it. */
let folder: SocketFolder | null = null;
let startedCount = 0;

process.on('exit', () => {
  for (const each of running) each.stop();
});

function createSocketFolder(): SocketFolder | null {
  for (const parent of [tmpdir(), '/tmp', '/dev/shm'].filter((each) => USABLE_PARENT.test(each))) {
    try {
      const path = mkdtempSync(join(parent, 'quilt-ssh-'));
      const watchdog = spawn('/bin/sh', ['-c', WATCHDOG_SCRIPT, path], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
      return { path, watchdog: watchdog.on('error', () => {}) };
    } catch {
      // The next folder may be writable.
    }
  }
  return null;
}

/** The watchdog repeats the removal, which fails if an ending ssh creates or deletes its socket at the same time. */
function removeSocketFolder({ path, watchdog }: SocketFolder): void {
  succeeds(() => rmSync(path, { recursive: true, force: true }));
  watchdog.stdin?.destroy();
  folder = null;
}

/** Starts ssh as the master of a new control socket, whatever the user's configuration says about sharing connections. */
export function startSsh(args: readonly string[]): SshProcess {
  folder ??= createSocketFolder();
  const socketPath = folder && join(folder.path, String(++startedCount));
  const sharing = ['-o', 'ControlMaster=yes', '-o', 'ControlPersist=no', '-S', socketPath ?? 'none'];
  const child = spawn('ssh', [...sharing, ...args], { detached: true });
  const { pid } = child;
  const groupFile = folder && pid !== undefined ? join(folder.path, `${pid}.group`) : null;
  if (groupFile !== null) succeeds(() => writeFileSync(groupFile, ''));
  const stop = (): void => {
    if (!running.delete(started)) return;
    // The process group may be gone. ssh also ends when its input closes.
    if (pid !== undefined) succeeds(() => process.kill(-pid, 'SIGTERM'));
    if (groupFile !== null) rmSync(groupFile, { force: true });
    if (running.size === 0 && folder !== null) removeSocketFolder(folder);
  };
  const started: SshProcess = { child, socketPath, stop };
  running.add(started);
  child.on('exit', stop).on('error', stop);
  return started;
}
