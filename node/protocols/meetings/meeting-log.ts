// What the reports of all workers say about one meeting, by time slot. A member that vanishes from the reports without
// having left may still be talking. Its marks could be mistaken for those of others, so such a slot proves nothing.

import { ACTIVITY, type MemberId } from './activity.ts';
import type { HearingTable } from './hearing.ts';
import { emptySlot, type MeetingSlot, SLOT_MS } from './schedule.ts';

/** By default, a node that is cut off from the swarm has stopped its load after this time. */
const VANISHED_SLOTS = 15_000 / SLOT_MS;
const NOTHING_REPORTED = emptySlot();

export class MeetingLog {
  localMembers = 0;
  hearing: HearingTable | undefined;
  seeing: HearingTable | undefined;
  /** By member with limited subscriptions, those that it receives. */
  readonly links = new Map<MemberId, readonly MemberId[]>();
  readonly #slots = new Map<number, MeetingSlot>();
  /** By current member, the last completed slot in which it was reported. */
  readonly #lastSlots = new Map<MemberId, number>();
  #previous = NOTHING_REPORTED;

  readonly slotAt = (slot: number): MeetingSlot => this.#slots.get(slot) ?? NOTHING_REPORTED;

  /** Returns a slot to add to. */
  open(slot: number): MeetingSlot {
    if (!this.#slots.has(slot)) this.#slots.set(slot, emptySlot());
    return this.slotAt(slot);
  }

  addMember(slot: number, member: MemberId, flags: number): void {
    const { publishers, speakers, sounding, silent, listed, turnTakers, videoSenders, cameras, leavers } = this.open(slot);
    (flags & ACTIVITY.hasLeft ? leavers : publishers).push(member);
    this.hearing?.addMember(member, (flags & ACTIVITY.hasLeft) !== 0);
    if (flags & ACTIVITY.speaks) speakers.push(member);
    if (flags & ACTIVITY.sentSound) sounding.push(member);
    if (flags & ACTIVITY.wasSilent) silent.push(member);
    if (flags & ACTIVITY.isListed) listed.push(member);
    if (flags & ACTIVITY.hasLeft) this.links.delete(member);
    if (flags & ACTIVITY.takesTurns) turnTakers.push(member);
    if (flags & ACTIVITY.sendsVideo) videoSenders.push(member);
    if (flags & ACTIVITY.hasCamera) cameras.set(member, flags);
    if (flags & (ACTIVITY.hasCamera | ACTIVITY.hasLeft)) this.seeing?.addMember(member, (flags & ACTIVITY.hasLeft) !== 0);
  }

  /** A member whose reports come too late stays vanished for as long as they do. */
  addLateMember(completedSlot: number, member: MemberId, flags: number): void {
    if (flags & ACTIVITY.hasLeft) this.#lastSlots.delete(member);
    else this.#lastSlots.set(member, completedSlot);
  }

  /** No further report of the slot is accepted. `keptSlots` earlier ones remain available. */
  complete(slot: number, keptSlots: number): void {
    const { publishers, leavers } = this.slotAt(slot);
    for (const member of leavers) this.#lastSlots.delete(member);
    for (const member of publishers) this.#lastSlots.set(member, slot);
    if (this.#lastSlots.size > publishers.length) {
      this.#slots.set(slot, { ...this.#previous, marks: [], sounding: [], silent: [], listed: [], videoSenders: [], cameras: new Map() });
      for (const [member, lastSlot] of this.#lastSlots) if (slot - lastSlot >= VANISHED_SLOTS) this.#lastSlots.delete(member);
    }
    this.#previous = this.slotAt(slot);
    for (const each of this.#slots.keys()) if (each < slot - keptSlots) this.#slots.delete(each);
  }
}
