// Aggregates log entries into facts, the state that the log as a whole implies. Every update is a lattice join (a
// maximum, a union, or the first by lamport, author and seq), so arrival order cannot matter (P2) and each entry costs
// one small update. Authority is checked later, against the complete state (chain.ts): an unauthorized entry stays in
// the log and every node ignores it.

import type { ChainPosition, DecisionRef, Entry, EntryBodies, EntryOf, NodeId, SignedCommand } from './messages.ts';
import { applyToRecords, type ClaimRecord, recordKey } from './progress/records.ts';
import { applyTrouble, detectCrash, type NodeTroubles } from './trouble/trouble-facts.ts';

/** Entries that record a coordinator's decisions. Only those on the effective chain count. */
export type DecisionEntry = EntryOf<'roster'> | EntryOf<'down'> | EntryOf<'move'> | EntryOf<'committee'> | EntryOf<'phase'>;

export const createLogFacts = () => ({
  hellos: new Map<NodeId, EntryOf<'hello'>>(),
  /** The addresses of nodes that have changed them since their last `hello`. */
  changedAddresses: new Map<NodeId, readonly string[]>(),
  /** Each author's last `redundancy` entry. Only those of coordinators count. */
  redundancy: new Map<NodeId, EntryBodies['redundancy']>(),
  /** Each voter's first vote, by term and voter. */
  votes: new Map<number, Map<NodeId, { candidate: NodeId; seq: number }>>(),
  /** `lead` entries by term. There is one per term unless a node is faulty. */
  leads: new Map<number, EntryOf<'lead'>[]>(),
  decisions: new Map<string, DecisionEntry>(),
  /** Last decision of one author in one term, by `${term}/${author}`. */
  decisionLast: new Map<string, DecisionEntry>(),
  /** The furthest position that each voter has accepted. */
  accepted: new Map<NodeId, ChainPosition>(),
  /** `accept` entries, by joint committee decision and voter. */
  acceptances: new Map<string, Map<NodeId, Entry>>(),
  /** The latest term that each former coordinator has returned from. */
  returned: new Map<NodeId, number>(),
  /** Authors of claims, by `${shard}.${epoch}`. */
  claims: new Map<string, Set<NodeId>>(),
  /** Released claims, as `${shard}.${epoch}/${author}`. */
  releases: new Set<string>(),
  /** Yielded claims in the same form, with the sequence number of their entry. */
  yields: new Map<string, number>(),
  /** Completed claims, in the same form. */
  completions: new Set<string>(),
  /** The progress of claims, by the same key. */
  claimRecords: new Map<string, ClaimRecord>(),
  /** All `meeting` entries, in any order. The chain determines which authors count (provisioning.ts). */
  meetings: [] as EntryOf<'meeting'>[],
  /** All `setup` entries, likewise. */
  setups: [] as EntryOf<'setup'>[],
  /** Readiness by author and decision key: a problem, or null if ready. */
  ready: new Map<NodeId, Map<string, EntryBodies['ready']['problem']>>(),
  done: new Map<NodeId, EntryBodies['done']>(),
  /** Commands with a valid operator signature, in (lamport, author, seq) order. */
  commands: [] as { entry: EntryOf<'manifest' | 'stop' | 'scale' | 'fault'>; signed: SignedCommand }[],
  /** Fault reports from nodes, in any order. The fault scheduler determines which authors count. */
  faultReports: [] as EntryOf<'fault-report'>[],
  /** Nodes that released their claims in order to leave. */
  leaving: new Set<NodeId>(),
  byes: new Set<NodeId>(),
  /** Healthy nodes are absent. */
  troubles: new Map<NodeId, NodeTroubles>(),
  /** Incremented by any entry that can change membership, coordinator, chain or commands. Used to invalidate caches. */
  version: 0,
  /** Incremented only by entries that can change the coordinator or chain, so that a join does not rebuild the chain. */
  chainVersion: 0,
  ignored: 0,
});
export type LogFacts = ReturnType<typeof createLogFacts>;

export const refKey = (ref: DecisionRef): string => `${ref.author}/${ref.seq}`;
export const refOf = (entry: Entry): DecisionRef => ({ author: entry.author, seq: entry.seq });
export const claimKey = (shard: number, epoch: number): string => `${shard}.${epoch}`;

export const comparePositions = (a: ChainPosition, b: ChainPosition): number => a.term - b.term || a.length - b.length;

/** The total order of entries across authors, identical on every node: (lamport, author, seq). */
export function compareEntries(a: Entry, b: Entry): number {
  if (a.lamport !== b.lamport) return a.lamport - b.lamport;
  if (a.author !== b.author) return a.author < b.author ? -1 : 1;
  return a.seq - b.seq;
}

function noteChainChange(facts: LogFacts): void {
  facts.version += 1;
  facts.chainVersion += 1;
}

function applyVote(facts: LogFacts, entry: EntryOf<'vote'>): void {
  const votes = facts.votes.get(entry.body.term) ?? new Map<NodeId, { candidate: NodeId; seq: number }>();
  facts.votes.set(entry.body.term, votes);
  const earlierVote = votes.get(entry.author);
  if (earlierVote === undefined || entry.seq < earlierVote.seq)
    votes.set(entry.author, { candidate: entry.body.candidate, seq: entry.seq });
  noteChainChange(facts);
}

function applyLead(facts: LogFacts, entry: EntryOf<'lead'>): void {
  const leads = facts.leads.get(entry.body.term) ?? [];
  leads.push(entry);
  leads.sort(compareEntries);
  facts.leads.set(entry.body.term, leads);
  noteChainChange(facts);
}

function applyDecision(facts: LogFacts, entry: DecisionEntry): void {
  facts.decisions.set(refKey(refOf(entry)), entry);
  const key = `${entry.body.term}/${entry.author}`;
  const last = facts.decisionLast.get(key);
  if (last === undefined || entry.seq > last.seq) facts.decisionLast.set(key, entry);
  noteChainChange(facts);
}

function applyAccept(facts: LogFacts, entry: EntryOf<'accept'>): void {
  const { author, body } = entry;
  if (comparePositions(body, facts.accepted.get(author) ?? body) >= 0) facts.accepted.set(author, body);
  const key = refKey(body.decision);
  facts.acceptances.set(key, (facts.acceptances.get(key) ?? new Map<NodeId, Entry>()).set(author, entry));
  noteChainChange(facts);
}

function applyCommand(
  facts: LogFacts,
  entry: EntryOf<'manifest' | 'stop' | 'scale' | 'fault'>,
  verifyCommand: (command: SignedCommand) => boolean,
): void {
  if (entry.body.order.order !== entry.kind || !verifyCommand(entry.body)) {
    facts.ignored += 1;
    return;
  }
  facts.commands.push({ entry, signed: entry.body });
  facts.commands.sort((a, b) => compareEntries(a.entry, b.entry));
  noteChainChange(facts);
}

/** Applies one accepted entry. Each author's entries arrive in sequence, but authors interleave arbitrarily. */
export function applyEntry(facts: LogFacts, entry: Entry, verifyCommand: (command: SignedCommand) => boolean): void {
  switch (entry.kind) {
    case 'hello':
      detectCrash(facts, entry);
      facts.hellos.set(entry.author, entry);
      facts.changedAddresses.delete(entry.author);
      // If the node returns before it is declared down, it regains its released claims. Otherwise its shards have moved
      // to a later epoch.
      if (facts.leaving.delete(entry.author))
        for (const release of facts.releases) if (release.endsWith(`/${entry.author}`)) facts.releases.delete(release);
      facts.byes.delete(entry.author);
      // The `done` entry of its previous incarnation no longer marks its last window.
      facts.done.delete(entry.author);
      facts.version += 1;
      return;
    case 'addresses':
      facts.changedAddresses.set(entry.author, entry.body.addresses);
      facts.version += 1;
      return;
    case 'redundancy':
      facts.redundancy.set(entry.author, entry.body);
      return;
    case 'vote':
      return applyVote(facts, entry);
    case 'lead':
      return applyLead(facts, entry);
    case 'roster':
    case 'down':
    case 'move':
    case 'committee':
    case 'phase':
      return applyDecision(facts, entry);
    case 'accept':
      return applyAccept(facts, entry);
    case 'returned':
      facts.returned.set(entry.author, Math.max(entry.body.term, facts.returned.get(entry.author) ?? 0));
      return;
    case 'claim':
      for (const claim of entry.body.claims) {
        const key = claimKey(claim.shard, claim.epoch);
        facts.claims.set(key, (facts.claims.get(key) ?? new Set<NodeId>()).add(entry.author));
      }
      return applyToRecords(facts.claimRecords, entry);
    case 'progress':
      return applyToRecords(facts.claimRecords, entry);
    case 'release':
      for (const claim of entry.body.claims) facts.releases.add(recordKey(claim, entry.author));
      facts.leaving.add(entry.author);
      facts.version += 1;
      return;
    case 'yield':
      for (const claim of entry.body.claims) facts.yields.set(recordKey(claim, entry.author), entry.seq);
      return;
    case 'complete':
      for (const claim of entry.body.claims) facts.completions.add(recordKey(claim, entry.author));
      return;
    case 'meeting':
      facts.meetings.push(entry);
      return;
    case 'setup':
      facts.setups.push(entry);
      return;
    case 'ready': {
      const byDecision = facts.ready.getOrInsertComputed(entry.author, () => new Map<string, EntryBodies['ready']['problem']>());
      byDecision.set(refKey(entry.body.decision), entry.body.problem);
      return;
    }
    case 'done':
      facts.done.set(entry.author, entry.body);
      return;
    case 'trouble':
      return applyTrouble(facts, entry);
    case 'bye':
      facts.byes.add(entry.author);
      return;
    case 'fault-report':
      facts.faultReports.push(entry);
      return;
    default:
      return applyCommand(facts, entry, verifyCommand);
  }
}
