// Tests the upper bound on the length of a lost node's gap.

import { expect, it } from 'vitest';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { gapsOf } from '../../../../node/results/measure/aggregate-query.ts';
import { LOST_PART } from '../../../../node/results/schemas/lost-parts.ts';
import { makeWindow } from '../../../support/results/windows.ts';

it.each([
  { when: 'before it had swarm time, whose time may be wrong', load: [], seconds: 25 },
  { when: 'under a lease, whose time is right', load: [{ active: 1 }], seconds: 2 },
])('bounds the gap after the last window that a restarted node closed $when', ({ load, seconds }) => {
  const aggregate = createAggregate({ isWinner: () => true });
  for (let number = 1; number <= 5; number++) addWindowToAggregate(aggregate, 'a', makeWindow({ number, load: [{ active: 1 }] }));
  addWindowToAggregate(aggregate, 'a', makeWindow({ number: 6, startMs: 27_000, load, tainted: [LOST_PART.node] }));
  const missing = [{ node: 'a', from: 7, to: null }];
  const gaps = gapsOf(aggregate, { windowLast: {}, missing, lostAtSwarmMs: new Map([['a', 30_000]]), t0SwarmMs: 1000 });
  expect(gaps).toEqual([{ ...missing[0], seconds }]);
});
