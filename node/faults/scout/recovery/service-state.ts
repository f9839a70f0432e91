// Observes the services that a fault can affect: their instances before it, and which of those are missing afterwards.

import { messageOf } from '../../../base/errors.ts';
import type { HostChange, HostCommand, HostFaultContext, TargetService } from '../../fault.ts';
import type { ContainerAccess } from '../containers/kubernetes-api.ts';
import { findWorkloads, selectsWorkloads } from '../containers/workloads.ts';
import { type HostRuntime, PROGRAM_MS_MAX, pollUntil, runOrThrow, runProgram } from '../host-runtime.ts';
import { numberAfter } from '../meters/proc-text.ts';
import { instancesOf, isSelectedByName, matchesOf, ownAncestry, withoutProcesses } from '../process-selection.ts';
import { ancestryOf, isProcessRunning, readTextOrEmpty } from '../processes.ts';
import { instanceOf, isSuccessor, isWorkerOf, type ServiceInstance } from './instance-traits.ts';

/** A supervisor stops the processes of a cgroup one after the other, so the main process may outlive a hog by this long. */
const STOP_LAG_MS = 2000;

export const oomKillCount = (): number => numberAfter(readTextOrEmpty('/proc/vmstat'), 'oom_kill') || 0;

export const systemctl = (...args: string[]): HostCommand => ({ run: ['systemctl', '--no-ask-password', ...args] });

/** Returns '' without a unit, or if systemd is out of reach. */
export const unitStateOf = async (unit: string | undefined, runtime: HostRuntime): Promise<string> =>
  unit === undefined ? '' : (await runProgram(systemctl('is-active', unit), runtime)).out.trim();

/** Returns whether the service whose cgroup was changed has stopped or is shutting down. */
export async function hasOwnerStopped({ cgroupOwner, services: [service] = [] }: HostChange, runtime: HostRuntime): Promise<boolean> {
  if (cgroupOwner === undefined) return false;
  if (await pollUntil(runtime.clock, STOP_LAG_MS, () => !isProcessRunning(cgroupOwner))) return true;
  const unit = service?.definition.unit ?? service?.instances[0]?.unit;
  return (await unitStateOf(unit, runtime)) === 'deactivating' || !isProcessRunning(cgroupOwner);
}

/** A container that replaces another has a new ID, so the selector is resolved each time. */
export async function findInstances(service: Omit<TargetService, 'instances'>, access?: ContainerAccess): Promise<ServiceInstance[]> {
  const { definition, spared } = service;
  if (!selectsWorkloads(definition)) {
    const all = matchesOf({ finder: definition, spared });
    const roots = instancesOf(all, definition);
    const trees = Map.groupBy(all, ({ pid }) => {
      const ancestry = ancestryOf(pid);
      return roots.find((root) => ancestry.includes(root.pid)) ?? roots[0];
    });
    return roots.map((root) => instanceOf(root, trees.get(root) ?? []));
  }
  const workloads = await findWorkloads(definition, service, access).catch(() => null);
  return (workloads?.all ?? []).flatMap(({ id: workload, containerIds }) =>
    containerIds.flatMap((id) => {
      const all = matchesOf({ finder: { containerIds: [id] }, spared });
      return all.slice(0, 1).map((root) => ({ ...instanceOf(root, all), unit: undefined, workload }));
    }),
  );
}

const listeningCountOf = (all: readonly ServiceInstance[]): number => all.filter(({ listeners }) => listeners.length > 0).length;

/** Any port will do, because a member of a cluster may return in another role. */
export async function hasStoppedListening(service: TargetService, { containers }: HostRuntime): Promise<boolean> {
  const { listeningCount = 0 } = service;
  const current = listeningCount === 0 ? [] : await findInstances(service, containers);
  return listeningCountOf(current) < Math.min(listeningCount, current.length);
}

/** Returns the entry that a fault names. If it names none but exhausts a resource of the host, returns all entries that run. */
export async function servicesOf(
  named: string | undefined,
  exhausts: string | undefined,
  { file, host }: HostFaultContext,
): Promise<TargetService[]> {
  const { processes, containerSocket, kubernetes, allow } = file;
  const entries = Object.entries(processes).filter(([name]) => (named === undefined ? exhausts !== undefined : name === named));
  const services = entries.map(async ([name, definition]) => {
    const service = {
      name,
      definition,
      containerSocket,
      kubernetes,
      spared: ownAncestry(),
      exhausts,
      mayStart: allow.processes === 'all' || allow.processes.includes(name),
    };
    const instances = await findInstances(service, host.containers);
    return { ...service, instances, listeningCount: listeningCountOf(instances) };
  });
  return (await Promise.all(services)).filter(({ name, instances }) => name === named || instances.length > 0);
}

/** Returns the instances that have exited and have no successor among `current`. A sibling that ran all along replaces none. */
export function missingOf({ definition, instances }: TargetService, current: readonly ServiceInstance[]): ServiceInstance[] {
  const newcomers = new Set(withoutProcesses(current, instances));
  return instances.filter((earlier) => {
    if (isProcessRunning(earlier)) return false;
    const successor = [...newcomers].find(
      (next) => !isSelectedByName(definition) || (isSuccessor(next, earlier) && !isWorkerOf(next, earlier)),
    );
    return successor === undefined || !newcomers.delete(successor);
  });
}

/** Returns null if the service has no `ready` command, or if that succeeds. */
export async function whyNotReady({ definition: { ready, startTimeout } }: TargetService, runtime: HostRuntime): Promise<string | null> {
  if (ready === undefined) return null;
  return runOrThrow({ run: ready, timeoutMs: Math.min(startTimeout ?? PROGRAM_MS_MAX, PROGRAM_MS_MAX) }, runtime).then(
    () => null,
    messageOf,
  );
}
