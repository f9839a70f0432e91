// Tells which members share a machine, and would therefore be lost together.

import type { LogFacts } from '../facts.ts';
import type { NodeId } from '../messages.ts';

/** A node that names no machine counts as having its own. */
export const machineOf = ({ facts }: { readonly facts: LogFacts }, node: NodeId): string => facts.hellos.get(node)?.body.machine ?? node;

/** Returns whether this many seats can be filled so that no machine has a majority of them. */
export function canSpread(candidates: readonly { readonly machine: string }[], seats: number): boolean {
  const seatsPerMachineMax = Math.floor(seats / 2);
  const byMachine = Map.groupBy(candidates, ({ machine }) => machine);
  return byMachine.values().reduce((filled, { length }) => filled + Math.min(length, seatsPerMachineMax), 0) >= seats;
}
