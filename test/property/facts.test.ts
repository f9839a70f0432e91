// Tests P2 at the level of derived state: equal sets of entries produce equal views, regardless of arrival order.

import { describe, expect, it } from 'vitest';
import { refreshDerived } from '../../node/core/append.ts';
import { applyEntry } from '../../node/core/facts.ts';
import { ingest } from '../../node/core/log.ts';
import type { Entry } from '../../node/core/messages.ts';
import { createNode } from '../../node/core/node.ts';
import type { NodeState } from '../../node/core/state.ts';
import { entrySetDigest, viewDigest } from '../../tools/sim/state-views.ts';
import { cases, fc } from '../support/fast-check.ts';
import { chains, interleave, SEED } from '../support/swarm/core-arbitraries.ts';
import { configOf, STORY_PLAN } from '../support/swarm/story.ts';

/** Derives the view after every `every` entries, like a node that receives them in batches of that size. */
function ingestAll(entries: readonly Entry[], every: number): NodeState {
  const state = createNode(configOf('zed', 1), 0);
  state.plan = STORY_PLAN;
  entries.forEach((entry, index) => {
    const accepted: Entry[] = [];
    ingest(state.log, entry, accepted);
    for (const one of accepted) applyEntry(state.facts, one, state.config.verifyCommand);
    if (index % every === 0) refreshDerived(state);
  });
  refreshDerived(state);
  return state;
}

const snapshotOf = (state: NodeState) => [
  entrySetDigest(state),
  viewDigest(state),
  state.chainComplete ? state.assignment : null,
  [...state.facts.hellos].map(([node, hello]) => `${node} ${hello.seq}`).sort(),
];

describe('facts', () => {
  it('give the same view for every interleaving of authors and every batch size', async () => {
    const draws = fc.array(fc.nat(3), { minLength: 1, maxLength: 30 });
    await fc.assert(
      fc.property(chains, draws, draws, fc.integer({ min: 1, max: 9 }), (logs, one, other, every) => {
        expect(snapshotOf(ingestAll(interleave(logs, one), every))).toEqual(snapshotOf(ingestAll(interleave(logs, other), 1)));
      }),
      cases(400, SEED),
    );
  });
});
