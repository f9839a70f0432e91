// Builds the change with which `pause`, `restart` and `crash-loop` act on containers through their runtime.

import { ok, type Result } from '../../../base/errors.ts';
import type { HostChange } from '../../fault.ts';
import { faultRejection } from '../process-selection.ts';
import { type ContainerDetails, inspectContainer, listContainers } from './docker-api.ts';
import type { TargetContainer, TargetContainers } from './targets.ts';
import { namesText, type Workload } from './workloads.ts';

/** Returns the names of the containers that have joined the network of another, by that one's ID or name. */
async function networkGuests(socket: string): Promise<Map<string, string>> {
  const guests = new Map<string, string>();
  // Podman's list lacks the network mode.
  for (const { Id, Names } of await listContainers(socket)) {
    const owner = /^container:(.+)/.exec((await inspectContainer(socket, Id))?.HostConfig.NetworkMode ?? '')?.[1];
    if (owner !== undefined) guests.set(owner, Names[0]?.slice(1) ?? Id);
  }
  return guests;
}

/** Checks a network fault through the API alone, for `plan`. The scout compares the namespaces themselves, which needs root. */
export async function requireOwnNetworks(socket: string, workloads: readonly Workload[]): Promise<Result<null>> {
  const guests = await networkGuests(socket);
  for (const { id, name } of workloads) {
    if ((await inspectContainer(socket, id))?.HostConfig.NetworkMode === 'host')
      return faultRejection(`${name} shares the network of the host`, 'remove within, and select its traffic by ports');
    const guest = guests.get(id) ?? guests.get(name);
    if (guest !== undefined && workloads.every((each) => each.name !== guest))
      return faultRejection(`${name} shares its network with the container ${guest}`, 'select both with labels');
  }
  return ok(null);
}

/** Docker suspends the restart policy only for SIGKILL and the container's stop signal. */
const restartsAfterInterrupt = ({ Config, HostConfig }: ContainerDetails): boolean =>
  !/^(2|(SIG)?INT)$/i.test(String(Config.StopSignal)) && !['', 'no'].includes(HostConfig.RestartPolicy?.Name ?? '');

/** Without `stop`, the containers are paused. SIGTERM stands for each container's own stop signal, as in `docker stop`. */
export async function containerChanges(
  name: string,
  socket: string,
  workloads: readonly Workload[],
  stop?: { readonly signal: NodeJS.Signals } & Pick<TargetContainers, 'graceMs' | 'replacement'>,
): Promise<Result<HostChange[]>> {
  const all: TargetContainer[] = [];
  const guests = stop === undefined ? undefined : await networkGuests(socket);
  for (const { id, name: containerName } of workloads) {
    const details = await inspectContainer(socket, id);
    if (details?.State.Status !== 'running')
      return faultRejection(`the container ${containerName} is ${details?.State.Status ?? 'removed'}`, 'wait until it runs');
    if (stop !== undefined && details.HostConfig.AutoRemove)
      return faultRejection(`the container ${containerName} is removed when it stops`, 'run it without --rm, or use kill or pause');
    const guest = guests?.get(id) ?? guests?.get(containerName);
    if (guest !== undefined)
      return faultRejection(
        `the container ${guest} uses the network of ${containerName}, and would stay without one after the restart`,
        'use pause, or define a command that restarts both in allow.commands',
      );
    if (stop?.signal === 'SIGINT' && restartsAfterInterrupt(details))
      return faultRejection(
        `the restart policy of ${containerName} may start it immediately after INT, which is not its stop signal`,
        'remove signal from the fault, or use kill',
      );
    const signal = stop?.signal === 'SIGTERM' ? String(details.Config.StopSignal || stop.signal) : (stop?.signal ?? null);
    all.push({ id, name: containerName, startedAt: details.State.StartedAt, signal: signal && encodeURIComponent(signal) });
  }
  const containers = { socket, all, graceMs: stop?.graceMs ?? 0, replacement: stop?.replacement };
  const change: HostChange = {
    what: `${name} (${all.length === 1 ? 'container' : 'containers'} ${namesText(all)})`,
    holds: all.map((each) => `the container ${each.name}`),
    make: [{ disrupt: containers }],
    undo: [{ restore: containers }],
    isGone: { restored: containers },
    hits: { workloads: 'logged' },
    ...(stop === undefined ? { isRemoved: { unpaused: containers } } : {}),
  };
  return ok([change]);
}
