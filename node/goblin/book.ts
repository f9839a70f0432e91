// Derives the state of all faults from the replicated log, and caches it until the log changes. Authorization is
// enforced here (P7): a fault must be signed by the operator for this run, a dispatch refers to it only by ID and must
// come from the coordinator elected for its term, and a node's outcome counts only if that node was dispatched. A
// coordinator can therefore choose times and hosts, but nothing else.

import { hash } from 'node:crypto';
import { compareEntries } from '../core/facts.ts';
import type { NodeId } from '../core/messages.ts';
import type { NodeState } from '../core/state.ts';
import { FAULT_BOUNDS, type Fault, type FaultSearch, type PlannedFault } from '../plan/fault-types.ts';
import { whenText } from '../plan/fault-words.ts';
import type { FaultOrder } from './types.ts';
import { type Answer, type Cue, type Done, isFaultOrder, isWord, type Settled } from './words.ts';

/** One permitted injection of a fault. */
export interface Page {
  readonly id: string;
  /** The fault, with the duration of this round. */
  readonly fault: Fault;
  readonly round: number | null;
  readonly when: string;
  readonly isByHand: boolean;
  /** Lamport time of the manual command, or else of the dispatch. A later heal command prevents the injection from starting. */
  lamport: number;
  cue: Cue | null;
  /** The outcomes that each dispatched node has reported, in order. A new coordinator that missed the dispatch may have added nodes. */
  readonly nodes: Map<NodeId, Done[]>;
  settled: Settled | null;
}

export interface Heal {
  readonly name: string | null;
  readonly lamport: number;
}

export interface Book {
  /** The scenario's faults by name, each with its rounds. */
  readonly planned: Map<string, readonly Page[]>;
  readonly pages: Map<string, Page>;
  readonly heals: Map<string, Heal>;
  readonly addresses: Map<NodeId, readonly string[]>;
  readonly answers: Map<NodeId, Answer>;
}

/** Returns the command that the operator signs to permit a fault of the scenario. */
export function permitOf({ name, type, options, text, actor, where, pick, forMs, search, when }: PlannedFault): FaultOrder {
  return { do: 'permit', fault: { name, type, options, text, actor, where, pick, forMs }, search, when: whenText({ when }) };
}

export const isHealedBy = (page: Page, { name, lamport }: Heal): boolean =>
  (name === null || name === page.fault.name) && lamport > page.lamport;

function lengthsOf({ forMs }: Fault, search: FaultSearch | null): number[] {
  if (search === null) return [forMs];
  const all = Array.from({ length: FAULT_BOUNDS.roundsMax }, () => forMs);
  return search.grow === 'hosts' ? all : [...new Set(all.map((ms, index) => Math.min(search.forMsMax, ms * 2 ** index)))];
}

function addPage(book: Book, head: Pick<Page, 'id' | 'fault' | 'round' | 'when' | 'isByHand' | 'lamport'>): Page {
  const page: Page = { ...head, cue: null, nodes: new Map(), settled: null };
  book.pages.set(page.id, page);
  return page;
}

/** Any node can append a signed command to the log again, so each command counts only once. */
function readOrder(book: Book, order: FaultOrder, lamport: number): void {
  if (order.do === 'heal') {
    if (!book.heals.has(order.id)) book.heals.set(order.id, { name: order.name, lamport });
  } else if (order.do === 'break') {
    const fault = typeof order.fault === 'string' ? book.planned.get(order.fault)?.[0]?.fault : order.fault;
    if (fault !== undefined && !book.pages.has(order.id))
      addPage(book, { id: order.id, fault, round: null, when: '', isByHand: true, lamport });
  } else if (!book.planned.has(order.fault.name)) {
    const { fault, search } = order;
    const rounds = lengthsOf(fault, search).map((forMs, index) =>
      addPage(book, {
        id: `${hash('sha256', fault.name).slice(0, 12)}-${index + 1}`,
        fault: { ...fault, forMs },
        round: search === null ? null : index + 1,
        when: order.when,
        isByHand: false,
        lamport: Number.POSITIVE_INFINITY,
      }),
    );
    book.planned.set(fault.name, rounds);
  }
}

function readCue(page: Page, cue: Cue, lamport: number): void {
  if (page.cue === null || page.cue.skipped !== null) page.cue = cue;
  page.lamport = Math.min(page.lamport, lamport);
  for (const node of cue.nodes) if (!page.nodes.has(node)) page.nodes.set(node, []);
}

function read({ facts, chain, coordinators }: NodeState): Book {
  const book: Book = { planned: new Map(), pages: new Map(), heals: new Map(), addresses: new Map(), answers: new Map() };
  const runId = chain.manifest?.runId;
  for (const { entry, signed } of facts.orders) {
    const { order } = signed;
    if (order.order === 'fault' && order.runId === runId && isFaultOrder(order.fault)) readOrder(book, order.fault, entry.lamport);
  }
  for (const { author, lamport, body } of facts.words.toSorted(compareEntries)) {
    const word = body.order.order === 'fault' ? body.order.fault : null;
    if (!chain.roster.has(author) || !isWord(word)) continue;
    if (word.say === 'here') book.addresses.set(author, word.addresses);
    else if (word.say === 'answer') book.answers.set(author, word);
    else if (word.say === 'done') book.pages.get(word.id)?.nodes.get(author)?.push(word);
    else {
      const page = book.pages.get(word.id);
      if (page === undefined || coordinators.get(word.term)?.node !== author) continue;
      if (word.say === 'cue') readCue(page, word, lamport);
      else page.settled ??= word;
    }
  }
  return book;
}

const books = new WeakMap<NodeState, { readonly changes: string; readonly book: Book }>();

/** Returns the same object until the log changes. */
export function bookOf(state: NodeState): Book {
  const { version, words, byes } = state.facts;
  const changes = `${version} ${words.length} ${byes.size}`;
  const known = books.get(state);
  if (known?.changes === changes) return known.book;
  const book = read(state);
  books.set(state, { changes, book });
  return book;
}
