// Tracks one stream's missing packets and decides when to send NACKs for them. Each packet is counted once its outcome
// is known: received directly (even out of order, before any NACK), repaired after a NACK, or given up.

import { unwrap16 } from '../wire/big-endian.ts';

/** Waits this long for reordering before the first NACK. */
export const ASK_AFTER_MS = 10;
const ASKS_MAX = 10;
/** This many fit in one feedback packet. Beyond that, a keyframe is cheaper than retransmissions. */
const MISSING_MAX = 250;
/** A larger jump is a sequence restart, not loss (RFC 3550, A.1). */
const JUMP_MAX = 3_000;

/** Returned by `receive` for a duplicate, or for a packet that is no longer awaited. */
export const NOT_NEW = -1;

export interface Fates {
  direct: number;
  repaired: number;
  gone: number;
}

export class Gaps {
  /** Extended highest sequence number, or -1 before the first packet. */
  highest = -1;
  /** Counts for receiver reports as RFC 3550 defines them, excluding packets of the RTX stream. */
  expected = 0;
  received = 0;
  #fates: Fates = { direct: 0, repaired: 0, gone: 0 };
  /** In ascending order. */
  readonly #missing = new Map<number, { readonly sinceMs: number; askedMs: number; asks: number }>();

  get isWaiting(): boolean {
    return this.#missing.size > 0;
  }

  isAwaited(sequence: number): boolean {
    return this.#missing.has(sequence);
  }

  /** Records a packet. Returns its extended sequence number, which never wraps, or NOT_NEW. */
  take(low16: number, isRepair: boolean, atMs: number): number {
    let sequence = unwrap16(low16, this.highest);
    if (this.highest < 0 || Math.abs(sequence - this.highest) > JUMP_MAX) {
      if (isRepair) return NOT_NEW;
      this.giveUp(Number.POSITIVE_INFINITY);
      sequence = this.highest + 1 + ((low16 - this.highest - 1) & 0xffff);
      this.highest = sequence - 1;
    }
    let isRepaired = isRepair;
    if (sequence > this.highest) this.#advance(sequence, atMs);
    else {
      const missing = this.#missing.get(sequence);
      if (missing === undefined) return NOT_NEW;
      this.#missing.delete(sequence);
      isRepaired ||= missing.asks > 0;
    }
    if (!isRepair) this.received++;
    if (isRepaired) this.#fates.repaired++;
    else this.#fates.direct++;
    return sequence;
  }

  #advance(sequence: number, atMs: number): void {
    const skipped = sequence - this.highest - 1;
    if (skipped > 0 && this.#missing.size + skipped > MISSING_MAX) {
      this.giveUp(Number.POSITIVE_INFINITY);
      this.#fates.gone += skipped;
    } else for (let each = this.highest + 1; each < sequence; each++) this.#missing.set(each, { sinceMs: atMs, askedMs: atMs, asks: 0 });
    this.expected += skipped + 1;
    this.highest = sequence;
  }

  /** Returns the sequence numbers to NACK now, for the first time or `againMs` after the previous NACK. */
  ask(nowMs: number, againMs: number): number[] {
    const sequences: number[] = [];
    for (const [sequence, missing] of this.#missing) {
      if (missing.asks >= ASKS_MAX || nowMs - missing.askedMs < (missing.asks === 0 ? ASK_AFTER_MS : againMs)) continue;
      missing.asks++;
      missing.askedMs = nowMs;
      sequences.push(sequence);
    }
    return sequences;
  }

  /** Gives up on packets that were already missing at `missedByMs`. */
  giveUp(missedByMs: number): void {
    for (const [sequence, { sinceMs }] of this.#missing) {
      if (sinceMs > missedByMs) return;
      this.#missing.delete(sequence);
      this.#fates.gone++;
    }
  }

  /** Restarts tracking for a new SSRC. */
  restart(): void {
    this.giveUp(Number.POSITIVE_INFINITY);
    this.highest = -1;
    this.expected = 0;
    this.received = 0;
  }

  /** Returns the outcomes since the last call. */
  takeFates(): Fates {
    const fates = this.#fates;
    this.#fates = { direct: 0, repaired: 0, gone: 0 };
    return fates;
  }
}
