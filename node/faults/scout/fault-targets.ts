// Helpers for process and disk faults. They resolve a name or path in a scenario to what may be affected, and build the
// change that stops and restarts a service. Regardless of `scout.yaml`, PID 1, the scout and the scout's ancestors are
// never affected.

import { existsSync, realpathSync, statSync } from 'node:fs';
import { assert } from '../../base/assert.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { HostChange, HostFaultContext, HostProbe } from '../fault.ts';
import { isBelowAny } from './fault-policy.ts';
import { ancestryOf, type FoundProcess, findProcesses, matcherOf, trySignal } from './processes.ts';
import type { NamedProcess } from './scout-file.ts';
import { unitStopBlocker } from './systemd-units.ts';

export interface TargetProcesses {
  readonly definition: NamedProcess;
  readonly oldest: FoundProcess;
  readonly all: readonly FoundProcess[];
  /** Description, such as "mixer (process 412 and 3 more)". */
  readonly what: string;
}

/** More matches than this suggest an overly broad pattern rather than a service. */
const PROCESSES_MAX = 512;
/** systemd reports a simple service as active as soon as it has forked, even if it fails immediately. */
const UNIT_RECHECK_MS = 500;

export const faultRejection = (message: string, hint: string) => fail({ code: 'QUILT_FAULT_REFUSED', message, hint });

export const noPrerequisites = async (): Promise<null> => null;

export async function missingUtility(host: HostProbe, program: string): Promise<string | null> {
  return (await host.query({ run: [program, '--version'] })).code === null ? `${program} is missing: install util-linux` : null;
}

export function targetProcessesOf(name: string, { file }: HostFaultContext): Result<TargetProcesses> {
  const definition = file.processes[name];
  assert(definition !== undefined, 'the process was checked against scout.yaml');
  const hint = `check processes.${name} in scout.yaml`;
  if ((definition.unit ?? definition.cgroup) !== undefined && matcherOf(definition)(process.pid))
    return faultRejection(`the scout itself is part of ${name}`, hint);
  const protectedPids = ancestryOf(process.pid);
  const found = findProcesses(definition);
  const all = found.filter(({ pid }) => !protectedPids.includes(pid));
  const [oldest] = all;
  if (oldest === undefined)
    return faultRejection(found.length === 0 ? `${name} is not running` : `${name} is process 1 or an ancestor of the scout`, hint);
  if (all.length > PROCESSES_MAX) return faultRejection(`${name} matches ${all.length} processes, but the limit is ${PROCESSES_MAX}`, hint);
  try {
    for (const each of all) trySignal(each, 0);
  } catch {
    return faultRejection(`${name} belongs to another user`, 'start the scout as that user, or as root');
  }
  return ok({ definition, oldest, all, what: `${name} (process ${oldest.pid}${all.length === 1 ? '' : ` and ${all.length - 1} more`})` });
}

export async function restartChanges(
  name: string,
  signal: 'SIGTERM' | 'SIGKILL',
  context: HostFaultContext,
): Promise<Result<HostChange[]>> {
  const target = targetProcessesOf(name, context);
  if (!target.ok) return target;
  const { definition, all, what } = target.value;
  const { unit, start } = definition;
  const common = { what, holds: `the process ${name}`, isSlow: true, isAlwaysUndone: true, hits: { processes: all } };
  if (start !== undefined)
    return ok([
      {
        ...common,
        make: [{ signal, to: all }],
        undo: [{ start, after: all, unless: definition }],
        isGone: { runs: definition, after: all },
      },
    ]);
  if (unit === undefined)
    return faultRejection(
      `there is no way to restart ${name}`,
      `give processes.${name} a start command in scout.yaml, or identify it by its unit`,
    );
  const systemctl = (...args: string[]) => ({ run: ['systemctl', '--no-ask-password', ...args, unit] });
  const isActive = systemctl('is-active');
  if ((await context.host.query(isActive)).code !== 0)
    return faultRejection(`${unit} is not active according to systemd`, `see systemctl status ${unit}`);
  const blocker = await unitStopBlocker(unit, signal, context.host);
  if (blocker !== null) return faultRejection(blocker, 'use pause instead, or define a command with its undo in allow.commands');
  // The kill also goes through systemd, because a user without permission for that could not restart the unit either.
  const make = signal === 'SIGKILL' ? systemctl('kill', '--signal=KILL') : systemctl('stop', '--no-block');
  // After repeated crashes, systemd refuses to start a unit until reset-failed. The change outlives a reboot, because
  // only enabled units start at boot.
  return ok([
    {
      ...common,
      make: [make],
      undo: [systemctl('reset-failed'), systemctl('start')],
      isGone: isActive,
      outlivesBoot: true,
      lookAgainMs: UNIT_RECHECK_MS,
    },
  ]);
}

/** Resolves symbolic links, which might lead outside the allowed paths. */
export function realFolderOf(path: string, { file }: HostFaultContext): Result<string> {
  if (!existsSync(path) || !statSync(path).isDirectory())
    return faultRejection(`folder ${path} does not exist`, 'choose a folder on that disk');
  const realPath = realpathSync(path);
  const allowed = file.allow.paths.filter((each) => existsSync(each)).map((each) => realpathSync(each));
  return isBelowAny(realPath, allowed)
    ? ok(realPath)
    : faultRejection(`${path} resolves to ${realPath}, which scout.yaml does not allow`, 'add it to allow.paths');
}
