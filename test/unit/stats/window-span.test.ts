// Verifies that consecutive windows are contiguous in swarm time, even if the node's estimate of that time shifts
// between them.

import { expect, it } from 'vitest';
import { followingSpan } from '../../../node/stats/window-span.ts';

it.each([
  ['the first one', null, { startMs: 1000, durationMs: 1000 }],
  ['an estimate that moved forward', 980, { startMs: 980, durationMs: 1020 }],
  ['an estimate that moved back', 1020, { startMs: 1020, durationMs: 980 }],
  ['a clock change forward', 400, { startMs: 1000, durationMs: 1000 }],
  ['a clock change backward', 1900, { startMs: 1000, durationMs: 1000 }],
])('after %s', (_what, endedMs, span) => expect(followingSpan(endedMs, 1000, 2000)).toEqual(span));
