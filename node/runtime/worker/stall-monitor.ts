// Notices when a worker does not serve its sockets, whether it is busy, collecting garbage or off the CPU. A heartbeat runs
// in the timer phase of the event loop, so the sockets are polled at least once between any two beats.

import { type Stalls, TIMER_GRANULARITY_MS } from '../../base/clock.ts';

/** A shorter stall can go unnoticed. Each beat costs an idle worker a wake-up. */
export const HEARTBEAT_MS = 10;

export class StallMonitor implements Stalls {
  readonly #unreadSinceByReader = new Map<object, number>();
  #beatMs: number;
  /** The beat before the latest one, if the latest one was late. */
  #stalledSinceMs = Number.POSITIVE_INFINITY;
  #totalMs = 0;

  constructor(startMs: number) {
    this.#beatMs = startMs;
  }

  /** Call this every `HEARTBEAT_MS`. Returns how late the beat is. */
  beat(nowMs: number): number {
    const lateMs = nowMs - this.#beatMs - HEARTBEAT_MS;
    const stallMs = this.#currentStallMs(nowMs);
    this.#totalMs += stallMs;
    this.#stalledSinceMs = stallMs > 0 ? this.#beatMs : Number.POSITIVE_INFINITY;
    this.#beatMs = nowMs;
    return lateMs;
  }

  totalMs(nowMs: number): number {
    return this.#totalMs + this.#currentStallMs(nowMs);
  }

  unreadSinceMs(nowMs: number): number {
    let sinceMs = Math.min(this.#stalledSinceMs, nowMs - this.#currentStallMs(nowMs));
    if (this.#unreadSinceByReader.size === 0) return sinceMs;
    for (const readerMs of this.#unreadSinceByReader.values()) sinceMs = Math.min(sinceMs, readerMs);
    return sinceMs;
  }

  setUnread(reader: object, sinceMs: number | null): void {
    if (sinceMs === null) this.#unreadSinceByReader.delete(reader);
    else this.#unreadSinceByReader.set(reader, sinceMs);
  }

  /** A stall may have begun right after the latest beat. */
  #currentStallMs(nowMs: number): number {
    const silentMs = nowMs - this.#beatMs;
    return silentMs > HEARTBEAT_MS + TIMER_GRANULARITY_MS ? silentMs : 0;
  }
}
