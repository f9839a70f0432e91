// What fault types for processes and disks share: from a name or path in a scenario to what may really be touched, and the
// change that takes a service down and brings it back. Whatever `scout.yaml` says, the first process of the host, the scout
// and what has started the scout are never among the victims.

import { existsSync, realpathSync, statSync } from 'node:fs';
import { assert } from '../base/assert.ts';
import { fail, ok, type Result } from '../base/errors.ts';
import type { Change, Host, HostContext } from '../faults/fault.ts';
import type { NamedProcess } from './allow-file.ts';
import { isBelowAny } from './allowance.ts';
import { type FoundProcess, findProcesses, lineageOf, matcherOf, maybeSignal } from './processes.ts';
import { whyNotDown } from './units.ts';

export interface Victim {
  readonly named: NamedProcess;
  readonly oldest: FoundProcess;
  readonly all: readonly FoundProcess[];
  /** "mixer (process 412 and 3 more)" */
  readonly what: string;
}

/** Beyond it, a pattern that matches too much is likelier than a service. */
const PROCESSES_MAX = 512;
/** systemd calls a simple service active as soon as it has forked, also one that fails at once. */
const UNIT_STARTING_MS = 500;

export const refuse = (message: string, hint: string) => fail({ code: 'QUILT_FAULT_REFUSED', message, hint });

export const lacksNothing = async (): Promise<null> => null;

export async function lacksUtility(host: Host, program: string): Promise<string | null> {
  return (await host.ask({ run: [program, '--version'] })).code === null ? `${program} is missing: install util-linux` : null;
}

export function victimOf(name: string, { file }: HostContext): Result<Victim> {
  const named = file.processes[name];
  assert(named !== undefined, 'scout.yaml has been asked');
  const narrow = `check processes.${name} in scout.yaml`;
  if ((named.unit ?? named.cgroup) !== undefined && matcherOf(named)(process.pid))
    return refuse(`the scout itself is a part of ${name}`, narrow);
  const spared = lineageOf(process.pid);
  const found = findProcesses(named);
  const all = found.filter(({ pid }) => !spared.includes(pid));
  const [oldest] = all;
  if (oldest === undefined)
    return refuse(found.length === 0 ? `${name} is not running` : `${name} is process 1 or has started the scout`, narrow);
  if (all.length > PROCESSES_MAX) return refuse(`${name} is ${all.length} processes, and ${PROCESSES_MAX} are the limit`, narrow);
  try {
    for (const each of all) maybeSignal(each, 0);
  } catch {
    return refuse(`${name} belongs to another user`, 'start the scout as that user, or as root');
  }
  return ok({ named, oldest, all, what: `${name} (process ${oldest.pid}${all.length === 1 ? '' : ` and ${all.length - 1} more`})` });
}

export async function downAndUp(name: string, signal: 'SIGTERM' | 'SIGKILL', context: HostContext): Promise<Result<Change[]>> {
  const victim = victimOf(name, context);
  if (!victim.ok) return victim;
  const { named, all, what } = victim.value;
  const { unit, start } = named;
  const common = { what, holds: `the process ${name}`, isSlow: true, isAlwaysUndone: true };
  if (start !== undefined)
    return ok([
      { ...common, make: [{ signal, to: all }], undo: [{ start, after: all, unless: named }], isGone: { runs: named, after: all } },
    ]);
  if (unit === undefined)
    return refuse(`nothing would start ${name} again`, `give processes.${name} a start command in scout.yaml, or name its unit`);
  const systemctl = (...args: string[]) => ({ run: ['systemctl', '--no-ask-password', ...args, unit] });
  const isActive = systemctl('is-active');
  if ((await context.host.ask(isActive)).code !== 0) return refuse(`systemd does not call ${unit} active`, `see systemctl status ${unit}`);
  const why = await whyNotDown(unit, signal, context.host);
  if (why !== null) return refuse(why, 'pause it instead, or write a command with its undo into allow.commands');
  // Also the killing goes through systemd: who may not do that could not start it either.
  const make = signal === 'SIGKILL' ? systemctl('kill', '--signal=KILL') : systemctl('stop', '--no-block');
  // After some crashes systemd refuses to start a unit, until it is told to forget them. And a reboot starts only
  // units that are enabled.
  return ok([
    {
      ...common,
      make: [make],
      undo: [systemctl('reset-failed'), systemctl('start')],
      isGone: isActive,
      outlivesBoot: true,
      lookAgainMs: UNIT_STARTING_MS,
    },
  ]);
}

/** Without links, which might lead out of what is allowed. */
export function realFolderOf(path: string, { file }: HostContext): Result<string> {
  if (!existsSync(path) || !statSync(path).isDirectory()) return refuse(`there is no folder ${path}`, 'name a folder on that disk');
  const real = realpathSync(path);
  const allowed = file.allow.paths.filter((each) => existsSync(each)).map((each) => realpathSync(each));
  return isBelowAny(real, allowed)
    ? ok(real)
    : refuse(`${path} leads to ${real}, which scout.yaml does not allow`, 'add it to allow.paths');
}
