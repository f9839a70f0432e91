// Tracks many instances with one list call. Polling the operations of 700 instances would exhaust the project's rate
// quota in seconds, so all waiters share one `instances.aggregatedList` every few seconds. An operation is polled only
// if the list does not show what happened to its instance.

import type { CloudError, CloudResult, Instance } from '../../cloud.ts';
import type { OperationProgress } from './compute-api.ts';
import { type GceContext, type ListedGceInstance, listGceInstances } from './context.ts';

export type InstanceWatch = ReturnType<typeof watchInstances>;

interface Snapshot {
  readonly instancesById: ReadonlyMap<string, ListedGceInstance>;
  /** Set if a zone did not respond, in which case a missing instance may still exist. */
  readonly incompleteError: CloudError | null;
}

interface WatchInit {
  readonly region: string;
  readonly runId: string;
  readonly signal?: AbortSignal;
  readonly untilWallMs?: number | undefined;
}

export function watchInstances(context: GceContext, { region, runId, signal, untilWallMs }: WatchInit) {
  const seen = new Map<string, Instance>();
  let pending: Promise<CloudResult<Snapshot>> | null = null;
  let polls = 0;
  const poll = async (): Promise<CloudResult<Snapshot>> => {
    if (!(await context.api.pauseBeforePoll(polls++, signal))) return { ok: false, error: ABORTED };
    const listed = await listGceInstances(context, region, runId, { signal, untilWallMs });
    if (!listed.ok) return listed;
    const { listedInstances, incompleteError } = listed.value;
    for (const { instance } of listedInstances) seen.set(instance.id, instance);
    return { ok: true, value: { instancesById: new Map(listedInstances.map((entry) => [entry.instance.id, entry])), incompleteError } };
  };
  const next = (): Promise<CloudResult<Snapshot>> => {
    pending ??= poll().finally(() => {
      pending = null;
    });
    return pending;
  };
  return {
    /** Returns the instance as it last appeared in a list. */
    lastSeen: (id: string): Instance | undefined => seen.get(id),
    /** This and `deleted` wait for the next list. `id` is an `Instance.id`. */
    async created(id: string): Promise<OperationProgress> {
      const snapshot = await next();
      if (!snapshot.ok) return snapshot.error;
      const state = snapshot.value.instancesById.get(id)?.instance.state;
      if (state === 'running') return 'done';
      return state === 'pending' ? 'running' : 'unknown';
    },
    async deleted(id: string): Promise<OperationProgress> {
      const snapshot = await next();
      if (!snapshot.ok) return snapshot.error;
      const entry = snapshot.value.instancesById.get(id);
      if (entry === undefined) return snapshot.value.incompleteError === null ? 'done' : 'unknown';
      return entry.instance.state === 'stopping' && !entry.isStopped ? 'running' : 'unknown';
    },
  };
}

const ABORTED: CloudError = { code: 'QUILT_GCE_VENDOR', message: 'gce: the wait for the instances was interrupted', cause: 'vendor' };
