// Divides the time of a SIP operation between the target and the generator (P8). An operation can take several
// transactions, as with a challenge or a redirect. The target has the time from each write until its response arrives,
// including retransmissions. The generator has the time before the first write, and from a response to the next write.

import { type Clock, indirectDelayMs, lateReadMs, TIMER_GRANULARITY_MS } from '../../base/clock.ts';
import type { WriteTime } from '../media/udp/udp.ts';
import type { SipTiming } from './types.ts';

export interface TimeSource {
  readonly clock: Pick<Clock, 'nowMs' | 'stalls'>;
  /** Whether the message that is being handled has its own timestamp from the kernel. */
  isArrivalExact: boolean;
}

export class Stopwatch {
  /** The scheduled start. */
  readonly startedAtMs: number;
  readonly #source: TimeSource;
  /** Since when it has been the generator's turn. It is NaN while the operation waits for the target. */
  #pausedAtMs: number;
  /** When the transport got the latest message, and its record of the write. */
  #queuedMs: number;
  #write: WriteTime | undefined;
  #delayMs = 0;
  #uncertaintyMs = 0;

  constructor(source: TimeSource, startedAtMs = source.clock.nowMs()) {
    this.#source = source;
    this.startedAtMs = startedAtMs;
    this.#pausedAtMs = startedAtMs;
    this.#queuedMs = startedAtMs;
  }

  /** The transport has got a message. Without a `pause` before it, as in a failover, the wait so far remains the target's. */
  resume(queuedMs: number, write: WriteTime | undefined): void {
    this.#accountForWrite();
    if (queuedMs > this.#pausedAtMs) this.#delayMs += queuedMs - this.#pausedAtMs;
    this.#pausedAtMs = Number.NaN;
    this.#queuedMs = queuedMs;
    this.#write = write;
  }

  /** The message that is being handled may need another request. */
  pause(arrivedMs: number): void {
    const atMs = this.#plausibleMs(arrivedMs);
    this.#accountForWrite();
    this.#uncertaintyMs += this.#arrivalUncertaintyMs(atMs);
    this.#pausedAtMs = atMs;
  }

  /** The generator has been late with a message that the target may have waited for, such as a retransmission. */
  addLateness(latenessMs: number): void {
    if (latenessMs > TIMER_GRANULARITY_MS) this.#uncertaintyMs += latenessMs;
  }

  /** Returns the timing up to the message that is being handled. */
  read(arrivedMs: number): SipTiming {
    const atMs = this.#plausibleMs(arrivedMs);
    this.#accountForWrite();
    const responseMs = Math.max(0, atMs - this.startedAtMs - this.#delayMs);
    const arrivalUncertaintyMs = Number.isNaN(this.#pausedAtMs) ? this.#arrivalUncertaintyMs(atMs) : 0;
    const uncertaintyMs = Math.min(responseMs, this.#uncertaintyMs + arrivalUncertaintyMs);
    return { atMs, responseMs, generatorDelayMs: this.#delayMs, uncertaintyMs };
  }

  /** A response cannot precede its request, so the time of the read replaces such a timestamp. */
  #plausibleMs(atMs: number): number {
    return atMs < this.#queuedMs ? this.#source.clock.nowMs() : atMs;
  }

  #accountForWrite(): void {
    if (this.#write === undefined) return;
    this.#delayMs += Math.max(0, this.#write.atMs - this.#queuedMs);
    this.addLateness(this.#write.uncertaintyMs);
    this.#write = undefined;
  }

  #arrivalUncertaintyMs(atMs: number): number {
    const { clock, isArrivalExact } = this.#source;
    return Math.max(isArrivalExact ? 0 : lateReadMs(clock, this.#queuedMs, atMs), indirectDelayMs(clock, this.#queuedMs, atMs));
  }
}

/** Returns the longest time for which the message that is being handled can have waited for the generator. */
export function unreadMs({ clock, isArrivalExact }: TimeSource, atMs: number): number {
  return clock.nowMs() - atMs + (isArrivalExact ? 0 : lateReadMs(clock, Number.NEGATIVE_INFINITY, atMs));
}
