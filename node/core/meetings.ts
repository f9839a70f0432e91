// Derives the set of provisioned meetings from the `meeting` entries of roster members. The result depends on both the
// log and the chain, so it is recomputed when either changes. If a meeting has several entries because its provisioning
// moved to another node, every node uses the latest by (lamport, author).

import type { MeetingFacts } from '../plan/plan-types.ts';
import type { NodeId } from './messages.ts';
import type { Meetings, MeetingsCache, NodeState } from './state.ts';

function collectMeetings(state: NodeState): MeetingsCache {
  const facts = new Map<number, { facts: MeetingFacts; lamport: number; author: NodeId }>();
  const torndown = new Set<number>();
  const incomplete = new Set<number>();
  for (const { author, lamport, body } of state.facts.meetings) {
    if (!state.chain.roster.has(author)) continue;
    for (const fact of body.facts) {
      const existing = facts.get(fact.meeting);
      const isLater = existing === undefined || lamport > existing.lamport || (lamport === existing.lamport && author > existing.author);
      if (isLater) facts.set(fact.meeting, { facts: fact, lamport, author });
    }
    for (const meeting of body.torndown) torndown.add(meeting);
    for (const meeting of body.incomplete ?? []) incomplete.add(meeting);
  }
  return { facts, torndown, incomplete, entries: state.facts.meetings.length, roster: state.chain.roster };
}

/** Returns the meetings by index, each with the node that provisioned it, and the set of those torn down. */
export function provisionedMeetings(state: NodeState): Meetings {
  const existing = state.meetings;
  if (existing !== null && existing.entries === state.facts.meetings.length && existing.roster === state.chain.roster) return existing;
  state.meetings = collectMeetings(state);
  return state.meetings;
}
