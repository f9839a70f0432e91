// Finds a meeting that the server has split into separate rooms. A member that subscribes to only some of the others misses
// nobody then, because its own room fills its subscriptions. If its signaling lists the room's publishers, that list must be as
// long as the meeting's. Otherwise the members report whom they receive, and those links must connect the whole meeting.

import { allowsSilence, type Expectation } from '../../stats/delivery-account.ts';
import { SPEAKERS_STREAM } from '../../stats/metrics/meeting-metrics.ts';
import { formatCount, plural } from '../../stats/units.ts';
import type { ActivityReport, MemberId } from './activity.ts';
import { SLOT_MS } from './schedule.ts';
import { isImpaired, type Membership } from './types.ts';

/** The slots from one check to the next. */
const CHECK_SLOTS = 4;
/** A server has this many checks to announce a new member, or to replace one that has left. */
const CONFIRMING_CHECKS = 3;
/** With one subscription each, the members of a whole room can form pairs by chance. */
const LINKS_MIN = 2;

/** Returns the members that links connect with one member, or null if those of some publisher are not known. */
function connectedMembers(
  member: MemberId,
  publishers: readonly MemberId[],
  links: ReadonlyMap<MemberId, readonly MemberId[]>,
): Set<MemberId> | null {
  const parts = new Map(publishers.map((publisher) => [publisher, new Set([publisher])]));
  for (const publisher of publishers) {
    const sources = (links.get(publisher) ?? []).filter((source) => parts.has(source));
    if (sources.length < LINKS_MIN) return null;
    for (const source of sources) {
      const pair = [parts.get(publisher), parts.get(source)] as Set<MemberId>[];
      const [smaller, larger] = pair.sort((one, other) => one.size - other.size) as [Set<MemberId>, Set<MemberId>];
      if (smaller !== larger) for (const each of smaller) parts.set(each, larger.add(each));
    }
  }
  return parts.get(member) ?? null;
}

export class RoomWatch {
  /** The members that this one has heard or seen. */
  readonly #sources = new Set<MemberId>();
  readonly #membership: Membership;
  /** The recent sizes of the server's list, because a member leaves it before the reports show that. */
  #listSizes: { readonly size: number; readonly atMs: number }[] = [];
  #failedChecks = 0;
  /** The number of other members when the split was found. */
  #expected = 0;
  /** Open while the meeting is split. */
  #expectation: Expectation | null = null;

  constructor(membership: Membership) {
    this.#membership = membership;
  }

  readonly addSource = (member: MemberId): void => void this.#sources.add(member);

  /** Takes the latest slot whose reports have arrived. */
  advance(slot: number, report: ActivityReport): void {
    if (slot % CHECK_SLOTS !== 0) return;
    const { id, meeting, session, nameOf } = this.#membership;
    const room = this.#measureRoom(slot, report);
    if (room === null || isImpaired(session) || allowsSilence(session.streamPolicy?.(SPEAKERS_STREAM), true)) return;
    this.#failedChecks = room.others < room.expected ? this.#failedChecks + 1 : 0;
    // Members that leave, as in a ramp-down, do not mend the meeting.
    if (this.#failedChecks === 0 && room.others >= this.#expected) this.#expectation?.set(true);
    if (this.#failedChecks === 0) return this.close();
    if (this.#failedChecks !== CONFIRMING_CHECKS) return;
    this.#expected = room.expected;
    this.#expectation = session.expect(SPEAKERS_STREAM, { withinMs: 0 });
    const others = `${formatCount(room.others)} of the ${plural(room.expected, 'other member')}`;
    session.fail('meeting-split', `meeting ${meeting}: ${nameOf(id)} shares its room with only ${others}`);
  }

  close(): void {
    this.#expectation?.close();
    this.#expectation = null;
  }

  /** Returns how many other members its room has and should have, or null if that is not known now. */
  #measureRoom(slot: number, report: ActivityReport): { others: number; expected: number } | null {
    const { id, call, links, unreportedPublishers, slotAt, nowMs } = this.#membership;
    const { publishers, listed } = slotAt(slot);
    const countOthers = (members: readonly MemberId[]): number => members.length - Number(members.includes(id));
    const subscriptions = call.subscriptions(true) || (call.video?.subscriptions() ?? 0);
    for (const source of this.#sources) if (!publishers.includes(source)) this.#sources.delete(source);
    if (publishers.length === 0) return null;
    // A member that receives all others misses those in another room anyway.
    if (subscriptions === 0 || subscriptions >= countOthers(publishers)) return { others: 0, expected: 0 };
    const size = call.countRoomPublishers?.() ?? null;
    if (size !== null) {
      const sinceMs = (slot - 2 * CHECK_SLOTS) * SLOT_MS;
      this.#listSizes = [...this.#listSizes.filter(({ atMs }) => atMs >= sinceMs), { size, atMs: nowMs() }];
      const others = Math.max(...this.#listSizes.map((list) => list.size));
      return listed.length === 0 ? null : { others, expected: countOthers(listed) };
    }
    if (subscriptions < LINKS_MIN || this.#sources.size < subscriptions || unreportedPublishers > 0) return null;
    report.links ??= [];
    report.links.push([id, ...this.#sources]);
    const room = connectedMembers(id, publishers, links);
    return room && { others: room.size - 1, expected: countOthers(publishers) };
  }
}
