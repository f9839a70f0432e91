import { expect, it } from 'vitest';
import { OutcomeReader, type OutcomeSeries } from '../../../../../node/results/judge/account/outcomes.ts';
import { createAggregate } from '../../../../../node/results/measure/aggregate.ts';

it.each([
  [{ clientErrors: 30 }, { failed: 50, clientErrors: 30 }],
  [
    { clientErrors: 30, intended: 30 },
    { failed: 20, clientErrors: 0 },
  ],
  [
    { clientErrors: 30, intended: 25, checked: 2 },
    { failed: 25, clientErrors: 7 },
  ],
  [
    { clientErrors: 30, checked: 30 },
    { failed: 50, clientErrors: 50 },
  ],
  [
    { clientErrors: 10, inaccessible: 20, intended: 5, retried: 10 },
    { total: 90, failed: 35, clientErrors: 25, inaccessible: 15 },
  ],
])('excuses each of 50 failures at most once, given %j', (parts, expected) => {
  const series = Object.entries({ total: 100, outcomes: 50, ...parts }).map(
    ([part, sum]) => ({ metric: { name: 'failures' }, request: 'buy', part, source: { kind: 'counter', sum } }) as OutcomeSeries,
  );
  const reader = new OutcomeReader(createAggregate({ isWinner: () => true }));
  expect(reader.tally(series)).toEqual({ total: 100, inaccessible: 0, ...expected });
});
