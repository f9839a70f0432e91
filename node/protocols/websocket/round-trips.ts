// The scheduled messages of one connection that await a response. Each has exactly one outcome: it is answered within
// its timeout, it has failed, or it is interrupted because its endpoint had to stop before the response was overdue.

import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import type { RecentMaxLatency } from '../http/recent-max-latency.ts';
import type { WebsocketSeries } from './metrics.ts';
import { overdueAfterMs, type SocketAccount } from './socket-account.ts';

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
  /** Scheduled times by sequence number, oldest first. */
  readonly #pending = new Map<number, number>();
  /** Messages up to this sequence number have been answered or counted as overdue. */
  #overdueSequence = -1;
  #lastResponseMs = Number.NEGATIVE_INFINITY;
  #lastDueMs = 0;

  constructor(init: RoundTripsInit) {
    this.#init = init;
  }

  get oldestSequence(): number | undefined {
    return this.#pending.keys().next().value;
  }

  /** The time by which all pending messages have timed out, or null if there are none. */
  get deadlineMs(): number | null {
    return this.#pending.size === 0 ? null : this.#lastDueMs + this.#init.timeoutMs;
  }

  add(sequence: number, dueMs: number, nowMs: number): void {
    this.#pending.set(sequence, dueMs);
    this.#lastDueMs = dueMs;
    this.#expire(nowMs);
  }

  /** Returns false if the message is not pending. A response after the timeout is a failure. */
  answer(sequence: number, atMs: number): boolean {
    const { timeoutMs, longest, account } = this.#init;
    const { series } = this.#init.session;
    const dueMs = this.#pending.get(sequence);
    if (dueMs === undefined) return false;
    if (atMs > dueMs + timeoutMs) {
      this.#timeOut(sequence, atMs - dueMs);
      return true;
    }
    this.#pending.delete(sequence);
    this.#lastResponseMs = atMs;
    series.rtt.record(atMs - dueMs);
    series.answered.add(true);
    account?.countResponses(1, 0);
    longest.record(atMs - dueMs, atMs);
    return true;
  }

  /** Returns how many messages have become overdue since the last call. They may still get a response within the timeout. */
  takeOverdue(nowMs: number): number {
    this.#expire(nowMs);
    return this.#takeSentBefore(nowMs - overdueAfterMs(this.#init.longest, this.#init.timeoutMs));
  }

  /** If the connection was lost, all pending messages fail. If the endpoint left, only the overdue ones do. */
  close(hasLeft: boolean, nowMs: number): void {
    const { longest, account, fail } = this.#init;
    const { series } = this.#init.session;
    this.#expire(nowMs);
    const overdueMs = hasLeft ? longest.overdueAfterMs() : 0;
    const overdue = [...this.#pending.values()].filter((sentMs) => nowMs - sentMs >= overdueMs);
    for (const sentMs of overdue) this.#recordUnanswered(nowMs - sentMs);
    if (overdue.length < this.#pending.size) series.interrupted('round-trip').add(this.#pending.size - overdue.length);
    account?.countResponses(0, this.#takeSentBefore(nowMs - overdueMs));
    this.#pending.clear();
    if (!hasLeft) return;
    // If later messages got responses, the target is alive and the earlier ones were lost.
    for (const sentMs of overdue.filter((each) => each < this.#lastResponseMs))
      fail('no-answer', `no reply to a sent message for ${Math.round(nowMs - sentMs)} ms, although later messages got replies`);
    const silentSinceMs = overdue.find((sentMs) => sentMs >= this.#lastResponseMs);
    if (silentSinceMs !== undefined)
      fail(UNANSWERED, `sent messages had no reply for up to ${Math.round(nowMs - silentSinceMs)} ms, then the endpoint left`);
  }

  #expire(nowMs: number): void {
    for (const [sequence, dueMs] of this.#pending) {
      if (nowMs < dueMs + this.#init.timeoutMs && this.#pending.size <= PENDING_MAX) break;
      this.#timeOut(sequence, nowMs - dueMs);
    }
  }

  #timeOut(sequence: number, waitedMs: number): void {
    const { timeoutMs, account, fail } = this.#init;
    this.#pending.delete(sequence);
    if (sequence > this.#overdueSequence) account?.countResponses(0, 1);
    this.#recordUnanswered(waitedMs);
    fail('no-answer', `no reply to a sent message within ${timeoutMs} ms`);
  }

  #takeSentBefore(atMs: number): number {
    let count = 0;
    for (const [sequence, sentMs] of this.#pending) {
      if (sentMs > atMs) break;
      if (sequence <= this.#overdueSequence) continue;
      this.#overdueSequence = sequence;
      count++;
    }
    return count;
  }

  #recordUnanswered(waitedMs: number): void {
    const { series } = this.#init.session;
    series.rtt.record(waitedMs);
    series.answered.add(false);
  }
}
