// Decides from a folder's list of members whether its swarm still waits for a seed that was killed.

import { founderOf } from '../../../bootstrap/ticket.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { timingFor } from '../../core/config.ts';
import { REWRITE_MS, type RememberedSwarm } from './member-file.ts';

export const hasOtherVoters = ({ list, ticket }: RememberedSwarm): boolean =>
  list.members.some(({ node, isVoter }) => isVoter && node !== founderOf(ticket));

/** Whether the seed was killed as the only voter, so recently that its nodes still dial it. It may be unable to dial them. */
export function isAwaited(swarm: RememberedSwarm): boolean {
  const { list, ticket, seenWallMs } = swarm;
  const patienceMs = list.phase === 'forming' ? ticket.joinWithinMs : timingFor(ticket).graceMs;
  const wasKilled = list.hasCoordinator && list.phase !== 'sealed';
  return wasKilled && !hasOtherVoters(swarm) && wallNowMs() < seenWallMs + REWRITE_MS + patienceMs;
}
