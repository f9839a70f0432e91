// Follows who has the floor, for a viewer that should see the speaker. A bridge keeps its speaker until another member talks,
// and shows the speaker the one before. It may thus have chosen a member without a camera, and have no video to show. If the
// members take turns, it must show each of them in its turn.

import type { MemberId } from './activity.ts';
import { type MeetingSlot, SLOT_MS } from './schedule.ts';
import type { VideoRoster } from './video-roster.ts';

/** The time that a bridge may take to switch to a new speaker. */
const SWITCH_MS = 3_000;
/** A speaker counts as unseen once it was due in this many slots, each of which has one of its stamps. */
const UNSEEN_SLOTS = 2;
/** Covers an excerpt that has waited for the decoder. */
const DUE_SLOTS_MAX = 32;

export class FloorWatch {
  readonly #viewer: MemberId;
  /** From the start of the run. */
  #cameraSinceMs = Number.POSITIVE_INFINITY;
  #hasAudioOnlyTalked = false;
  #ownTurnUntilMs = Number.NEGATIVE_INFINITY;
  #turn: { readonly speaker: MemberId; readonly sinceMs: number } | null = null;
  /** The recent slots in which another member had talked alone for long enough to be shown. */
  readonly #dueSlots: { readonly speaker: MemberId; readonly startMs: number }[] = [];
  /** By speaker, how many of those slots were observed since it was last seen. */
  readonly #unseenSlots = new Map<MemberId, number>();

  constructor(viewer: MemberId) {
    this.#viewer = viewer;
  }

  add(slot: number, reported: MeetingSlot): void {
    const { sounding, cameras } = reported;
    const talkers = sounding.filter((member) => member !== this.#viewer);
    const mayBeShownPrevious = this.#hasAudioOnlyTalked && talkers.length < sounding.length;
    const hasOwnTurn = talkers.length === 0 && sounding.length > 0;
    if (hasOwnTurn && !cameras.has(this.#viewer)) this.#ownTurnUntilMs = (slot + 1) * SLOT_MS + SWITCH_MS;
    if (talkers.some((member) => !cameras.has(member))) {
      this.#hasAudioOnlyTalked = true;
      this.#cameraSinceMs = Number.POSITIVE_INFINITY;
    } else if (talkers.length > 0 && !mayBeShownPrevious) this.#cameraSinceMs = Math.min(this.#cameraSinceMs, slot * SLOT_MS + SWITCH_MS);
    this.#followTurn(slot * SLOT_MS, reported);
  }

  #followTurn(startMs: number, { sounding, speakers, turnTakers }: MeetingSlot): void {
    const [speaker = -1] = speakers;
    const isAlone = speakers.length === 1 && turnTakers.includes(speaker) && sounding.every((member) => member === speaker);
    if (!isAlone) this.#turn = null;
    // A turn begins during the slot before the first one in which its speaker is alone.
    else if (this.#turn?.speaker !== speaker) this.#turn = sounding.length > 0 ? { speaker, sinceMs: startMs - SLOT_MS } : null;
    if (this.#turn === null || speaker === this.#viewer || sounding.length === 0 || startMs - this.#turn.sinceMs < SWITCH_MS) return;
    if (this.#dueSlots.push({ speaker, startMs }) > DUE_SLOTS_MAX) this.#dueSlots.shift();
  }

  /**
   * Takes an observation, and returns the members that have had their turn and have not been seen since. Visual marks
   * identify only a member that is shown for the whole excerpt.
   */
  unseenSpeakers({ fromMs, toMs, expected }: VideoRoster, seen: ReadonlyMap<MemberId, unknown>, isExcerpt: boolean): MemberId[] {
    const unseenSlots = this.#unseenSlots;
    const dueSlots = this.#dueSlots.filter(({ startMs }) => startMs + SLOT_MS > fromMs && startMs < toMs);
    const isOneTurn = dueSlots.length * SLOT_MS >= toMs - fromMs;
    if (isOneTurn || !isExcerpt) for (const { speaker } of dueSlots) unseenSlots.set(speaker, (unseenSlots.get(speaker) ?? 0) + 1);
    for (const speaker of unseenSlots.keys()) if (seen.has(speaker) || !expected.includes(speaker)) unseenSlots.delete(speaker);
    return [...unseenSlots].flatMap(([speaker, slots]) => (slots >= UNSEEN_SLOTS ? speaker : []));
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
