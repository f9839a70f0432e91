// Refers a newcomer to other nodes, so that a seed does not have to send the log to every joiner (peer exchange).

import { CORE_LIMITS } from '../config.ts';
import type { Effects } from '../events.ts';
import { entryAt } from '../log.ts';
import type { Entry, NodeId } from '../messages.ts';
import { firstManifest, type NodeState } from '../state.ts';

const FOUNDING_ENTRIES_PER_AUTHOR_MAX = 16;

export const hasLeftOrFailed = (state: NodeState, node: NodeId): boolean => state.facts.byes.has(node) || state.chain.down.has(node);

/**
 * Sends `peer` the hellos of a few connected nodes, once. They are taken from the half that connected last, because
 * otherwise the first joiners would become the neighbors of every node.
 */
export function refer(state: NodeState, effects: Effects, peer: NodeId): void {
  const referral = state.sync.referrals.get(peer);
  if (referral === undefined || referral.isSent) return;
  referral.isSent = true;
  const hellos: Entry[] = [];
  for (const node of state.sync.connected) {
    const first = entryAt(state.log, node, 1);
    if (node !== peer && first?.kind === 'hello' && first.body.addresses.length > 0 && !hasLeftOrFailed(state, node)) hellos.push(first);
  }
  const recent = hellos.slice(-Math.max(CORE_LIMITS.neighborsMax, hellos.length >> 1));
  const entries = [...sample(state, recent), ...foundingEntries(state)];
  if (entries.length > 0) effects.send.push({ to: peer, message: { type: 'entries', entries } });
}

/**
 * Returns the few entries with which a newcomer can follow the coordinator and load the plan, so that the start does not
 * wait for the newcomer's further connections. Once there is a roster, they are too large to send to every node.
 */
function foundingEntries(state: NodeState): Entry[] {
  const { chain, config, log } = state;
  if (chain.roster.size > 0) return [];
  const authors = new Set([config.founder, firstManifest(state)?.ref.author ?? config.founder, ...chain.voters]);
  return [...authors].flatMap((author) => log.authors.get(author)?.slice(0, FOUNDING_ENTRIES_PER_AUTHOR_MAX) ?? []);
}

/** Removes as many random items as a node has neighbors, and returns them. */
export function sample<T>(state: NodeState, items: T[]): T[] {
  if (items.length <= CORE_LIMITS.neighborsMax) return items.splice(0);
  return Array.from({ length: CORE_LIMITS.neighborsMax }).flatMap(() => items.splice(Math.floor(state.rng.float() * items.length), 1));
}
