// The keeper of a fault heals it from the journal when the scout and the watchdog are both gone. It is an idle shell
// that reads its script from a socket, and whose exit trap starts the healer when the scout's end of that socket closes.
// It runs in a transient systemd unit where that is possible, and otherwise as an orphan in a session of its own. Its
// command line names neither this program nor Node, so that a kill by name misses it.

import { spawn } from 'node:child_process';
import { existsSync, readlinkSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tryOr } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { type HostClock, type HostRuntime, withFaultTag } from './host-runtime.ts';
import { FAULT_TAG_VARIABLE, nameOf } from './processes.ts';

export interface Keeper {
  /** Ends the keeper without healing. Resolves when it has exited. */
  dismiss(): Promise<void>;
}

/** Any tag protects a process from faults. The fault's own tag would get the keeper killed with the fault's programs. */
const KEEPER_TAG = 'keeper';
const SHELL = ['/bin/sh', '-s', 'fault-keeper'];
/** A fault waits for its keeper, so a systemd that hangs delays the fault by this long. */
const RESPONSE_MS_MAX = 5000;

/** A service runs in the namespaces of systemd, where the scout's paths, processes and firewall rules must be the same. */
const sharesNamespacesWithInit = (): boolean =>
  tryOr(false, () =>
    ['mnt', 'net', 'pid', 'user'].every((kind) => readlinkSync(`/proc/1/ns/${kind}`) === readlinkSync(`/proc/self/ns/${kind}`)),
  );

/** Returns the command that runs a keeper outside the scout's cgroup, or null if systemd cannot do that. */
function inTransientUnit(tag: string): string[] | null {
  if (nameOf(1) !== 'systemd' || process.geteuid?.() !== 0 || !existsSync('/run/systemd/system')) return null;
  // `KillMode=process` lets a service that the healer has started outlive the unit.
  const asService = ['--pipe', '--property=KillMode=process', `--setenv=${FAULT_TAG_VARIABLE}=${KEEPER_TAG}`];
  // A scope keeps the namespaces of the scout, such as those of `PrivateTmp=`.
  const flags = sharesNamespacesWithInit() ? asService : ['--scope'];
  return ['systemd-run', '--quiet', '--collect', '--no-ask-password', `--unit=fault-keeper-${tag.split('_')[1]}`, ...flags, ...SHELL];
}

/** The environment is part of the script, because every user can read the properties of a unit. */
function scriptOf(tag: string, folder: string, { environment, watchdogPath }: HostRuntime): string {
  const exports = Object.entries(environment)
    .filter(([name]) => /^[a-z_]\w*$/i.test(name))
    .map(([name, value]) => shellJoin('command', 'export', `${name}=${value ?? ''}`));
  // The healer is a Node process, which a repeated kill by name can hit.
  const heal = `for attempt in 1 2 3; do ${shellJoin(process.execPath, watchdogPath, 'heal', tag, folder)} </dev/null && break; done`;
  return [...exports, shellJoin('trap', heal, 'EXIT'), 'echo ready', 'exec >/dev/null', ''].join('\n');
}

/** Resolves to false if `event` takes too long. */
function awaitResponse(event: Promise<boolean>, clock: HostClock): Promise<boolean> {
  const timeout = Promise.withResolvers<boolean>();
  return Promise.race([event, timeout.promise]).finally(clock.at(clock.nowMs() + RESPONSE_MS_MAX, () => timeout.resolve(false)));
}

async function tryStart(command: readonly string[], script: string, { clock, environment }: HostRuntime): Promise<Keeper | null> {
  // The outer shell exits at once, which takes the keeper out of the scout's process tree. Node would then close the
  // standard input, so the socket is a further descriptor.
  const child = spawn('/bin/sh', ['-c', '"$@" <&3 >&3 3<&- &', 'sh', ...command], {
    env: environment,
    cwd: '/',
    detached: true,
    stdio: ['ignore', 'ignore', 'ignore', 'pipe'],
  }).on('error', () => undefined);
  if (child.pid === undefined) return null;
  const socket = (child.stdio[3] as Socket).on('error', () => undefined);
  const closed = new Promise<boolean>((resolve) => socket.once('close', () => resolve(false)));
  const ready = new Promise<boolean>((resolve) => socket.on('data', () => resolve(true)));
  socket.write(script);
  const dismiss = async (): Promise<void> => {
    socket.end('trap - EXIT\n');
    await awaitResponse(closed, clock);
    socket.destroy();
  };
  if (await awaitResponse(Promise.race([ready, closed]), clock)) return { dismiss };
  void dismiss();
  return null;
}

/** Resolves once the keeper is in place, or to null on a host without a shell. */
export async function startKeeper(tag: string, folder: string, runtime: HostRuntime): Promise<Keeper | null> {
  const start = (command: readonly string[]) => tryStart(command, scriptOf(tag, folder, runtime), withFaultTag(runtime, KEEPER_TAG));
  const unitCommand = inTransientUnit(tag);
  return (unitCommand === null ? null : await start(unitCommand)) ?? start(SHELL);
}
