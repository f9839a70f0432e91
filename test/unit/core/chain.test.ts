// Tests the decision chain: who coordinates, which decisions count, and the state derived from them.

import { describe, expect, it } from 'vitest';
import { type AssignmentState, assignmentOf, chainOf } from '../../../node/core/chain.ts';
import type { LogFacts } from '../../../node/core/facts.ts';
import { electedCoordinators } from '../../../node/core/leadership.ts';
import type { Entry } from '../../../node/core/messages.ts';
import { majority } from '../../../node/core/quorum.ts';
import type { NodeLossPolicy } from '../../../node/plan/plan-types.ts';
import { cases, fc } from '../../support/fast-check.ts';
import { createLogBuilder, factsOf, type LogBuilder } from '../../support/log-builder.ts';
import { SEED } from '../../support/swarm/core-arbitraries.ts';
import { planOf, shardOf } from '../../support/swarm/story.ts';

const NODES = ['a', 'b', 'c', 'd', 'e'];

function resolveChain(facts: LogFacts) {
  const coordinator = [...electedCoordinators(facts, 'a').values()].at(-1) ?? null;
  return { coordinator, chain: chainOf(facts, 'a', coordinator) };
}

function sealedSwarm(): { scribe: LogBuilder; roster: Entry } {
  const builder = createLogBuilder();
  for (const node of NODES) builder.hello(node);
  const manifest = builder.manifest('a');
  return { scribe: builder, roster: builder.roster('a', 1, builder.found('a', NODES), manifest, NODES) };
}

describe('a majority', () => {
  it.each([
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
    [700, 351],
  ])('of %i is %i', (size, votes) => {
    expect(majority(size)).toBe(votes);
  });
});

describe('the coordinator', () => {
  it('is the founder at first, and no other node', () => {
    const builder = createLogBuilder();
    builder.elect(1, 'b', ['b', 'c', 'd', 'e']);
    expect(resolveChain(factsOf(builder.entries)).coordinator).toBeNull();
    builder.elect(2, 'a', ['a']);
    expect(resolveChain(factsOf(builder.entries)).coordinator).toMatchObject({ node: 'a', term: 2 });
  });

  it('needs votes from voters, and ignores non-voters and second votes in a term', () => {
    const { scribe: builder, roster } = sealedSwarm();
    builder.elect(2, 'b', ['b', 'c', 'x', 'y'], roster);
    expect(resolveChain(factsOf(builder.entries)).coordinator?.node).toBe('a');
    builder.write('d', 'vote', { term: 2, candidate: 'e' });
    builder.write('d', 'vote', { term: 2, candidate: 'b' });
    expect(resolveChain(factsOf(builder.entries)).coordinator?.node).toBe('a');
    builder.write('e', 'vote', { term: 2, candidate: 'b' });
    expect(resolveChain(factsOf(builder.entries)).coordinator?.node).toBe('b');
  });

  it('is the node of the highest term that a majority backs, not of the highest term claimed', () => {
    const { scribe: builder, roster } = sealedSwarm();
    builder.elect(2, 'b', ['b', 'd', 'e'], roster);
    builder.elect(9, 'c', ['c'], roster);
    expect(resolveChain(factsOf(builder.entries)).coordinator).toMatchObject({ node: 'b', term: 2 });
  });
});

describe('the committee', () => {
  it.each([
    ['the old voters only', ['b', 'd', 'e'], 'a'],
    ['the new voters only', ['b', 'x', 'y'], 'a'],
    ['both', ['b', 'c', 'd', 'x'], 'b'],
  ])('that is changing elects with a majority of %s', (_, voters, elected) => {
    const { scribe: builder, roster } = sealedSwarm();
    builder.elect(2, 'b', voters, builder.committee('a', 1, roster, ['a', 'b', 'c', 'x', 'y'], NODES));
    expect(resolveChain(factsOf(builder.entries)).coordinator?.node).toBe(elected);
  });

  it('cannot be taken over by a former coordinator that keeps deciding in its old term', () => {
    const { scribe: builder, roster } = sealedSwarm();
    builder.elect(2, 'b', ['b', 'c', 'd'], roster);
    builder.elect(3, 'c', ['c', 'd', 'e'], roster);
    const joint = builder.committee('b', 2, roster, ['b'], NODES);
    builder.write('b', 'accept', { term: 2, length: 4, decision: { author: 'b', seq: joint.seq } });
    const bases = [
      joint,
      builder.committee('b', 2, joint, ['b']),
      builder.committee('b', 2, roster, ['b']),
      builder.committee('b', 2, roster, ['b'], ['b']),
    ];
    for (const [index, base] of bases.entries()) builder.elect(50 + index, 'b', ['b'], base);
    expect(resolveChain(factsOf(builder.entries)).coordinator).toMatchObject({ node: 'c', term: 3 });
  });

  it('cannot be changed by an unelected node', () => {
    const { scribe: builder, roster } = sealedSwarm();
    for (const term of [1, 8]) builder.elect(term + 1, 'e', ['e'], builder.committee('e', term, roster, ['e']));
    const { coordinator, chain } = resolveChain(factsOf(builder.entries));
    expect(coordinator?.node).toBe('a');
    expect(chain?.voters).toEqual(new Set(NODES));
  });
});

describe('the chain', () => {
  it('ends in the last decision of the coordinator, across terms', () => {
    const { scribe: builder, roster } = sealedSwarm();
    const running = builder.phase('a', 1, roster, { phase: 'running' });
    builder.elect(2, 'b', ['b', 'c', 'd'], running);
    builder.down('b', 2, running, 'a');
    const { chain } = resolveChain(factsOf(builder.entries));
    expect(chain).toMatchObject({ phase: 'running', t0SwarmMs: 1000, length: 5, term: 2 });
    expect([...(chain?.down ?? [])]).toEqual(['a']);
  });

  it("excludes a deposed coordinator's decisions that its successor did not have, whenever they arrive", () => {
    const { scribe: builder, roster } = sealedSwarm();
    const orphaned = builder.phase('a', 1, roster, { phase: 'running' });
    builder.elect(2, 'b', ['b', 'c', 'd'], roster);
    const late = builder.down('a', 1, orphaned, 'b');
    const { chain } = resolveChain(factsOf(builder.entries));
    expect(chain).toMatchObject({ phase: 'claiming', t0SwarmMs: null, length: 3 });
    expect(chain?.down.size).toBe(0);
    expect(chain?.decisions).not.toContain(late);
  });

  it('ignores a successor, or is unknown, while an entry is missing', () => {
    const { scribe: builder, roster } = sealedSwarm();
    const running = builder.phase('a', 1, roster, { phase: 'running' });
    builder.elect(2, 'b', ['b', 'c', 'd'], running);
    const without = (missing?: Entry) => resolveChain(factsOf(builder.entries.filter((entry) => entry !== missing)));
    expect(without(running)).toMatchObject({ coordinator: { node: 'a' }, chain: { phase: 'claiming' } });
    for (const missing of [roster, builder.entries.find(({ kind }) => kind === 'manifest')]) expect(without(missing).chain).toBeNull();
    expect(resolveChain(factsOf(builder.entries)).chain?.phase).toBe('running');
  });

  it('tolerates cyclic references', () => {
    const { scribe: builder } = sealedSwarm();
    const first = builder.phase('a', 1, null, { phase: 'running' });
    const facts = factsOf(builder.entries);
    facts.decisions.set(`a/${first.seq}`, { ...first, body: { ...first.body, previous: { author: 'a', seq: first.seq } } });
    expect(resolveChain(facts).chain).toBeNull();
  });

  it('records the end reason and the exit code', () => {
    const { scribe: builder, roster } = sealedSwarm();
    const draining = builder.phase('a', 1, roster, { phase: 'draining', reason: 'wall-limit', message: 'late' });
    builder.phase('a', 1, draining, { phase: 'sealed', exit: 'budgetReached' });
    const { chain } = resolveChain(factsOf(builder.entries));
    expect(chain).toMatchObject({ phase: 'sealed', endReason: 'wall-limit', exit: 'budgetReached' });
  });

  it('lets a later roster readmit a node that was down', () => {
    const { scribe: builder, roster } = sealedSwarm();
    const down = builder.down('a', 1, roster, 'd');
    builder.roster('a', 1, down, null, ['d']);
    expect(resolveChain(factsOf(builder.entries)).chain?.down.size).toBe(0);
  });
});

describe('the assignment', () => {
  const plan = planOf(Array.from({ length: 12 }, (_, id) => shardOf(id, { costMillicores: 100, startMs: id * 1000 })));

  /** Builds a log in which nodes are lost and return as `turns` specifies, one decision each. */
  function history(transitions: readonly { node: number; back: boolean }[]): LogBuilder {
    const { scribe: builder, roster } = sealedSwarm();
    let last: Entry = roster;
    const lost = new Set<string>();
    for (const { node, back } of transitions) {
      const name = NODES[node] ?? 'a';
      if (back === lost.has(name)) last = back ? builder.roster('a', 1, last, null, [name]) : builder.down('a', 1, last, name);
      if (back) lost.delete(name);
      else lost.add(name);
    }
    return builder;
  }

  const transitions = fc.array(fc.record({ node: fc.integer({ min: 1, max: 4 }), back: fc.boolean() }), { maxLength: 12 });
  const policies: fc.Arbitrary<NodeLossPolicy> = fc.constantFrom({ kind: 'reassign' }, { kind: 'tolerate', percent: 50 }, { kind: 'fail' });

  it('is the same when computed incrementally or in one pass, even after decisions are discarded', async () => {
    await fc.assert(
      fc.property(transitions, policies, fc.nat(12), (draws, policy, kept) => {
        const complete = resolveChain(factsOf(history(draws).entries)).chain;
        if (complete === null) throw new Error('expected a complete chain');
        const { assignment } = assignmentOf(plan, complete, policy, null);
        let incremental: AssignmentState | null = null;
        for (let length = 1; length <= complete.length; length++) {
          incremental = assignmentOf(plan, { ...complete, decisions: complete.decisions.slice(0, length), length }, policy, incremental);
        }
        expect(incremental?.assignment).toEqual(assignment);
        const shorter = { ...complete, decisions: complete.decisions.slice(0, Math.max(1, Math.min(kept, complete.length))) };
        expect(assignmentOf(plan, shorter, policy, incremental).assignment).toEqual(assignmentOf(plan, shorter, policy, null).assignment);
      }),
      cases(200, SEED),
    );
  });

  it('records the owner of each epoch of a shard', () => {
    const builder = history([
      { node: 1, back: false },
      { node: 2, back: false },
    ]);
    const chain = resolveChain(factsOf(builder.entries)).chain;
    if (chain === null) throw new Error('expected a complete chain');
    const before = assignmentOf(plan, { ...chain, decisions: chain.decisions.slice(0, 3) }, { kind: 'reassign' }, null).assignment;
    const { assignment, holders } = assignmentOf(plan, chain, { kind: 'reassign' }, null);
    for (const { id } of plan.shards) {
      expect(holders.get(`${id}.1`)).toBe(before?.owners[id]);
      expect(holders.get(`${id}.${assignment?.epochs[id]}`)).toBe(assignment?.owners[id]);
    }
  });

  it.each([
    ['before load starts, all shards are reassigned', false],
    ['after load starts, its shards stay unassigned', true],
  ])('a node lost under a tolerating policy: %s', (_, started) => {
    const { scribe: builder, roster } = sealedSwarm();
    const last = started ? builder.phase('a', 1, roster, {}) : roster;
    builder.down('a', 1, last, 'b');
    const chain = resolveChain(factsOf(builder.entries)).chain;
    if (chain === null) throw new Error('expected a complete chain');
    const { assignment } = assignmentOf(plan, chain, { kind: 'tolerate', percent: 30 }, null);
    const complete = assignmentOf(plan, { ...chain, decisions: chain.decisions.slice(0, 3) }, { kind: 'reassign' }, null).assignment;
    const lost = complete?.owners.flatMap((owner, shard) => (owner === 'b' ? [shard] : [])) ?? [];
    expect(lost.length).toBeGreaterThan(0);
    for (const shard of lost) expect(assignment?.owners[shard] === null, `shard ${shard}`).toBe(started);
  });
});
