// Executes client-side faults on one node. It checks that the scenario has groups that the fault can affect, and passes
// the fault to the workers in advance. The workers start and end it on their own timers, so a hang in this process
// cannot prolong it. Its effects end with the worker, so it can never be stuck.

import { fail, ok, type Result } from '../base/errors.ts';
import type { Hands } from '../goblin/hands.ts';
import type { Outcome, Task } from '../goblin/types.ts';
import type { Fault } from '../plan/fault-types.ts';
import type { ValidScenario } from '../plan/scenario-types.ts';
import { groupsInTrouble, type Trouble, whoText } from '../plan/trouble.ts';
import type { RuntimeClock } from './components.ts';
import { loadFaultTypes } from './fault-registry.ts';
import type { WorkerPool } from './workers.ts';

export interface CallerHandsInit {
  readonly clock: Pick<RuntimeClock, 'nowMs' | 'after'>;
  /** Returns null while this node has no worker pool. */
  readonly pool: () => Pick<WorkerPool, 'trouble' | 'relieve'> | null;
  readonly scenario: () => ValidScenario | null;
}

interface Held {
  readonly tell: (outcome: Outcome, atMs: number) => void;
  isApplied: boolean;
  cancel: () => void;
}

export function createCallerHands({ clock, pool, scenario }: CallerHandsInit): Hands {
  const tasks = new Map<string, Held>();

  function end(id: string, outcome: Outcome, atMs = clock.nowMs()): void {
    const held = tasks.get(id);
    if (held === undefined) return;
    tasks.delete(id);
    held.cancel();
    held.tell(outcome, atMs);
  }

  async function begin({ id, fault, seed, atMs: dueMs }: Task, held: Held): Promise<void> {
    const trouble = await troubleOf(fault, scenario());
    if (!tasks.has(id)) return;
    if (!trouble.ok) return end(id, { is: 'refused', why: whyNot(trouble) });
    const workers = pool();
    if (workers === null) return end(id, { is: 'refused', why: 'this node generates no load' });
    const atMs = Math.max(dueMs, clock.nowMs());
    const untilMs = Math.max(atMs, dueMs + fault.forMs);
    workers.trouble({ ...trouble.value, id, seed, atMs, untilMs });
    held.cancel = clock.after(atMs - clock.nowMs(), () => {
      held.isApplied = true;
      held.cancel = clock.after(untilMs - clock.nowMs(), () => end(id, { is: 'healed' }, untilMs));
      held.tell({ is: 'applied', touched: [whoText(trouble.value)] }, atMs);
    });
  }

  function heal(id: string, why: string): void {
    const held = tasks.get(id);
    if (held === undefined) return;
    pool()?.relieve(id);
    end(id, { is: held.isApplied ? 'healed' : 'refused', why });
  }

  return {
    async refusal(fault) {
      const trouble = await troubleOf(fault, scenario());
      return trouble.ok ? null : whyNot(trouble);
    },
    carryOut(task, tell) {
      const held: Held = { tell, isApplied: false, cancel: () => {} };
      tasks.set(task.id, held);
      void begin(task, held);
    },
    heal,
    // Nothing to renew: without a lease, the workers stop their endpoints (P3), which ends the fault too.
    renew: () => {},
    async close() {
      for (const id of [...tasks.keys()]) heal(id, 'the node is shutting down');
    },
  };
}

/** Resolves a fault to a client fault that lists all affected groups. */
async function troubleOf(fault: Fault, scenario: ValidScenario | null): Promise<Result<Trouble>> {
  const refuse = (message: string): Result<Trouble> => fail({ code: 'QUILT_FAULT_REFUSED', message });
  const type = (await loadFaultTypes()).get(fault.type);
  if (type?.actor !== 'callers')
    return refuse(`this node has no client-side fault type '${fault.type}': use the same release on all nodes`);
  const options = type.options.safeParse(fault.options);
  if (!options.success) return refuse(`${fault.type}: ${options.error.issues[0]?.message}`);
  if (scenario === null) return refuse('this node has no scenario yet');
  const trouble = type.trouble(options.data);
  const groups = groupsInTrouble(trouble, scenario.groups);
  return groups.ok ? ok({ ...trouble, groups: groups.value }) : groups;
}

const whyNot = ({ problems }: Extract<Result<Trouble>, { ok: false }>): string => problems.map(({ message }) => message).join('; ');
