// Issues a ticket that names the swarm's current members in place of its first seed.

import { encodeTicket, fitsInTicket, founderOf, type Ticket } from '../../../bootstrap/ticket.ts';
import type { Identity } from '../../adapters/identity.ts';
import { fail, type Result } from '../../base/errors.ts';
import { isRelayedAddress } from '../../base/multiaddr.ts';
import type { Member } from '../../runtime/members/member-directory.ts';

/** A ticket that expires sooner is extended, because the operator has just asked for one that works. */
const VALID_MS_MIN = 3_600_000;

/** Takes one address of every member before a second one of any, and members that need a relay last. */
function chooseAddresses(members: readonly Pick<Member, 'addresses'>[]): string[] {
  const ranked = members
    .flatMap(({ addresses }) => addresses.map((address, index) => ({ address, index, isRelayed: addresses.some(isRelayedAddress) })))
    .sort((a, b) => Number(a.isRelayed) - Number(b.isRelayed) || a.index - b.index);
  const chosen: string[] = [];
  for (const { address } of ranked) if (fitsInTicket([...chosen, address])) chosen.push(address);
  return chosen;
}

export function currentTicket(
  first: Ticket,
  members: readonly Pick<Member, 'addresses'>[],
  operator: Identity,
  nowWallMs: number,
): Result<string> {
  if (!Buffer.from(operator.publicKey).equals(first.operatorKey))
    return fail({
      code: 'QUILT_ORDER_UNSIGNED',
      message: `this is not the operator key of swarm ${first.swarmId}`,
      hint: 'use operator.key from the folder of the seed that created the swarm',
    });
  const expiresWallMs = Math.max(first.expiresWallMs, nowWallMs + VALID_MS_MIN);
  const ticket = { ...first, seeds: chooseAddresses(members), founder: founderOf(first), expiresWallMs };
  return encodeTicket(ticket, (bytes) => operator.sign(bytes));
}
