// Tracks many instances with one list call. Polling the operations of 700 instances would exhaust the project's rate
// quota in seconds, so all waiters share one `instances.aggregatedList` every few seconds. An operation is polled only
// if the list does not show what happened to its instance.

import type { CloudError, Instance } from '../../cloud.ts';
import type { GceResult, OperationProgress } from './compute-api.ts';
import { type GceContext, type ListedGceInstance, listGceInstances } from './context.ts';

export interface InstanceWatch {
  /** Both methods wait for the next list. `id` is an `Instance.id`. */
  created(id: string): Promise<OperationProgress>;
  deleted(id: string): Promise<OperationProgress>;
  /** Returns the instance as it last appeared in a list. */
  lastSeen(id: string): Instance | undefined;
}

interface Snapshot {
  readonly machines: ReadonlyMap<string, ListedGceInstance>;
  /** Set if a zone did not respond, in which case a missing instance may still exist. */
  readonly incompleteError: CloudError | null;
}

interface WatchInit {
  readonly region: string;
  readonly runId: string;
  readonly signal?: AbortSignal;
  readonly untilWallMs?: number | undefined;
}

export function watchInstances(context: GceContext, { region, runId, signal, untilWallMs }: WatchInit): InstanceWatch {
  const seen = new Map<string, Instance>();
  let pending: Promise<GceResult<Snapshot>> | null = null;
  let polls = 0;
  const poll = async (): Promise<GceResult<Snapshot>> => {
    if (!(await context.api.pauseBeforePoll(polls++, signal))) return { ok: false, error: ABORTED };
    const listed = await listGceInstances(context, region, runId, { signal, untilWallMs });
    if (!listed.ok) return listed;
    const { machines, incompleteError } = listed.value;
    for (const { instance } of machines) seen.set(instance.id, instance);
    return { ok: true, value: { machines: new Map(machines.map((machine) => [machine.instance.id, machine])), incompleteError } };
  };
  const next = (): Promise<GceResult<Snapshot>> => {
    pending ??= poll().finally(() => {
      pending = null;
    });
    return pending;
  };
  return {
    lastSeen: (id) => seen.get(id),
    async created(id) {
      const snapshot = await next();
      if (!snapshot.ok) return snapshot.error;
      const state = snapshot.value.machines.get(id)?.instance.state;
      if (state === 'running') return 'done';
      return state === 'pending' ? 'running' : 'unknown';
    },
    async deleted(id) {
      const snapshot = await next();
      if (!snapshot.ok) return snapshot.error;
      const machine = snapshot.value.machines.get(id);
      if (machine === undefined) return snapshot.value.incompleteError === null ? 'done' : 'unknown';
      return machine.instance.state === 'stopping' && !machine.isStopped ? 'running' : 'unknown';
    },
  };
}

const ABORTED: CloudError = { code: 'QUILT_GCE_VENDOR', message: 'gce: the wait for the instances was interrupted', cause: 'vendor' };
