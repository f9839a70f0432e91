// Places calls at a fixed rate in this process, for any protocol, holding each briefly before hanging up. It records
// the same metrics per call as a group does. The first calls are a warm-up and are not counted.

import type { Clock } from '../../../../node/base/clock.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';

const TICK_MS = 5;

export interface CallRate {
  readonly ratePerS: number;
  readonly warmUpCalls: number;
  readonly calls: number;
  readonly holdMs: number;
}

export interface CallResult {
  /** Counted calls that were set up and torn down. */
  readonly completed: number;
  /** Failure counts by cause. */
  readonly failed: Readonly<Record<string, number>>;
  /** User and system time from the first counted call to the end of the last. */
  readonly cpuSeconds: number;
  readonly elapsedMs: number;
}

/** Places one call. `onEnd` receives the cause of a failure, or null. */
export type Dial = (dueMs: number, onUp: (call: { hangUp(): void }) => void, onEnd: (cause: string | null) => void) => void;

/** `onWarm` is called when the first counted call starts. */
export function callAtRate(clock: Clock, rate: CallRate, dial: Dial, onWarm: () => void): Promise<CallResult> {
  const { ratePerS, warmUpCalls, calls, holdMs } = rate;
  const { promise, resolve } = Promise.withResolvers<CallResult>();
  const recorder = createStatistics().tagged({ group: 'bench' });
  const setup = recorder.trend('call_setup');
  const failure = recorder.rate('call_failed');
  const total = warmUpCalls + calls;
  const beginMs = clock.nowMs();
  const failed: Record<string, number> = {};
  let started = 0;
  let endedCount = 0;
  let completed = 0;
  let measureStartMs = 0;
  let measureStartCpu = process.cpuUsage();

  function end(isCounted: boolean, cause: string | null): void {
    endedCount += 1;
    failure.add(cause !== null);
    if (isCounted && cause === null) completed += 1;
    if (isCounted && cause !== null) failed[cause] = (failed[cause] ?? 0) + 1;
    if (endedCount < total) return;
    const cpu = process.cpuUsage(measureStartCpu);
    resolve({ completed, failed, cpuSeconds: (cpu.user + cpu.system) / 1e6, elapsedMs: clock.nowMs() - measureStartMs });
  }

  function call(dueMs: number): void {
    const isCounted = started >= warmUpCalls;
    if (started === warmUpCalls) {
      onWarm();
      measureStartMs = clock.nowMs();
      measureStartCpu = process.cpuUsage();
    }
    started += 1;
    const onUp = (placedCall: { hangUp(): void }): void => {
      const nowMs = clock.nowMs();
      setup.record(nowMs - dueMs);
      clock.at(nowMs + holdMs, () => placedCall.hangUp());
    };
    dial(dueMs, onUp, (cause) => end(isCounted, cause));
  }

  function tick(): void {
    const nowMs = clock.nowMs();
    const due = Math.min(total, Math.floor(((nowMs - beginMs) * ratePerS) / 1000));
    while (started < due) call(beginMs + (started * 1000) / ratePerS);
    if (started < total) clock.at(nowMs + TICK_MS, tick);
  }
  tick();
  return promise;
}
