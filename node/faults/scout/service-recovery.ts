// Checks that the service at which a fault was aimed is back once the changes are undone, and starts one that a memory leak has
// taken down. No other entry of `scout.yaml` is examined, because those processes are free to end during the fault.

import { formatDuration } from '../../base/duration.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { FaultOutcome } from '../../core/fault-injection.ts';
import type { HostChange, HostCommand, TargetService } from '../fault.ts';
import { shellCommandsOf } from './actions.ts';
import { containerCommand } from './containers/container-actions.ts';
import { commandContainer, inspectContainer } from './containers/docker-api.ts';
import { findWorkloads, socketOf } from './containers/workloads.ts';
import { type HostRuntime, messageOf, pollUntil, runOrThrow, runProgram } from './host-runtime.ts';
import { numberAfter } from './meters/proc-text.ts';
import { matchesOf } from './process-selection.ts';
import { type FoundProcess, isProcessRunning, readTextOrEmpty } from './processes.ts';
import { START_TIMEOUT_MS, SUPERVISOR_MS_MAX, startService } from './services.ts';
import { SignalLog } from './signal-log.ts';

export type HealResult = Extract<FaultOutcome, { is: 'healed' | 'stuck' }>;

/** A supervisor stops the processes of a cgroup one after the other, so the main process may outlive a hog by this long. */
const STOP_LAG_MS = 2000;
/** Allows for the first back-offs of a kubelet, and must stay below `healingMsMax`. */
const RETURN_MS_MAX = 90_000;

export const oomKillCount = (): number => numberAfter(readTextOrEmpty('/proc/vmstat'), 'oom_kill') || 0;

const systemctl = (...args: string[]): HostCommand => ({ run: ['systemctl', '--no-ask-password', ...args] });

/** Returns '' without a unit, or if systemd is out of reach. */
const unitStateOf = async (unit: string | undefined, runtime: HostRuntime): Promise<string> =>
  unit === undefined ? '' : (await runProgram(systemctl('is-active', unit), runtime)).out.trim();

/** Returns whether the service whose cgroup was changed has stopped or is shutting down. */
export async function hasOwnerStopped({ cgroupOwner, service }: HostChange, runtime: HostRuntime): Promise<boolean> {
  if (cgroupOwner === undefined) return false;
  if (await pollUntil(runtime.clock, STOP_LAG_MS, () => !isProcessRunning(cgroupOwner))) return true;
  return (await unitStateOf(service?.definition.unit, runtime)) === 'deactivating' || !isProcessRunning(cgroupOwner);
}

/** A container that replaces another has a new ID, so the selector is resolved again. */
async function isRunning(service: TargetService, { containers }: HostRuntime): Promise<boolean> {
  const { definition, spared } = service;
  if (service.containerIds === undefined) return matchesOf({ finder: definition, spared }).length > 0;
  const workloads = await findWorkloads(definition, service, containers).catch(() => null);
  return matchesOf({ finder: { containerIds: workloads?.all.flatMap(({ containerIds }) => containerIds) ?? [] }, spared }).length > 0;
}

/** Returns false if the scout cannot start the service, or must leave that to a supervisor for now. */
async function tryStart(service: TargetService, owner: FoundProcess, runtime: HostRuntime): Promise<boolean> {
  const { definition, spared, containerIds: [id = ''] = [] } = service;
  const { unit, start, container, startTimeout = START_TIMEOUT_MS } = definition;
  if (start !== undefined) {
    const signalLog = new SignalLog();
    signalLog.record({ signal: 'SIGKILL', signaled: [owner], spared });
    await startService(start, definition, { ...runtime, signalLog }, startTimeout);
  } else if (container !== undefined) {
    const socket = socketOf(service, runtime.containers);
    if ((await inspectContainer(socket, id))?.State.Status !== 'exited') return false;
    await commandContainer(socket, id, 'start');
  } else {
    if (unit === undefined || (await unitStateOf(unit, runtime)) !== 'failed') return false;
    await runOrThrow(systemctl('reset-failed', unit), runtime);
    await runOrThrow({ ...systemctl('start', unit), timeoutMs: startTimeout }, runtime);
  }
  return true;
}

function startCommandsOf(service: TargetService, { containers }: HostRuntime): string[] {
  const { definition, containerIds = [] } = service;
  const { unit, start, container } = definition;
  if (start !== undefined) return shellCommandsOf({ start, unless: definition }, new SignalLog());
  if (container !== undefined) return containerIds.map((id) => containerCommand(socketOf(service, containers), id, 'start'));
  return unit === undefined ? [] : [shellJoin('systemctl', 'start', unit)];
}

/** By default, systemd and Kubernetes stop a whole service when the OOM killer takes any process of its cgroup, even a hog. */
export async function reviveAfterOom(change: HostChange, runtime: HostRuntime): Promise<HealResult> {
  const { service, cgroupOwner: owner, oomKills = Number.POSITIVE_INFINITY } = change;
  if (service === undefined || owner === undefined || oomKillCount() <= oomKills || !(await hasOwnerStopped(change, runtime)))
    return { is: 'healed' };
  const { clock } = runtime;
  const { unit, startTimeout = RETURN_MS_MAX } = service.definition;
  const startAtMs = clock.nowMs() + SUPERVISOR_MS_MAX;
  const cause = `${service.name} ran out of memory and stopped`;
  const isUp = async (): Promise<boolean> => ['', 'active'].includes(await unitStateOf(unit, runtime)) && isRunning(service, runtime);
  let isStarted = false;
  try {
    const isBack = await pollUntil(clock, SUPERVISOR_MS_MAX + startTimeout, async () => {
      if (isProcessRunning(owner)) return false;
      if (await isUp()) return true;
      if (isStarted || clock.nowMs() < startAtMs) return false;
      isStarted = await tryStart(service, owner, runtime);
      return isStarted && isUp();
    });
    if (!isBack) throw new Error(`it did not come back within ${formatDuration(startTimeout)}: start it`);
    return { is: 'healed', why: `${cause}, and ${isStarted ? 'the scout had to start it' : 'it was restarted'}` };
  } catch (error) {
    return { is: 'stuck', why: `${cause}, and ${messageOf(error)}`, commands: startCommandsOf(service, runtime) };
  }
}

/** Waits until the service's `ready` command succeeds. */
export async function awaitReady({ service }: HostChange, runtime: HostRuntime): Promise<HealResult> {
  const { ready, startTimeout = START_TIMEOUT_MS } = service?.definition ?? {};
  if (service === undefined || ready === undefined) return { is: 'healed' };
  let failure: string | null = null;
  const isDecided = await pollUntil(runtime.clock, startTimeout, async () => {
    // Another fault may be what keeps the service from answering.
    const isOverlapped = runtime.signalLog?.othersStates().some(({ isUndone }) => !isUndone) === true;
    failure = await runOrThrow({ run: ready }, runtime).then(() => null, messageOf);
    return failure === null || isOverlapped;
  });
  if (failure === null) return { is: 'healed' };
  if (isDecided) return { is: 'healed', why: `${service.name} is not ready, but another fault is still active` };
  const remedy = `repair it, or raise its startTimeout${runtime.signalLog?.abandonHint() ?? ''}`;
  const why = `${service.name} is not ready after ${formatDuration(startTimeout)} (${failure}): ${remedy}`;
  return { is: 'stuck', why, commands: [shellJoin(...ready)] };
}
