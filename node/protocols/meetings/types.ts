// The interfaces between a call, its endpoint session and its membership in a meeting.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Culprit, Identifier } from '../../base/trace/session-history.ts';
import type { MeetingView, VerifyOptions } from '../../plan/scenario-types.ts';
import type { ExpectationOwner } from '../../stats/delivery-account.ts';
import type { MediaHistoryHost } from '../media/history/media-history.ts';
import type { DecoderQueue } from '../media/pictures/decoder-queue.ts';
import type { MemberId } from './activity.ts';
import type { Hearing } from './hearing.ts';
import type { MeetingSlot } from './schedule.ts';
import type { MeetingSeries, VideoSeries } from './series.ts';

/** What a member needs to know about its call. */
export interface MeetingCall {
  /** When it was dialed, in clock time. */
  readonly dialedMs: number;
  /** Whether it takes up one of the others' subscriptions. */
  readonly isPublisher: boolean;
  /** Returns the number of publishers whose audio should arrive now: infinity for a mix, and 0 on hold. */
  readonly subscriptions: (isVerified: boolean) => number;
  readonly takesTurns: boolean;
  /** Returns the number of other publishers that the server lists for its room, or null if the server has no such list. */
  readonly countRoomPublishers?: () => number | null;
  /** Whether it now sends video that a forwarding bridge should offer to the others. */
  readonly sendsVideo?: () => boolean;
  /** Undefined if it neither sends nor receives video. */
  readonly video?: CallVideo | undefined;
}

export interface CallVideo {
  readonly hasCamera: boolean;
  readonly mayDecode: boolean;
  /** Returns the number of videos that it asks for now: infinity if the bridge decides, and 0 on hold. */
  readonly subscriptions: () => number;
}

export interface VideoVerification {
  readonly call: CallVideo;
  /** Undefined if the scenario does not say whom the member should see. */
  readonly view: MeetingView | undefined;
  readonly delayMsMax: number;
  readonly stampIntervalMs: number;
  /** Whether a file that has no room for stamps gains filler. */
  readonly addsFiller: boolean;
  readonly series: VideoSeries;
  /** Who saw whom. Undefined unless examples are kept. */
  readonly seeing: Hearing | undefined;
  /** Returns null on a node without ffmpeg. */
  readonly decoder: () => DecoderQueue | null;
  /** Returns -1 for a sender that has no meeting. */
  readonly meetingOf: (member: MemberId) => number;
  /** Returns the members of all meetings that send visual marks. */
  readonly listMarkingSenders: () => MemberId[];
}

/** Lets the example of one member's error name the calls of others. */
interface CulpritHost {
  /** Like `fail`. `culprits` is called later, and only if the error becomes an example. */
  failWithCulprits(cause: string, example: string, culprits: () => readonly Culprit[]): void;
  callIdentifier?(): Identifier | undefined;
}

export type MemberSession = Pick<EndpointContext, 'runStartMs' | 'fail' | 'expect' | 'streamPolicy'> &
  Partial<Pick<EndpointContext, 'impairedLink'>> &
  ExpectationOwner &
  MediaHistoryHost &
  CulpritHost;

/** Whether the scenario impairs a member's link so much that its bridge cannot be blamed for what is lost. */
export const isImpaired = ({ impairment }: MemberSession): boolean => impairment === 'degraded' || impairment === 'offline';

/** A member's place in its meeting. */
export interface Membership {
  readonly id: MemberId;
  readonly meeting: number;
  readonly meetingCount: number;
  readonly session: MemberSession;
  readonly call: MeetingCall;
  /** Null if the audio is checked only for silence. */
  readonly verify: (VerifyOptions & { readonly series: MeetingSeries; readonly isSampled: boolean }) | null;
  /** Undefined unless the meeting is verified and examples are kept. */
  readonly hearing?: Hearing | undefined;
  /** Undefined unless the call's video is verified. */
  readonly video?: VideoVerification | undefined;
  /** The members that may take up subscriptions but send no reports, such as browsers. */
  readonly unreportedPublishers: number;
  /** Returns the time from the start of the run. */
  readonly nowMs: () => number;
  readonly slotAt: (slot: number) => MeetingSlot;
  /** What `RoomWatch` has reported for each member. */
  readonly links: ReadonlyMap<MemberId, readonly MemberId[]>;
  readonly nameOf: (member: MemberId) => string;
  readonly identifierOf?: (member: MemberId) => Identifier | undefined;
}
