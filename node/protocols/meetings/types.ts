// The interfaces between a call, its endpoint session and its membership in a meeting.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { VerifyOptions } from '../../plan/scenario-types.ts';
import type { ExpectationOwner } from '../../stats/delivery-account.ts';
import type { MediaHistoryHost } from '../media/history/media-history.ts';
import type { MemberId } from './activity.ts';
import type { Hearing } from './hearing.ts';
import type { MeetingSlot } from './schedule.ts';
import type { MeetingSeries } from './series.ts';

/** What a member needs to know about its call. */
export interface MeetingCall {
  /** When it was dialed, in clock time. */
  readonly dialedMs: number;
  /** Whether it takes up one of the others' subscriptions. */
  readonly isPublisher: boolean;
  /** Returns the number of publishers whose audio should arrive now: infinity for a mix, and 0 on hold. */
  readonly subscriptions: (isVerified: boolean) => number;
  readonly takesTurns: boolean;
  /** Whether it now sends video that a forwarding bridge should offer to the others. */
  readonly sendsVideo?: () => boolean;
}

export type MemberSession = Pick<EndpointContext, 'runStartMs' | 'fail' | 'expect' | 'streamPolicy'> & ExpectationOwner & MediaHistoryHost;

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
  /** The members that may take up subscriptions but send no reports, such as browsers. */
  readonly unreportedPublishers: number;
  /** Returns the time from the start of the run. */
  readonly nowMs: () => number;
  readonly slotAt: (slot: number) => MeetingSlot;
  readonly nameOf: (member: MemberId) => string;
}
