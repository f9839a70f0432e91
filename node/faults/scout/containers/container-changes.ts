// Builds the change with which `pause`, `restart` and `crash-loop` act on containers through their runtime.

import { ok, type Result } from '../../../base/errors.ts';
import type { HostChange } from '../../fault.ts';
import { faultRejection } from '../process-selection.ts';
import { inspectContainer } from './docker-api.ts';
import type { TargetContainer } from './targets.ts';
import { namesText, type Workload } from './workloads.ts';

/** Without `stop`, the containers are paused. SIGTERM stands for each container's own stop signal, as in `docker stop`. */
export async function containerChanges(
  name: string,
  socket: string,
  workloads: readonly Workload[],
  stop?: { readonly signal: NodeJS.Signals; readonly graceMs: number },
): Promise<Result<HostChange[]>> {
  const all: TargetContainer[] = [];
  for (const { id, name: containerName } of workloads) {
    const details = await inspectContainer(socket, id);
    if (details?.State.Status !== 'running')
      return faultRejection(`the container ${containerName} is ${details?.State.Status ?? 'removed'}`, 'wait until it runs');
    if (stop !== undefined && details.HostConfig.AutoRemove)
      return faultRejection(`the container ${containerName} is removed when it stops`, 'run it without --rm, or use kill or pause');
    const signal = stop?.signal === 'SIGTERM' ? String(details.Config.StopSignal || stop.signal) : (stop?.signal ?? null);
    all.push({ id, name: containerName, startedAt: details.State.StartedAt, signal: signal && encodeURIComponent(signal) });
  }
  const containers = { socket, all, graceMs: stop?.graceMs ?? 0 };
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
