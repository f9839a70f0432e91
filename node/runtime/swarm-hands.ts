// Faults of the swarm itself, carried out by the node that they befall; all others go on to the hands of its callers. A
// lost node ends without a word. A lost coordinator stands still for the fault's length and comes back as a machine that
// slept: it is usually the launcher, whose end would be the end of the run. Neither can say anything while it is gone, so
// each says just before what it is about to do.

import type { Hands } from '../goblin/hands.ts';
import type { RuntimeClock } from './components.ts';

export interface SwarmHandsInit {
  readonly clock: RuntimeClock;
  readonly callers: Hands;
  /** Whether the others have a majority without those that this task befalls. */
  readonly isSurvived: (id: string) => boolean;
  readonly vanish: (fault: string) => void;
  readonly standStill: (forMs: number) => void;
}

/** For the last word to be on disk and on its way. */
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
      for (const callOff of [...waiting.values()]) callOff('this node leaves');
      await callers.close();
    },
  };
}
