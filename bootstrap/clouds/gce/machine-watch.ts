// Tracks many instances with one list call. Polling the operations of 700 instances would exhaust the project's rate
// quota in seconds, so all waiters share one `instances.aggregatedList` every few seconds. An operation is polled only
// if the list does not show what happened to its instance.

import type { Instance, Refusal } from '../../cloud.ts';
import type { Answer, Progress } from './compute-api.ts';
import { type ListedMachine, listMachines, type Place } from './place.ts';

export interface MachineWatch {
  /** Both methods wait for the next list. `id` is an `Instance.id`. */
  created(id: string): Promise<Progress>;
  deleted(id: string): Promise<Progress>;
  /** Returns the instance as it last appeared in a list. */
  lastSeen(id: string): Instance | undefined;
}

interface Snapshot {
  readonly machines: ReadonlyMap<string, ListedMachine>;
  /** Set if a zone did not respond, in which case a missing instance may still exist. */
  readonly unseen: Refusal | null;
}

interface WatchInit {
  readonly region: string;
  readonly runId: string;
  readonly signal?: AbortSignal;
  readonly untilWallMs?: number | undefined;
}

export function watchMachines(place: Place, { region, runId, signal, untilWallMs }: WatchInit): MachineWatch {
  const seen = new Map<string, Instance>();
  let pending: Promise<Answer<Snapshot>> | null = null;
  let polls = 0;
  const poll = async (): Promise<Answer<Snapshot>> => {
    if (!(await place.api.pauseBeforePoll(polls++, signal))) return { ok: false, refusal: ABORTED };
    const listed = await listMachines(place, region, runId, { signal, untilWallMs });
    if (!listed.ok) return listed;
    const { machines, unseen } = listed.value;
    for (const { instance } of machines) seen.set(instance.id, instance);
    return { ok: true, value: { machines: new Map(machines.map((machine) => [machine.instance.id, machine])), unseen } };
  };
  const next = (): Promise<Answer<Snapshot>> => {
    pending ??= poll().finally(() => {
      pending = null;
    });
    return pending;
  };
  return {
    lastSeen: (id) => seen.get(id),
    async created(id) {
      const snapshot = await next();
      if (!snapshot.ok) return snapshot.refusal;
      const state = snapshot.value.machines.get(id)?.instance.state;
      if (state === 'running') return 'done';
      return state === 'pending' ? 'running' : 'unknown';
    },
    async deleted(id) {
      const snapshot = await next();
      if (!snapshot.ok) return snapshot.refusal;
      const machine = snapshot.value.machines.get(id);
      if (machine === undefined) return snapshot.value.unseen === null ? 'done' : 'unknown';
      return machine.instance.state === 'stopping' && !machine.isStopped ? 'running' : 'unknown';
    },
  };
}

const ABORTED: Refusal = { code: 'QUILT_GCE_VENDOR', message: 'gce: the wait for the instances was interrupted', cause: 'vendor' };
