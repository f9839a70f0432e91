// An in-memory cloud provider for fleet tests. It can list instances late, run out of capacity and stop responding at
// the k-th call, as if the launcher had died. Calls are counted so that a test can try every kill point.

import type { Cloud, CloudLaunchRequest, Instance } from '../../../bootstrap/cloud.ts';
import { ok } from '../../../node/base/errors.ts';

export class Killed extends Error {}

export interface MemoryCloudInit {
  readonly capacity: number;
  /** Number of list calls that omit a new instance. */
  readonly listingDelay?: number;
  /** Kills the launcher before or after a given call, counted from 1 across all providers that share it. */
  readonly killer?: CallKiller;
  readonly invalid?: boolean;
  /** The account that owns the instances. */
  readonly account?: string;
}

export class CallKiller {
  calls = 0;
  readonly at: number;
  readonly when: 'before' | 'after';
  constructor(at: number, when: 'before' | 'after') {
    this.at = at;
    this.when = when;
  }
  /** Calls `work` unless the launcher is dead, in which case every call throws. */
  call<T>(work: () => T): T {
    this.calls += 1;
    if (this.calls > this.at || (this.calls === this.at && this.when === 'before')) throw new Killed();
    const result = work();
    if (this.calls === this.at) throw new Killed();
    return result;
  }
}

export interface MemoryCloud extends Cloud {
  readonly machines: Map<string, Instance & { listCallsUntilVisible: number }>;
  /** Simulates a new launcher, whose calls succeed again. */
  revive(): void;
}

export function memoryCloud({ capacity, listingDelay = 0, killer, invalid = false, account }: MemoryCloudInit): MemoryCloud {
  const machines: MemoryCloud['machines'] = new Map();
  let guard = killer;
  const call = <T>(work: () => T): T => (guard === undefined ? work() : guard.call(work));
  const createInstance = (request: CloudLaunchRequest, index: number): Instance => {
    const id = `${request.orderId}-${index}`;
    const { runId, orderId, expiresWallMs, region } = request;
    const machine = {
      id,
      runId,
      orderId,
      expiresWallMs,
      region,
      zone: null,
      machineType: request.machineTypes[0] ?? '',
      market: 'on-demand' as const,
      state: 'running' as const,
      publicAddress: null,
      privateAddress: null,
      listCallsUntilVisible: listingDelay,
    };
    machines.set(id, machine);
    return machine;
  };
  return {
    machines,
    ...(account === undefined ? {} : { account: async () => ok(account) }),
    revive() {
      guard = undefined;
    },
    validate: async () =>
      invalid ? [{ code: 'QUILT_CLOUD_REGION', message: 'no such region', cause: 'not-found', hint: 'another one' }] : [],
    async launch(request, signal) {
      const instances: Instance[] = [];
      for (let index = 0; index < request.count; index++) {
        if (signal.aborted) break;
        if (machines.size >= capacity) {
          return { instances, errors: [{ code: 'QUILT_CLOUD_CAPACITY', message: 'no more machines', cause: 'capacity' }] };
        }
        instances.push(call(() => createInstance(request, index)));
      }
      return { instances, errors: [] };
    },
    async list({ region, runId }) {
      return call(() => {
        const listed: Instance[] = [];
        for (const machine of machines.values()) {
          machine.listCallsUntilVisible -= 1;
          const isWanted = machine.region === region && (runId === null || machine.runId === runId);
          if (isWanted && machine.listCallsUntilVisible < 0) listed.push(machine);
        }
        return ok(listed);
      });
    },
    async terminate(_filter, ids) {
      for (const id of ids) call(() => machines.delete(id));
      return { terminated: ids, errors: [] };
    },
    check: async () => [],
  };
}
