// Decides from the recent marks of each speaker whether a measurement, such as the delay, stays above its limit. The marks of
// all speakers together reveal a fault of the whole mix sooner, which matters in a large meeting.

import type { MemberId } from './activity.ts';
import type { DropoutEvidence } from './dropout-evidence.ts';

/** Consecutive bad marks that establish a fault, of one speaker and of all. */
const SPEAKER_MARKS = 3;
const MIX_MARKS = 5;
/** Random loss spares some marks, so `MIX_MARKS` bad ones among this many establish an intermittent fault. */
const WINDOW_MARKS = 8;

interface RecentMark {
  readonly speaker: MemberId;
  readonly value: number;
  /** It is bad, and its speaker has since left or been muted. */
  isStale: boolean;
}

interface QualityFault {
  /** Empty if the fault affects the whole mix. */
  readonly speakers: readonly MemberId[];
  readonly value: number;
}

const lowerMedian = (values: readonly number[]): number => values.toSorted((left, right) => left - right)[(values.length - 1) >> 1] ?? 0;

export class MarkQuality {
  readonly #limit: number;
  readonly #speakerMarks: number;
  readonly #recent: RecentMark[] = [];
  /** The speakers whose last mark was bad, or who have had only one good mark since a fault. */
  readonly #streaks = new Map<MemberId, { badMarks: number; value: number; isRecovering: boolean }>();
  #mix: 'good' | 'intermittent' | 'bad' = 'good';
  readonly #evidence: DropoutEvidence | undefined;
  #isConfirmed = false;

  /** With `evidence`, a fault begins only once that is sufficient. */
  constructor(limit: number, speakerMarks = SPEAKER_MARKS, evidence?: DropoutEvidence) {
    this.#evidence = evidence;
    this.#speakerMarks = speakerMarks;
    this.#limit = limit;
  }

  get suspects(): Iterable<MemberId> {
    return this.#streaks.keys();
  }

  /** The median of the recent marks, or the value of a speaker with a fault. */
  get value(): number {
    return this.fault?.value ?? lowerMedian(this.#lastValues());
  }

  /** The value of a fault, or else the value that all recent marks reached. */
  get sustainedValue(): number {
    return this.fault?.value ?? (this.#recent.length < MIX_MARKS ? 0 : Math.min(...this.#lastValues()));
  }

  get fault(): QualityFault | null {
    return this.#isConfirmed ? this.#findFault() : null;
  }

  #findFault(): QualityFault | null {
    if (this.#mix !== 'bad')
      for (const [speaker, { badMarks, value }] of this.#streaks) if (badMarks >= this.#speakerMarks) return { speakers: [speaker], value };
    if (this.#mix === 'good') return null;
    const badMarks = this.#badMarksAmong(WINDOW_MARKS);
    const speakers = this.#mix === 'bad' ? [] : [...new Set(badMarks.map(({ speaker }) => speaker))];
    return { speakers, value: lowerMedian(badMarks.map(({ value }) => value)) };
  }

  add(speaker: MemberId, value: number): void {
    const streak = this.#streaks.get(speaker);
    if (value > this.#limit) this.#streaks.set(speaker, { badMarks: (streak?.badMarks ?? 0) + 1, value, isRecovering: false });
    else if (streak !== undefined && streak.badMarks >= this.#speakerMarks && !streak.isRecovering) streak.isRecovering = true;
    else this.#streaks.delete(speaker);

    if (this.#recent.push({ speaker, value, isStale: false }) > WINDOW_MARKS) this.#recent.shift();
    this.#judgeMix();
    this.#evidence?.add(speaker, value);
    this.#isConfirmed = this.#findFault() !== null && (this.#isConfirmed || (this.#evidence?.isSufficient ?? true));
  }

  /** Forgets the speakers who have no chance to show a recovery. */
  retain(isActive: (speaker: MemberId) => boolean): void {
    for (const mark of this.#recent) mark.isStale ||= mark.value > this.#limit && !isActive(mark.speaker);
    let hasFaultySpeakerLeft = false;
    for (const [speaker, { badMarks }] of this.#streaks) {
      if (isActive(speaker)) continue;
      this.#streaks.delete(speaker);
      hasFaultySpeakerLeft ||= badMarks >= this.#speakerMarks;
    }
    if (this.#mix === 'good' || (this.#mix === 'bad' && this.#streaks.size > 0)) return;
    // The good marks of the remaining speakers would otherwise pass for a recovery.
    if (hasFaultySpeakerLeft || this.#countCurrentBadMarks() === 0) this.#mix = 'good';
  }

  #judgeMix(): void {
    const badMarks = this.#badMarksAmong(MIX_MARKS).length;
    if (badMarks === MIX_MARKS) this.#mix = 'bad';
    else if (badMarks <= 1) {
      // An intermittent fault can be that of a few speakers, who must each show their own recovery.
      if (this.#mix === 'bad') this.#streaks.clear();
      this.#mix = 'good';
    } else if (this.#mix === 'good' && this.#countCurrentBadMarks() >= MIX_MARKS) this.#mix = 'intermittent';
  }

  #badMarksAmong(count: number): RecentMark[] {
    return this.#recent.slice(-count).filter(({ value }) => value > this.#limit);
  }

  #countCurrentBadMarks(): number {
    return this.#badMarksAmong(WINDOW_MARKS).filter(({ isStale }) => !isStale).length;
  }

  #lastValues(): number[] {
    return this.#recent.slice(-MIX_MARKS).map(({ value }) => value);
  }
}
