// Converts between an openLogicalChannel PDU and a flat representation. Fast Connect uses the same PDU, and encodes a
// callee-to-caller channel as reverse parameters with null forward parameters (H.323, 8.1.7.1).

import { fromTransport, type H323Address, ipBytesOf } from '../addresses.ts';
import type { H2250LogicalChannelParameters, OpenLogicalChannel } from '../codec/h245-channels.ts';
import type { TransportAddress } from '../codec/h245-common.ts';
import { dataTypeOf, type H245Format, H264, isSameCodec, OIDS, payloadTypeOf, readH245Formats } from './formats.ts';

export interface ChannelProposal {
  readonly number: number;
  readonly isReverse: boolean;
  readonly format: H245Format;
  /** 0 lets the master choose. */
  readonly sessionId: number;
  readonly payloadType: number;
  /** H.264 non-interleaved mode. Otherwise single NAL unit mode. */
  readonly isNonInterleaved: boolean;
  /** Addresses of the PDU's sender. */
  readonly rtp: H323Address | null;
  readonly rtcp: H323Address | null;
}

/** H.323 fixes the first two. The third is the local choice when acting as master. */
export const SESSION_IDS = { audio: 1, video: 2, content: 32 } as const;
const DYNAMIC_PAYLOAD_TYPE_MIN = 96;
const NO_FORWARD = { dataType: { nullData: null }, multiplexParameters: { none: null } };

export function writeAddress({ host, port }: H323Address): TransportAddress {
  const address = { network: ipBytesOf(host), tsapIdentifier: port };
  return { unicastAddress: address.network.length === 4 ? { iPAddress: address } : { iP6Address: address } };
}

export function readAddress(value: TransportAddress | undefined): H323Address | null {
  const address = value?.unicastAddress?.iPAddress ?? value?.unicastAddress?.iP6Address;
  return address ? fromTransport({ ipAddress: { ip: address.network, port: address.tsapIdentifier } }) : null;
}

export const rtcpAddressFor = ({ host, port }: H323Address): H323Address => ({ host, port: Math.min(65535, port + 1) });
export const rtpAddressFor = ({ host, port }: H323Address): H323Address => ({ host, port: Math.max(1, port - 1) });

export function writeProposal(proposal: ChannelProposal): OpenLogicalChannel {
  const { number, format, payloadType, rtp, rtcp } = proposal;
  const oid = proposal.isNonInterleaved ? OIDS.nonInterleaved : OIDS.singleNalUnit;
  const h2250LogicalChannelParameters: H2250LogicalChannelParameters = {
    sessionID: proposal.sessionId,
    mediaChannel: rtp ? writeAddress(rtp) : undefined,
    mediaControlChannel: rtcp ? writeAddress(rtcp) : undefined,
    silenceSuppression: format.kind === 'audio' ? false : undefined,
    dynamicRTPPayloadType: payloadType >= DYNAMIC_PAYLOAD_TYPE_MIN ? payloadType : undefined,
    mediaPacketization: format.codec === H264 ? { rtpPayloadType: { payloadDescriptor: { oid }, payloadType } } : undefined,
  };
  const channelParameters = { dataType: dataTypeOf(format), multiplexParameters: { h2250LogicalChannelParameters } };
  return {
    forwardLogicalChannelNumber: number,
    forwardLogicalChannelParameters: proposal.isReverse ? NO_FORWARD : channelParameters,
    reverseLogicalChannelParameters: proposal.isReverse ? channelParameters : undefined,
  };
}

/** Returns null unless the PDU describes one RTP direction with a codec in `localFormats`. */
export function readProposal(pdu: OpenLogicalChannel, localFormats: readonly H245Format[]): ChannelProposal | null {
  const { forwardLogicalChannelParameters: forward, reverseLogicalChannelParameters: reverse } = pdu;
  if (reverse && forward.dataType.nullData === undefined) return null;
  const { dataType, multiplexParameters } = reverse ?? forward;
  const parameters = multiplexParameters?.h2250LogicalChannelParameters;
  const format = readH245Formats(dataType)[0];
  if (!parameters || !format || !localFormats.some((localFormat) => isSameCodec(localFormat, format))) return null;
  const packetization = parameters.mediaPacketization?.rtpPayloadType;
  return {
    number: pdu.forwardLogicalChannelNumber,
    isReverse: reverse !== undefined,
    format,
    sessionId: parameters.sessionID,
    payloadType: parameters.dynamicRTPPayloadType ?? packetization?.payloadType ?? payloadTypeOf(format.codec),
    isNonInterleaved: packetization?.payloadDescriptor.oid === OIDS.nonInterleaved,
    rtp: readAddress(parameters.mediaChannel),
    rtcp: readAddress(parameters.mediaControlChannel),
  };
}
