// Tests the limits and rejections of the replicated log. Order independence is covered by test/property/log.test.ts.

import { describe, expect, it } from 'vitest';
import { CORE_LIMITS } from '../../../node/core/config.ts';
import { appendOwn, createLog, heldSeq, ingest, nextHeader } from '../../../node/core/log.ts';
import type { Entry, EntryDraft } from '../../../node/core/messages.ts';
import { sealForTests } from '../../support/swarm/story.ts';

const bye = (overrides: Partial<EntryDraft> = {}): Entry =>
  sealForTests({ author: 'ann', seq: 1, prev: '', lamport: 1, kind: 'bye', body: { reason: '' }, ...overrides } as EntryDraft);
const after = (entry: Entry, overrides: Partial<EntryDraft> = {}): Entry =>
  bye({ author: entry.author, seq: entry.seq + 1, prev: entry.hash, lamport: entry.lamport + 1, ...overrides });

describe('the log', () => {
  it.each<[string, Partial<EntryDraft>, string | null]>([
    ['the next entry', {}, null],
    ['a different predecessor', { prev: 'f00d' }, 'broken-chain'],
    ['a Lamport clock that does not advance', { lamport: 1 }, 'bad-lamport'],
    ['an out-of-range Lamport clock', { lamport: Number.MAX_SAFE_INTEGER }, 'bad-lamport'],
    ['a conflicting version of a stored entry', { seq: 1, prev: '', lamport: 2 }, 'fork'],
    ['more entries than an author may write', { seq: CORE_LIMITS.entriesPerAuthorMax + 1 }, 'too-many-entries'],
  ])('evaluates %s', (_, overrides, rejection) => {
    const log = createLog();
    const first = bye();
    ingest(log, first, []);
    expect(ingest(log, after(first, overrides), [])).toBe(rejection);
    expect(log.size).toBe(rejection === null ? 2 : 1);
  });

  it('limits pending entries and still accepts in-order ones', () => {
    const log = createLog();
    let rejections = 0;
    for (let seq = 2; seq < CORE_LIMITS.pendingEntriesMax + 12; seq++) {
      if (ingest(log, bye({ author: `author-${seq}`, seq: 2, prev: 'x' }), []) === 'pending-full') rejections += 1;
    }
    expect([log.pendingCount, rejections]).toEqual([CORE_LIMITS.pendingEntriesMax, 10]);
    expect(ingest(log, bye(), [])).toBeNull();
    expect(heldSeq(log, 'ann')).toBe(1);
  });

  it('buffers an early entry once, up to the last that an author may write, and rejects a fork of it', () => {
    const log = createLog();
    const entries = [bye(), bye({ seq: 20_000 }), bye({ seq: 20_000 }), bye({ seq: 20_000, lamport: 2 }), bye({ seq: 20_001 })];
    expect(entries.map((entry) => ingest(log, entry, []))).toEqual([null, null, null, 'fork', 'too-many-entries']);
    expect(log.pendingCount).toBe(1);
  });

  it('keeps exactly the authors with a valid entry', () => {
    const log = createLog();
    for (const entry of [bye(), bye({ seq: 2, prev: 'x' }), bye({ author: 'bob', prev: 'x' })]) ingest(log, entry, []);
    expect([...log.authors.keys()]).toEqual(['ann']);
  });

  it('limits the number of authors', () => {
    const log = createLog();
    for (let index = 0; index < CORE_LIMITS.authorsMax; index++) expect(ingest(log, bye({ author: `author-${index}` }), [])).toBeNull();
    expect(ingest(log, bye({ author: 'one-more' }), [])).toBe('too-many-authors');
  });

  it("stays writable after one author's extreme Lamport clock", () => {
    const log = createLog();
    expect(ingest(log, bye({ author: 'wild', lamport: Math.floor(Number.MAX_SAFE_INTEGER / 2) }), [])).toBeNull();
    for (let turn = 0; turn < 3; turn++) {
      const localEntry = sealForTests({ ...nextHeader(log, 'me'), kind: 'bye', body: { reason: '' } });
      appendOwn(log, localEntry);
      expect(ingest(createLog(), bye({ author: 'me', lamport: localEntry.lamport }), [])).toBeNull();
    }
    expect(heldSeq(log, 'me')).toBe(3);
  });

  it('asserts that local entries continue the local log', () => {
    const log = createLog();
    expect(() => appendOwn(log, bye({ seq: 2, prev: 'x' }))).toThrow('a local entry does not continue the local log');
  });
});
