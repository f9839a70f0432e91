// Executes faults that target the swarm itself, on the affected node, and delegates all others to the client fault
// executor. A lost node exits without notifying its peers. A lost coordinator only pauses for the fault's duration and
// resumes like a machine that slept, because it is usually the launcher, whose exit would end the run. Neither can
// report while it is gone, so each reports the fault just before it takes effect.

import type { FaultExecutor } from '../../faults/scheduler/fault-executor.ts';
import type { RuntimeClock } from '../dependencies.ts';

export interface SwarmFaultExecutorInit {
  readonly clock: RuntimeClock;
  readonly clientExecutor: FaultExecutor;
  /** Returns whether the other voters have a majority without the nodes that this task affects. */
  readonly isSurvivable: (id: string) => boolean;
  readonly exitAbruptly: (fault: string) => void;
  readonly pause: (forMs: number) => void;
}

/** Time for the last report to be written and sent. */
const REPORT_LEAD_MS = 400;

export function createSwarmFaultExecutor({
  clock,
  clientExecutor,
  isSurvivable,
  exitAbruptly,
  pause,
}: SwarmFaultExecutorInit): FaultExecutor {
  const pendingCancels = new Map<string, (why: string) => void>();
  const scheduleAt = (atMs: number, callback: () => void): (() => void) => clock.after(Math.max(0, atMs - clock.nowMs()), callback);
  return {
    ...clientExecutor,
    apply(task, onOutcome) {
      const { id, fault } = task;
      const isPermanent = fault.type === 'lose-node';
      if (!isPermanent && fault.actor !== 'coordinator') return clientExecutor.apply(task, onOutcome);
      if (!isSurvivable(id)) return onOutcome({ is: 'refused', why: 'the other nodes would have no majority' }, clock.nowMs());
      const cancel = scheduleAt(task.atMs - REPORT_LEAD_MS, () => {
        const atMs = clock.nowMs() + REPORT_LEAD_MS;
        pendingCancels.delete(id);
        onOutcome({ is: 'applied', touched: [] }, atMs);
        scheduleAt(isPermanent ? 0 : atMs + fault.forMs, () =>
          onOutcome({ is: 'healed', hits: { unit: 'nodes', count: 1 } }, atMs + fault.forMs),
        );
        scheduleAt(atMs, () => (isPermanent ? exitAbruptly(fault.name) : pause(fault.forMs)));
      });
      pendingCancels.set(id, (why) => {
        cancel();
        pendingCancels.delete(id);
        onOutcome({ is: 'refused', why }, clock.nowMs());
      });
    },
    heal: (id, why) => (pendingCancels.has(id) ? pendingCancels.get(id)?.(why) : clientExecutor.heal(id, why)),
    async close() {
      for (const cancelPending of [...pendingCancels.values()]) cancelPending('this node is leaving');
      await clientExecutor.close();
    },
  };
}
