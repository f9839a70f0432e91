// The waits that the compliance suites share. Each has a limit, so that a broken plug-in fails its case with a reason.

import assert from 'node:assert/strict';
import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import { createRuntimeClock, wait } from '../../runtime/runtime-clock.ts';

const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
/** Long enough for a busy machine. */
const WAIT_MS_MAX = 10_000;

export const sleep = (ms: number): Promise<void> => wait(clock, ms);

/** Waits until a condition holds. `explain` returns the message of the failure. */
export async function eventually(isTrue: () => boolean, explain: () => string, limitMs = WAIT_MS_MAX): Promise<void> {
  for (const untilMs = clock.nowMs() + limitMs; !isTrue(); await sleep(10)) assert.ok(clock.nowMs() < untilMs, explain());
}

/** Rejects if the promise does not settle, because not every runner has a timeout. */
export function settled<T>(promise: Promise<T>, what: string): Promise<T> {
  const { promise: timedOut, reject } = Promise.withResolvers<never>();
  const cancel = clock.after(WAIT_MS_MAX, () => reject(new Error(`${what} did not finish within ${WAIT_MS_MAX} ms`)));
  return Promise.race([promise, timedOut]).finally(cancel);
}

export const countOpenHandles = (): number =>
  process.getActiveResourcesInfo().filter((name) => /TCPSocketWrap|UDPWrap|TLSWrap|ProcessWrap/.test(name)).length;

export const noMoreHandlesThan = (count: number): Promise<void> =>
  eventually(
    () => countOpenHandles() <= count,
    () => `${countOpenHandles() - count} sockets or processes are still open`,
  );
