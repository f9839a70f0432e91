// Decides whether a listener receives only silence although other members of its meeting send sound. It needs no speaker
// marks, so it also applies to meetings that are not verified, whose target may be an echo service.

import { SLOT_MS } from './schedule.ts';

/** The sound that must go unheard. It exceeds the delay of any working bridge. */
export const SILENT_MS = 5000;
const SILENT_SLOTS = Math.ceil(SILENT_MS / SLOT_MS);
/** Noise suppression removes tones, so they must go unheard for long enough to ask for a spoken mark and to receive it. */
const TONE_SLOTS = 2 * SILENT_SLOTS;
/** After this much, a score would be premature. */
const DOUBT_SLOTS = 2;
/** When the others have sent no sound for this long, silence is what the listener should receive. */
const QUIET_SLOTS = 2 * SILENT_SLOTS;

export interface SlotSound {
  readonly isReceived: boolean;
  readonly isSentByOthers: boolean;
  readonly isSentBySelf: boolean;
  /** Nothing proves that the sound of the others would pass noise suppression. */
  readonly mayBeOnlyTones: boolean;
}

export class SilenceWatch {
  #mayBeEcho: boolean;
  /** Since the last received sound: the slots in which others sent sound, and those in which the listener did. */
  #unheardSlots = 0;
  #ownSlots = 0;
  /** Whether any of the unheard sound was more than tones. */
  #hasMissedSpeech = false;
  /** Since the listener last sent sound: the slots in which it received some. */
  #foreignSlots = 0;
  #quietSlots = 0;

  /** An echo service returns silence to a silent listener, whatever the other members send. */
  constructor(mayBeEcho: boolean) {
    this.#mayBeEcho = mayBeEcho;
  }

  get isSilent(): boolean {
    const slotsMin = this.#hasMissedSpeech ? SILENT_SLOTS : TONE_SLOTS;
    return this.#quietSlots < QUIET_SLOTS && this.#unheardSlots >= slotsMin && (!this.#mayBeEcho || this.#ownSlots > DOUBT_SLOTS);
  }

  get isInDoubt(): boolean {
    return this.#unheardSlots >= DOUBT_SLOTS && (!this.#mayBeEcho || this.#ownSlots >= DOUBT_SLOTS);
  }

  add({ isReceived, isSentByOthers, isSentBySelf, mayBeOnlyTones }: SlotSound): void {
    this.#quietSlots = isSentByOthers ? 0 : this.#quietSlots + 1;
    if (this.#quietSlots >= QUIET_SLOTS && this.#unheardSlots < SILENT_SLOTS) this.reset();
    this.#unheardSlots = isReceived ? 0 : this.#unheardSlots + Number(isSentByOthers);
    this.#hasMissedSpeech = !isReceived && (this.#hasMissedSpeech || (isSentByOthers && !mayBeOnlyTones));
    this.#ownSlots = isReceived ? 0 : this.#ownSlots + Number(isSentBySelf);
    this.#foreignSlots = isSentBySelf ? 0 : this.#foreignSlots + Number(isReceived && isSentByOthers);
    if (this.#foreignSlots >= SILENT_SLOTS) this.#mayBeEcho = false;
  }

  reset(): void {
    this.#unheardSlots = 0;
    this.#ownSlots = 0;
    this.#hasMissedSpeech = false;
  }
}
