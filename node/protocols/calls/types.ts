// Interfaces between a conference participant and a protocol: signaling to set up calls, and the media within a call.
// participant.ts and conversation.ts depend only on these, and each endpoint type implements them. Events are delivered
// through `CallListener`, with the clock time of the packet that caused them.
//
// A call is first `answered` and then `opened` (media can flow). The two often coincide, but H.323 may have to open
// logical channels in between, and WebRTC runs ICE and DTLS.

import type { ErrorFields } from '../../base/error-fields.ts';
import type { HistorySource } from '../../base/trace/session-history.ts';
import type { AttemptRoute } from '../../stats/attempt-rows.ts';
import type { CallStats } from '../clients/types.ts';
import type { MeetingMember } from '../meetings/member.ts';
import type { CallExpectations } from './call-expectations.ts';

export const UNMEASURED_REASONS = ['no-rtcp', 'peer-silent', 'not-sending'] as const;
export type UnmeasuredReason = (typeof UNMEASURED_REASONS)[number];

/** The generator's share of an operation. Both fields are absent if the latency is measured from the scheduled start. */
export interface GeneratorShare {
  /** The time since the scheduled start that is not part of the latency. */
  readonly generatorDelayMs?: number;
  /** The most that the generator can have added to the latency. */
  readonly uncertaintyMs?: number;
}

export interface ResponseTiming extends GeneratorShare {
  readonly atMs: number;
  readonly responseMs: number;
}

/** The client that places and receives a participant's calls: a phone, a terminal or a browser tab. */
export interface CallSignaling<C extends Call = Call> {
  /** Whether its latencies exclude the generator delay. Otherwise, they are measured from the scheduled start. */
  readonly excludesGeneratorDelay?: boolean;
  /** Null if the participant does not register. */
  readonly registration: CallRegistration | null;
  /**
   * Acquires the resources for calls: ports, sockets, a login. `handler` receives incoming calls, and is null if none
   * are accepted; `isBusy` then tells how to refuse them. Resolves to false after reporting a failure, or rejects with a network error for the participant to
   * report.
   */
  open(handler: IncomingCallHandler<C> | null, isBusy: () => boolean): Promise<boolean>;
  /** Places a call that was scheduled for `dueMs`. Returns null, after reporting the error, if it cannot be placed. */
  dial(dueMs: number): C | null;
  /**
   * Returns null if a call can be placed immediately. Otherwise the promise resolves to true once one can, or to false
   * if none ever will.
   */
  blocked?(): Promise<boolean> | null;
  /** Simulates a brief network outage: calls end without notifying the peer. */
  cut?(): void;
  /** Releases everything without notifying the peer. Safe to call after `open` failed partway. */
  close(): void;
}

export interface CallRegistration {
  /** The timing of the latest successful attempt. */
  readonly timing?: ResponseTiming | undefined;
  /** Resolves to false if registration failed (already reported) or the session ended. */
  register(): Promise<boolean>;
  /** Resolves when the response arrives, or immediately if the registration was never confirmed. */
  unregister(): Promise<void>;
}

/** A registration as maintained by the protocol stack. */
export interface RegistrationBinding {
  state(): 'registering' | 'registered' | 'failed' | 'unregistering' | 'unregistered';
  /** Refreshes immediately, or retries after a failure. */
  refresh(): void;
  unregister(): void;
}

export interface IncomingCallHandler<C extends Call = Call> {
  /** True during a call. Signaling then rejects further calls as busy. */
  isBusy(): boolean;
  /** Takes an incoming call with compatible media. A listener is attached before this returns. */
  take(call: C & IncomingCall): void;
}

/** One call. Every `done` callback is invoked at most once, and never synchronously. */
export interface Call {
  readonly direction: 'out' | 'in';
  readonly media: CallMedia;
  /** The servers that have handled the call, if they are known. */
  readonly route?: AttemptRoute | undefined;
  /** Must be called immediately after the call is placed or received. Events are never emitted synchronously from a method call. */
  listen(listener: CallListener): void;
  /** Holds or resumes the call. `done` is called when the peer has accepted or rejected the request. */
  hold(isHeld: boolean, done: () => void): void;
  /** Sends one DTMF digit through signaling, for calls whose media cannot carry it. */
  sendDigit(digit: string, done: () => void): void;
  /** Sends DTMF digits before the answer if signaling can carry them. Returns whether they were sent. */
  trySendEarlyDigits?(digits: string): boolean;
  /** Transfers the peer to `target`, after a consultation call of `consultMs` unless that is null. `done` is not called if the call ends first. */
  transfer?(target: string, consultMs: number | null, done: (isCompleted: boolean) => void): void;
  /** Counts an in-call request that is overdue at the end of the call as failed, and describes it. Returns null if there is none. */
  failOverdueRequest?(): string | null;
  /** Cancels an unanswered call or ends an answered one. Safe at any time; `failed` or `ended` follows. */
  hangUp(): void;
}

export interface IncomingCall extends Call {
  /** When the call arrived. The time to answer counts from then. */
  readonly arrivedMs?: number;
  ring(): void;
  /** Has no effect if the caller has canceled. */
  answer(): void;
}

export interface CallMedia extends Partial<HistorySource> {
  /**
   * Starts the negotiated media. `onFirstPacket` is called at most once. It is called immediately if packets have
   * already arrived, as when a call with early media is answered.
   */
  start(atMs: number, onFirstPacket: (atMs: number) => void): void;
  /**
   * From now on, the negotiated streams are expected, and a caller also expects those that the peer has declined. `onError`
   * reports a stream that fails while the call continues.
   */
  expectDelivery(expectations: CallExpectations, onError: (cause: string, detail: string) => void, isCaller?: boolean): void;
  setMuted(isMuted: boolean): void;
  /** Between its turns, a caller sends silence, and its video continues. */
  setTalking(isTalking: boolean): void;
  /** Connects the audio to a member of a meeting. Returns false if the media has already started. */
  setMember(member: MeetingMember): boolean;
  /** Whether incoming audio is negotiated, and neither side holds the call. */
  expectsAudio(): boolean;
  expectsVideo(): boolean;
  /**
   * Sends DTMF digits in the audio stream. Returns the clock time at which the last one ends, or null if the peer does
   * not accept them this way.
   */
  sendDtmf(digits: string): number | null;
  /** Whether incoming packets are expected. Also true while negotiation is in progress. */
  expectsPackets(): boolean;
  /** Packet count of the stream that shows the call is alive: audio, or video if there is no audio. */
  packetsReceived(): number;
  /** After `close`, returns the final values. */
  stats(): CallStats;
  /** Scores the current silence as an outage, after a media timeout. */
  markLost(): void;
  /** Reports video that has had no packet since the previous check, `withinMs` ago, in a call whose audio continues. */
  checkVideo(withinMs: number): void;
  /** Reports the streams that the peer has declined since the previous check. */
  checkDeclined(): void;
  /** Returns what could not be measured. Call it before `close`. */
  unmeasured(): readonly UnmeasuredReason[];
  /** Returns a possible explanation for `withinMs` without media, such as packets from an address that was not negotiated. */
  silenceHint(withinMs: number): string | null;
  /** Describes the peer's stream if this side has rejected it, in which case the peer cannot send. */
  rejection(): string | null;
  /** Stops sending. Packets that the peer still sends are measured. */
  leave(): void;
  close(): void;
}

/** Receives call events. The last event is always `failed` (the call was never answered) or `ended`. */
export interface CallListener {
  /** A proxy or the peer has received the call. */
  proceeding(): void;
  ringing(responseMs: number, share?: GeneratorShare): void;
  /** Early media can flow before the answer: announcements, menus, tones. */
  earlyMedia(atMs: number, responseMs: number, share?: GeneratorShare): void;
  answered(atMs: number, responseMs: number, share?: GeneratorShare): void;
  /** Media can flow. Never precedes `answered`. */
  opened(atMs: number): void;
  /** A transfer has put another call, whose media can flow, in the place of this one. Later events are those of the new call. */
  replaced?(call: Call, atMs: number): void;
  /** The call is established but unusable, for example without a common codec. The participant hangs up. */
  unusable(cause: string, detail: string, side?: CallError['side']): void;
  /** An in-call request was rejected. The call continues. */
  requestRejected(cause: string, detail: string): void;
  failed(failure: CallFailure): void;
  /** The caller canceled, or the call was answered elsewhere. */
  canceled(): void;
  /** The hang-up could not be sent, or the peer never responded to it. This may follow long after `ended`. */
  hangUpFailed(error: CallError): void;
  /** `by` is 'remote' if the peer hung up, 'local' if this side did, or otherwise a one-word reason. */
  ended(by: string, detail: string): void;
}

/** An error as counted in the report. */
export interface CallError {
  /** Stable identifier from a small set. */
  readonly cause: string;
  readonly detail: string;
  readonly fields?: ErrorFields | undefined;
  /** The side at fault. A generator error taints the run. */
  readonly side: 'target' | 'generator';
}

export interface CallFailure extends CallError {
  /** Minimum delay before the next attempt, as requested by the target, or null. */
  readonly retryAfterMs: number | null;
}
