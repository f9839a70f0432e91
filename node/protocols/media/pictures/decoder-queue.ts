// Limits the decoding of one worker to one process at a time, and to a small share of a core. Streams reserve their turn
// before they record an excerpt (the generic cell rate algorithm), so that no excerpt is stale when it is decoded.

import type { DecodableCodec } from '../codec/video/depacketize.ts';
import type { Decode, Decoding } from './ffmpeg.ts';

const CORE_SHARE = 0.05;
/** The CPU time for starting ffmpeg, which its own measurement leaves out. */
const START_CPU_MS = 150;
/** The CPU time that may be used in advance, so that a short run is checked too. */
const BURST_CPU_MS = 1_000;
/** Spreads that advance out, because most streams begin during the ramp, when the load needs the CPU most. */
const SPACING_MS = 2_000;

export class DecoderQueue {
  readonly #decode: Decode;
  readonly #coreShare: number;
  /** The time at which the share will have covered all CPU time so far. */
  #coveredAtMs = Number.NEGATIVE_INFINITY;
  /** How far all decodings together have moved that time beyond their reservations. */
  #overrunMs = 0;
  #nextStartMs = Number.NEGATIVE_INFINITY;
  #isSpaced = true;
  #last: Promise<unknown> = Promise.resolve();

  constructor(decode: Decode, coreShare = CORE_SHARE) {
    this.#coreShare = coreShare;
    this.#decode = decode;
  }

  /** Returns the time from which the caller may record one excerpt. */
  reserve(nowMs: number): number {
    this.#coveredAtMs = Math.max(this.#coveredAtMs, nowMs) + START_CPU_MS / this.#coreShare;
    return Math.max(nowMs, this.#coveredAtMs - BURST_CPU_MS / this.#coreShare);
  }

  /**
   * Like `reserve`, but the time moves as the decodings before it turn out to cost more than their start. A long line of
   * streams would otherwise take several times the share.
   */
  reserveInLine(nowMs: number): () => number {
    const startMs = this.reserve(nowMs) - this.#overrunMs;
    return () => startMs + this.#overrunMs;
  }

  /** Returns whether a decoding that can wait may start now. If so, the next one has to wait. */
  tryStart(nowMs: number): boolean {
    if (this.#isSpaced && nowMs < this.#nextStartMs) return false;
    this.#nextStartMs = nowMs + SPACING_MS;
    return true;
  }

  /** Call it if a stream ended while its excerpt waited. Streams as short as that would otherwise stay unchecked. */
  stopSpacing(): void {
    this.#isSpaced = false;
  }

  /** Returns an unused reservation. */
  cancel(): void {
    this.#coveredAtMs -= START_CPU_MS / this.#coreShare;
  }

  decode(codec: DecodableCodec, frames: readonly Uint8Array[], signal: AbortSignal): Promise<Decoding['result']> {
    return this.enqueue(async () => {
      if (signal.aborted) return null;
      const { result, cpuMs } = await this.#decode(codec, frames, signal);
      const overrunMs = (cpuMs ?? 0) / this.#coreShare;
      this.#coveredAtMs += overrunMs;
      this.#overrunMs += overrunMs;
      return result;
    });
  }

  /** Runs a job after all earlier ones. It must not reject. */
  enqueue<T>(job: () => Promise<T>): Promise<T> {
    const done = this.#last.then(job);
    this.#last = done;
    return done;
  }
}
