// Decides whether a bridge that follows the speaker may have chosen a member without a camera, and so has no video to show.
// A bridge keeps its speaker until another member talks, and shows the speaker the one before.

import type { MemberId } from './activity.ts';
import { type MeetingSlot, SLOT_MS } from './schedule.ts';

/** The time that a bridge may take to switch to a new speaker. */
const SWITCH_MS = 3_000;

export class FloorWatch {
  readonly #viewer: MemberId;
  /** From the start of the run. */
  #cameraSinceMs = Number.POSITIVE_INFINITY;
  #hasAudioOnlyTalked = false;
  #ownTurnUntilMs = Number.NEGATIVE_INFINITY;

  constructor(viewer: MemberId) {
    this.#viewer = viewer;
  }

  add(slot: number, { sounding, cameras }: MeetingSlot): void {
    const talkers = sounding.filter((member) => member !== this.#viewer);
    const mayBeShownPrevious = this.#hasAudioOnlyTalked && talkers.length < sounding.length;
    const hasOwnTurn = talkers.length === 0 && sounding.length > 0;
    if (hasOwnTurn && !cameras.has(this.#viewer)) this.#ownTurnUntilMs = (slot + 1) * SLOT_MS + SWITCH_MS;
    if (talkers.some((member) => !cameras.has(member))) {
      this.#hasAudioOnlyTalked = true;
      this.#cameraSinceMs = Number.POSITIVE_INFINITY;
    } else if (talkers.length > 0 && !mayBeShownPrevious) this.#cameraSinceMs = Math.min(this.#cameraSinceMs, slot * SLOT_MS + SWITCH_MS);
  }

  /** Whether the viewer has talked alone without a camera, so that a self view would show nothing. */
  hadOwnTurnSince(fromMs: number): boolean {
    return this.#ownTurnUntilMs > fromMs;
  }

  /** Whether any other speaker has certainly had a camera since a time from the start of the run. */
  hasCameraSince(fromMs: number): boolean {
    return this.#cameraSinceMs <= fromMs;
  }
}
