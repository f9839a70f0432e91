// What SIP or H.323 has negotiated for one stream of a call, and how two negotiations compare.

import type { ReceiverLimits } from '../media/codec/video/types.ts';
import type { RemoteMedia, SrtpKey } from '../media/engine/engine-types.ts';
import { COMFORT_NOISE } from '../media/engine/silence.ts';
import type { MediaKind } from './media-options.ts';

/** The negotiated parameters for one media kind. */
export interface NegotiatedStream {
  readonly kind: MediaKind;
  /** An additional video of a forwarding bridge, which is only received. */
  readonly isForwarded?: boolean;
  /** Directions from the local point of view. */
  readonly isSending: boolean;
  readonly isReceiving: boolean;
  readonly codec: { readonly name: string; readonly clockRateHz: number };
  /** Set if each direction is negotiated separately (H.323): the incoming codec, and the codec whose parameters are used for its MOS. */
  readonly incoming?: { readonly codec: NegotiatedStream['codec']; readonly scoredAs: string };
  readonly sendPayloadType: number;
  /** Video only. */
  readonly limits?: ReceiverLimits | undefined;
  readonly acceptsPli?: boolean | undefined;
  /** The first is that of the incoming codec. */
  readonly receivePayloadTypes: readonly number[];
  /** Payload type of telephone-event (RFC 4733), or null if the peer does not accept it. */
  readonly dtmfPayloadType: number | null;
  /** It differs if the peer has renumbered the format in its answer (RFC 3264, 6.1). */
  readonly dtmfReceivePayloadType?: number | null;
  /** Whether digits are sent as tones, which needs G.711. */
  readonly hasInbandDtmf?: boolean;
  readonly remote: RemoteMedia;
  /** Packet duration requested by the peer, or null if unspecified. */
  readonly ptimeMs: number | null;
  readonly srtp: { readonly send: SrtpKey; readonly receive: SrtpKey } | null;
}

/** Every Opus decoder handles DTX. Other codecs need the CN format. */
export const allowsComfortNoise = ({ codec, receivePayloadTypes }: NegotiatedStream): boolean =>
  codec.name.toLowerCase() === 'opus' || receivePayloadTypes.includes(COMFORT_NOISE);

/** A change of codec, payload type, packetization mode or SRTP key requires a new stream. */
export const hasSameEncoding = (one: NegotiatedStream, other: NegotiatedStream): boolean =>
  one.codec.name === other.codec.name &&
  one.sendPayloadType === other.sendPayloadType &&
  one.limits?.isSingleNalUnit === other.limits?.isSingleNalUnit &&
  keysOf(one) === keysOf(other);

export const hasSameReceiveFormat = (one: NegotiatedStream, other: NegotiatedStream): boolean =>
  one.incoming?.codec.name === other.incoming?.codec.name &&
  one.receivePayloadTypes[0] === other.receivePayloadTypes[0] &&
  one.dtmfPayloadType === other.dtmfPayloadType &&
  one.dtmfReceivePayloadType === other.dtmfReceivePayloadType;

export const keysOf = ({ srtp }: NegotiatedStream): string =>
  srtp === null ? '' : [srtp.send, srtp.receive].map(({ keyAndSalt }) => Buffer.from(keyAndSalt).toString('base64')).join(' ');
