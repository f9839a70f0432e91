// Times one operation on a WebSocket, such as a handshake or a round trip, and divides that time between the target and
// the generator (P8). Its timeouts count only the target's part.

import { type Clock, indirectDelayMs, lateReadMs, stalledMs, TIMER_GRANULARITY_MS } from '../../base/clock.ts';
import { TargetTimeout } from '../../base/target-timeout.ts';

/** What a connection knows about the event that it is reporting. It is valid only during that call. */
export interface ArrivalTiming {
  /** If false, the event's time is only an upper bound of its arrival. */
  readonly isExact: boolean;
  /** How long the message can have waited for the generator, apart from the current read. */
  readonly heldMs?: number;
  /** Returns how late the generator passed on the message that was sent at `sentMs`, or null if that is unknown. */
  writeDelayMs?(sentMs: number): number | null;
  /** Whether that message reached the kernel at once, and no incoming message spans reads. It may be called at any time. */
  isDirect?(sentMs: number): boolean;
}

export const INEXACT: ArrivalTiming = { isExact: false };

/** Returns the most by which the way in which a message was read can have prolonged the time from `sentMs` to `atMs`. */
export function arrivalUncertaintyMs(clock: Clock, timing: ArrivalTiming, sentMs: number, atMs: number): number {
  return timing.isExact ? 0 : Math.min(atMs - sentMs, lateReadMs(clock, sentMs, atMs) + (timing.heldMs ?? 0));
}

export interface LatencySample {
  readonly latencyMs: number;
  /** The generator's time, which the latency excludes. */
  readonly delayMs: number;
  /** The most of the generator's time that the latency may still include. */
  readonly uncertaintyMs: number;
}

interface StopwatchOptions {
  /** False for a wait that sends nothing, whose message may have arrived before it began. */
  readonly isReply?: boolean;
  /** The part of the time before the beginning in which the target was still serving earlier requests. */
  readonly backlogMs?: number;
  /** The most of that part that the generator can have caused. */
  readonly uncertainBacklogMs?: number;
  /** The timing of the connection that carries the request. Without it, any stall may have held up the operation. */
  readonly timing?: ArrivalTiming;
}

export class Stopwatch {
  /** The scheduled start plus the generator's delay. */
  startMs: number;
  readonly #clock: Clock;
  readonly #dueMs: number;
  readonly #beganMs: number;
  readonly #isReply: boolean;
  /** A stall during the write, which may have come before the bytes left. */
  readonly #writeStallMs: number;
  readonly #stalledBeforeMs: number;
  readonly #timing: ArrivalTiming | undefined;
  /** The total length and the end of the periods that were passed to `markUncertain`. */
  #markedMs: number;
  #markedUntilMs: number;

  /** Call it right after the write. `dueMs` is the scheduled start, and `beganMs` the beginning of the write or the wait. */
  constructor(clock: Clock, dueMs: number, beganMs = clock.nowMs(), options: StopwatchOptions = {}) {
    const { isReply = true, backlogMs = 0, uncertainBacklogMs = 0, timing } = options;
    this.#markedMs = uncertainBacklogMs;
    this.startMs = beganMs - backlogMs;
    this.#clock = clock;
    this.#dueMs = dueMs;
    this.#beganMs = beganMs;
    this.#isReply = isReply;
    this.#timing = timing;
    this.#markedUntilMs = beganMs;
    const nowMs = clock.nowMs();
    this.#writeStallMs = isReply && nowMs - beganMs > TIMER_GRANULARITY_MS ? lateReadMs(clock, beganMs, nowMs) : 0;
    this.#stalledBeforeMs = stalledMs(clock) - this.#writeStallMs;
  }

  /** How long ago the operation was due, apart from the generator's delay. */
  get ageMs(): number {
    return this.#clock.nowMs() - this.startMs;
  }

  get delayMs(): number {
    return Math.max(0, this.startMs - this.#dueMs);
  }

  /** Returns the stall time that can have prolonged the operation. A direct request needs the worker only to write and to read. */
  #stalledMs(atMs: number): number {
    const totalMs = stalledMs(this.#clock) - this.#stalledBeforeMs;
    const isDirect = this.#isReply && this.#timing?.isDirect?.(this.#beganMs) === true;
    return isDirect ? Math.min(totalMs, this.#writeStallMs + lateReadMs(this.#clock, this.#beganMs, atMs)) : totalMs;
  }

  /** Adds a period that may have been the generator's time to the uncertainty. Periods must be marked in order. */
  markUncertain(fromMs: number, untilMs: number): void {
    this.#markedMs += Math.max(0, untilMs - Math.max(fromMs, this.#markedUntilMs));
    this.#markedUntilMs = Math.max(untilMs, this.#markedUntilMs);
  }

  /** Leaves time that the generator has taken since the start out of the latency. */
  exclude(delayMs: number): void {
    this.startMs += Math.max(0, delayMs);
  }

  /** Returns how long the target has certainly had to respond. */
  waitedMs(nowMs: number): number {
    return nowMs - this.startMs - this.#stalledMs(nowMs) - this.#markedMs;
  }

  /** Returns the result for a response that arrived at `atMs`. Without arguments, the wait ends now without a response. */
  sample(atMs = this.#clock.nowMs(), timing = INEXACT): LatencySample {
    const beganMs = this.#beganMs;
    // A reply cannot precede its request, so such a timestamp is of no use.
    if (atMs < beganMs) return this.sample(this.#isReply ? Math.max(beganMs, this.#clock.nowMs()) : beganMs);
    const writeDelayMs = this.#isReply && timing.writeDelayMs !== undefined ? timing.writeDelayMs(beganMs) : 0;
    const latencyMs = Math.max(0, atMs - this.startMs - (writeDelayMs ?? 0));
    const isExact = timing.isExact && writeDelayMs !== null;
    const addedMsMax = isExact
      ? this.#writeStallMs
      : Math.max(this.#stalledMs(atMs), arrivalUncertaintyMs(this.#clock, timing, beganMs, atMs));
    const uncertaintyMs = Math.max(addedMsMax + this.#markedMs, indirectDelayMs(this.#clock, beganMs, atMs));
    return { latencyMs, delayMs: this.delayMs + (writeDelayMs ?? 0), uncertaintyMs: Math.min(latencyMs, uncertaintyMs) };
  }

  startTimeout(timeoutMs: number, onTimeout: () => void): TargetTimeout {
    return new TargetTimeout(this.#clock, this.startMs + this.#markedMs + timeoutMs, onTimeout, this.#stalledBeforeMs);
  }
}

/** Whether the response was late even if all of the uncertainty was the generator's time. */
export const exceedsTimeout = ({ latencyMs, uncertaintyMs }: LatencySample, timeoutMs: number): boolean =>
  latencyMs - uncertaintyMs > timeoutMs;
