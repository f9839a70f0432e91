// Tests the messages that the plan command and an unplaceable run show to the user. The invariants of placement are
// tested in test/property/assign.test.ts.

import { describe, expect, it } from 'vitest';
import { assign } from '../../../node/core/assign.ts';
import type { RosterMember } from '../../../node/core/messages.ts';
import type { Shard } from '../../../node/plan/plan-types.ts';
import { memberOf } from '../../support/swarm/core-arbitraries.ts';
import { planOf, shardOf } from '../../support/swarm/story.ts';

const witness: RosterMember = { ...memberOf('seed', 9000), role: 'witness' };
const scout: RosterMember = { ...memberOf('scout', 9000), role: 'scout' };

describe('an unplaceable shard has a reason', () => {
  it.each<[string, Partial<Shard>, RosterMember[], string]>([
    ['no nodes', {}, [], 'no load node is left'],
    ['witnesses and scouts only', {}, [witness, scout], 'no load node is left'],
    ['a type that no node supports', { type: 'exec' }, [memberOf('a', 2000)], "no node can run endpoints of type 'exec'"],
    [
      'a region without nodes',
      { constraints: { region: 'ap' } },
      [memberOf('a', 2000, { region: 'eu' })],
      "no node that runs 'http' has the label region=ap",
    ],
  ])('%s', (_, shard, nodes, reason) => {
    const { owners, unplaceable } = assign(planOf([shardOf(0, shard)]), nodes);
    expect(owners).toEqual([null]);
    expect(unplaceable).toEqual([{ shard: 0, reason }]);
  });

  it('and the other shards are still placed, never on a witness or a scout', () => {
    const plan = planOf([shardOf(0, { type: 'exec' }), shardOf(1), shardOf(2)]);
    expect(assign(plan, [witness, scout, memberOf('a', 2000)]).owners).toEqual([null, 'a', 'a']);
  });
});

it('a shard for which no node has room goes to the node that it overloads least', () => {
  const assignment = assign(planOf([shardOf(0, { costMillicores: 2500 })]), [memberOf('a', 1000), memberOf('b', 2000)]);
  expect(assignment).toMatchObject({ owners: ['b'], unplaceable: [] });
});

it('placement is stable, because nodes with the same wire version must agree', () => {
  const plan = planOf(Array.from({ length: 12 }, (_, id) => shardOf(id, { costMillicores: 10 + id })));
  const nodes = [memberOf('ann', 2000), memberOf('bob', 2000), memberOf('cid', 4000)];
  expect(assign(plan, nodes).owners.join(' ')).toMatchInlineSnapshot(`"cid bob ann cid cid ann bob cid cid bob ann cid"`);
});
