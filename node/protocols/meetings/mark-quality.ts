// Decides from the recent marks of each speaker whether a measurement, such as the delay, stays above its limit. The marks of
// all speakers together reveal a fault of the whole mix sooner, which matters in a large meeting.

import type { MemberId } from './activity.ts';

/** Consecutive bad marks that establish a fault, of one speaker and of all. */
const SPEAKER_MARKS = 3;
const MIX_MARKS = 5;

export class MarkQuality {
  readonly #limit: number;
  readonly #recent: number[] = [];
  /** The speakers whose last mark was bad, or who have had only one good mark since a fault. */
  readonly #streaks = new Map<MemberId, { badMarks: number; value: number; isRecovering: boolean }>();
  #isMixBad = false;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get suspects(): Iterable<MemberId> {
    return this.#streaks.keys();
  }

  /** The median of the recent marks, or the value of a speaker with a fault. */
  get value(): number {
    return this.fault?.value ?? this.#median();
  }

  /** The value of a fault, or else the value that all recent marks reached. */
  get sustainedValue(): number {
    return this.fault?.value ?? (this.#recent.length < MIX_MARKS ? 0 : Math.min(...this.#recent));
  }

  /** `speaker` is null if the fault affects the whole mix. */
  get fault(): { readonly speaker: MemberId | null; readonly value: number } | null {
    if (this.#isMixBad) return { speaker: null, value: this.#median() };
    for (const [speaker, { badMarks, value }] of this.#streaks) if (badMarks >= SPEAKER_MARKS) return { speaker, value };
    return null;
  }

  add(speaker: MemberId, value: number): void {
    const streak = this.#streaks.get(speaker);
    if (value > this.#limit) this.#streaks.set(speaker, { badMarks: (streak?.badMarks ?? 0) + 1, value, isRecovering: false });
    else if (streak !== undefined && streak.badMarks >= SPEAKER_MARKS && !streak.isRecovering) streak.isRecovering = true;
    else this.#streaks.delete(speaker);

    if (this.#recent.push(value) > MIX_MARKS) this.#recent.shift();
    const badMarks = this.#recent.filter((each) => each > this.#limit).length;
    if (badMarks === MIX_MARKS) this.#isMixBad = true;
    if (!this.#isMixBad || badMarks > 1) return;
    this.#isMixBad = false;
    this.#streaks.clear();
  }

  /** Forgets the speakers who have no chance to show a recovery. */
  retain(isActive: (speaker: MemberId) => boolean): void {
    for (const speaker of this.#streaks.keys()) if (!isActive(speaker)) this.#streaks.delete(speaker);
    if (this.#streaks.size === 0) this.#isMixBad = false;
  }

  #median(): number {
    return this.#recent.toSorted((left, right) => left - right)[(this.#recent.length - 1) >> 1] ?? 0;
  }
}
