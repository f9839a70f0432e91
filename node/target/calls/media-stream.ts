// The state of one RTP session of a call: remote address, negotiated formats and directions, and reception statistics.
// The call owns it, and media.ts operates on it.

import type { CallStats } from '../counters.ts';
import type { MixerChannel } from '../mixer/channel.ts';
import type { PortPair, RemotePair } from './media-ports.ts';
import { createReception } from './reception.ts';

export interface StreamFormat {
  /** The encoding name as in SDP, in upper case: PCMU, OPUS, TELEPHONE-EVENT. */
  readonly name: string;
  readonly clockRateHz: number;
}

/** Returns the formats of a codec and, if they are negotiated, of its telephone events. */
export function formatsOf(
  { name, clockRateHz }: StreamFormat,
  payloadType: number,
  eventPayloadType?: number | null,
): StreamPlan['formats'] {
  const formats = new Map([[payloadType, { name: name.toUpperCase(), clockRateHz }]]);
  return eventPayloadType == null ? formats : formats.set(eventPayloadType, { name: 'TELEPHONE-EVENT', clockRateHz });
}

/** The negotiated parameters of one SDP m-line, or of the H.245 channels of one media kind. */
export interface StreamPlan {
  readonly kind: 'audio' | 'video' | 'content';
  /** Formats by payload type, for both directions. The first one is used for sending. */
  readonly formats: ReadonlyMap<number, StreamFormat>;
  /** The outgoing formats, if each direction is negotiated separately (H.245). */
  readonly formatsOut?: ReadonlyMap<number, StreamFormat>;
  /** Null until the caller announces it. `rtcpPort` is null if RTCP is multiplexed (RFC 5761). */
  readonly remote: { readonly host: string; readonly port: number; readonly rtcpPort: number | null } | null;
  readonly sends: boolean;
  readonly receives: boolean;
}

/** The call that owns a stream. */
export interface StreamOwner {
  readonly meetingId: string;
  readonly stats: CallStats;
  readonly onDigit: (digit: string) => void;
}

/** Counts a digit that arrived as an RFC 4733 event, and passes it on. */
export function receiveEventDigit(owner: StreamOwner, digit: string): void {
  owner.stats.digits.event += 1;
  owner.onDigit(digit);
}

export class TargetMediaStream {
  readonly owner: StreamOwner;
  plan: StreamPlan;
  pair: PortPair<TargetMediaStream> | null = null;
  remote: RemotePair | null;
  /** Whether the stream has joined its meeting. Until then, during PIN entry, its packets are only received. */
  isJoined = false;
  /** A packet that is held back to be sent after the next one, for reordering. */
  held: Uint8Array | null = null;
  readonly reception = createReception();
  /** RTP timestamp of the last telephone event, which all packets of the event share (RFC 4733, 2.5.1.2). */
  eventTimestamp = -1;
  /** The bridge's SSRC, for its own audio, for switched video and for reports. */
  readonly ssrc: number;
  /** The tone's start time and next packet number. Null before the first packet. */
  tone: { readonly sinceMs: number; next: number } | null = null;
  /** What has been sent under `ssrc`, for sender reports. Null before the first packet. */
  ownRtp: { readonly sinceMs: number; ticksPerMs: number; packets: number; octets: number } | null = null;
  /** Null unless the stream is part of a mix. */
  mixerChannel: MixerChannel | null = null;

  constructor(owner: StreamOwner, plan: StreamPlan, remote: RemotePair | null, ssrc: number) {
    this.owner = owner;
    this.plan = plan;
    this.remote = remote;
    this.ssrc = ssrc;
  }
}

export const formatsOutOf = ({ plan }: TargetMediaStream): ReadonlyMap<number, StreamFormat> => plan.formatsOut ?? plan.formats;
