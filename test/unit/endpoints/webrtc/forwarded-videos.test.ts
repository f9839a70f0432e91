// Tests which videos a SIP caller misses, with the real reports of its meeting and a manual clock.

import { expect, it } from 'vitest';
import { watchForwardedVideos } from '../../../../node/endpoints/webrtc/signalling/sip/forwarded-videos.ts';
import { Voice } from '../../../../node/protocols/media/marks/voice.ts';
import type { ActivityReport } from '../../../../node/protocols/meetings/activity.ts';
import { MeetingLog } from '../../../../node/protocols/meetings/meeting-log.ts';
import { MeetingMember } from '../../../../node/protocols/meetings/member.ts';
import { SLOT_MS } from '../../../../node/protocols/meetings/schedule.ts';
import type { MemberSession } from '../../../../node/protocols/meetings/types.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const LAG_SLOTS = 4;
const MEMBERS = 6;

/** `senders` includes the caller. Returns, for each video that was ever missed, whether it is still missing after a minute. */
async function missedVideos(senders: (s: number) => number, offered: (s: number) => number | null, videosMax = 50): Promise<boolean[]> {
  const clock = new ManualClock(0);
  const log = new MeetingLog();
  const nowS = (): number => clock.nowMs() / 1000;
  const session = { runStartMs: 0, impairment: 'none' } as MemberSession;
  const shared = {
    meeting: 0,
    meetingCount: 1,
    session,
    verify: null,
    unreportedPublishers: 0,
    links: log.links,
    nowMs: clock.nowMs,
    slotAt: log.slotAt,
  };
  const members = Array.from({ length: MEMBERS }, (_, id) => {
    const call = { dialedMs: 0, isPublisher: true, subscriptions: () => 0, takesTurns: false, sendsVideo: () => id < senders(nowS()) };
    return new MeetingMember({ ...shared, id, call, nameOf: String }, new Voice({ sendsMarks: false }), () => {});
  });
  for (const member of members) member.enter();
  const missed: (() => boolean)[] = [];
  watchForwardedVideos({
    clock,
    host: { client: clock, expectOffer: (_kind, _name, isMissing) => missed.push(isMissing) },
    member: members[0]!,
    videosMax,
    countOffered: () => offered(nowS()),
  });
  for (let slot = 1; nowS() < 60; slot++) {
    await clock.advance(SLOT_MS);
    const report: ActivityReport = { slot: slot - 1, members: [], flags: [], marks: [], suspects: [] };
    for (const member of members)
      member.advance({ slot, knownSlot: slot - LAG_SLOTS, isLate: false, isDisturbed: false, hasStalled: false }, report);
    for (const [index, id] of report.members.entries()) log.addMember(report.slot, id, report.flags[index]!);
  }
  return missed.map((isMissing) => isMissing());
}

const all = (): number => MEMBERS;
const dwindling = (s: number): number => Math.min(MEMBERS, Math.max(1, Math.ceil((45 - s) / 3)));

it.each<[string, Parameters<typeof missedVideos>, boolean[]]>([
  ['forwards all videos', [all, () => 5], []],
  ['omits two', [all, () => 3], [true, true]],
  ['adds one of the two later', [all, (s) => (s < 40 ? 3 : 4)], [true, false]],
  ['removes one of a member that stays', [all, (s) => (s < 40 ? 5 : 4)], [true]],
  ['greets new members first', [all, (s) => (s < 12 ? 1 : 5)], []],
  ['removes videos before the reports show their end', [dwindling, (s) => dwindling(s) - 1], []],
  ['has a declared limit', [all, () => 3, 3], []],
  ['mixes the videos', [all, () => null], []],
])('judges a bridge that %s', async (_, meeting, expected) => {
  expect(await missedVideos(...meeting)).toEqual(expected);
});
