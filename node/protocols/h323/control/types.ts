// The types of a call's H.245 session, including Fast Connect. The session consumes PDUs and time, and produces PDUs and events.
// It has no sockets or timers and is unaware of tunneling.

import type { H323Address } from '../addresses.ts';

export type ChannelKind = 'audio' | 'video' | 'content';

export interface LocalStream {
  /** SDP codec names in order of preference: PCMU, PCMA, G722, G7221, opus, H263, H264. */
  readonly codecs: readonly string[];
  readonly bitsPerSecond: number;
  /** Packet duration of the outgoing audio. */
  readonly ptimeMs?: number;
  /** The level_idc of the outgoing H.264. At least level 3.1 is signaled. */
  readonly h264Level?: number | undefined;
  readonly rtp: H323Address;
  readonly rtcp: H323Address;
}

/** Calls that receive the same object share its encoded form. */
export interface H323LocalMedia extends Readonly<Record<ChannelKind, LocalStream | null>> {
  /** RFC 4733. */
  readonly hasTelephoneEvents: boolean;
}

/** A logical channel: one direction of one media kind. */
export interface LogicalChannel {
  readonly kind: ChannelKind;
  readonly direction: 'send' | 'receive';
  readonly codec: { readonly name: string; readonly clockRateHz: number };
  readonly payloadType: number;
  /** Audio only: the longest packet duration that the receiver accepts. */
  readonly ptimeMs: number | null;
  /** Audio only: the receiver's payload type for telephone events, or null if unsupported or not yet known. */
  readonly dtmfPayloadType: number | null;
  /** Outgoing channels only: the receiver's limit from its capabilities or flow control. 0 means send nothing. */
  readonly bitsPerSecondMax?: number;
  /** Outgoing H.264 only: the packetization mode, and the largest picture that the receiver accepts. */
  readonly limits?: { readonly isSingleNalUnit: boolean; readonly macroblocksMax: number } | undefined;
  readonly macroblocksPerSecondMax?: number | undefined;
  /** The peer's addresses. For an incoming channel, the RTP port is assumed to be one below the RTCP port. */
  readonly rtp: H323Address;
  readonly rtcp: H323Address;
}

export type H245Request = 'TCS' | 'MSD' | 'OLC' | 'round-trip' | 'content' | 'hold';

export type H245Event =
  /** A channel was opened, changed or closed, or a pause began or ended. */
  | { readonly kind: 'channels' }
  /** Emitted once, when the outgoing channels are settled and media can flow. `declined` lists the kinds that cannot be sent. */
  | { readonly kind: 'opened'; readonly declined: readonly ChannelKind[] }
  /** A local request completed. `rejection` is a one-word reason, or null on success. */
  | { readonly kind: 'response'; readonly request: H245Request; readonly responseMs: number; readonly rejection: string | null }
  /** A channel of the peer was rejected. `format` describes what it proposed. */
  | { readonly kind: 'channel-rejected'; readonly of: ChannelKind; readonly format: string }
  | { readonly kind: 'input'; readonly digits: string }
  /** The peer requests a keyframe. */
  | { readonly kind: 'fast-update'; readonly of: ChannelKind };

/** The call that a session belongs to. */
export interface H245SessionOwner {
  readonly core: { nowMs(): number; random(): number; count(kind: string): void };
  sendControl(pdu: Uint8Array): void;
  onControl(event: H245Event): void;
  /** The session has ended. `cause` is 'remote' for the peer's endSessionCommand, or otherwise e.g. msd-timeout or no-common-codec. */
  onControlEnd(cause: string, detail: string): void;
}

export interface H245SessionInit {
  readonly media: H323LocalMedia;
  readonly role: 'terminal' | 'mcu';
  /** Timeout for any response. It starts no earlier than `openChannels`, because a callee may ignore early H.245 while ringing. */
  readonly timeoutMs: number;
  /** Terminal ID returned when an MCU requests it. */
  readonly name?: string;
}
