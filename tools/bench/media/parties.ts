// Starts call-party.ts, a caller on the generator's core and a callee on the others, and hears what a caller has done.

import type { PartyOrder, PartyResult } from './call-party.ts';
import { type Lab, message, type Program } from './lab.ts';

const CALLS_MS_MAX = 60_000;

/** Resolves when a callee listens, and when a caller is warm. */
export async function startParty(lab: Lab, order: PartyOrder): Promise<Program> {
  const party = lab.fork(order.rate === null ? 'peer' : 'generator', 'tools/bench/media/call-party.ts');
  await message(party, (received) => received === 'started' || null);
  party.child.send(order);
  await message(party, (received) => received === 'ready' || null);
  return party;
}

export const resultOf = (caller: Program): Promise<PartyResult> => message(caller, (received) => received as PartyResult, CALLS_MS_MAX);
