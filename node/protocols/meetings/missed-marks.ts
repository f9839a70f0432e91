// Keeps the marks that a listener expects but has not heard, and decides from them which speakers are missing.

import type { MemberId, SentMark } from './activity.ts';

/** Consecutive misses that make a speaker missing. */
const SPEAKER_MISSES = 3;
/** This many of them must come after both sides have had time to join, so that a single lost mark fails nothing. */
const FIRM_MISSES = 2;
/** Consecutive misses, of whichever speakers, that make the whole meeting unheard. */
const MEETING_MISSES = 8;
/** Bounds the memory for a speaker that stays missing. */
const MARKS_MAX = 16;

interface ExpectedMark {
  readonly speaker: MemberId;
  readonly slot: number;
  /** Neither side was still joining. */
  readonly isFirm: boolean;
  /** Neither side may still have been waiting for its announcement, so a miss counts even if it is the only one. */
  readonly isSettled: boolean;
  /** The scenario impairs one side, so a miss is counted but accuses nobody. */
  isExcused: boolean;
  readonly isSpoken: boolean;
  isCounted: boolean;
}

const hasFirmMisses = (marks: readonly ExpectedMark[]): boolean => marks.filter(({ isFirm }) => isFirm).length >= FIRM_MISSES;

/** Noise suppression may have removed the tones, so the misses must include a spoken mark, or be twice as many. */
const areEnough = (misses: readonly ExpectedMark[], countMin: number): boolean =>
  misses.length >= (misses.some(({ isSpoken }) => isSpoken) ? countMin : 2 * countMin);

export class MissedMarks {
  /** By speaker, the marks since the last one that was heard. */
  readonly #unheard = new Map<MemberId, ExpectedMark[]>();
  /** The same for muted speakers. A speaker who talks only briefly would otherwise never miss enough marks. */
  readonly #dormant = new Map<MemberId, ExpectedMark[]>();
  /** The marks of all speakers since the last one that was heard. */
  #streak: ExpectedMark[] = [];
  /** The slots of the last period in which nobody was heard. */
  #outage = { from: 0, to: 0 };
  #lastHeardSlot = Number.NEGATIVE_INFINITY;
  /** The marks up to this slot should have arrived. */
  dueSlot = Number.NEGATIVE_INFINITY;

  get suspects(): MemberId[] {
    return [...this.#unheard.keys()];
  }

  /** Whether a mark that the speaker sent before the slot is still unheard. */
  hasMissedBefore(speaker: MemberId, slot: number): boolean {
    return (this.#unheard.get(speaker) ?? this.#dormant.get(speaker) ?? []).some((mark) => mark.slot < slot);
  }

  expect({ speaker, isSpoken = false }: SentMark, slot: number, weight: Pick<ExpectedMark, 'isFirm' | 'isSettled' | 'isExcused'>): void {
    const mark = { speaker, slot, ...weight, isSpoken, isCounted: false };
    const earlier = this.#unheard.get(speaker) ?? this.#dormant.get(speaker) ?? [];
    this.#dormant.delete(speaker);
    this.#unheard.set(speaker, [...earlier, mark].slice(-MARKS_MAX));
    if (this.#streak.push(mark) > MARKS_MAX) this.#streak.shift();
  }

  /** Returns the number of the speaker's earlier marks that have turned out to be lost. */
  hear(speaker: MemberId, slot: number): number {
    if (this.#streak.length >= MEETING_MISSES) this.#outage = { from: this.#lastHeardSlot, to: slot };
    this.#lastHeardSlot = slot;
    this.#dormant.delete(speaker);
    if (this.#unheard.size === 0) return 0;
    this.#streak = this.#streak.filter((mark) => mark.slot > slot);
    const earlier = (this.#unheard.get(speaker) ?? []).filter((mark) => mark.slot < slot);
    const isInOutage = (mark: ExpectedMark): boolean => mark.slot > this.#outage.from && mark.slot < this.#outage.to;
    // The end of an outage would otherwise show only after every speaker has marked again.
    const hasOutageEnded = earlier.some(isInOutage);
    this.forget((mark) => (mark.speaker === speaker && mark.slot <= slot) || (hasOutageEnded && isInOutage(mark)));
    return earlier.filter(({ isSettled, isCounted }) => isSettled && !isCounted).length;
  }

  /** Excuses the marks that are still on their way. */
  excusePending(): void {
    for (const marks of this.#unheard.values()) for (const mark of marks) mark.isExcused ||= mark.slot > this.dueSlot;
  }

  forget(isIrrelevant: (mark: ExpectedMark) => boolean): void {
    if (this.#unheard.size + this.#dormant.size === 0) return;
    this.#streak = this.#streak.filter((mark) => !isIrrelevant(mark));
    for (const bySpeaker of [this.#unheard, this.#dormant])
      for (const [speaker, marks] of bySpeaker) {
        const kept = marks.filter((mark) => !isIrrelevant(mark));
        if (kept.length === 0) bySpeaker.delete(speaker);
        else bySpeaker.set(speaker, kept);
      }
  }

  /** Ends the fault of a muted speaker until its next mark is missed too. */
  setAside(speaker: MemberId): void {
    const marks = this.#unheard.get(speaker) ?? [];
    this.forget((mark) => mark.speaker === speaker);
    this.#dormant.set(speaker, marks.slice(1 - SPEAKER_MISSES));
  }

  /** Returns the speaker of each missed mark that has not been counted yet. Those of the joining time count only for `missing` speakers. */
  takeMisses(missing: readonly MemberId[]): MemberId[] {
    const misses = [...this.#unheard.values()]
      .flat()
      .filter(({ speaker, slot, isSettled, isCounted }) => slot <= this.dueSlot && !isCounted && (isSettled || missing.includes(speaker)));
    for (const mark of misses) mark.isCounted = true;
    return misses.map(({ speaker }) => speaker);
  }

  /** `needsFewer` selects the speakers for whom the firm misses alone are enough. */
  missingSpeakers(needsFewer: (speaker: MemberId) => boolean): MemberId[] {
    return this.suspects.filter((speaker) => {
      const misses = this.#overdue(this.#unheard.get(speaker) ?? []);
      return hasFirmMisses(misses) && (areEnough(misses, SPEAKER_MISSES) || needsFewer(speaker));
    });
  }

  /** The speakers whose latest mark was missed. */
  overdueSpeakers(): MemberId[] {
    return this.suspects.filter((speaker) => this.#overdue(this.#unheard.get(speaker) ?? []).length > 0);
  }

  /** Whether the latest marks were all missed, and came from enough of the meeting's other speakers. */
  isMeetingUnheard(speakerCount: number): boolean {
    const misses = this.#overdue(this.#streak);
    const missesMin = Math.min(MEETING_MISSES, SPEAKER_MISSES + Math.max(0, speakerCount - 1));
    if (!areEnough(misses, missesMin) || !hasFirmMisses(misses)) return false;
    return new Set(misses.map(({ speaker }) => speaker)).size >= Math.min(speakerCount, MEETING_MISSES);
  }

  /** Returns those of the marks that count against the bridge. */
  #overdue(marks: readonly ExpectedMark[]): ExpectedMark[] {
    return marks.filter(({ slot, isExcused }) => slot <= this.dueSlot && !isExcused);
  }
}
