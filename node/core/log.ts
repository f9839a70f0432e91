// Storage rules of the swarm's log, which is the union of one hash-chained log per author. Decides whether an entry is
// accepted, buffered until its predecessor arrives, or rejected; it does not inspect bodies, and the caller has
// verified signatures. Every rule is independent of arrival order, so equal sets of entries give equal logs (P2). The
// only exception is a forked log, which indicates a faulty node and is counted.

import { assert } from '../base/assert.ts';
import { CORE_LIMITS } from './config.ts';
import type { Entry, NodeId } from './messages.ts';

export interface LogState {
  /** Each author's entries, at index seq - 1. Contiguous by construction. */
  readonly authors: Map<NodeId, Entry[]>;
  /** Entries that arrived before their predecessor, by author and seq. */
  readonly pending: Map<NodeId, Map<number, Entry>>;
  pendingCount: number;
  lamport: number;
  size: number;
  /** XOR of all entry hashes, so equal sets have equal digests. 32 bits suffice, because the digest is only a hint. */
  digest: number;
}

/**
 * No honest node reaches this value. An entry beyond it is stored but does not advance the local Lamport clock, or one
 * malicious author could push the clock to values that no node accepts.
 */
const LAMPORT_FOLLOWED_MAX = 2 ** 48;

export type EntryRejection = 'too-many-authors' | 'too-many-entries' | 'broken-chain' | 'fork' | 'pending-full' | 'bad-lamport';

export const createLog = (): LogState => ({ authors: new Map(), pending: new Map(), pendingCount: 0, lamport: 0, size: 0, digest: 0 });

/** Returns the highest contiguous seq held for `author`, or 0. */
export const heldSeq = (log: LogState, author: NodeId): number => log.authors.get(author)?.length ?? 0;

/**
 * Returns whether the author may append an entry that the run can do without. Half of its log is reserved, so that a
 * flapping network or another member cannot use up the room for its decisions and results.
 */
export const hasSpareEntries = (log: LogState, author: NodeId): boolean => heldSeq(log, author) < CORE_LIMITS.entriesPerAuthorMax / 2;

export const entryAt = (log: LogState, author: NodeId, seq: number): Entry | undefined => log.authors.get(author)?.[seq - 1];

const digestOf = (entry: Entry): number => Number.parseInt(entry.hash.slice(0, 8), 16) | 0;

function chainRejection(entries: readonly Entry[], entry: Entry): EntryRejection | null {
  const last = entries[entries.length - 1];
  if (entry.prev !== (last?.hash ?? '')) return 'broken-chain';
  if (entry.lamport <= (last?.lamport ?? 0) || entry.lamport > Number.MAX_SAFE_INTEGER / 2) return 'bad-lamport';
  return null;
}

function pushEntry(log: LogState, entries: Entry[], entry: Entry): void {
  entries.push(entry);
  log.size += 1;
  log.digest ^= digestOf(entry);
  if (entry.lamport > log.lamport && entry.lamport <= LAMPORT_FOLLOWED_MAX) log.lamport = entry.lamport;
}

function bufferPending(log: LogState, entry: Entry): EntryRejection | null {
  if (log.pendingCount >= CORE_LIMITS.pendingEntriesMax) return 'pending-full';
  const buffered = log.pending.getOrInsertComputed(entry.author, () => new Map<number, Entry>());
  const existing = buffered.get(entry.seq);
  if (existing !== undefined) return existing.hash === entry.hash ? null : 'fork';
  buffered.set(entry.seq, entry);
  log.pendingCount += 1;
  return null;
}

/** Moves buffered entries into the log once their predecessor is present. Returns a rejection if one of them is invalid. */
function drainPending(log: LogState, author: NodeId, entries: Entry[], accepted: Entry[]): EntryRejection | null {
  const buffered = log.pending.get(author);
  if (buffered === undefined) return null;
  let rejection: EntryRejection | null = null;
  for (let next = buffered.get(entries.length + 1); next !== undefined; next = buffered.get(entries.length + 1)) {
    buffered.delete(next.seq);
    log.pendingCount -= 1;
    rejection = chainRejection(entries, next);
    if (rejection !== null) break;
    pushEntry(log, entries, next);
    accepted.push(next);
  }
  for (const seq of buffered.keys()) {
    if (seq > entries.length) continue;
    buffered.delete(seq);
    log.pendingCount -= 1;
  }
  if (buffered.size === 0) log.pending.delete(author);
  return rejection;
}

/** Adds one entry, and appends to `accepted` every entry that joins the log as a result, in sequence. Duplicates are ignored. */
export function ingest(log: LogState, entry: Entry, accepted: Entry[]): EntryRejection | null {
  let entries = log.authors.get(entry.author);
  if (entries === undefined) {
    if (log.authors.size >= CORE_LIMITS.authorsMax) return 'too-many-authors';
    if (entry.seq > 1) return bufferPending(log, entry);
    entries = [];
    log.authors.set(entry.author, entries);
  }
  if (entry.seq > CORE_LIMITS.entriesPerAuthorMax) return 'too-many-entries';
  const existing = entries[entry.seq - 1];
  if (existing !== undefined) return existing.hash === entry.hash ? null : 'fork';
  if (entry.seq > entries.length + 1) return bufferPending(log, entry);
  const rejection = chainRejection(entries, entry);
  if (rejection !== null) {
    if (entries.length === 0) log.authors.delete(entry.author);
    return rejection;
  }
  pushEntry(log, entries, entry);
  accepted.push(entry);
  return drainPending(log, entry.author, entries, accepted);
}

/** Returns the header of the author's next entry: chained to its last one, with a Lamport time after every entry seen. */
export function nextHeader(log: LogState, author: NodeId): { author: NodeId; seq: number; prev: string; lamport: number } {
  const entries = log.authors.get(author);
  const last = entries?.[entries.length - 1];
  return { author, seq: (last?.seq ?? 0) + 1, prev: last?.hash ?? '', lamport: Math.max(log.lamport, last?.lamport ?? 0) + 1 };
}

/** Appends a newly sealed local entry, and asserts that it continues the chain. */
export function appendOwn(log: LogState, entry: Entry): void {
  const entries = log.authors.getOrInsert(entry.author, []);
  assert(entry.seq === entries.length + 1 && chainRejection(entries, entry) === null, 'a local entry does not continue the local log');
  pushEntry(log, entries, entry);
}
