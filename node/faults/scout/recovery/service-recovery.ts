// Checks that the services of a fault are back once its changes are undone: each instance runs or has a successor that stays up,
// and the `ready` command succeeds. The scout starts a service that has crashed for lack of a resource. After any other fault,
// it only reports one that has stopped, because that may be the reaction under test, as when a cluster fences a paused primary.

import { formatDuration } from '../../../base/duration.ts';
import { messageOf } from '../../../base/errors.ts';
import { shellJoin } from '../../../base/shell-quote.ts';
import type { FaultOutcome } from '../../../core/fault-injection.ts';
import type { HostChange, TargetService } from '../../fault.ts';
import { shellCommandsOf } from '../actions.ts';
import { containerCommand } from '../containers/container-actions.ts';
import { commandContainer, inspectContainer } from '../containers/docker-api.ts';
import { findWorkloads, socketOf } from '../containers/workloads.ts';
import { type HostRuntime, pollUntil, runOrThrow } from '../host-runtime.ts';
import { matchesOf, withoutProcesses } from '../process-selection.ts';
import { isProcessRunning } from '../processes.ts';
import { CONFIRM_MS, START_TIMEOUT_MS, SUPERVISOR_MS_MAX, startService } from '../services.ts';
import { SignalLog } from '../signal-log.ts';
import { isWorkerOf, type ServiceInstance } from './instance-traits.ts';
import type { Overlaps } from './overlaps.ts';
import {
  findInstances,
  hasOwnerStopped,
  hasStoppedListening,
  missingOf,
  oomKillCount,
  systemctl,
  unitStateOf,
  whyNotReady,
} from './service-state.ts';

export type HealResult = Extract<FaultOutcome, { is: 'healed' | 'stuck' }>;

export type RecoveryRuntime = HostRuntime & { readonly overlaps?: Overlaps };

/** Allows for the first back-offs of a kubelet, and must stay below `healingMsMax`. */
const RETURN_MS_MAX = 90_000;
const HEALED = { is: 'healed' } as const;

/** A memory leak is to blame only after an OOM kill. By default, systemd and Kubernetes then stop the whole service, even for a hog. */
export async function servicesToCheck(change: HostChange, runtime: HostRuntime): Promise<readonly TargetService[]> {
  const { services = [], oomKills, cgroupOwner, confirmMs } = change;
  // The undo of a restart checks the instances itself.
  if (confirmMs !== undefined) return services.map((service) => ({ ...service, instances: [] }));
  if (oomKills === undefined) return services;
  if (oomKillCount() <= oomKills) return services.map((service) => ({ ...service, exhausts: undefined }));
  if (cgroupOwner !== undefined && (await hasOwnerStopped(change, runtime)))
    await pollUntil(runtime.clock, RETURN_MS_MAX + SUPERVISOR_MS_MAX, () => !isProcessRunning(cgroupOwner));
  return services;
}

/** Several faults may check one entry, and several entries may select one process, which must not be started twice. */
export function withoutDuplicates(all: readonly TargetService[]): TargetService[] {
  const rankOf = ({ exhausts, mayStart, definition }: TargetService): number =>
    exhausts === undefined ? 0 : 1 + Number(mayStart) + Number(mayStart && definition.start !== undefined);
  const ranked = all.toSorted((one, other) => rankOf(other) - rankOf(one));
  const services = ranked.filter((service) => service === ranked.find(({ name }) => name === service.name));
  return services.map((service, index) => {
    const checked = services
      .slice(0, index)
      .flatMap(({ instances }) => instances.flatMap((each) => (isProcessRunning(each) ? [] : [each, ...(each.workers ?? [])])));
    return { ...service, instances: withoutProcesses(service.instances, checked) };
  });
}

/** Tells a crash from a job that has finished, and from a unit, container or pod that was stopped or removed on purpose. */
async function hasCrashed(service: TargetService, instance: ServiceInstance, runtime: HostRuntime): Promise<boolean> {
  const { definition } = service;
  const { unit = instance.unit, start, ready, container, pod } = definition;
  const { workload = '', listeners } = instance;
  if (pod !== undefined) return (await findWorkloads(definition, service, runtime.containers)).all.some(({ id }) => id === workload);
  if (container !== undefined) {
    const state = (await inspectContainer(socketOf(service, runtime.containers), workload))?.State;
    return state !== undefined && (state.Status !== 'exited' || state.ExitCode !== 0);
  }
  const state = await unitStateOf(unit, runtime);
  // A unit that is still active may only be the supervisor's, and says nothing about this process.
  return ['', 'active'].includes(state) ? (start ?? ready) !== undefined || listeners.length > 0 : state !== 'inactive';
}

/** Returns false if the scout cannot start the instance, or must leave that to a supervisor for now. */
async function tryStart(service: TargetService, instance: ServiceInstance, runtime: HostRuntime): Promise<boolean> {
  const { definition, spared } = service;
  const { unit = instance.unit, start, container, startTimeout = START_TIMEOUT_MS } = definition;
  const { workload = '' } = instance;
  if (start !== undefined) {
    const signalLog = new SignalLog();
    const all = matchesOf({ finder: definition, spared });
    const orphans = all.filter((each) => isWorkerOf(each, instance));
    signalLog.record({ signal: 'SIGKILL', signaled: [instance, ...orphans], spared: [...spared, ...withoutProcesses(all, orphans)] });
    await startService({ start, unless: definition, withinMs: startTimeout }, { ...runtime, signalLog });
  } else if (container !== undefined) {
    const socket = socketOf(service, runtime.containers);
    if ((await inspectContainer(socket, workload))?.State.Status !== 'exited') return false;
    await commandContainer(socket, workload, 'start');
  } else {
    if (unit === undefined || (await unitStateOf(unit, runtime)) !== 'failed') return false;
    await runOrThrow(systemctl('reset-failed', unit), runtime);
    await runOrThrow({ ...systemctl('start', unit), timeoutMs: startTimeout }, runtime);
  }
  return true;
}

function startCommandsOf(service: TargetService, instance: ServiceInstance, { containers }: HostRuntime): string[] {
  const { unit = instance.unit, start, container } = service.definition;
  if (start !== undefined) return shellCommandsOf({ start, unless: service.definition }, new SignalLog());
  if (container !== undefined) return [containerCommand(socketOf(service, containers), instance.workload ?? '', 'start')];
  return unit === undefined ? [] : [shellJoin('systemctl', 'start', unit)];
}

/** Returns whether the scout had to start the service. Throws if it does not come back and stay up. */
async function revive(service: TargetService, runtime: RecoveryRuntime): Promise<boolean> {
  const { clock, containers, overlaps } = runtime;
  const { unit, start, startTimeout = RETURN_MS_MAX } = service.definition;
  const startAtMs = clock.nowMs() + SUPERVISOR_MS_MAX;
  const started = new Set<ServiceInstance>();
  let beforeStart: ServiceInstance[] = [];
  let failure = `it did not come back within ${formatDuration(startTimeout)}: start it`;
  const isBack = async (): Promise<boolean> => {
    const current = await findInstances(service, containers);
    // What `start` brings up is the service, even with another command line.
    const hasRunStart = start !== undefined && started.size > 0;
    const ownCount = hasRunStart ? withoutProcesses(current, beforeStart).length : 0;
    const missing = missingOf(service, hasRunStart ? beforeStart : current).slice(ownCount);
    if (missing.length === 0 && ['', 'active'].includes(await unitStateOf(unit, runtime))) {
      await clock.until(clock.nowMs() + CONFIRM_MS);
      failure = `it exited within ${formatDuration(CONFIRM_MS)} of its start: repair it`;
      return current.every(isProcessRunning);
    }
    if (!service.mayStart || hasRunStart || clock.nowMs() < startAtMs || overlaps?.mayHoldDown(service.name)) return false;
    beforeStart = current;
    const startedCount = started.size;
    for (const each of start === undefined ? missing : missing.slice(0, 1))
      if (!started.has(each) && (await tryStart(service, each, runtime))) started.add(each);
    // A start may have used up the time, and must still be checked.
    return started.size > startedCount && isBack();
  };
  if (!(await pollUntil(clock, SUPERVISOR_MS_MAX + startTimeout, isBack))) throw new Error(failure);
  return started.size > 0;
}

function handOver(service: TargetService, { overlaps }: RecoveryRuntime): HealResult | undefined {
  const heir = overlaps?.handOver(service);
  return heir === undefined
    ? undefined
    : { is: 'healed', why: `${service.name} is not back yet, and is checked again after the fault ${heir}` };
}

/** Waits for the instances that have exited during the fault. */
export async function awaitInstances(service: TargetService, runtime: RecoveryRuntime): Promise<HealResult> {
  const { name, exhausts } = service;
  const exited = service.instances.filter((each) => !isProcessRunning(each));
  if (exited.length === 0 || runtime.overlaps?.wasKilled(name)) return HEALED;
  const missing = missingOf(service, await findInstances(service, runtime.containers));
  const passedOn = runtime.overlaps?.mayHoldDown(name) ? handOver(service, runtime) : undefined;
  if (passedOn !== undefined) return passedOn;
  const crashed: ServiceInstance[] = [];
  for (const each of exhausts === undefined ? [] : exited) {
    const isRestarted = !missing.includes(each) && (service.definition.unit ?? each.workload) !== undefined;
    if (isRestarted || (await hasCrashed(service, each, runtime).catch(() => true))) crashed.push(each);
  }
  if (crashed.length === 0) return missing.length === 0 ? HEALED : { is: 'healed', why: `${name} exited during the fault and is not back` };
  const cause = exhausts === 'memory' ? `${name} ran out of memory and stopped` : `${name} stopped while it had no ${exhausts}`;
  const instances = withoutProcesses(service.instances, withoutProcesses(exited, crashed));
  try {
    const isStarted = await revive({ ...service, instances }, runtime);
    return { is: 'healed', why: `${cause}, and ${isStarted ? 'the scout had to start it' : 'it was restarted'}` };
  } catch (error) {
    const why = `${cause}, and ${messageOf(error)}${runtime.signalLog?.abandonHint() ?? ''}`;
    const commands = [...new Set(crashed.flatMap((each) => startCommandsOf(service, each, runtime)))];
    return handOver(service, runtime) ?? { is: 'stuck', why, commands };
  }
}

/** Waits until the service's `ready` command succeeds or, if it has none, until it listens again. */
export async function awaitReady(service: TargetService, runtime: RecoveryRuntime): Promise<HealResult> {
  const { name, definition } = service;
  const { ready, startTimeout = START_TIMEOUT_MS } = definition;
  const findFailure = async (): Promise<string | null> => {
    if (runtime.overlaps?.wasKilled(name)) return null;
    if (ready !== undefined) return whyNotReady(service, runtime);
    return (await hasStoppedListening(service, runtime)) ? 'it no longer listens on a TCP port' : null;
  };
  // Without a time limit from its owner, a broken service cannot be told from a slow one or a standby.
  if ((ready ?? definition.startTimeout) === undefined)
    return (await findFailure()) === null
      ? HEALED
      : { is: 'healed', why: `${name} runs, but does not listen yet: set its startTimeout to wait for that` };
  let failure: string | null = null;
  let result: HealResult | undefined;
  await pollUntil(runtime.clock, startTimeout, async () => {
    failure = await findFailure();
    result = failure === null ? HEALED : handOver(service, runtime);
    return result !== undefined;
  });
  const remedy = `repair it, or raise its startTimeout${runtime.signalLog?.abandonHint() ?? ''}`;
  const why = `${name} is not ready after ${formatDuration(startTimeout)} (${failure}): ${remedy}`;
  return result ?? { is: 'stuck', why, commands: [shellJoin(...(ready ?? ['ss', '-ltnp']))] };
}
