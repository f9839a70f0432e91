// Derives each node's troubles from its own log entries: the result of its preflight, later incidents, and its crashes.
// One author's entries arrive in order, so the result does not depend on how authors interleave (P2).

import type { EntryOf, NodeId } from '../messages.ts';
import { TROUBLE_LIMITS } from './work.ts';

export interface NodeTroubles {
  preflight: EntryOf<'trouble'> | null;
  preflightCount: number;
  readonly incidents: string[];
  /** `lamport` is that of the last restart, and `claims` are the keys of all claims before it. */
  crashes: { readonly count: number; readonly lamport: number; readonly claims: ReadonlySet<string> } | null;
}

/** The part of the log's facts that this file uses. */
interface TroubleFacts {
  readonly troubles: Map<NodeId, NodeTroubles>;
  readonly hellos: ReadonlyMap<NodeId, EntryOf<'hello'>>;
  readonly claims: ReadonlyMap<string, ReadonlySet<NodeId>>;
  readonly done: ReadonlyMap<NodeId, unknown>;
  readonly leaving: ReadonlySet<NodeId>;
  readonly byes: ReadonlySet<NodeId>;
  ignored: number;
}

const CRASH_MESSAGE = 'crashed and restarted';

function recordOf({ troubles }: TroubleFacts, node: NodeId): NodeTroubles {
  return troubles.getOrInsertComputed(node, () => ({ preflight: null, preflightCount: 0, incidents: [], crashes: null }));
}

export function hasRoomForTrouble({ troubles }: TroubleFacts, node: NodeId, isPreflight: boolean): boolean {
  const { preflightCount = 0, incidents = [] } = troubles.get(node) ?? {};
  return isPreflight ? preflightCount < TROUBLE_LIMITS.preflightsMax : incidents.length < TROUBLE_LIMITS.incidentsMax;
}

export function applyTrouble(facts: TroubleFacts, entry: EntryOf<'trouble'>): void {
  const { author: node, body } = entry;
  if (!facts.hellos.has(node) || !hasRoomForTrouble(facts, node, body.isPreflight)) {
    facts.ignored += 1;
    return;
  }
  const record = recordOf(facts, node);
  if (body.isPreflight) {
    record.preflight = entry;
    record.preflightCount += 1;
  } else record.incidents.push(...body.troubles.map(({ message }) => message));
}

/** Call before the `hello` is applied. A new incarnation follows a crash unless the previous one left or had finished. */
export function detectCrash(facts: TroubleFacts, { author: node, lamport, body }: EntryOf<'hello'>): void {
  const isRestart = body.incarnation > (facts.hellos.get(node)?.body.incarnation ?? body.incarnation);
  if (!isRestart || facts.leaving.has(node) || facts.byes.has(node) || facts.done.has(node)) return;
  const claims = new Set<string>();
  for (const [key, authors] of facts.claims) if (authors.has(node)) claims.add(key);
  const record = recordOf(facts, node);
  record.crashes = { count: (record.crashes?.count ?? 0) + 1, lamport, claims };
}

/** Returns the node's troubles, each of which completes a sentence that begins with its name. */
export function troublesOf({ troubles }: TroubleFacts, node: NodeId): string[] {
  const record = troubles.get(node);
  if (record === undefined) return [];
  const { preflight, incidents, crashes } = record;
  const crashMessages = crashes === null ? [] : [crashes.count === 1 ? CRASH_MESSAGE : `${CRASH_MESSAGE} ${crashes.count} times`];
  return [...(preflight?.body.troubles ?? []).map(({ message }) => message), ...crashMessages, ...incidents];
}
