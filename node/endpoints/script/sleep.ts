// Implements `user.sleep`. In k6, `sleep(1)` takes seconds and needs no await. Either habit would silently multiply the load
// here, so both are counted, and the summary points them out.

import type { Duration } from './public.ts';
import { durationMs, type ScriptSession, userLeft } from './session.ts';

/** A smaller number was probably meant as seconds. */
const SUSPECT_MS_MAX = 10;

/** `await` calls the `then` of a subclass, but not that of a plain promise. */
class Sleep extends Promise<undefined> {
  isAwaited = false;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  override then<Fulfilled = undefined, Rejected = never>(
    onFulfilled?: ((value: undefined) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    this.isAwaited = true;
    return super.then(onFulfilled, onRejected);
  }
}

export function sleep(session: ScriptSession, duration: Duration, max = duration): Promise<void> {
  const { options } = session.group.context;
  const [minMs, maxMs] = [durationMs(duration), durationMs(max)];
  if (!session.isActive) return session.refuse();
  if (typeof max === 'number' && max > 0 && max <= SUSPECT_MS_MAX) session.group.countMistake('short-sleep');
  const ms = minMs === maxMs ? minMs : minMs + (maxMs - minMs) * session.context.rng.float();
  const start = session.path.point();
  const atMs = start.atMs + Math.min(ms, options.sleepMsMax ?? ms);
  const sleeping = new Sleep((resolve, reject) =>
    session.wakeAt(atMs, (isDue) => (isDue ? resolve(undefined) : reject(userLeft())), start),
  );
  session.lastSleep = sleeping;
  return sleeping;
}
