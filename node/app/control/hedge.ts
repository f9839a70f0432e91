// Hedged requests (Dean and Barroso, "The Tail at Scale"). A machine that is powered off never refuses a request, so
// the alternatives are tried while the first attempt is still pending.

import { fail, type Result } from '../../base/errors.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';
import { within } from '../../runtime/runtime-clock.ts';

/** Longer than a round trip between any two regions. */
const HEDGE_AFTER_MS = 1000;

/** Resolves to the first success, or to the failure of the last attempt in the list once all have failed. */
export function firstSuccess<T>(attempts: readonly Promise<Result<T>>[]): Promise<Result<T>> {
  return new Promise((resolve, reject) => {
    for (const attempt of attempts) attempt.then((result) => result.ok && resolve(result), reject);
    Promise.all(attempts).then((results) => resolve(results.at(-1) ?? fail()), reject);
  });
}

/** Starts `alternative` as soon as `first` has failed or is slow. */
export async function hedge<T>(clock: RuntimeClock, first: Promise<Result<T>>, alternative: () => Promise<Result<T>>): Promise<Result<T>> {
  const early = await within(clock, HEDGE_AFTER_MS, first);
  return early?.ok === true ? early : firstSuccess([first, alternative()]);
}
