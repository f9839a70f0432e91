// Tells choppy audio from random loss that concealment hides. At 2 % loss on each leg, a quarter of all marks lose two packets,
// so a few bad marks in a row prove nothing. A cumulative sum (Page's CUSUM test) of the audio that is missing beyond what
// such loss explains must also be large, for the whole mix or for one speaker.

import type { MemberId } from './activity.ts';

/** Between the 4.5 % that such loss takes from a mark and the 10 % at which users are dissatisfied. */
const EXPLAINED_RATIO = 0.075;
/** Limits the weight of one mark, so that a single stall is no evidence. */
const DROPOUT_RATIO_MAX = 0.25;
/** Three marks that lose a quarter reach it, and so do four that lose a fifth. Chance does in less than one of 100,000. */
const SUM_MIN = 0.49;

const nextSum = (sum: number, dropoutRatio: number): number =>
  Math.max(0, Math.min(SUM_MIN, sum + Math.min(dropoutRatio, DROPOUT_RATIO_MAX) - EXPLAINED_RATIO));

export class DropoutEvidence {
  #mixSum = 0;
  /** Only the sums above zero. */
  readonly #speakerSums = new Map<MemberId, number>();

  get isSufficient(): boolean {
    return this.#mixSum === SUM_MIN || this.#speakerSums.values().some((sum) => sum === SUM_MIN);
  }

  add(speaker: MemberId, dropoutRatio: number): void {
    this.#mixSum = nextSum(this.#mixSum, dropoutRatio);
    const speakerSum = nextSum(this.#speakerSums.get(speaker) ?? 0, dropoutRatio);
    if (speakerSum > 0) this.#speakerSums.set(speaker, speakerSum);
    else this.#speakerSums.delete(speaker);
  }

  retain(isPresent: (speaker: MemberId) => boolean): void {
    for (const speaker of this.#speakerSums.keys()) if (!isPresent(speaker)) this.#speakerSums.delete(speaker);
  }
}
