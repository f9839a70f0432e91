// Tests that a worker stops its load exactly when its last grant expires, without help from its node (P3).

import { expect, it } from 'vitest';
import { createGrantGuard } from '../../../../node/runtime/worker/grant-guard.ts';
import type { Timers } from '../../../../node/runtime/worker/timers.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';

type Call = 'arm' | 'disarm' | { readonly grantMs: number } | { readonly waitMs: number };

it.each<[string, Call[], number[]]>([
  ['a grant', [{ grantMs: 5000 }, 'arm'], [5000]],
  ['a renewal', [{ grantMs: 5000 }, 'arm', { waitMs: 4999 }, { grantMs: 5001 }], [5001]],
  ['an older grant that arrives late', ['arm', { grantMs: 5000 }, { grantMs: 3000 }], [5000]],
  ['no grant', ['arm'], [1000]],
  ['more load without a grant', ['arm', { waitMs: 900 }, 'arm'], [1000]],
  ['new load after an expiry', ['arm', { waitMs: 2000 }, 'arm'], [1000, 3000]],
  ['load that has ended', ['arm', 'disarm'], []],
  ['load that starts again', ['arm', 'disarm', { waitMs: 500 }, 'arm'], [1500]],
])('times the expiry with %s', async (_, calls, expected) => {
  const clock = createManualRuntimeClock();
  const startMs = clock.nowMs();
  const nowMs = (): number => clock.nowMs() - startMs;
  const timers = {
    nowMs,
    at: (atMs: number, fire: () => void) => clock.after(Math.max(1, atMs - nowMs()), fire),
    cancel: (cancel: () => void) => cancel(),
  };
  const expiries: number[] = [];
  const guard = createGrantGuard(timers as unknown as Timers, () => expiries.push(nowMs()));
  for (const call of [...calls, { waitMs: 10_000 }]) {
    if (typeof call === 'string') guard[call]();
    else if ('grantMs' in call) guard.renew(call.grantMs);
    else await clock.advance(call.waitMs);
  }
  expect(expiries).toEqual(expected);
});
