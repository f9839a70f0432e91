// Builds the local terminal capability set. It does not depend on ports, so all calls with the same codecs share one
// set, encoded once. It has only receive capabilities, so the two directions may use different codecs.

import { type ControlMessage, MultimediaSystemControlMessage } from '../codec/h245.ts';
import type { Capability, TerminalCapabilitySet } from '../codec/h245-capabilities.ts';
import { encodePer } from '../codec/per/codec.ts';
import { dataTypeOf, EVENTS_PAYLOAD_TYPE, type H245Format, H264, h245FormatsOf, OIDS } from './formats.ts';
import type { H245SessionInit } from './types.ts';

export interface LocalCapabilities {
  /** In order of preference. */
  readonly formats: readonly H245Format[];
  /** The complete encoded request, with sequence number 1. */
  readonly pdu: Uint8Array;
}

export const CHANNEL_KINDS = ['audio', 'video', 'content'] as const;
/** Offset of the sequence number in any encoded terminalCapabilitySet request. */
export const SEQUENCE_NUMBER_OFFSET = 2;

const PROTOCOL = '0.0.8.245.0.15';
/** Advertised generously, because some peers treat a codec as unsupported instead of shortening their packets. */
const RECEIVE_PTIME_MS = 60;
/** Cache size. A worker needs about one set per group. */
const CACHE_SIZE_MAX = 64;
const cache = new Map<string, LocalCapabilities>();

export const encodeControl = (message: ControlMessage): Uint8Array => encodePer(MultimediaSystemControlMessage, message);

export const emptyCapabilitySet = (sequenceNumber: number): Uint8Array =>
  encodeControl({ request: { terminalCapabilitySet: { sequenceNumber, protocolIdentifier: PROTOCOL } } });

function multiplexOf(isMcu: boolean, hasH264: boolean): TerminalCapabilitySet['multiplexCapability'] {
  const centralized = { centralizedControl: true, centralizedAudio: true, centralizedVideo: true };
  const distribution = { ...centralized, distributedControl: false, distributedAudio: false, distributedVideo: false };
  const multipoint = { multicastCapability: false, multiUniCastConference: false, mediaDistributionCapability: [distribution] };
  const modes = [OIDS.singleNalUnit, OIDS.nonInterleaved].map((oid) => ({ payloadDescriptor: { oid } }));
  return {
    h2250Capability: {
      maximumAudioDelayJitter: 250,
      receiveMultipointCapability: multipoint,
      transmitMultipointCapability: multipoint,
      receiveAndTransmitMultipointCapability: multipoint,
      mcCapability: { centralizedConferenceMC: isMcu, decentralizedConferenceMC: false },
      rtcpVideoControlCapability: false,
      mediaPacketizationCapability: { h261aVideoPacketization: false, rtpPayloadType: hasH264 ? modes : undefined },
      logicalChannelSwitchingCapability: false,
      t120DynamicPortCapability: false,
    },
  };
}

function capabilityOf(format: H245Format): Capability {
  if (format.kind !== 'audio') return { receiveVideoCapability: dataTypeOf(format).videoData };
  return { receiveAudioCapability: dataTypeOf({ ...format, size: Math.max(format.size, RECEIVE_PTIME_MS) }).audioData };
}

function buildCapabilities({ media, role }: H245SessionInit): LocalCapabilities {
  const formats = CHANNEL_KINDS.flatMap((kind) => {
    const stream = media[kind];
    return stream === null ? [] : h245FormatsOf(kind, stream);
  });
  const alternatives = CHANNEL_KINDS.map((kind) => formats.filter((format) => format.kind === kind).map(capabilityOf));
  if (media.content !== null) alternatives.push([{ genericControlCapability: { capabilityIdentifier: { standard: OIDS.h239Control } } }]);
  alternatives.push([{ receiveUserInputCapability: { basicString: null } }, { receiveUserInputCapability: { dtmf: null } }]);
  if (media.hasTelephoneEvents) {
    const events = { dynamicRTPPayloadType: EVENTS_PAYLOAD_TYPE, audioTelephoneEvent: '0-16' };
    alternatives.push([{ receiveRTPAudioTelephonyEventCapability: events }]);
  }
  const table = alternatives.flat();
  const simultaneousCapabilities = alternatives
    .filter((set) => set.length > 0)
    .map((set) => set.map((capability) => table.indexOf(capability) + 1));
  const hasH264 = formats.some(({ codec }) => codec === H264);
  const terminalCapabilitySet = {
    sequenceNumber: 1,
    protocolIdentifier: PROTOCOL,
    multiplexCapability: multiplexOf(role === 'mcu', hasH264),
    capabilityTable: table.map((capability, index) => ({ capabilityTableEntryNumber: index + 1, capability })),
    capabilityDescriptors: [{ capabilityDescriptorNumber: 1, simultaneousCapabilities }],
  };
  return { formats, pdu: encodeControl({ request: { terminalCapabilitySet } }) };
}

export function localCapabilities(init: H245SessionInit): LocalCapabilities {
  let key = `${init.role} ${init.media.hasTelephoneEvents}`;
  for (const kind of CHANNEL_KINDS) {
    const stream = init.media[kind];
    if (stream !== null) key += ` ${kind} ${stream.codecs} ${stream.bitsPerSecond} ${stream.ptimeMs} ${stream.h264Level}`;
  }
  let set = cache.get(key);
  if (set === undefined) {
    if (cache.size === CACHE_SIZE_MAX) cache.clear();
    set = buildCapabilities(init);
    cache.set(key, set);
  }
  return set;
}
