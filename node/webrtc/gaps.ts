// Which packets of one stream are missing, when to ask for them, and what became of each. A packet is counted when its fate is
// known: it came by itself (also out of order, before anybody asked), it came when asked for, or it was given up.

import { unwrap16 } from '../wire/big-endian.ts';

/** Disorder is over by then. */
export const ASK_AFTER_MS = 10;
const ASKS_MAX = 10;
/** Fit one packet of feedback. More at once are not worth asking for: a key frame is cheaper. */
const MISSING_MAX = 250;
/** A number further off is another beginning, not loss (RFC 3550, A.1). */
const JUMP_MAX = 3_000;

/** What `take` answers for a packet that came before, or is no longer waited for. */
export const NOT_NEW = -1;

export interface Fates {
  direct: number;
  repaired: number;
  gone: number;
}

export class Gaps {
  /** Beyond 16 bits; -1 before the first. */
  highest = -1;
  /** For reports, as RFC 3550 counts them: without retransmissions of their own stream. */
  expected = 0;
  received = 0;
  #fates: Fates = { direct: 0, repaired: 0, gone: 0 };
  /** In rising order. */
  readonly #missing = new Map<number, { readonly sinceMs: number; askedMs: number; asks: number }>();

  get isWaiting(): boolean {
    return this.#missing.size > 0;
  }

  isAwaited(sequence: number): boolean {
    return this.#missing.has(sequence);
  }

  /** The packet's number beyond 16 bits, which only grows, or NOT_NEW. */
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

  /** Those that are to be asked for now, for the first time or `againMs` after the last. */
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

  /** Waits no longer for those that were missing at that time. */
  giveUp(missedByMs: number): void {
    for (const [sequence, { sinceMs }] of this.#missing) {
      if (sinceMs > missedByMs) return;
      this.#missing.delete(sequence);
      this.#fates.gone++;
    }
  }

  /** Another SSRC goes on with other numbers. */
  restart(): void {
    this.giveUp(Number.POSITIVE_INFINITY);
    this.highest = -1;
    this.expected = 0;
    this.received = 0;
  }

  /** Since the last time. */
  takeFates(): Fates {
    const fates = this.#fates;
    this.#fates = { direct: 0, repaired: 0, gone: 0 };
    return fates;
  }
}
