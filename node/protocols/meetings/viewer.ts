// The viewing side of a member of a verified meeting. It observes who is seen: by their stamps while the bridge forwards
// video, and by a sample of their visual marks while it sends a single video without stamps. video-account.ts takes the
// observations. Times are milliseconds from the start of the run.

import { allowsSilence } from '../../stats/delivery-account.ts';
import { PARTICIPANTS_STREAM, type ViewerOutcome } from '../../stats/metrics/meeting-video-metrics.ts';
import { isDecodableCodec } from '../media/codec/video/depacketize.ts';
import { QUALITY_INTERVAL_MS } from '../media/emodel.ts';
import { readMarks } from '../media/pictures/mark-reader.ts';
import { WatchedVideo, type WatchVideo } from '../media/pictures/watched-video.ts';
import { ACTIVITY, type MemberId } from './activity.ts';
import { FloorWatch } from './floor-watch.ts';
import { type MarkSample, MarkSampler } from './mark-sampler.ts';
import { SLOT_MS } from './schedule.ts';
import { isImpaired, type Membership, type VideoVerification } from './types.ts';
import { VideoAccount } from './video-account.ts';
import type { Observation } from './video-ledger.ts';
import { lastSlotOf, type Period, type VideoRoster, videoRosterOf } from './video-roster.ts';

/** An observation of stamps has several of each sender, so that a lost packet or a switch of layer hides nobody. */
const PERIOD_MS = 4 * SLOT_MS;
/** A video that cannot be decoded for longer shows nobody, despite a few good frames, unless the scenario has caused the loss. */
const UNDECODABLE_MS_MAX = PERIOD_MS / 2;

interface StampPeriod extends Period {
  readonly delaysMs: ReadonlyMap<MemberId, number>;
  /** The number of videos that arrived without stamps. */
  readonly anonymousVideos: number;
  /** The last senders of the videos that have stopped, or whose frames cannot be decoded. */
  readonly frozen: readonly (MemberId | null)[];
  readonly subscriptions: number;
}

export interface ViewingSlot {
  readonly slot: number;
  /** The latest slot whose reports have arrived. */
  readonly knownSlot: number;
  /** The call may still be in a menu, or the generator may have lost packets. */
  readonly isExcused: boolean;
}

export class MeetingViewer {
  readonly account: VideoAccount;
  readonly #membership: Membership;
  readonly #verification: VideoVerification;
  /** Null unless the viewer should see the speaker. */
  readonly #floor: FloorWatch | null;
  #videos: WatchedVideo[] = [];
  /** The current period. Null while nothing is observed. */
  #period: { readonly fromMs: number; subscriptions: number } | null = null;
  /** The periods whose reports are still on their way. */
  readonly #unjudged: StampPeriod[] = [];
  #sampler: MarkSampler | null = null;
  #lossySenderMs = Number.NEGATIVE_INFINITY;

  constructor(membership: Membership, verification: VideoVerification) {
    this.account = new VideoAccount(membership, verification);
    this.#membership = membership;
    this.#verification = verification;
    this.#floor = verification.view === 'speaker' ? new FloorWatch(membership.id) : null;
  }

  /** Whether the scenario says whom it should see. */
  get hasView(): boolean {
    return this.#verification.view !== undefined;
  }

  /** Whether the scenario has recently made the link of a sender lose packets. */
  get hasLossySender(): boolean {
    return this.#membership.nowMs() - this.#lossySenderMs < 2 * QUALITY_INTERVAL_MS;
  }

  readonly watchVideo: WatchVideo = (codecName, requestKeyframe) => {
    const video = new WatchedVideo(codecName, requestKeyframe);
    // A video that has closed still has its place in the current period.
    this.#videos = [...this.#videos.filter(({ isClosed }) => !isClosed || this.#period !== null), video];
    return video;
  };

  advance({ slot, knownSlot, isExcused }: ViewingSlot): void {
    const { id, session, slotAt } = this.#membership;
    const { cameras } = slotAt(knownSlot);
    this.#floor?.add(knownSlot, slotAt(knownSlot));
    if (cameras.values().some((flags) => flags & ACTIVITY.isLossy)) this.#lossySenderMs = slot * SLOT_MS;
    const hasVideo = this.#videos.length > 0 || cameras.size > Number(cameras.has(id));
    const subscriptions = hasVideo ? this.#verification.call.subscriptions() : 0;
    if (subscriptions === 0) return this.#pause();
    this.account.explain(isImpaired(session) ? 'impaired' : 'no-sender');
    if (isExcused || isImpaired(session)) return this.#pause();
    this.account.resume();
    this.#advancePeriod(slot * SLOT_MS, subscriptions);
    this.#updateSampler(slot * SLOT_MS, knownSlot);
    const [period] = this.#unjudged;
    if (period !== undefined && lastSlotOf(period) <= knownSlot) this.#judgeStamps(this.#unjudged.shift() as StampPeriod);
    const sample = this.#sampler?.advance(knownSlot);
    if (sample) this.#judgeMarks(sample);
  }

  close(): void {
    this.#pause();
    this.account.close();
  }

  #pause(): void {
    this.#period = null;
    this.#unjudged.length = 0;
    this.#stopSampling();
    this.account.suspend();
  }

  #stopSampling(): void {
    this.#sampler?.close();
    this.#sampler = null;
  }

  #videosSince(fromMs: number): Partial<Record<'stopped' | 'anonymous' | 'stamped', WatchedVideo[]>> {
    const sinceMs = this.#membership.session.runStartMs + fromMs;
    const open = this.#videos.filter(({ isClosed }) => !isClosed);
    return Object.groupBy(open, ({ lastPacketMs, lastStampMs }) => {
      if (lastStampMs >= sinceMs) return 'stamped';
      return lastPacketMs >= sinceMs ? 'anonymous' : 'stopped';
    });
  }

  #advancePeriod(nowMs: number, subscriptions: number): void {
    const period = this.#period;
    if (period !== null) period.subscriptions = Math.min(period.subscriptions, subscriptions);
    if (period !== null && nowMs - period.fromMs < PERIOD_MS) return;
    const isLossy = this.hasLossySender || this.#membership.session.impairedLink?.isLossy === true;
    const undecodableMsMax = isLossy ? Number.POSITIVE_INFINITY : UNDECODABLE_MS_MAX;
    const delaysMs = new Map(this.#videos.flatMap((video) => [...video.takeSenders(undecodableMsMax)]));
    this.#videos = this.#videos.filter(({ isClosed }) => !isClosed);
    this.#period = { fromMs: nowMs, subscriptions };
    if (period === null || this.#sampler !== null) return;
    const { anonymous = [], stopped = [], stamped = [] } = this.#videosSince(period.fromMs);
    const frozen = [...stopped, ...stamped].map(({ lastSender }) => lastSender);
    this.#unjudged.push({ ...period, toMs: nowMs, delaysMs, anonymousVideos: anonymous.length, frozen });
  }

  /** A bridge can change between forwarding and composing, for example when a third member joins. */
  #updateSampler(nowMs: number, knownSlot: number): void {
    const { anonymous = [], stamped = [] } = this.#videosSince(nowMs - PERIOD_MS);
    const composed = anonymous.length === 1 && stamped.length === 0 ? anonymous[0] : undefined;
    if (composed === this.#sampler?.video) return;
    this.#stopSampling();
    if (composed === undefined) return;
    const obstacle = this.#obstacleTo(composed, knownSlot);
    const decoder = obstacle === null ? this.#verification.decoder() : null;
    if (decoder === null) return this.account.explain(obstacle ?? 'no-ffmpeg');
    this.account.explain('no-excerpt');
    this.#sampler = new MarkSampler(composed, this.#membership, decoder);
  }

  #obstacleTo({ codec }: WatchedVideo, knownSlot: number): ViewerOutcome | null {
    const { id, slotAt, verify } = this.#membership;
    const { cameras } = slotAt(knownSlot);
    if (!cameras.entries().some(([member, flags]) => member !== id && flags & ACTIVITY.marksVideo)) return 'unmarked';
    if (!this.#verification.call.mayDecode || !isDecodableCodec(codec)) return 'undecodable';
    return verify?.isSampled ? null : 'not-sampled';
  }

  #judgeStamps(period: StampPeriod): void {
    const { delaysMs, anonymousVideos, frozen, subscriptions } = period;
    const roster = videoRosterOf(this.#membership, period, 'stampsVideo');
    // A video without stamps may show anybody, unless it is one of several and a sender without stamps explains it.
    const mayShowAnybody = anonymousVideos > (delaysMs.size > 0 ? roster.unexpectedCameras : 0);
    if (mayShowAnybody) this.account.explain('unmarked');
    const observation = this.#observationOf(delaysMs, roster, subscriptions, mayShowAnybody);
    this.account.add({ ...observation, isFrozen: (member) => frozen.includes(member) });
  }

  #judgeMarks({ frames, roster }: MarkSample): void {
    if (frames === null) {
      this.account.suspend();
      return this.account.explain('undecodable');
    }
    const members = [this.#membership.id, ...roster.cameras];
    const { delaysMs, hasUnreadableMarks, hasFrozenMark } = readMarks(frames, members, this.#verification.listMarkingSenders);
    if (hasUnreadableMarks) this.account.explain('unreadable');
    const observation = this.#observationOf(delaysMs, roster, Number.POSITIVE_INFINITY, hasUnreadableMarks);
    const state = this.account.add({ ...observation, isFrozen: () => hasFrozenMark });
    if (state !== 'good') this.#sampler?.repeat(state === 'suspect');
  }

  #observationOf(
    seen: ReadonlyMap<MemberId, number>,
    roster: VideoRoster,
    subscriptions: number,
    mayShowAnybody: boolean,
  ): Omit<Observation, 'isFrozen'> {
    const { fromMs, expected, unexpectedCameras, unexpectedPublishers } = roster;
    const { id, meeting, session, unreportedPublishers } = this.#membership;
    const { view = 0, meetingOf } = this.#verification;
    const delaysMs = new Map<MemberId, number>();
    const strangers = new Map<number, MemberId>();
    for (const [sender, delayMs] of seen) {
      const senderMeeting = meetingOf(sender);
      if (senderMeeting === meeting && sender !== id) delaysMs.set(sender, delayMs);
      else if (senderMeeting !== meeting && senderMeeting >= 0) strangers.set(senderMeeting, sender);
    }
    const tiles = typeof view === 'number' ? view : Number.POSITIVE_INFINITY;
    // A publisher without video takes no tile, but it can take a subscription or be the speaker.
    const publishers = view === 'speaker' ? 1 : subscriptions;
    const rivals = this.#floor?.hasCameraSince(fromMs) ? unexpectedCameras : unexpectedPublishers;
    const isShownAsSpeaker = this.#floor !== null && (seen.has(id) || this.#floor.hadOwnTurnSince(fromMs));
    const isOptional = ['video-in', PARTICIPANTS_STREAM].some((name) => allowsSilence(session.streamPolicy?.(name), this.account.hasSeen));
    // A viewer that sees nobody at all has another fault, and a member that sends no reports may have taken the floor.
    const mustFollowTurns = seen.size > 0 && !mayShowAnybody && !isOptional && unreportedPublishers === 0;
    const unseen = (mustFollowTurns && this.#floor?.unseenSpeakers(roster, seen, this.#sampler !== null)) || [];
    if (unseen.length > 0)
      return { delaysMs, strangers, expected: unseen, places: unseen.length, certainPlaces: unseen.length, isAboutTurns: true };
    const mayLackAnybody = mayShowAnybody || isShownAsSpeaker || isOptional;
    const certainPlaces = mayLackAnybody ? 0 : Math.min(tiles - unexpectedCameras, publishers - rivals);
    return { delaysMs, strangers, expected, places: Math.min(tiles, publishers), certainPlaces };
  }
}
