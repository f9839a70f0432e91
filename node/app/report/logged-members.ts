// Reads from a run folder's copy of the swarm's log which nodes took part, and which of them a coordinator declared down.
// It serves the report of a run that no node evaluated. Only the chain of the highest term counts (core/chain.ts).

import * as z from 'zod';
import { orNull } from '../../base/results.ts';
import { refKey } from '../../core/facts.ts';
import { type NodeId, RELEASED_SHARDS } from '../../core/messages.ts';

export interface LoggedMember {
  readonly name?: string | undefined;
  readonly departure?: 'lost' | 'left';
}

const reference = z.object({ author: z.string(), seq: z.number() });
/** The parts of a decision that all releases share. Only `roster` has `add`, and only `down` has `nodes`. */
const decisionSchema = reference.extend({
  body: z.object({
    term: z.number(),
    previous: reference.nullable(),
    add: z.array(z.object({ node: z.string(), capabilities: z.object({ labels: z.record(z.string(), z.string()) }) })).default([]),
    nodes: z.array(z.object({ node: z.string(), silentMs: z.number() })).default([]),
  }),
});

type Decision = z.infer<typeof decisionSchema>;

function parseDecision(line: string): Decision | [] {
  if (!line.includes('"previous":')) return [];
  // The line may have been truncated when its writer was killed.
  return orNull(() => decisionSchema.parse(JSON.parse(line))) ?? [];
}

/** Returns the decisions in order, from the first or from after one that the log lacks. */
function effectiveChain(decisions: readonly Decision[]): Decision[] {
  const unvisited = new Map(decisions.map((decision) => [refKey(decision), decision]));
  const chain: Decision[] = [];
  let decision = decisions.toSorted((one, other) => one.body.term - other.body.term || one.seq - other.seq).at(-1);
  while (decision !== undefined) {
    chain.push(decision);
    unvisited.delete(refKey(decision));
    decision = decision.body.previous === null ? undefined : unvisited.get(refKey(decision.body.previous));
  }
  return chain.reverse();
}

/** Takes the lines of entries.jsonl. */
export function loggedMembersOf(lines: readonly string[]): ReadonlyMap<NodeId, LoggedMember> {
  const members = new Map<NodeId, LoggedMember>();
  for (const { body } of effectiveChain(lines.flatMap(parseDecision))) {
    for (const { node, capabilities } of body.add) members.set(node, { name: capabilities.labels.name });
    for (const { node, silentMs } of body.nodes)
      members.set(node, { ...members.get(node), departure: silentMs === RELEASED_SHARDS ? 'left' : 'lost' });
  }
  return members;
}
