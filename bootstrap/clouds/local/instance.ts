// An instance of the local provider: a process group whose leader kills the whole group when the boot script exits. The
// script must never power off the real computer, so the shutdown commands are shadowed in its PATH by mocks that only
// kill the group.
//
// An instance is identified by its leader's PID and start time, so a reused PID is never signaled. Without /proc, there is
// no start time, and liveness-pipe.ts takes its place.

import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { hasProcfs, isProcessAlive, startTicksOf } from '../../../node/base/programs/process-status.ts';
import { removeBundles } from '../../../node/runtime/remove-bundles.ts';
import { runtimeLibraryPath } from '../../bundle/libatomic.ts';
import type { CloudLaunchRequest, Instance } from '../../cloud.ts';
import { createLivenessPipe, isLivenessPipeHeld } from './liveness-pipe.ts';

interface LocalInstanceState extends Pick<Instance, 'id' | 'runId' | 'orderId' | 'expiresWallMs' | 'region' | 'machineType'> {
  readonly pid: number;
  /** Start time in clock ticks since boot. Empty without /proc, or if the process exited before it could be read. */
  readonly startTicks: string;
}

export interface LocalInstance extends LocalInstanceState {
  readonly folder: string;
  isAlive(): boolean;
}

const STATE_FILE = 'machine.json';
/** The extracted program (150 MB), and the archive that a committee instance serves. */
const PROGRAM_PATHS = ['machine/runtime', 'machine/dist', 'machine/bundle.tar.gz'];

/**
 * The first two kill the group (without `--`, which dash parses as a number). `systemd-run` and `shutdown` fail, so
 * that the kill timer falls back to the boot script's `sleep`, inside the group.
 */
const MOCK_COMMANDS: Readonly<Record<string, string>> = {
  poweroff: 'kill -9 "-$QUILT_MACHINE"',
  systemctl: 'kill -9 "-$QUILT_MACHINE"',
  shutdown: 'exit 1',
  'systemd-run': 'exit 1',
  sync: 'exit 0',
};

/** macOS has no `timeout`. This one skips the options and the duration, and leaves the limit to the kill timer. */
const MOCK_TIMEOUT = 'while :; do case $1 in -* | [0-9]*) shift ;; *) exec "$@" ;; esac; done';

/** Kills whatever the script left running. `wait` is repeated because a forwarded signal interrupts it. */
const SUPERVISOR_SCRIPT = `QUILT_MACHINE=$$; export QUILT_MACHINE
/bin/sh ./boot.sh & script=$!
trap 'kill -TERM "$script"' TERM
wait "$script"
while kill -0 "$script" 2>/dev/null; do wait "$script"; done
kill -9 "-$$"`;

/** On a Mac with an Arm CPU, Homebrew has a folder of its own. */
export const SYSTEM_PATH = `${process.platform === 'darwin' ? '/opt/homebrew/bin:' : ''}/usr/local/bin:/usr/bin:/bin`;

export function startLocalInstance(stateFolder: string, id: string, request: CloudLaunchRequest, systemPath = SYSTEM_PATH): LocalInstance {
  const folder = resolve(stateFolder, id);
  const bin = join(folder, 'bin');
  mkdirSync(bin, { recursive: true, mode: 0o700 });
  const mocks = findExecutable('timeout', systemPath) === undefined ? { ...MOCK_COMMANDS, timeout: MOCK_TIMEOUT } : MOCK_COMMANDS;
  for (const [name, body] of Object.entries(mocks)) writeFileSync(join(bin, name), `#!/bin/sh\n${body}\n`, { mode: 0o700 });
  writeFileSync(join(folder, 'boot.sh'), request.userData, { mode: 0o700 });
  const output = openSync(join(folder, 'output.log'), 'a', 0o600);
  const pipes = hasProcfs() ? [] : [createLivenessPipe(folder)];
  // The instance gets a clean environment, without the launcher's variables or credentials.
  const child = spawn('/bin/sh', ['-c', SUPERVISOR_SCRIPT], {
    cwd: folder,
    detached: true,
    stdio: ['ignore', output, output, ...pipes],
    env: {
      PATH: `${bin}:${systemPath}`,
      HOME: folder,
      LANG: 'C.UTF-8',
      QUILT_LOCAL_NODE: process.execPath,
      LD_LIBRARY_PATH: runtimeLibraryPath(),
    },
  });
  for (const descriptor of [output, ...pipes]) closeSync(descriptor);
  child.on('error', () => {
    // The shell did not start. The state below has no process, so the caller reports the failure.
  });
  child.unref();
  const { runId, orderId, expiresWallMs, region } = request;
  const pid = child.pid ?? -1;
  const machineType = request.machineTypes[0] ?? '';
  const state: LocalInstanceState = { id, runId, orderId, expiresWallMs, region, machineType, pid, startTicks: startTicksOf(pid) };
  writeFileSync(join(folder, `${STATE_FILE}.part`), `${JSON.stringify(state)}\n`, { mode: 0o600, flush: true });
  renameSync(join(folder, `${STATE_FILE}.part`), join(folder, STATE_FILE));
  return toLocalInstance(state, folder);
}

const toLocalInstance = (state: LocalInstanceState, folder: string): LocalInstance => ({
  ...state,
  folder,
  isAlive: () => isAlive(state, folder),
});

/** Misses instances whose state file was never written. Their kill timer terminates them. */
export function readLocalInstances(stateFolder: string): LocalInstance[] {
  if (!existsSync(stateFolder)) return [];
  return readdirSync(stateFolder)
    .sort()
    .map((name) => resolve(stateFolder, name))
    .filter((folder) => existsSync(join(folder, STATE_FILE)))
    .map((folder) => toLocalInstance(JSON.parse(readFileSync(join(folder, STATE_FILE), 'utf8')) as LocalInstanceState, folder));
}

/** SIGTERM goes to the leader, which forwards it and kills the group once the script exits. SIGKILL goes to the whole group. */
export function signalLocalInstance(instance: LocalInstance, signal: 'SIGTERM' | 'SIGKILL'): void {
  if (!instance.isAlive()) return;
  try {
    process.kill(signal === 'SIGKILL' || !isLeaderAlive(instance) ? -instance.pid : instance.pid, signal);
  } catch (error) {
    // The process exited between the check and the signal.
    if (!isNoSuchProcess(error)) throw error;
  }
}

/** Deletes the program and the scenario's files. Logs and data are small and are kept, because they show why an instance failed to join. */
export function deleteProgramFiles({ folder }: LocalInstance): void {
  for (const part of PROGRAM_PATHS) rmSync(join(folder, part), { recursive: true, force: true });
  removeBundles(join(folder, 'machine', 'data'));
}

/** Also true if only the leader was killed: a group ID is not reused while the group has a process. */
function isAlive(state: LocalInstanceState, folder: string): boolean {
  const { pid, startTicks } = state;
  if (pid <= 0) return false;
  if (startTicks === '') return isLivenessPipeHeld(folder);
  if (isLeaderAlive(state)) return true;
  // The PID was reused, so the group belongs to another process.
  if (startTicksOf(pid) !== '') return false;
  try {
    process.kill(-pid, 0);
    return true;
  } catch (error) {
    if (isNoSuchProcess(error)) return false;
    throw error;
  }
}

const isLeaderAlive = ({ pid, startTicks }: LocalInstanceState): boolean =>
  isProcessAlive(pid) && (startTicks === '' || startTicksOf(pid) === startTicks);
const isNoSuchProcess = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'ESRCH';
