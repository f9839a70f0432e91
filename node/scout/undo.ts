// Undoes changes in reverse order and trusts only their checks: a change is healed if it is gone, even if its undo
// failed, and stuck if it remains, even if its undo succeeded. A stuck change does not prevent the others from being
// undone. The watchdog, a scout that has lost its watchdog, and `quilt-swarm heal` all use this code.

import type { Change } from '../faults/fault.ts';
import type { Outcome } from '../goblin/types.ts';
import { commandsOf, isMet, perform } from './actions.ts';
import { comesTrue, type Machine, messageOf } from './machine.ts';

export type Healing = Extract<Outcome, { is: 'healed' | 'stuck' }>;

const ATTEMPTS = 3;
const AGAIN_AFTER_MS = 250;
const SETTLE_MS = 1000;
const SETTLE_MS_SLOW = 30_000;

export async function undoAll(changes: readonly Change[], machine: Machine): Promise<Healing> {
  const reasons: string[] = [];
  const commands: string[] = [];
  for (const change of changes.toReversed()) {
    const failure = await undo(change, machine);
    if (failure === null) continue;
    reasons.push(`${change.what}: ${failure}`);
    commands.push(...change.undo.flatMap(commandsOf));
  }
  return reasons.length === 0 ? { is: 'healed' } : { is: 'stuck', why: reasons.join('; '), commands };
}

/** Returns why the change could not be undone, or null on success. */
async function undo(
  { undo: actions, isGone: check, isAlwaysUndone, isSlow, lookAgainMs }: Change,
  machine: Machine,
): Promise<string | null> {
  const { clock } = machine;
  let doubt = 'the original state was not restored';
  const isGone = async (): Promise<boolean> => {
    try {
      if (check === null || !(await isMet(check, machine))) return false;
      if (lookAgainMs === undefined) return true;
      await clock.until(clock.nowMs() + lookAgainMs);
      return await isMet(check, machine);
    } catch (error) {
      doubt = messageOf(error);
      return false;
    }
  };
  if (!isAlwaysUndone && (await isGone())) return null;
  for (let attempt = 1; ; attempt++) {
    const failures: string[] = [];
    for (const action of actions) await perform(action, machine).catch((error) => failures.push(messageOf(error)));
    // A successful undo is not repeated, because it might start a service twice.
    if (failures.length === 0)
      return check === null || (await comesTrue(clock, isSlow ? SETTLE_MS_SLOW : SETTLE_MS, isGone)) ? null : `the undo ran, but ${doubt}`;
    if (await comesTrue(clock, AGAIN_AFTER_MS, isGone)) return null;
    if (attempt === ATTEMPTS) return failures.join(', ');
  }
}
