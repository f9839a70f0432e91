// Tests from which time a journey measures a request that was due at 1,000 ms (P8).

import { expect, it } from 'vitest';
import { JourneyRunner } from '../../../../node/endpoints/http/runner.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it.each([
  ['a timer that is late by its granularity is left out', 0, 1001.8, 1001.8],
  ['a backlog of the generator counts in full', 0, 1003, 1000],
  ['even a short wait for the previous response counts', 1001, 1001.5, 1000],
])('%s', async (_, lastEndMs, nowMs, expectedStartMs) => {
  const startsMs: number[] = [];
  const perform = async (_call: unknown, startMs: number) => {
    startsMs.push(startMs);
    return 'ok';
  };
  const owner = { options: {}, clock: new ManualClock(nowMs), context: { signal: new AbortController().signal }, onRequest: () => {} };
  await new JourneyRunner(owner as never, { lastEndMs, perform } as never, 1000).run([{ op: 'request', repeat: 1 }] as never);
  expect(startsMs).toEqual([expectedStartMs]);
});
