// Ends exchanges whose deadline has passed, with one timer per group instead of one per request. The timer runs only
// while requests are in flight. A timeout can be noticed up to one period late, and the recorded duration is the actual
// one. A sweep judges only the time up to which the sockets have been read, so it cannot overtake a response.

import type { Clock } from '../../../base/clock.ts';
import type { HttpExchange } from '../exchange.ts';

const PERIOD_MS = 50;
/** Number of idle periods after which the timer stops. */
const IDLE_PERIODS_MAX = 20;

export function createDeadlineSweeper(clock: Clock) {
  /** Not a Set, which would keep reallocating its table in the old generation as requests come and go. */
  const inFlight: HttpExchange[] = [];
  let timer: NodeJS.Timeout | null = null;
  let idlePeriods = 0;

  const stop = (): void => {
    if (timer !== null) clearInterval(timer);
    timer = null;
  };
  const sweep = (nowMs: number): void => {
    for (const exchange of [...inFlight]) {
      // Ending one exchange may have ended others.
      if (exchange.sweeperIndex < 0) continue;
      exchange.noteProgress(nowMs);
      if (exchange.hasTimedOut(nowMs) || exchange.leaveByMs <= nowMs) exchange.abandon();
    }
  };
  const onPeriod = (): void => {
    const nowMs = clock.nowMs();
    if (inFlight.length > 0) clock.at(nowMs, () => sweep(nowMs), 'timeout');
    idlePeriods = inFlight.length === 0 ? idlePeriods + 1 : 0;
    if (idlePeriods > IDLE_PERIODS_MAX) stop();
  };
  return {
    inFlight,
    add(exchange: HttpExchange): void {
      if (exchange.sweeperIndex < 0) exchange.sweeperIndex = inFlight.push(exchange) - 1;
      if (timer !== null) return;
      idlePeriods = 0;
      timer = setInterval(onPeriod, PERIOD_MS);
    },
    remove(exchange: HttpExchange): void {
      if (exchange.sweeperIndex < 0) return;
      const last = inFlight.pop() as HttpExchange;
      if (last !== exchange) {
        inFlight[exchange.sweeperIndex] = last;
        last.sweeperIndex = exchange.sweeperIndex;
      }
      exchange.sweeperIndex = -1;
    },
    close: stop,
  };
}
