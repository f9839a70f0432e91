// The only write path into the log. A local entry is sealed, applied to the facts, persisted and announced: kinds that
// all nodes wait for are gossiped immediately, and kinds that the coordinator counts are sent to it directly. Entries
// from other nodes are validated by log.ts, applied and stored.

import { noteProgress } from './anti-entropy.ts';
import { assignmentOf, chainOf } from './chain.ts';
import type { Effects } from './events.ts';
import { applyEntry, refKey } from './facts.ts';
import { electedCoordinators } from './leadership.ts';
import { appendOwn, ingest, nextHeader } from './log.ts';
import type { Entry, EntryBodies, EntryDraft, EntryKind, NodeId } from './messages.ts';
import { countRejected, type NodeState } from './state.ts';
import { troublesOf } from './trouble/trouble-facts.ts';

/**
 * Waiting one anti-entropy round for these kinds would delay the whole swarm. All others spread in batches, which keeps
 * the message count per node independent of swarm size. `release` is rare, and a new coordinator needs it to decide
 * whether its predecessor was lost.
 */
const GOSSIPED_KINDS: ReadonlySet<EntryKind> = new Set([
  'lead',
  'roster',
  'down',
  'move',
  'committee',
  'redundancy',
  'phase',
  'manifest',
  'stop',
  'scale',
  'fault',
  'release',
  'progress',
  'returned',
]);
/** Kinds that the coordinator counts, and therefore receives directly. */
const COORDINATOR_KINDS: ReadonlySet<EntryKind> = new Set([
  'hello',
  'addresses',
  'accept',
  'returned',
  'claim',
  'progress',
  'release',
  'yield',
  'meeting',
  'setup',
  'ready',
  'trouble',
  'complete',
  'done',
  'bye',
  'manifest',
  'stop',
  'scale',
  'fault',
  'fault-report',
]);

/** Kinds that change the set of anti-entropy neighbors. */
const NEIGHBOR_CHANGING_KINDS: ReadonlySet<EntryKind> = new Set(['hello', 'down', 'roster', 'bye']);

function gossip(effects: Effects, entry: Entry): void {
  const last = effects.publish[effects.publish.length - 1];
  if (last?.type === 'entries') (last.entries as Entry[]).push(entry);
  else effects.publish.push({ type: 'entries', entries: [entry] });
}

/** Sends entries directly. Entries for one node within one step are combined into one message. */
export function sendEntries(effects: Effects, to: NodeId, entries: readonly Entry[]): void {
  const pendingSend = effects.send.find((sent) => sent.to === to && sent.message.type === 'entries');
  if (pendingSend?.message.type === 'entries') (pendingSend.message.entries as Entry[]).push(...entries);
  else effects.send.push({ to, message: { type: 'entries', entries: [...entries] } });
}

function applyAndReportTroubles({ facts, config }: NodeState, effects: Effects, entry: Entry): void {
  const node = entry.author;
  const known = troublesOf(facts, node);
  applyEntry(facts, entry, config.verifyCommand);
  for (const message of troublesOf(facts, node)) if (!known.includes(message)) effects.report.push({ event: 'trouble', node, message });
}

/** Appends one local entry and announces it. */
export function append<K extends EntryKind>(state: NodeState, effects: Effects, kind: K, body: EntryBodies[K]): Entry {
  const self = state.config.self;
  const entry = state.config.seal({ ...nextHeader(state.log, self), kind, body } as EntryDraft);
  appendOwn(state.log, entry);
  applyAndReportTroubles(state, effects, entry);
  effects.persist.push(entry);
  noteProgress(state, self, null);
  refreshDerived(state);
  const coordinator = state.coordinator?.node;
  // Hundreds of nodes may report the outcome of one fault dispatch, and only the coordinator waits for those reports.
  if (GOSSIPED_KINDS.has(kind) || (kind === 'fault-report' && coordinator === self)) gossip(effects, entry);
  if (coordinator !== undefined && coordinator !== self && COORDINATOR_KINDS.has(kind)) sendEntries(effects, coordinator, [entry]);
  return entry;
}

/** Appends a node's first entry. A returning node appends it again, which voids its previous `bye`. */
export function appendHello(state: NodeState, effects: Effects): void {
  const { incarnation, voter, role, capabilities, version, machine } = state.config;
  const { addresses } = state.reachability;
  append(state, effects, 'hello', {
    incarnation,
    voter,
    role,
    capabilities,
    addresses,
    version,
    ...(machine !== undefined && { machine }),
  });
  state.sync.neighborsDirty = true;
}

/** Passes a member's addresses to the mesh. */
function learnAddresses({ facts, reachability, nowMs }: NodeState, effects: Effects, peer: NodeId, addresses: readonly string[]): void {
  effects.dial.push({ peer, addresses, connect: false, isRelay: facts.hellos.get(peer)?.body.role === 'witness' });
  if (reachability.probes.has(peer)) reachability.checkAtMs = nowMs;
}

/**
 * Ingests entries from other nodes, whose signatures the caller has verified. `from` already holds them. Returns the
 * number of new entries accepted.
 */
export function receiveEntries(state: NodeState, effects: Effects, entries: readonly Entry[], from: NodeId | null): number {
  const accepted: Entry[] = [];
  for (const entry of entries) {
    const rejection = ingest(state.log, entry, accepted);
    if (rejection !== null) countRejected(state, rejection);
  }
  let notedAuthor: NodeId | null = null;
  for (const entry of accepted) {
    applyAndReportTroubles(state, effects, entry);
    effects.keep.push(entry);
    if (entry.kind === 'hello' || entry.kind === 'addresses') learnAddresses(state, effects, entry.author, entry.body.addresses);
    if (entry.kind === 'hello') effects.report.push({ event: 'joined', node: entry.author });
    if (entry.kind === 'release')
      effects.report.push({ event: 'left', node: entry.author, claims: entry.body.claims.length, reason: entry.body.reason });
    if (NEIGHBOR_CHANGING_KINDS.has(entry.kind)) state.sync.neighborsDirty = true;
    if (entry.author !== notedAuthor) noteProgress(state, entry.author, from);
    notedAuthor = entry.author;
  }
  if (accepted.length > 0) refreshDerived(state);
  return accepted.length;
}

/** Recomputes the coordinator, chain and assignment if relevant entries have arrived. */
export function refreshDerived(state: NodeState): void {
  if (state.derivedVersion !== state.facts.chainVersion) {
    const { facts, config } = state;
    state.derivedVersion = facts.chainVersion;
    state.coordinators = electedCoordinators(facts, config.founder);
    state.coordinator = [...state.coordinators.values()].at(-1) ?? null;
    const chain = chainOf(facts, config.founder, state.coordinator);
    state.chainComplete = chain !== null;
    if (chain !== null) state.chain = chain;
  }
  const { plan, chain } = state;
  if (plan === null || chain.manifest === null || plan.hash !== chain.manifest.planHash) return;
  const { tip } = chain;
  const key = tip === null ? '' : `${refKey(tip)}#${chain.length}`;
  if (key === state.assignmentFor) return;
  state.assignmentFor = key;
  state.assignmentState = (state.assignmentOf ?? assignmentOf)(plan, chain, chain.manifest.onNodeLoss, state.assignmentState);
  state.assignment = state.assignmentState.assignment;
}
