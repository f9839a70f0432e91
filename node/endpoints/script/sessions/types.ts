// The public types of a script's calls and players. A wait rejects with a `TargetError` if the target fails it, and that
// failure has already been counted.

import type { OrtcCall } from '../../../api/ortc.ts';

export type * from '../../../api/ortc.ts';

/** A call or player that the script can start: its `type`, and the keys of that type's `behavior`. */
export interface ClientOptions {
  readonly type: 'sip' | 'h323' | 'webrtc' | 'hls';
  readonly [key: string]: unknown;
}

/** The values of `${params.NAME}` in a client's options. */
export type ClientParams = Readonly<Record<string, string | number>>;

/** What a call has received so far, in audio and video together. A value that has not been measured yet is null. */
export interface CallStats {
  readonly packetsReceived: number;
  readonly packetsLost: number;
  /** The interarrival jitter of the worst stream (RFC 3550, A.8). */
  readonly jitterMs: number | null;
  readonly roundTripMs: number | null;
  /** The MOS of the latest audio interval, which lasts 5 s. */
  readonly mos: number | null;
}

export interface Call {
  /** Resolves when the call is established. For a phone that waits for a call, it resolves when the phone can be called. */
  joined(): Promise<void>;
  mute(): void;
  unmute(): void;
  stats(): CallStats;
  /** Resolves when the call has ended as intended, and rejects if it failed or was dropped. */
  ended(): Promise<void>;
  /** Resolves when the call has been closed. It does not reject because of the target, so it suits a `finally` block. */
  hangUp(): Promise<void>;
}

/** A SIP or H.323 call. */
export interface PhoneCall extends Call {
  /** For a client without `call`: waits for an incoming call and answers it. */
  answer(): Promise<void>;
  /** Resolves when the peer has accepted the hold. */
  hold(): Promise<void>;
  resume(): Promise<void>;
  /** Sends the digits 0-9, *, # and A-D. Each comma is a pause of 2 s. Resolves after the last one. */
  sendDtmf(digits: string): Promise<void>;
}

export interface SipCall extends PhoneCall {
  /**
   * Transfers the peer to a SIP or tel URI with REFER, and resolves when that has ended the call. With `consult`, the transfer is
   * attended: the phone first talks to the target for that long. If the transfer fails, it rejects and the call continues.
   */
  transfer(to: string, options?: { readonly consult?: number | string }): Promise<void>;
}

export interface WebrtcCall extends Call, OrtcCall {
  /** Sends a message on the data channel, once that is open. The client needs the option `data`. */
  send(text: string): Promise<void>;
  /** Takes the oldest message that has arrived and matches, or waits for one. A string matches if the message contains it. */
  next(match?: string | RegExp | ((text: string) => unknown), options?: { readonly timeout?: number | string }): Promise<string>;
}

export interface PlayerStats {
  readonly playedMs: number;
  /** The number of stalls, including one that has not ended. */
  readonly stalls: number;
  readonly stalledMs: number;
  /** The bitrate of the rendition that was loaded last, or null if it is unknown. */
  readonly bitrateBps: number | null;
}

export interface Player {
  /** Resolves at the first frame. */
  playing(): Promise<void>;
  stats(): PlayerStats;
  /** Resolves at the end of the stream or after `stop`. */
  ended(): Promise<void>;
  stop(): Promise<void>;
}
