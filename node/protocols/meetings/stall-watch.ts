// Finds a mixer that stops again and again, as an overloaded one does. It numbers its packets without a gap, and the marks that
// it cuts are not recognized, so they would pass for missing speakers, or for no fault at all. A gap between two loud packets
// while a mark was due proves the stall, because that mark was sent on time. Times are milliseconds from the start of the run.

import { MARK_MS } from '../media/marks/format.ts';

/** The delay of a mark is known only to about this much. */
const OVERLAP_MS_MIN = 100;
/** So many stalls within the window are a fault, which ends after half of the window without one. */
const STALLS_MIN = 3;
const WINDOW_MS = 15_000;

interface Gap {
  readonly fromMs: number;
  readonly toMs: number;
  isProven: boolean;
}

export class StallWatch {
  #gaps: Gap[] = [];
  /** The fraction of the recent audio that was missing. Null unless that is a fault. */
  fault: number | null = null;

  /** Whether a stall may have destroyed the recent marks. */
  get isSuspect(): boolean {
    return this.#gaps.some(({ isProven }) => isProven);
  }

  add(fromMs: number, toMs: number): void {
    this.#gaps.push({ fromMs, toMs, isProven: false });
  }

  /** The generator may have caused the gaps that are not proven yet. */
  interrupt(): void {
    this.#gaps = this.#gaps.filter(({ isProven }) => isProven);
  }

  /** `markMs` is when a mark of another member should have begun to arrive, if one was sent in the slot. */
  advance(nowMs: number, markMs: number | null): void {
    if (this.#gaps.length === 0) return;
    this.#gaps = this.#gaps.filter(({ toMs }) => nowMs - toMs < WINDOW_MS);
    if (markMs !== null)
      for (const gap of this.#gaps) gap.isProven ||= Math.min(gap.toMs, markMs + MARK_MS) - Math.max(gap.fromMs, markMs) >= OVERLAP_MS_MIN;
    const stalls = this.#gaps.filter(({ isProven }) => isProven);
    const isRecent = stalls.some(({ toMs }) => nowMs - toMs < WINDOW_MS / 2);
    const missingMs = stalls.reduce((total, { fromMs, toMs }) => total + toMs - fromMs, 0);
    const spanMs = nowMs - (stalls[0]?.fromMs ?? 0);
    this.fault = isRecent && (stalls.length >= STALLS_MIN || this.fault !== null) ? missingMs / spanMs : null;
  }
}
