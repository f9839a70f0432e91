// Quorum arithmetic for the committee of voters. During a membership change, a quorum is a majority of the old voters
// and a majority of the new ones (joint consensus: Ongaro 2014, section 4.3), so that any two quorums overlap.

import type { Committee, NodeId } from './messages.ts';

export const majority = (voters: number): number => Math.floor(voters / 2) + 1;

/** A swarm begins with its founder as the only voter. */
export const firstCommittee = (founder: NodeId): Committee => ({ voters: [founder], outgoing: [] });

export const isJoint = ({ outgoing }: Committee): boolean => outgoing.length > 0;

/** Returns all members in campaign order. */
export const membersOf = ({ voters, outgoing }: Committee): Set<NodeId> => new Set([...voters, ...outgoing]);

/** Returns the highest value that a quorum has reached or exceeded. */
export function quorumValue(committee: Committee, valueOfVoter: (voter: NodeId) => number): number {
  const majorityValue = (voters: readonly NodeId[]): number =>
    voters.map(valueOfVoter).sort((a, b) => (a === b ? 0 : b - a))[majority(voters.length) - 1] ?? Number.NEGATIVE_INFINITY;
  const value = majorityValue(committee.voters);
  return isJoint(committee) ? Math.min(value, majorityValue(committee.outgoing)) : value;
}

/** Returns whether `node` alone forms a quorum. */
export const isSoleVoter = (committee: Committee, node: NodeId): boolean => hasQuorum(committee, (voter) => voter === node);

export const hasQuorum = (committee: Committee, agrees: (voter: NodeId) => boolean): boolean =>
  quorumValue(committee, (voter) => (agrees(voter) ? 1 : 0)) === 1;
