// Builds logs for core tests as real authors would: entries are sealed, hash-chained, and have increasing Lamport
// times. The test decides which node receives which entry.

import { applyEntry, createLogFacts, type LogFacts, refOf } from '../../node/core/facts.ts';
import type { Capabilities, DecisionRef, Entry, EntryBodies, EntryDraft, EntryKind, EntryOf, NodeId } from '../../node/core/messages.ts';
import { memberOf } from './swarm/core-arbitraries.ts';
import { manifestOf, sealForTests, signedForTests } from './swarm/story.ts';

export interface LogBuilder {
  readonly entries: Entry[];
  write<K extends EntryKind>(author: NodeId, kind: K, body: EntryBodies[K]): EntryOf<K>;
  hello(author: NodeId, overrides?: Partial<EntryBodies['hello']>): Entry;
  /** Writes each voter's vote for the candidate, and the candidate's `lead` entry. */
  elect(term: number, candidate: NodeId, voters: readonly NodeId[], base?: Entry | null): Entry;
  /** The founder elects itself in term 1 and makes the given voters the committee. Returns the second of the two committee decisions. */
  found(founder: NodeId, voters: readonly NodeId[], acceptors?: readonly NodeId[]): Entry;
  committee(author: NodeId, term: number, previous: Entry | null, voters: readonly NodeId[], outgoing?: readonly NodeId[]): Entry;
  manifest(author: NodeId, overrides?: Parameters<typeof manifestOf>[0]): Entry;
  roster(author: NodeId, term: number, previous: Entry | null, manifest: Entry | null, nodes: readonly NodeId[]): EntryOf<'roster'>;
  down(author: NodeId, term: number, previous: Entry, node: NodeId): EntryOf<'down'>;
  phase(author: NodeId, term: number, previous: Entry | null, overrides: Partial<EntryBodies['phase']>): EntryOf<'phase'>;
}

const capabilities: Capabilities = memberOf('x', 2000).capabilities;
const refOrNull = (entry: Entry | null): DecisionRef | null => (entry === null ? null : refOf(entry));

export function createLogBuilder(): LogBuilder {
  const entries: Entry[] = [];
  const write = <K extends EntryKind>(author: NodeId, kind: K, body: EntryBodies[K]): EntryOf<K> => {
    const authorEntries = entries.filter((entry) => entry.author === author);
    const header = {
      author,
      seq: authorEntries.length + 1,
      prev: authorEntries[authorEntries.length - 1]?.hash ?? '',
      lamport: entries.length + 1,
    };
    const entry = sealForTests({ ...header, kind, body } as unknown as EntryDraft);
    entries.push(entry);
    return entry as EntryOf<K>;
  };
  const builder: LogBuilder = {
    entries,
    write,
    found(founder, voters, acceptors = voters.slice(-3)) {
      builder.elect(1, founder, [founder]);
      const joint = builder.committee(founder, 1, null, voters, [founder]);
      for (const voter of new Set([founder, ...acceptors])) write(voter, 'accept', { term: 1, length: 1, decision: refOf(joint) });
      return builder.committee(founder, 1, joint, voters);
    },
    committee: (author, term, previous, voters, outgoing = []) =>
      write(author, 'committee', { term, previous: refOrNull(previous), voters, outgoing }),
    hello: (author, overrides = {}) =>
      write(author, 'hello', { incarnation: 1, voter: true, role: 'load', capabilities, addresses: [], version: '0', ...overrides }),
    elect: (term, candidate, voters, base = null) => {
      for (const voter of voters) write(voter, 'vote', { term, candidate });
      return write(candidate, 'lead', { term, base: refOrNull(base) });
    },
    manifest: (author, overrides = {}) => write(author, 'manifest', signedForTests({ order: 'manifest', manifest: manifestOf(overrides) })),
    roster: (author, term, previous, manifest, nodes) =>
      write(author, 'roster', {
        term,
        previous: refOrNull(previous),
        manifest: refOrNull(manifest),
        add: nodes.map((node) => memberOf(node, 2000)),
        movableFromMs: 0,
      }),
    down: (author, term, previous, node) =>
      write(author, 'down', { term, previous: refOrNull(previous), nodes: [{ node, silentMs: 7000 }] }),
    phase: (author, term, previous, overrides) =>
      write(author, 'phase', {
        term,
        previous: refOrNull(previous),
        phase: 'running',
        atSwarmMs: 1000,
        reason: null,
        message: '',
        exit: null,
        ...overrides,
      }),
  };
  return builder;
}

export function factsOf(entries: readonly Entry[]): LogFacts {
  const facts = createLogFacts();
  for (const entry of entries) applyEntry(facts, entry, (command) => command.signature[0] === 1);
  return facts;
}
