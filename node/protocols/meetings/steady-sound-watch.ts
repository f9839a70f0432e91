// Finds a steady sound, such as hum, a whistle or static, that is louder than the speakers. Members and gain control can make
// a mix just as loud, so a listener that receives no quiet moment asks all members to pause in the meeting's idle slots. What
// stays loud through two pauses does not come from them. Times are milliseconds from the start of the run.

import type { SoundLevel } from '../media/marks/level.ts';
import { TONE_AMPLITUDE } from '../media/sources.ts';
import { SLOT_MS } from './schedule.ts';

/** The RMS level of a member that sends the default tone. Speech is sent 3 dB lower. */
const VOICE_RMS = TONE_AMPLITUDE / Math.SQRT2;
/** How much louder than another a level must be to differ from it. */
const MARGIN = 1.15;
/** A sound below -38 dBov is no fault, however quiet the speakers are. */
const LOUD_RMS_MIN = 400;
/** So many consecutive slots include an idle one, in which no mark raises the level. */
const DOUBT_SLOTS = 4;
const PAUSES_MIN = 2;
/** A doubt ends after this time if some member cannot pause. */
const DOUBT_MS_MAX = 30_000;
/** Levels are measured about every 100 ms. A mixer that suppresses silence sends nothing in a quiet moment. */
const LEVEL_GAP_MS_MAX = 400;
const SILENCE: SoundLevel = { toneRms: 0, otherRms: 0 };

export interface SlotAudio {
  readonly slot: number;
  /** All other members certainly sent silence. */
  readonly isPause: boolean;
  /** What the path has done to the recent marks. */
  readonly gain: number;
  readonly delayMs: number;
}

export class SteadySoundWatch {
  /** How much louder than a speaker the sound is, as a ratio. Null unless it is a fault. */
  fault: number | null = null;
  #loudRms = MARGIN * VOICE_RMS;
  #lastMs = Number.NEGATIVE_INFINITY;
  /** Since then, every level was loud, and the lowest was `#floorRms`. */
  #loudSinceMs = 0;
  #floorRms = 0;
  /** The lowest levels of the current series of unexplained slots, and its length. */
  #lowest: SoundLevel | null = null;
  #unexplainedSlots = 0;
  /** The levels that a pause has shown to come from the members. */
  #explained = SILENCE;
  /** The quiet moment that has ended the last doubt. Later reports show whether a pause has caused it. */
  #quietMoment: { readonly atMs: number; readonly level: SoundLevel } | null = null;
  #doubt: { readonly sinceMs: number; readonly level: SoundLevel; readonly pauseEndsMs: number[] } | null = null;

  get wantsPause(): boolean {
    return this.#doubt !== null;
  }

  add({ toneRms, otherRms }: SoundLevel, atMs: number): void {
    const rms = Math.hypot(toneRms, otherRms);
    const isStillLoud = rms > this.#loudRms && atMs - this.#lastMs <= LEVEL_GAP_MS_MAX;
    if (!isStillLoud) this.#loudSinceMs = atMs;
    this.#floorRms = isStillLoud && this.#floorRms > this.#loudRms ? Math.min(this.#floorRms, rms) : rms;
    this.#lastMs = atMs;
    const lowest = this.#lowest ?? { toneRms, otherRms };
    this.#lowest = { toneRms: Math.min(lowest.toneRms, toneRms), otherRms: Math.min(lowest.otherRms, otherRms) };
  }

  /** Takes the next slot whose reports have arrived. */
  advance({ slot, isPause, gain, delayMs }: SlotAudio): void {
    const voiceRms = VOICE_RMS * gain;
    this.#loudRms = Math.max(LOUD_RMS_MIN, MARGIN * voiceRms);
    const doubt = this.#doubt;
    const hasQuietMoment = doubt !== null && (this.#loudSinceMs > doubt.sinceMs || this.#lastMs < slot * SLOT_MS);
    if (hasQuietMoment)
      this.#quietMoment = { atMs: this.#loudSinceMs > doubt.sinceMs ? this.#loudSinceMs : this.#lastMs, level: doubt.level };
    const quietMoment = this.#quietMoment;
    const isDuringPause = isPause && quietMoment !== null && Math.abs(quietMoment.atMs - delayMs - (slot + 0.5) * SLOT_MS) < SLOT_MS;
    if (isDuringPause && this.fault === null) this.#explained = quietMoment.level;
    if (doubt === null) return this.#lookForDoubt();
    const hasExpired = this.fault === null && this.#lastMs - doubt.sinceMs > DOUBT_MS_MAX;
    if (hasExpired) this.#explained = doubt.level;
    if (this.fault !== null) this.#quietMoment = null;
    if (hasQuietMoment || hasExpired) {
      [this.#doubt, this.fault, this.#lowest] = [null, null, null];
      return;
    }
    if (isPause && doubt.pauseEndsMs.length < PAUSES_MIN) doubt.pauseEndsMs.push((slot + 1) * SLOT_MS);
    const heardPauses = doubt.pauseEndsMs.filter((endMs) => endMs + delayMs <= this.#lastMs).length;
    if (heardPauses === PAUSES_MIN) this.fault = this.#floorRms / voiceRms;
  }

  /** The default tones are measured apart, so that they hide no other sound that begins later. */
  #lookForDoubt(): void {
    const level = this.#lowest ?? SILENCE;
    const explained = this.#explained;
    const exceeds = (rms: number, explainedRms: number): boolean => rms > Math.max(this.#loudRms, MARGIN * explainedRms);
    const isUnexplained = exceeds(level.otherRms, explained.otherRms) || exceeds(level.toneRms, explained.toneRms);
    this.#unexplainedSlots = isUnexplained ? this.#unexplainedSlots + 1 : 0;
    if (isUnexplained && this.#unexplainedSlots < DOUBT_SLOTS) return;
    if (isUnexplained && this.#lastMs - this.#loudSinceMs >= (DOUBT_SLOTS - 1) * SLOT_MS)
      this.#doubt = { sinceMs: this.#lastMs, level, pauseEndsMs: [] };
    [this.#lowest, this.#unexplainedSlots] = [null, 0];
  }
}
