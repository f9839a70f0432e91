// Queues the DTMF digits that a stream has yet to send, as packets of telephone-events or tones with their clock times.
// The stream sends them and suppresses audio meanwhile.

import { dtmfPackets } from './codec/dtmf.ts';
import { dtmfTonePackets } from './codec/dtmf-tones.ts';
import type { G711Law } from './codec/g711.ts';

/** Typical phone timing, long enough for any detector (ITU-T Q.24 requires 40 ms for both tone and gap). */
const DURATION_MS = 100;
const GAP_MS = 60;
const PTIME_MS = 20;

export interface DuePacket {
  readonly dueMs: number;
  /** Modulo 2^32. */
  readonly timestamp: number;
  readonly marker: boolean;
  readonly payload: Uint8Array;
}

export interface DigitTiming {
  readonly nowMs: number;
  readonly durationMs?: number | undefined;
  readonly gapMs?: number | undefined;
  readonly ptimeMs?: number | undefined;
  readonly clockRateHz: number;
  /** Sends tones in this codec instead of telephone-events. */
  readonly toneCodec?: G711Law | undefined;
  /** Converts a clock time to an RTP timestamp. */
  readonly timestampAt: (atMs: number) => number;
}

export class DigitQueue {
  #pending: DuePacket[] = [];
  #idleAtMs = Number.NEGATIVE_INFINITY;
  /** Audio must be suppressed until this time: the end of the last digit, including its repeated packets. */
  quietUntilMs = Number.NEGATIVE_INFINITY;

  /**
   * Appends digits and returns the clock time at which the queue is idle again. That includes a gap after the last
   * digit, because a buffering peer would lose it to an immediate hold or hang-up.
   */
  add(digits: string, timing: DigitTiming): number {
    const { nowMs, durationMs = DURATION_MS, gapMs = GAP_MS, ptimeMs = PTIME_MS, clockRateHz, toneCodec, timestampAt } = timing;
    const startMs = Math.max(nowMs, this.#idleAtMs);
    const base = timestampAt(startMs);
    const format = { clockRateHz, durationMs, gapMs, ptimeMs };
    const packets = toneCodec === undefined ? dtmfPackets(digits, format) : dtmfTonePackets(digits, toneCodec, format);
    for (const { offsetMs, timestampOffset, marker, payload } of packets)
      this.#pending.push({ dueMs: startMs + offsetMs, timestamp: base + timestampOffset, marker, payload });
    this.quietUntilMs = Math.max(this.quietUntilMs, (this.#pending.at(-1)?.dueMs ?? startMs) + 1);
    this.#idleAtMs = startMs + digits.length * (durationMs + gapMs);
    return this.#idleAtMs;
  }

  /** Removes and returns the packets that are due, in order. */
  takeDue(nowMs: number): DuePacket[] {
    const firstNotDue = this.#pending.findIndex(({ dueMs }) => dueMs > nowMs);
    return this.#pending.splice(0, firstNotDue < 0 ? this.#pending.length : firstNotDue);
  }

  /** Due time of the next packet, or Infinity. */
  get nextMs(): number {
    return this.#pending[0]?.dueMs ?? Number.POSITIVE_INFINITY;
  }
}
