// Helpers for process and disk faults. They resolve a name or path in a scenario to what may be affected, and build the
// change that stops and restarts a service. Regardless of `scout.yaml`, PID 1, the scout and the scout's ancestors are
// never affected.

import { existsSync, statSync } from 'node:fs';
import { assert } from '../../base/assert.ts';
import { ok, type Result } from '../../base/errors.ts';
import { healingMsMax } from '../../core/fault-injection.ts';
import type { HostChange, HostFaultContext, HostFaultType, HostProbe } from '../fault.ts';
import { containerChanges } from './containers/container-changes.ts';
import { selectWorkloads } from './containers/workloads.ts';
import { isBelowAny } from './fault-policy.ts';
import { HOST_ROOT, realHostPathOf, rootOf } from './host-paths.ts';
import {
  describeProcesses,
  faultRejection,
  instancesOf,
  isSelectedByName,
  ownAncestry,
  type ProcessTarget,
  selectProcesses,
} from './process-selection.ts';
import { type FoundProcess, findProcesses, matcherOf, type ProcessFinder } from './processes.ts';
import { traitsOf } from './recovery/instance-traits.ts';
import { servicesOf } from './recovery/service-state.ts';
import type { NamedProcess } from './scout-file.ts';
import { CONFIRM_MS, START_TIMEOUT_MS, STOP_TIMEOUT_MS } from './services.ts';
import { unitStopBlocker } from './systemd-units.ts';

export interface TargetProcesses {
  readonly definition: NamedProcess & ProcessFinder;
  /** For actions that find the processes again when they run. */
  readonly target: ProcessTarget;
  readonly oldest: FoundProcess;
  readonly all: readonly FoundProcess[];
  /** Description, such as "web (nginx, process 412 and 3 more)". */
  readonly what: string;
}

/** systemd reports a simple service as active as soon as it has forked, even if it fails immediately. */
const UNIT_RECHECK_MS = 500;
/** The name is passed as an argument and never interpolated into the script. */
const IS_PROGRAM = ['sh', '-c', 'case $1 in */*) test -f "$1" -a -x "$1" ;; *) command -v "$1" ;; esac', 'sh'];

export async function missingUtility(host: HostProbe, program: string): Promise<string | null> {
  return (await host.query({ run: [program, '--version'] })).code === null ? `${program} is missing: install util-linux` : null;
}

/** Detects a misspelled program under `key` in `scout.yaml` before the fault is injected. A host without a shell cannot tell. */
export async function requireProgram(host: HostProbe, [program = '']: readonly string[], key: string): Promise<Result<null>> {
  return ((await host.query({ run: [...IS_PROGRAM, program] })).code ?? 0) === 0
    ? ok(null)
    : faultRejection(`program ${program} was not found`, `use its absolute path in ${key}, and make each argument a separate list item`);
}

/** Computes the changes of a fault, for the containers and pods that its names select now. May throw a rejection. */
export async function changesOf(
  type: HostFaultType<unknown>,
  options: unknown,
  context: HostFaultContext,
): Promise<Result<readonly HostChange[]>> {
  const names = type.checkCluster ? [] : (type.scope(options).processes ?? []);
  const resolved = { ...context, workloads: await selectWorkloads(names, context.file, context.host.containers) };
  const changes = await type.changes(options, resolved);
  const [name] = names;
  // An instantaneous fault leaves the recovery to the supervisor.
  if (!changes.ok || type.isInstantaneous?.(options)) return changes;
  const services = await servicesOf(name, type.exhausts, context);
  // `startTimeout` applies once to a start and once to readiness. Any fault has the time to check a service that starts quickly.
  const inheritedCheckMs = 2 * Math.max(0, ...Object.values(context.file.processes).map(({ startTimeout = 0 }) => startTimeout));
  const checks = { ...(services.length > 0 && { services }), ...(inheritedCheckMs >= healingMsMax() && { inheritedCheckMs }) };
  return ok(changes.value.map((change, index) => (index === 0 ? { ...change, ...checks } : change)));
}

export const invisibleRejection = (name: string) =>
  faultRejection(`the processes of ${name} are not visible`, "run the scout in the host's PID namespace, and the container with cgroups");

/** For faults that act on one cgroup. */
export function requireOneContainer(name: string, { definition: { containerIds = [] } }: TargetProcesses): Result<null> {
  return containerIds.filter((id) => findProcesses({ containerIds: [id] }).length > 0).length > 1
    ? faultRejection(`${name} has several containers, but this fault acts on one`, `narrow processes.${name} with name or pod.container`)
    : ok(null);
}

export function processTargetOf(name: string, definition: NamedProcess, isRestarted: boolean): ProcessTarget {
  const { start, instances = 1 } = definition;
  return { name, finder: definition, spared: ownAncestry(), ...(isRestarted && start !== undefined ? { instancesMax: instances } : {}) };
}

export function targetProcessesOf(name: string, { file, workloads }: HostFaultContext, isRestarted = false): Result<TargetProcesses> {
  const written = file.processes[name];
  assert(written !== undefined, 'the process was checked against scout.yaml');
  const containerIds = workloads?.get(name)?.all.flatMap((each) => each.containerIds);
  if (containerIds !== undefined && findProcesses({ containerIds }).length === 0) return invisibleRejection(name);
  const definition = containerIds === undefined ? written : { ...written, containerIds };
  if ((definition.unit ?? definition.cgroup) !== undefined && matcherOf(definition)(process.pid))
    return faultRejection(`the scout itself is part of ${name}`, `check processes.${name} in scout.yaml`);
  const target = processTargetOf(name, definition, isRestarted);
  const all = selectProcesses(target);
  return all.ok ? ok({ definition, target, oldest: all.value[0], all: all.value, what: `${name} (${describeProcesses(all.value)})` }) : all;
}

export async function restartChanges(
  name: string,
  signal: 'SIGTERM' | 'SIGINT' | 'SIGKILL',
  context: HostFaultContext,
): Promise<Result<HostChange[]>> {
  const { stopTimeout = STOP_TIMEOUT_MS, startTimeout = START_TIMEOUT_MS, container: selector } = context.file.processes[name] ?? {};
  const graceMs = signal === 'SIGKILL' ? 0 : Math.max(context.forMs, stopTimeout);
  // The change outlives a reboot, because not every service starts at boot.
  const restarting = { isAlwaysUndone: true, graceMs, confirmMs: CONFIRM_MS, outlivesBoot: true };
  const workloads = context.workloads?.get(name);
  if (workloads?.socket) {
    const replacement = selector && { selector, withinMs: startTimeout };
    const changes = await containerChanges(name, workloads.socket, workloads.all, { signal, graceMs, replacement });
    return changes.ok ? ok(changes.value.map((change) => ({ ...change, ...restarting }))) : changes;
  }
  const selected = targetProcessesOf(name, context, true);
  if (!selected.ok) return selected;
  const { definition, target, all, what } = selected.value;
  const { unit, start } = definition;
  const common = { what, holds: `the process ${name}`, ...restarting };
  if (start !== undefined) {
    const program = await requireProgram(context.host, start, `processes.${name}.start`);
    if (!program.ok) return program;
    const instances = instancesOf(all, definition);
    return ok([
      {
        ...common,
        make: [{ signal, target, graceMs }],
        undo: [{ start, unless: definition, withinMs: startTimeout, like: isSelectedByName(definition) ? instances.map(traitsOf) : [] }],
        instances: instances.length,
        isGone: { runs: definition },
        hits: { processes: 'signaled' },
      },
    ]);
  }
  if (unit === undefined)
    return faultRejection(
      `there is no way to restart ${name}`,
      `give processes.${name} a start command in scout.yaml, or identify it by its unit`,
    );
  if (signal === 'SIGINT') return faultRejection(`systemd stops ${unit} with the unit's own KillSignal`, 'remove signal from the fault');
  const systemctl = (...args: string[]) => ({ run: ['systemctl', '--no-ask-password', ...args, unit] });
  const isActive = systemctl('is-active');
  if ((await context.host.query(isActive)).code !== 0)
    return faultRejection(`${unit} is not active according to systemd`, `see systemctl status ${unit}`);
  const blocker = await unitStopBlocker(unit, signal, context.host);
  if (blocker !== null) return faultRejection(blocker, 'use pause instead, or define a command with its undo in allow.commands');
  // The kill also goes through systemd, because a user without permission for that could not restart the unit either.
  const make = signal === 'SIGKILL' ? systemctl('kill', '--signal=KILL') : systemctl('stop', '--no-block');
  // After repeated crashes, systemd refuses to start a unit until reset-failed.
  return ok([
    {
      ...common,
      make: [make],
      undo: [
        ...(signal === 'SIGKILL' ? [] : [{ awaitStop: unit, withinMs: graceMs }]),
        systemctl('reset-failed'),
        { ...systemctl('start'), timeoutMs: startTimeout },
      ],
      isGone: isActive,
      hits: { processes: all },
      isSlow: true,
      lookAgainMs: UNIT_RECHECK_MS,
    },
  ]);
}

/** Resolves symbolic links, which might lead outside the allowed paths. */
export function realFolderOf(path: string, { file }: HostFaultContext): Result<string> {
  const linkHint = `write the folder's path without symbolic links, except for a leading ${HOST_ROOT}`;
  if (!existsSync(path) || !statSync(path).isDirectory())
    return faultRejection(`folder ${path} does not exist`, rootOf(path) === HOST_ROOT ? linkHint : 'choose a folder on that disk');
  const realPath = realHostPathOf(path);
  if (realPath === null) return faultRejection(`a link in ${path} leads to another mount namespace, so its disk is uncertain`, linkHint);
  const allowed = file.allow.paths.flatMap((each) => realHostPathOf(each) ?? []);
  return isBelowAny(realPath, allowed)
    ? ok(realPath)
    : faultRejection(`${path} resolves to ${realPath}, which scout.yaml does not allow`, 'add it to allow.paths');
}
