// How many late packets make a window's lateness exceed the limit for a taint.

import { expect, it } from 'vitest';
import { LATENESS_P95_MS_MAX } from '../../../../node/protocols/media/engine/engine.ts';
import { LatenessMeter } from '../../../../node/protocols/media/series-counts.ts';

it.each([
  [2, 50, false],
  [3, 50, true],
  [2, 8, false],
  [3, 8, true],
  [50, 1000, false],
  [51, 1000, true],
])('%i late packets of %i exceed it: %s', (late, packets, expected) => {
  const meter = new LatenessMeter();
  for (let index = 0; index < packets; index++) meter.add(index < late ? 40 : 1);
  expect(meter.takePercentile(95) > LATENESS_P95_MS_MAX).toBe(expected);
});
