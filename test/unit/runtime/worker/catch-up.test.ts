// Tests when the arrivals start that were due while their shard moved.

import { expect, it } from 'vitest';
import type { PlannedSession } from '../../../../node/plan/plan-types.ts';
import { catchUpStarts } from '../../../../node/runtime/worker/progress/claim-progress.ts';

it.each([
  ['add a quarter to the rate', 600, 1, [10, 14, 18, 22]],
  ['are done by the last planned arrival', 18, 1, [10, 12, 14, 16]],
  ['keep their planned rate after that arrival', 9, 60, [10, 11, 12, 13]],
  ['still start if the plan is over', 9, 0.5, [10, 10, 10, 10]],
])('late arrivals %s', (_, lastS, stayS, startsS) => {
  const arrivalAt = (startS: number) => ({ startMs: startS * 1000, stopMs: (startS + stayS) * 1000 }) as PlannedSession;
  const starts = catchUpStarts({ late: [6, 7, 8, 9].map(arrivalAt), last: arrivalAt(lastS), fromMs: 10_000 });
  expect([...starts.values()].map((startMs) => startMs / 1000)).toEqual(startsS);
});
