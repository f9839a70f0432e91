// A clock that stops while the test process is stalled, for tests whose subject is a short timeout or a planned end.
// After a stall, Node runs timers before it reads sockets, so on the real clock a timeout overtakes a response that is
// already there. This clock falls behind the real one, so it cannot measure a server's delay or be shared with a program.

import { monotonicNowMs } from '../../node/adapters/clock.ts';

/** Regular readings tell an idle process from a stalled one. */
const READ_INTERVAL_MS = 10;
/** The rest of a longer time between two readings is a stall. */
const STEP_MS_MAX = 20;

let lastReadMs = monotonicNowMs();
let stalledMs = 0;

export function stallFreeNowMs(): number {
  const realMs = monotonicNowMs();
  stalledMs += Math.max(0, realMs - lastReadMs - STEP_MS_MAX);
  lastReadMs = realMs;
  return realMs - stalledMs;
}

setInterval(stallFreeNowMs, READ_INTERVAL_MS).unref();
