// Executes client-side faults on one node. It checks that the scenario has groups that the fault can affect, and passes
// the fault to the workers in advance. The workers start and end it on their own timers, so a hang in this process
// cannot prolong it. Its effects end with the worker, so it can never be stuck.

import { fail, ok, type Result } from '../../base/errors.ts';
import type { FaultOutcome, FaultTask } from '../../core/fault-injection.ts';
import type { FaultExecutor } from '../../faults/scheduler/fault-executor.ts';
import { affectedCallersText, affectedGroups, type ClientFault } from '../../plan/client-fault.ts';
import type { Fault } from '../../plan/fault-types.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import type { RuntimeClock } from '../dependencies.ts';
import { loadFaultTypes } from '../registry/fault-registry.ts';
import type { WorkerPool } from '../worker-pool/worker-pool.ts';

export interface ClientFaultExecutorInit {
  readonly clock: Pick<RuntimeClock, 'nowMs' | 'after'>;
  /** Returns null while this node has no worker pool. */
  readonly pool: () => Pick<WorkerPool, 'injectFault' | 'healFault' | 'faultHits'> | null;
  readonly scenario: () => ValidScenario | null;
}

interface TrackedFault {
  readonly onOutcome: (outcome: FaultOutcome, atMs: number) => void;
  isApplied: boolean;
  cancel: () => void;
}

/** A worker reports its count as soon as its own timer has ended the fault, unless it hangs or has died. */
const COUNT_WAIT_MS_MAX = 2000;
const COUNT_POLL_MS = 20;

export function createClientFaultExecutor({ clock, pool, scenario }: ClientFaultExecutorInit): FaultExecutor {
  const tasks = new Map<string, TrackedFault>();
  let isClosing = false;

  function end(id: string, outcome: FaultOutcome, atMs = clock.nowMs()): void {
    const tracked = tasks.get(id);
    if (tracked === undefined) return;
    tasks.delete(id);
    tracked.cancel();
    const deadlineMs = clock.nowMs() + COUNT_WAIT_MS_MAX;
    const report = (): void => {
      if (outcome.is !== 'healed') return tracked.onOutcome(outcome, atMs);
      const { endpoints = 0, isComplete = false } = pool()?.faultHits(id) ?? {};
      if (!isComplete && !isClosing && clock.nowMs() < deadlineMs) clock.after(COUNT_POLL_MS, report);
      else tracked.onOutcome({ ...outcome, hits: { unit: 'endpoints', count: isComplete || endpoints > 0 ? endpoints : null } }, atMs);
    };
    report();
  }

  async function begin({ id, fault, seed, atMs: dueMs }: FaultTask, tracked: TrackedFault): Promise<void> {
    const clientFault = await resolveClientFault(fault, scenario());
    if (!tasks.has(id)) return;
    if (!clientFault.ok) return end(id, { is: 'refused', why: rejectionMessage(clientFault) });
    const workers = pool();
    if (workers === null) return end(id, { is: 'refused', why: 'this node generates no load' });
    const atMs = Math.max(dueMs, clock.nowMs());
    const untilMs = Math.max(atMs, dueMs + fault.forMs);
    workers.injectFault({ ...clientFault.value, id, seed, atMs, untilMs });
    tracked.cancel = clock.after(atMs - clock.nowMs(), () => {
      tracked.isApplied = true;
      tracked.cancel = clock.after(untilMs - clock.nowMs(), () => end(id, { is: 'healed' }, untilMs));
      tracked.onOutcome({ is: 'applied', touched: [affectedCallersText(clientFault.value)] }, atMs);
    });
  }

  function heal(id: string, why: string): void {
    const tracked = tasks.get(id);
    if (tracked === undefined) return;
    pool()?.healFault(id);
    end(id, { is: tracked.isApplied ? 'healed' : 'refused', why });
  }

  return {
    async preflight(fault) {
      const clientFault = await resolveClientFault(fault, scenario());
      return clientFault.ok ? null : rejectionMessage(clientFault);
    },
    apply(task, onOutcome) {
      const tracked: TrackedFault = { onOutcome, isApplied: false, cancel: () => {} };
      tasks.set(task.id, tracked);
      void begin(task, tracked);
    },
    heal,
    // Nothing to renew: without a lease, the workers stop their endpoints (P3), which ends the fault too.
    renew: () => {},
    async close() {
      isClosing = true;
      for (const id of [...tasks.keys()]) heal(id, 'the node is shutting down');
    },
  };
}

/** Resolves a fault to a client fault that lists all affected groups. */
async function resolveClientFault(fault: Fault, scenario: ValidScenario | null): Promise<Result<ClientFault>> {
  const reject = (message: string): Result<ClientFault> => fail({ code: 'QUILT_FAULT_REFUSED', message });
  const type = (await loadFaultTypes()).get(fault.type);
  if (type?.actor !== 'callers')
    return reject(`this node has no client-side fault type '${fault.type}': use the same release on all nodes`);
  const options = type.options.safeParse(fault.options);
  if (!options.success) return reject(`${fault.type}: ${options.error.issues[0]?.message}`);
  if (scenario === null) return reject('this node has no scenario yet');
  const clientFault = type.toClientFault(options.data);
  const groups = affectedGroups(clientFault, scenario.groups);
  return groups.ok ? ok({ ...clientFault, groups: groups.value }) : groups;
}

const rejectionMessage = ({ problems }: Extract<Result<ClientFault>, { ok: false }>): string =>
  problems.map(({ message }) => message).join('; ');
