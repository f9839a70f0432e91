// Tracks one stream's missing packets and decides when to send NACKs for them. Each packet is counted once its outcome
// is known: received directly (even out of order, before any NACK), repaired after a NACK, or given up.

import { unwrap16 } from '../../base/binary/big-endian.ts';

/** Waits this long for reordering before the first NACK. */
export const NACK_DELAY_MS = 10;
const NACKS_MAX = 10;
/** This many fit in one feedback packet. Beyond that, a keyframe is cheaper than retransmissions. */
const MISSING_MAX = 250;
/** A larger jump is a sequence restart, not loss (RFC 3550, A.1), unless the silence before it explains it. */
const JUMP_MAX = 3_000;
/** A stream's packet rate varies by up to this factor. */
const ESTIMATE_FACTOR = 3;

/** Returned by `receive` for a duplicate, or for a packet that is no longer awaited. */
export const NOT_NEW = -1;

export interface PacketOutcomes {
  direct: number;
  repaired: number;
  unrecovered: number;
}

export class NackTracker {
  /** Extended highest sequence number, or -1 before the first packet. */
  highest = -1;
  /** Counts for receiver reports as RFC 3550 defines them, excluding packets of the RTX stream. */
  expected = 0;
  received = 0;
  /** Packets after `highest` that `presumeLost` has already counted. */
  #presumed = 0;
  readonly #sentSinceLast: (atMs: number) => number;
  #direct = 0;
  #repaired = 0;
  #unrecovered = 0;
  /** Until the first gap, no packet has to fetch `#missing` from memory. */
  #hasHadGap = false;
  /** In ascending order. */
  readonly #missing = new Map<number, { readonly sinceMs: number; lastNackMs: number; nackCount: number }>();

  /** `sentSinceLast` estimates how many packets were sent after the last one that arrived. */
  constructor(sentSinceLast: (atMs: number) => number = () => 0) {
    this.#sentSinceLast = sentSinceLast;
  }

  get isWaiting(): boolean {
    return this.#hasHadGap && this.#missing.size > 0;
  }

  isAwaited(sequence: number): boolean {
    return this.#missing.has(sequence);
  }

  /** Records a packet. Returns its extended sequence number, which never wraps, or NOT_NEW. */
  receive(low16: number, isRepair: boolean, atMs: number): number {
    let sequence = unwrap16(low16, this.highest);
    if (this.highest < 0 || Math.abs(sequence - this.highest) > JUMP_MAX) {
      if (isRepair) return NOT_NEW;
      this.giveUp(Number.POSITIVE_INFINITY);
      sequence = this.highest + 1 + ((low16 - this.highest - 1) & 0xffff);
      const isOutage = this.highest >= 0 && sequence - this.highest <= ESTIMATE_FACTOR * this.#sentSinceLast(atMs);
      if (!isOutage) this.highest = sequence - 1;
    }
    let isRepaired = isRepair;
    if (sequence > this.highest) this.#advance(sequence, atMs);
    else {
      const missing = this.#missing.get(sequence);
      if (missing === undefined) return NOT_NEW;
      this.#missing.delete(sequence);
      isRepaired ||= missing.nackCount > 0;
    }
    if (!isRepair) this.received++;
    if (isRepaired) this.#repaired++;
    else this.#direct++;
    return sequence;
  }

  #advance(sequence: number, atMs: number): void {
    const skipped = sequence - this.highest - 1;
    if (skipped > 0) this.#hasHadGap = true;
    if (this.#presumed > 0 || (skipped > 0 && this.#missing.size + skipped > MISSING_MAX)) {
      this.giveUp(Number.POSITIVE_INFINITY);
      this.#unrecovered += Math.max(0, skipped - this.#presumed);
      this.#presumed = 0;
    } else
      for (let each = this.highest + 1; each < sequence; each++) this.#missing.set(each, { sinceMs: atMs, lastNackMs: atMs, nackCount: 0 });
    this.expected += skipped + 1;
    this.highest = sequence;
  }

  /** Returns the sequence numbers to NACK now, for the first time or `retryIntervalMs` after the previous NACK. */
  dueNacks(nowMs: number, retryIntervalMs: number): number[] {
    const sequences: number[] = [];
    for (const [sequence, missing] of this.#missing) {
      if (missing.nackCount >= NACKS_MAX || nowMs - missing.lastNackMs < (missing.nackCount === 0 ? NACK_DELAY_MS : retryIntervalMs))
        continue;
      missing.nackCount++;
      missing.lastNackMs = nowMs;
      sequences.push(sequence);
    }
    return sequences;
  }

  /** Gives up on packets that were already missing at `missedByMs`. */
  giveUp(missedByMs: number): void {
    for (const [sequence, { sinceMs }] of this.#missing) {
      if (sinceMs > missedByMs) return;
      this.#missing.delete(sequence);
      this.#unrecovered++;
    }
  }

  /** Counts the packets of an ongoing outage as lost. They are not counted again when its end shows the gap. */
  presumeLost(nowMs: number): void {
    const added = Math.max(0, Math.round(this.#sentSinceLast(nowMs)) - this.#presumed);
    this.#unrecovered += added;
    this.#presumed += added;
  }

  /** Restarts tracking for a new SSRC. */
  restart(): void {
    this.giveUp(Number.POSITIVE_INFINITY);
    this.highest = -1;
    this.expected = 0;
    this.received = 0;
  }

  /** Returns the outcomes since the last call. */
  takeOutcomes(): PacketOutcomes {
    const outcomes = { direct: this.#direct, repaired: this.#repaired, unrecovered: this.#unrecovered };
    this.#direct = 0;
    this.#repaired = 0;
    this.#unrecovered = 0;
    return outcomes;
  }
}
