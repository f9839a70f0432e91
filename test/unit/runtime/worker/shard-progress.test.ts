// Tests the size and the round trip of a shard's checkpoint.

import { expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { noDeviation, ShardProgress } from '../../../../node/runtime/worker/progress/shard-progress.ts';

const STRIPE = { stripe: 2, stripes: 3 };

it.each([
  { spread: 1, bytesMax: 10_000 },
  { spread: 50, bytesMax: 400_000 },
])('holds 100,000 endpoints with $spread different counts in $bytesMax bytes', ({ spread, bytesMax }) => {
  const rng = createRng(1);
  const sessions = Array.from({ length: 100_000 }, (_, at) => ({
    endpointIndex: 2 + 3 * at,
    sessionIndex: 1,
    count: 900 + rng.below(spread),
  }));
  const progress = new ShardProgress(STRIPE);
  for (const session of sessions) {
    progress.startSession(session);
    progress.setIterations(session.endpointIndex, session.count);
    progress.setNumbers(session.endpointIndex, session.count + 7);
  }
  const deviation = { ...noDeviation(), repeated: 5 };
  const data = progress.encode(deviation);
  expect(data.byteLength).toBeLessThan(bytesMax);
  const restored = new ShardProgress(STRIPE);
  expect(restored.restore(data.subarray(0, -10))).toBeNull();
  expect(restored.restore(data)).toEqual(deviation);
  const wrong = sessions.filter(
    (each) => restored.iterationsOf(each) !== each.count || restored.numbersOf(each.endpointIndex) !== each.count + 7,
  );
  expect(wrong).toEqual([]);
});
