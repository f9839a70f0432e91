// Executes faults that target the swarm itself, on the affected node, and delegates all others to the client fault
// executor. A lost node exits without notifying its peers. A lost coordinator only pauses for the fault's duration and
// resumes like a machine that slept, because it is usually the launcher, whose exit would end the run. Neither can
// report while it is gone, so each reports the fault just before it takes effect.

import type { Hands } from '../goblin/hands.ts';
import type { RuntimeClock } from './components.ts';

export interface SwarmHandsInit {
  readonly clock: RuntimeClock;
  readonly callers: Hands;
  /** Returns whether the other voters have a majority without the nodes that this task affects. */
  readonly isSurvived: (id: string) => boolean;
  readonly vanish: (fault: string) => void;
  readonly standStill: (forMs: number) => void;
}

/** Time for the last report to be written and sent. */
const WORD_MS = 400;

export function createSwarmHands({ clock, callers, isSurvived, vanish, standStill }: SwarmHandsInit): Hands {
  const waiting = new Map<string, (why: string) => void>();
  const at = (atMs: number, callback: () => void): (() => void) => clock.after(Math.max(0, atMs - clock.nowMs()), callback);
  return {
    refusal: (fault, surroundings) => callers.refusal(fault, surroundings),
    carryOut(task, tell) {
      const { id, fault } = task;
      const isForGood = fault.type === 'lose-node';
      if (!isForGood && fault.actor !== 'coordinator') return callers.carryOut(task, tell);
      if (!isSurvived(id)) return tell({ is: 'refused', why: 'the other nodes would have no majority' }, clock.nowMs());
      const cancel = at(task.atMs - WORD_MS, () => {
        const atMs = clock.nowMs() + WORD_MS;
        waiting.delete(id);
        tell({ is: 'applied', touched: [] }, atMs);
        at(isForGood ? 0 : atMs + fault.forMs, () => tell({ is: 'healed' }, atMs + fault.forMs));
        at(atMs, () => (isForGood ? vanish(fault.name) : standStill(fault.forMs)));
      });
      waiting.set(id, (why) => {
        cancel();
        waiting.delete(id);
        tell({ is: 'refused', why }, clock.nowMs());
      });
    },
    heal: (id, why) => (waiting.has(id) ? waiting.get(id)?.(why) : callers.heal(id, why)),
    renew: (untilMs) => callers.renew(untilMs),
    async close() {
      for (const callOff of [...waiting.values()]) callOff('this node is leaving');
      await callers.close();
    },
  };
}
