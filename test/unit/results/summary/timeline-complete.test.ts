// The timeline of a live run shows only the seconds that every node has reported. Otherwise each chart would end in a
// false drop.

import { expect, it } from 'vitest';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { completeUntilMs, timelineReport } from '../../../../node/results/measure/sections/timeline-report.ts';
import { makeWindow } from '../../../support/results/windows.ts';

function aggregateOf(lastS: Readonly<Record<string, number>>) {
  const aggregate = createAggregate({ isWinner: () => true });
  for (const [node, last] of Object.entries(lastS))
    for (let second = 0; second <= last; second++)
      addWindowToAggregate(
        aggregate,
        node,
        makeWindow({
          number: second + 1,
          startMs: second * 1000,
          durationMs: 1000,
          load: [{ group: 'callers', owned: 10, active: 10, started: 0, finished: 0, failed: 0, claims: [] }],
        }),
      );
  return aggregate;
}

it.each([
  ['all nodes are up to date', { a: 5, b: 5 }, 5000],
  ['one is two seconds behind', { a: 5, b: 3 }, 3000],
  ['one is too far behind to wait for', { a: 9, b: 2 }, 9000],
  ['there is one node', { a: 4 }, 4000],
])('%s', (_name, lastS, expected) => {
  const aggregate = aggregateOf(lastS);
  expect(completeUntilMs(aggregate, 0)).toBe(expected);
  const { atMs, groups } = timelineReport(aggregate, 0, { untilMs: expected });
  expect(atMs.at(-1)).toBe(expected - 1000);
  expect(timelineReport(aggregate, 0, { fromMs: 2000, untilMs: expected }).atMs[0]).toBe(2000);
  const allEndpoints = Object.values(lastS).filter((last) => last * 1000 >= expected).length * 10;
  expect(groups[0]?.active.at(-1)).toBe(allEndpoints);
});

it('shows nothing before the first window', () => {
  expect(completeUntilMs(createAggregate({ isWinner: () => true }), 0)).toBe(Number.NEGATIVE_INFINITY);
});
