// Derives from the log which node was elected in each term. A `lead` entry is validated against the committee in force
// at its base, and a committee is in force only if a coordinator decided it and the previous committee accepted it.
// Every term therefore traces back to the founder, no former coordinator can elect itself, and the result depends only
// on the set of entries (P2, P7).

import { type DecisionEntry, type LogFacts, refKey, refOf } from './facts.ts';
import type { Committee, DecisionRef, NodeId } from './messages.ts';
import { firstCommittee, hasQuorum, isJoint, membersOf } from './quorum.ts';

export interface Coordinator {
  readonly node: NodeId;
  readonly term: number;
  readonly base: DecisionRef | null;
}

interface CommitteeInForce {
  readonly committee: Committee;
  /** The decision that established it, or null for the founder alone. */
  readonly decision: DecisionRef | null;
}

export function hasVotes(facts: LogFacts, committee: Committee, term: number, candidate: NodeId): boolean {
  const votes = facts.votes.get(term);
  return membersOf(committee).has(candidate) && hasQuorum(committee, (voter) => votes?.get(voter)?.candidate === candidate);
}

/** Returns whether majorities of both the old and the new voters have accepted the joint committee of that decision. */
export function isAccepted(facts: LogFacts, joint: Committee, decision: DecisionRef | null): boolean {
  const acceptances = decision === null ? undefined : facts.acceptances.get(refKey(decision));
  return hasQuorum(joint, (voter) => acceptances?.has(voter) === true);
}

const isSameList = (a: readonly NodeId[], b: readonly NodeId[]): boolean => a.length === b.length && a.every((node, at) => node === b[at]);

/** A committee may become joint; a joint one may be decided again in a later term, or completed once it is accepted. */
function isValidTransition(facts: LogFacts, { committee, decision }: CommitteeInForce, next: Committee): boolean {
  if (!isJoint(committee)) return isSameList(next.outgoing, committee.voters);
  if (!isSameList(next.voters, committee.voters)) return false;
  return isJoint(next) ? isSameList(next.outgoing, committee.outgoing) : isAccepted(facts, committee, decision);
}

/**
 * Returns the committee in force at `base`. `cache` memoizes results by decision (null if missing or invalid), so that
 * many leads cost one traversal.
 */
function committeeAt(
  facts: LogFacts,
  elected: ReadonlyMap<number, Coordinator>,
  cache: Map<string, CommitteeInForce | null>,
  base: DecisionRef | null,
): CommitteeInForce | null {
  const keyOf = (ref: DecisionRef | null): string => (ref === null ? '' : refKey(ref));
  const path: DecisionEntry[] = [];
  let key = keyOf(base);
  while (!cache.has(key)) {
    // This also terminates a reference cycle.
    cache.set(key, null);
    const entry = facts.decisions.get(key);
    if (entry === undefined || elected.get(entry.body.term)?.node !== entry.author) return null;
    path.push(entry);
    key = keyOf(entry.body.previous);
  }
  let inForce = cache.get(key) ?? null;
  for (const entry of path.reverse()) {
    if (inForce !== null && entry.kind === 'committee')
      inForce = isValidTransition(facts, inForce, entry.body) ? { committee: entry.body, decision: refOf(entry) } : null;
    cache.set(refKey(entry), inForce);
  }
  return inForce;
}

/** Returns the elected coordinators by ascending term. */
export function electedCoordinators(facts: LogFacts, founder: NodeId): Map<number, Coordinator> {
  const elected = new Map<number, Coordinator>();
  const cache = new Map<string, CommitteeInForce | null>([['', { committee: firstCommittee(founder), decision: null }]]);
  for (const [term, leads] of [...facts.leads].sort(([a], [b]) => a - b)) {
    const lead = leads.find(({ author, body }) => {
      const inForce = committeeAt(facts, elected, cache, body.base);
      return inForce !== null && hasVotes(facts, inForce.committee, term, author);
    });
    if (lead === undefined) continue;
    elected.set(term, { node: lead.author, term, base: lead.body.base });
    // Decisions of this term are valid from here on.
    for (const [key, inForce] of cache) if (inForce === null) cache.delete(key);
  }
  return elected;
}
