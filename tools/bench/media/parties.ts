// Starts call-party.ts as a caller on the generator's core or as a callee on the others, and receives the caller's result.

import type { PartyOrder, PartyResult } from './call-party.ts';
import { type Lab, message, type Program } from './lab.ts';

const CALLS_MS_MAX = 60_000;

/** Resolves when a callee is listening, or when a caller has warmed up. */
export async function startParty(lab: Lab, order: PartyOrder): Promise<Program> {
  const party = lab.fork(order.rate === null ? 'peer' : 'generator', 'tools/bench/media/call-party.ts');
  await message(party, (received) => received === 'started' || null);
  party.child.send(order);
  await message(party, (received) => received === 'ready' || null);
  return party;
}

export const resultOf = (caller: Program): Promise<PartyResult> => message(caller, (received) => received as PartyResult, CALLS_MS_MAX);
