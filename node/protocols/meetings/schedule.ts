// Decides which member of a meeting sends a speaker mark in each time slot, and whose turn it is to talk. All members
// compute the same answer from the same reports. If they differ, two marks collide, which the next reports reveal.

import { hashInts } from '../../base/rng.ts';
import { endpointIndexOf, groupIndexOf, type MemberId, type SentMark } from './activity.ts';

/** A mark, and the time by which the delays of two speakers can differ before their marks overlap. */
export const SLOT_MS = 750;
/** A mark begins this long after its slot, so that a timer that is a little late does not cut it off. */
export const MARK_OFFSET_MS = 100;
/** One slot of each block stays idle. Two meetings that share a room jam each other's marks in all other slots. */
const BLOCK_SLOTS = 4;
/** Even a sole speaker sends its own audio most of the time. */
const ROUND_MARKS_MIN = BLOCK_SLOTS - 1;
/** The sum of more default tones and a mark clips, which destroys the mark. */
const VOICES_MAX = 5;

export const emptySlot = () => ({
  publishers: [] as MemberId[],
  speakers: [] as MemberId[],
  sounding: [] as MemberId[],
  silent: [] as MemberId[],
  listed: [] as MemberId[],
  turnTakers: [] as MemberId[],
  videoSenders: [] as MemberId[],
  /** The `ACTIVITY` of the members that may send video. */
  cameras: new Map<MemberId, number>(),
  leavers: [] as MemberId[],
  suspects: [] as MemberId[],
  toneless: [] as MemberId[],
  pauseRequests: [] as MemberId[],
  marks: [] as SentMark[],
});

/** What the members of one meeting did in one slot. */
export type MeetingSlot = Readonly<ReturnType<typeof emptySlot>>;

const hashOf = (member: MemberId, slot: number): number => hashInts(groupIndexOf(member), endpointIndexOf(member), slot);

/** Interleaves the groups, so that the loss of one group does not look like the loss of the whole meeting. */
const precedes = (left: MemberId, right: MemberId): boolean => (endpointIndexOf(left) - endpointIndexOf(right) || left - right) < 0;

const rankAmong = (members: readonly MemberId[], member: MemberId): number =>
  members.reduce((rank, other) => rank + Number(precedes(other, member)), 0);

const idlePositionOf = (meeting: number, slot: number): number => hashInts(meeting, Math.floor(slot / BLOCK_SLOTS)) % BLOCK_SLOTS;

/** Whether no member of the meeting sends a mark in the slot. */
export const isIdleSlot = (meeting: number, slot: number): boolean => slot % BLOCK_SLOTS === idlePositionOf(meeting, slot);

/** The member that has the turn is the only speaker, even before the reports show it. */
const hasSoleTurn = (member: MemberId, { speakers, turnTakers }: MeetingSlot): boolean =>
  speakers.length <= 1 && [member, ...speakers].every((each) => turnTakers.includes(each));

/** The last argument is the latest slot whose reports have reached everyone. */
export function isMarkDue(member: MemberId, meeting: number, slot: number, known: MeetingSlot): boolean {
  const { speakers, suspects } = known;
  const block = Math.floor(slot / BLOCK_SLOTS);
  const position = slot % BLOCK_SLOTS;
  const idlePosition = idlePositionOf(meeting, slot);
  if (position === idlePosition) return false;
  const markNumber = slot - block - Number(position > idlePosition);
  if (hasSoleTurn(member, known)) return markNumber % 2 === 0;
  // The others do not know of a new speaker yet. It risks a collision, because its turn may be over before they do.
  if (!speakers.includes(member)) return hashOf(member, slot) % (ROUND_MARKS_MIN * Math.max(1, speakers.length)) === 0;
  // A suspect marks again soon, because a round of a large meeting takes a minute.
  if (speakers.length > ROUND_MARKS_MIN && position === (idlePosition + 1) % BLOCK_SLOTS) {
    const repeaters = speakers.filter((speaker) => suspects.includes(speaker));
    if (repeaters.length > 0) return repeaters.includes(member) && rankAmong(repeaters, member) === block % repeaters.length;
  }
  return markNumber % Math.max(ROUND_MARKS_MIN, speakers.length) === rankAmong(speakers, member);
}

/** Whether the member must be silent for the mark of a slot. Those that keep talking change with every block. */
export function mustYield(member: MemberId, slot: number, { speakers }: MeetingSlot): boolean {
  if (speakers.length <= VOICES_MAX + 1) return false;
  return !speakers.includes(member) || (rankAmong(speakers, member) + Math.floor(slot / BLOCK_SLOTS)) % speakers.length >= VOICES_MAX;
}

/** Whether the mark of a slot may be spoken, or decides about a fault. Even a quiet recording could hide or disturb it. */
export function isDoubtedMarkDue(meeting: number, slot: number, known: MeetingSlot): boolean {
  return [...new Set([...known.suspects, ...known.toneless])].some((speaker) => isMarkDue(speaker, meeting, slot, known));
}

/** Whether a member that plays a loud recording may talk in a slot: only where no mark is due, and never together with another. */
export function mayPlayRecording(member: MemberId, meeting: number, slot: number, known: MeetingSlot): boolean {
  const { speakers } = known;
  if (hasSoleTurn(member, known) || speakers.every((speaker) => speaker === member)) return true;
  const hasSpareSlots = speakers.length < ROUND_MARKS_MIN;
  const isFree = hasSpareSlots ? !speakers.some((speaker) => isMarkDue(speaker, meeting, slot, known)) : isIdleSlot(meeting, slot);
  return isFree && speakers.includes(member) && Math.floor(slot / BLOCK_SLOTS) % speakers.length === rankAmong(speakers, member);
}

export interface MarkHistory {
  readonly count: number;
  readonly wasSpoken: boolean;
  /** Since the last mark, a listener has asked for a spoken one. */
  isAsked: boolean;
}

/**
 * Whether a member's next mark is spoken. Every other one is while a listener misses its tones. If the reports are too slow
 * to say so before the member would count as missing, every third one is.
 */
export function isMarkSpoken(member: MemberId, sent: MarkHistory, areReportsSlow: boolean, { speakers }: MeetingSlot): boolean {
  if (sent.wasSpoken) return false;
  return sent.isAsked || (areReportsSlow && (sent.count + rankAmong(speakers, member)) % ROUND_MARKS_MIN === 1);
}

/** Until any member is known to take turns, all talk. */
export const hasTurn = (member: MemberId, turn: number, { turnTakers }: MeetingSlot): boolean =>
  turnTakers.length === 0 || (turnTakers.includes(member) && turn % turnTakers.length === rankAmong(turnTakers, member));
