// Tests which fraction of a SIPp process's calls counts as served.

import { expect, it } from 'vitest';
import { CallOutcomes } from '../../../../node/endpoints/sipp/call-outcomes.ts';

/** Each row is [seconds, answered, failed], with totals. */
it.each<[string, number | null, [number, number, number][], (number | null)[]]>([
  ['no outcome yet', null, [[60, 0, 0]], [null]],
  [
    'one call in five fails',
    100,
    [
      [1, 80, 20],
      [2, 160, 40],
    ],
    [0.8, 0.8],
  ],
  [
    'single failures',
    100,
    [
      [1, 50, 0],
      [2, 50, 1],
      [3, 50, 2],
      [4, 50, 3],
    ],
    [1, 0.83, 0.69, 0.58],
  ],
  [
    'calls that hang and then resume',
    100,
    [
      [1, 50, 0],
      [4, 50, 0],
      [5, 50, 0],
      [9, 60, 0],
    ],
    [1, 1, 0, 1],
  ],
  [
    'a long first call',
    null,
    [
      [1, 1, 0],
      [600, 1, 0],
    ],
    [1, 1],
  ],
])('%s', (_what, callMsMax, rows, ratios) => {
  const outcomes = new CallOutcomes({});
  const results = rows.map(([seconds, answered, failed]) => outcomes.update({ answered, failed, callMsMax }, 1, seconds * 1000));
  expect(results.map((ratio) => ratio && Number(ratio.toFixed(2)))).toEqual(ratios);
});
