// Property P2 at the level of the log: the resulting log is the same regardless of how the network reorders, duplicates
// or batches entries.

import { describe, expect, it } from 'vitest';
import { createLog, ingest, type LogState } from '../../node/core/log.ts';
import type { Entry } from '../../node/core/messages.ts';
import { cases, fc } from '../support/fast-check.ts';
import { chains, interleave, SEED } from '../support/swarm/core-arbitraries.ts';
import { sealForTests } from '../support/swarm/story.ts';

const RUN_OPTIONS = cases(300, SEED);

function ingestAll(entries: readonly Entry[]): { log: LogState; accepted: Entry[]; refusals: string[] } {
  const log = createLog();
  const accepted: Entry[] = [];
  const rejections: string[] = [];
  for (const entry of entries) {
    const rejection = ingest(log, entry, accepted);
    if (rejection !== null) rejections.push(rejection);
  }
  return { log, accepted, refusals: rejections };
}

const snapshotOf = (log: LogState) => ({
  hashes: [...log.authors].map(([author, entries]) => `${author}: ${entries.map(({ hash }) => hash)}`).sort(),
  waiting: [log.pending.size, log.pendingCount],
  sums: [log.size, log.digest, log.lamport],
});

/** Generates a delivery of every entry at least once, with some duplicates, in random order. */
const delivery = chains.chain((logs) => {
  const all = logs.flat();
  const copies = fc.array(fc.constantFrom(...all), { maxLength: 20 });
  return fc.record({
    logs: fc.constant(logs),
    order: copies.chain((extra) => fc.shuffledSubarray([...all, ...extra], { minLength: all.length + extra.length })),
  });
});

describe('the log', () => {
  it('accepts valid chains and converges for any delivery order and duplication', async () => {
    await fc.assert(
      fc.property(delivery, ({ logs, order }) => {
        const inOrder = ingestAll(interleave(logs, [0]));
        const shuffled = ingestAll(order);
        expect(shuffled.refusals).toEqual([]);
        expect(snapshotOf(shuffled.log)).toEqual(snapshotOf(inOrder.log));
        expect(new Set(shuffled.accepted.map(({ hash }) => hash)).size).toBe(shuffled.accepted.length);
      }),
      RUN_OPTIONS,
    );
  });

  it('delivers the entries of each author in chain order', async () => {
    await fc.assert(
      fc.property(delivery, ({ order }) => {
        const next = new Map<string, number>();
        for (const { author, seq } of ingestAll(order).accepted) {
          expect(seq).toBe((next.get(author) ?? 0) + 1);
          next.set(author, seq);
        }
      }),
      RUN_OPTIONS,
    );
  });

  it('rejects an entry that does not continue its chain and does not keep it pending', async () => {
    await fc.assert(
      fc.property(delivery, fc.nat(), fc.constantFrom('prev', 'lamport', 'fork'), fc.nat(), ({ logs, order }, pick, corruption, at) => {
        const entries = logs.flat();
        const target = entries[pick % entries.length];
        if (target === undefined) return;
        const { hash: _hash, sig: _sig, ...draft } = target;
        const corruptedFields = { prev: { prev: 'nothing' }, lamport: { lamport: 0 }, fork: { lamport: target.lamport + 1 } }[corruption];
        const bad = sealForTests({ ...draft, ...corruptedFields } as Parameters<typeof sealForTests>[0]);
        const valid = ingestAll(order);
        const position = at % (order.length + 1);
        // A fork that arrives first is as valid as the original entry, so only a later one can be rejected.
        const isFirst = corruption === 'fork' && order.findIndex(({ hash }) => hash === target.hash) >= position;
        if (isFirst) return;
        const mixed = ingestAll([...order.slice(0, position), bad, ...order.slice(position), ...interleave(logs, [1])]);
        expect(snapshotOf(mixed.log)).toEqual(snapshotOf(valid.log));
        expect(mixed.refusals.length).toBeGreaterThan(0);
      }),
      RUN_OPTIONS,
    );
  });
});
