// Divides the time of a request between the target and the generator (P8). From its scheduled start, a request waits for
// the generator, except where its connection reports a wait for the target. From its write on, it waits for the target.

import { type Clock, lateReadMs, stalledMs } from '../../base/clock.ts';

export interface TimingOptions {
  readonly nowMs: number;
  readonly dueMs: number;
  /** The part of the time since `dueMs` in which the target was still serving the user's earlier requests. */
  readonly backlogMs?: number;
  /** The most of that part that the generator can have caused. It does not count toward the timeout. */
  readonly uncertainBacklogMs?: number;
  readonly redirects: number;
}

export class RequestTiming {
  /**
   * Times at which the request was due, dispatched to a connection and sent, and at which the response started and
   * ended. NaN for a phase that did not occur.
   */
  dueMs = Number.NaN;
  dispatchedMs = Number.NaN;
  /** When the request left the queue of a full connection pool. Infinite while it waits there, and NaN if it never did. */
  dequeuedMs = Number.NaN;
  sentMs = Number.NaN;
  firstByteMs = Number.NaN;
  endMs = Number.NaN;
  /** `endMs` less the latency. Unlike the latency, it is known while the response is arriving. */
  latencyStartMs = Number.NaN;
  /** How long the request has waited for the target to accept or free a connection. */
  blockedMs = 0;
  /** How long the request has waited for name lookups. */
  lookupMs = 0;
  /** The most that the generator can have added to the latency. */
  uncertaintyMs = 0;
  /** The same for the name lookup and the first byte, which has the time of any later bytes that waited with it. */
  phaseUncertaintyMs = 0;
  /** The part of the generator's delay since this request of the redirect chain was due. */
  hopDelayMs = 0;
  protected readonly clock: Clock;
  protected uncertainBacklogMs = 0;
  #chainDueMs = Number.NaN;
  /** The time before this has been divided. */
  #dividedMs = Number.NaN;
  /** The worker's total stall time at that moment. */
  #stalledMs = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** The time for which the request has waited for the target, including its backlog and its redirects (P8). */
  get latencyMs(): number {
    return this.endMs - this.latencyStartMs;
  }

  /** The rest of the time since the first request of the redirect chain was due, including name lookups. */
  get generatorDelayMs(): number {
    return this.latencyStartMs - this.#chainDueMs;
  }

  /** When the current wait began. */
  get waitingSinceMs(): number {
    return this.#dividedMs;
  }

  /** Ends a wait for a connection, of which at most `targetMs` were spent waiting for the target. */
  endWait(targetMs: number, isExact: boolean): void {
    if (!Number.isNaN(this.endMs)) return;
    const nowMs = this.clock.nowMs();
    const waitedMs = Math.max(0, Math.min(targetMs, nowMs - this.#dividedMs));
    if (!isExact) this.uncertaintyMs += Math.min(waitedMs, this.stalledWhileWaitingMs(nowMs));
    if (this.lookupMs > 0) this.phaseUncertaintyMs += Math.min(this.lookupMs, this.stalledWhileWaitingMs(nowMs));
    this.blockedMs += waitedMs;
    this.#dividedMs += waitedMs;
    this.#excludeUntil(nowMs);
  }

  /** Records when the request was handed to the network. */
  written(atMs: number): void {
    this.#excludeUntil(Math.max(atMs, this.#dividedMs));
    this.sentMs = this.#dividedMs;
  }

  protected restart({ nowMs, dueMs, backlogMs = 0, uncertainBacklogMs = 0, redirects }: TimingOptions): void {
    if (redirects === 0) {
      this.#chainDueMs = dueMs;
      this.latencyStartMs = dueMs;
      this.uncertaintyMs = 0;
    }
    this.dueMs = dueMs;
    this.uncertainBacklogMs = Math.min(backlogMs, uncertainBacklogMs);
    this.dispatchedMs = nowMs;
    this.dequeuedMs = Number.NaN;
    this.sentMs = Number.NaN;
    this.firstByteMs = Number.NaN;
    this.endMs = Number.NaN;
    this.blockedMs = 0;
    this.lookupMs = 0;
    this.hopDelayMs = 0;
    this.phaseUncertaintyMs = 0;
    this.#dividedMs = dueMs + backlogMs;
    this.#excludeUntil(nowMs);
  }

  /** Bytes that seem to have arrived before their request was sent have a wrong timestamp, or were not asked for. */
  protected plausibleMs(atMs: number): number {
    return atMs < this.#dividedMs ? this.clock.nowMs() : atMs;
  }

  /** Stalls that ended before the current read have not held up the response. */
  protected forgetEarlierStalls(): void {
    this.#stalledMs = stalledMs(this.clock) - this.lateReadMs(this.clock.nowMs());
  }

  protected stalledWhileWaitingMs(untilMs: number): number {
    return Math.min(stalledMs(this.clock) - this.#stalledMs, untilMs - this.#dividedMs);
  }

  /** Returns the most by which the bytes that are being read can have arrived before `atMs`. */
  lateReadMs(atMs: number): number {
    return lateReadMs(this.clock, this.#dividedMs, atMs);
  }

  #excludeUntil(atMs: number): void {
    const delayMs = atMs - this.#dividedMs;
    this.latencyStartMs += delayMs;
    this.hopDelayMs += delayMs;
    this.#dividedMs = atMs;
    this.#stalledMs = this.clock.stalls?.totalMs(atMs) ?? 0;
  }
}
