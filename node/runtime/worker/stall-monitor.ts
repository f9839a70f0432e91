// Notices when a worker does not serve its sockets, whether it is busy, collecting garbage or off the CPU. A heartbeat runs
// in the timer phase of the event loop, so the sockets are polled at least once between any two beats.

import { type Stalls, TIMER_GRANULARITY_MS } from '../../base/clock.ts';

/** A shorter stall can go unnoticed. Each beat costs an idle worker a wake-up. */
export const HEARTBEAT_MS = 10;
const SILENT_MS_MAX = HEARTBEAT_MS + TIMER_GRANULARITY_MS;
/** A longer stall taints its second, and may have been a pause of the machine. Shorter ones are common in a busy worker. */
const LONG_STALL_MS = 250;
/** A target that is 80 % busy needs this many times the length of a stall to work off its load. */
const SURGE_STALLS = 4;

export class StallMonitor implements Stalls {
  readonly #unreadSinceByReader = new Map<object, number>();
  #beatMs: number;
  /** The beat before the latest one, if the latest one was late. */
  #stalledSinceMs = Number.POSITIVE_INFINITY;
  #totalMs = 0;
  #longStall = { startMs: Number.NEGATIVE_INFINITY, endMs: Number.NEGATIVE_INFINITY };
  /** The period in which the load of a stall can queue in the target, or for a connection. */
  #surge = { stallMs: 0, startMs: Number.NEGATIVE_INFINITY, endMs: Number.NEGATIVE_INFINITY };

  constructor(startMs: number) {
    this.#beatMs = startMs;
  }

  /** Call this every `HEARTBEAT_MS`. Returns how late the beat is. */
  beat(nowMs: number): number {
    const lateMs = nowMs - this.#beatMs - HEARTBEAT_MS;
    const stallMs = this.#currentStallMs(nowMs);
    this.#noteLongStall(nowMs);
    this.#totalMs = this.totalMs(nowMs);
    this.#stalledSinceMs = stallMs > 0 ? this.#beatMs : Number.POSITIVE_INFINITY;
    this.#beatMs = nowMs;
    return lateMs;
  }

  totalMs(nowMs: number): number {
    const stallMs = this.#currentStallMs(nowMs);
    // A worker whose every beat is slightly late still runs for most of the time.
    return this.#totalMs + Math.max(0, Math.min(stallMs, 2 * (stallMs - HEARTBEAT_MS)));
  }

  unreadSinceMs(nowMs: number): number {
    let sinceMs = Math.min(this.#stalledSinceMs, nowMs - this.#currentStallMs(nowMs));
    if (this.#unreadSinceByReader.size === 0) return sinceMs;
    for (const readerMs of this.#unreadSinceByReader.values()) sinceMs = Math.min(sinceMs, readerMs);
    return sinceMs;
  }

  /** Since `sinceMs`, the worker has been sending the load of a stall in addition to the current one. */
  noteCatchUp(stallMs: number, sinceMs: number): void {
    const endMs = sinceMs + SURGE_STALLS * stallMs;
    if (endMs <= this.#surge.endMs) return;
    const startMs = sinceMs < this.#surge.endMs ? this.#surge.startMs : sinceMs;
    this.#surge = { stallMs, startMs, endMs };
  }

  /**
   * A request can queue behind the catch-up. A long stall can also be a pause of the whole machine, in which the
   * kernel stamps no packets. Only a response with a time from within the stall rules that out.
   */
  indirectDelayMs(sentMs: number, arrivedMs: number, nowMs: number): number {
    this.#noteLongStall(nowMs);
    const { startMs, endMs } = this.#longStall;
    const mayHaveQueued = sentMs < this.#surge.endMs && arrivedMs > this.#surge.startMs;
    const spansStall = sentMs <= startMs + SILENT_MS_MAX && arrivedMs >= endMs - HEARTBEAT_MS;
    return Math.max(mayHaveQueued ? this.#surge.stallMs : 0, spansStall ? endMs - startMs : 0);
  }

  setUnread(reader: object, sinceMs: number | null): void {
    if (sinceMs === null) this.#unreadSinceByReader.delete(reader);
    else this.#unreadSinceByReader.set(reader, sinceMs);
  }

  /** A stall may have begun right after the latest beat. */
  #currentStallMs(nowMs: number): number {
    const silentMs = nowMs - this.#beatMs;
    return silentMs > SILENT_MS_MAX ? silentMs : 0;
  }

  #noteLongStall(nowMs: number): void {
    const startMs = this.#beatMs;
    if (nowMs - startMs > LONG_STALL_MS && startMs !== this.#longStall.startMs) this.#longStall = { startMs, endMs: nowMs };
  }
}
