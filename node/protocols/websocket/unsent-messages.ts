// Counts the messages that an endpoint could not send because its connection was lost. The schedule is open-loop, so
// each of them is a request without a response. Leaving them out would rate an outage better than a slow server.

import type { WebsocketSeries } from './metrics.ts';

export class UnsentMessages {
  readonly #series: WebsocketSeries;
  readonly #intervalMs: number;
  readonly #timeoutMs: number;
  /** Scheduled time of the next message that has not been counted. */
  #dueMs: number;

  constructor(series: WebsocketSeries, intervalMs: number, timeoutMs: number, lostMs: number) {
    this.#series = series;
    this.#intervalMs = intervalMs;
    this.#timeoutMs = timeoutMs;
    this.#dueMs = lostMs + intervalMs;
  }

  /** Counts the messages whose timeout has passed. */
  countExpired(nowMs: number): void {
    this.countUntil(nowMs - this.#timeoutMs, nowMs);
  }

  /** Counts the messages that were due by `untilMs`. They have waited until `endMs`, or for their timeout. */
  countUntil(untilMs: number, endMs: number): void {
    const { rtt, answered, skipped } = this.#series;
    for (; this.#dueMs <= untilMs; this.#dueMs += this.#intervalMs) {
      const ageMs = endMs - this.#dueMs;
      rtt.record({ latencyMs: Math.min(this.#timeoutMs, ageMs), delayMs: 0, uncertaintyMs: 0 }, ageMs);
      answered.add(false, 1, ageMs);
      skipped.add(1, ageMs);
    }
  }
}
