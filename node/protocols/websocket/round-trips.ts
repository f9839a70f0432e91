// The scheduled messages of one connection that await a response. Each has exactly one outcome: it is answered within
// its timeout, it has failed, or it is interrupted because its endpoint had to stop before the response was overdue.

import type { TargetTimeout } from '../../base/target-timeout.ts';
import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import type { RecentMaxLatency } from '../http/recent-max-latency.ts';
import type { WebsocketSeries } from './metrics.ts';
import { overdueAfterMs, type SocketAccount } from './socket-account.ts';
import { type ArrivalTiming, exceedsTimeout, type LatencySample, type Stopwatch } from './stopwatch.ts';

/** Beyond this, the oldest messages count as unanswered. */
const PENDING_MAX = 1000;

export interface RoundTripsInit {
  /** Its series change when it moves to another transport. */
  readonly session: { readonly series: WebsocketSeries };
  readonly timeoutMs: number;
  readonly longest: RecentMaxLatency;
  readonly account: SocketAccount | null;
  readonly fail: (cause: string, example: string) => void;
}

export class RoundTrips {
  readonly #init: RoundTripsInit;
  /** The messages by sequence number, oldest first. */
  readonly #pending = new Map<number, Stopwatch>();
  /** Messages up to this sequence number have been answered or counted as overdue. */
  #overdueSequence = -1;
  #lastResponseMs = Number.NEGATIVE_INFINITY;
  #latest: Stopwatch | null = null;
  /** The timeout of a message that was the oldest. A response does not cancel it, which saves a timer for each message. */
  #timeout: TargetTimeout | null = null;

  constructor(init: RoundTripsInit) {
    this.#init = init;
  }

  get oldestSequence(): number | undefined {
    return this.#pending.keys().next().value;
  }

  /** Returns the time by which all pending messages have timed out, or null if there are none. */
  deadlineMs(nowMs: number): number | null {
    return this.#pending.size === 0 ? null : nowMs + this.#init.timeoutMs - (this.#latest as Stopwatch).waitedMs(nowMs);
  }

  add(sequence: number, stopwatch: Stopwatch): void {
    this.#pending.set(sequence, stopwatch);
    this.#latest = stopwatch;
    if (this.#pending.size > PENDING_MAX) this.#timeOut(this.oldestSequence as number);
    if (this.#timeout === null) this.#watchOldest();
  }

  /** Returns false if the message is not pending. A response after the timeout is a failure. */
  answer(sequence: number, atMs: number, timing: ArrivalTiming): boolean {
    const { timeoutMs, longest, account } = this.#init;
    const { series } = this.#init.session;
    const sample = this.#pending.get(sequence)?.sample(atMs, timing);
    if (sample === undefined) return false;
    if (exceedsTimeout(sample, timeoutMs)) {
      this.#timeOut(sequence, sample);
      return true;
    }
    this.#pending.delete(sequence);
    this.#lastResponseMs = atMs;
    series.rtt.record(sample);
    series.answered.add(true, 1, sample.latencyMs);
    account?.countResponses(1, 0);
    longest.record(sample.latencyMs, atMs);
    return true;
  }

  /** Returns how many messages have become overdue since the last call. They may still get a response within the timeout. */
  takeOverdue(nowMs: number): number {
    return this.#takeOlderThan(nowMs, overdueAfterMs(this.#init.longest, this.#init.timeoutMs));
  }

  /** If the connection was lost, all pending messages fail. If the endpoint left, only the overdue ones do. */
  close(hasLeft: boolean, nowMs: number): void {
    const { longest, account, fail, timeoutMs } = this.#init;
    const { series } = this.#init.session;
    this.#timeout?.cancel();
    for (const [sequence, stopwatch] of this.#pending) if (stopwatch.waitedMs(nowMs) >= timeoutMs) this.#timeOut(sequence);
    const overdueMs = hasLeft ? longest.overdueAfterMs() : Number.NEGATIVE_INFINITY;
    const overdue = [...this.#pending.values()].filter((stopwatch) => stopwatch.waitedMs(nowMs) >= overdueMs);
    for (const stopwatch of overdue) this.#recordUnanswered(stopwatch.sample());
    if (overdue.length < this.#pending.size) series.interrupted('round-trip').add(this.#pending.size - overdue.length);
    account?.countResponses(0, this.#takeOlderThan(nowMs, overdueMs));
    this.#pending.clear();
    if (!hasLeft) return;
    const sentTimesMs = overdue.map(({ startMs }) => startMs);
    // If later messages got responses, the target is alive and the earlier ones were lost.
    for (const sentMs of sentTimesMs.filter((each) => each < this.#lastResponseMs))
      fail('no-answer', `no reply to a sent message for ${Math.round(nowMs - sentMs)} ms, although later messages got replies`);
    const silentSinceMs = sentTimesMs.find((sentMs) => sentMs >= this.#lastResponseMs);
    if (silentSinceMs !== undefined)
      fail(UNANSWERED, `sent messages had no reply for up to ${Math.round(nowMs - silentSinceMs)} ms, then the endpoint left`);
  }

  #watchOldest(): void {
    this.#timeout = null;
    const [oldest] = this.#pending;
    if (oldest === undefined) return;
    const [sequence, stopwatch] = oldest;
    this.#timeout = stopwatch.startTimeout(this.#init.timeoutMs, () => {
      this.#timeOut(sequence);
      this.#watchOldest();
    });
  }

  #timeOut(sequence: number, sample = this.#pending.get(sequence)?.sample()): void {
    if (sample === undefined) return;
    const { timeoutMs, account, fail } = this.#init;
    this.#pending.delete(sequence);
    if (sequence > this.#overdueSequence) account?.countResponses(0, 1);
    this.#recordUnanswered(sample);
    fail('no-answer', `no reply to a sent message within ${timeoutMs} ms`);
  }

  #takeOlderThan(nowMs: number, ageMs: number): number {
    let count = 0;
    for (const [sequence, stopwatch] of this.#pending) {
      if (stopwatch.waitedMs(nowMs) < ageMs) break;
      if (sequence <= this.#overdueSequence) continue;
      this.#overdueSequence = sequence;
      count++;
    }
    return count;
  }

  #recordUnanswered(sample: LatencySample): void {
    const { series } = this.#init.session;
    series.rtt.record(sample);
    series.answered.add(false, 1, sample.latencyMs);
  }
}
