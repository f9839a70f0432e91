// ASN.1 types of the H.245 messages that open and close logical channels, and of the modes that a receiver may request.
// OpenLogicalChannel is also used alone, as an item of H.225.0 fastStart.
// biome-ignore-all format: a table, many fields a line

import { AudioCapability, DataApplicationCapability, dataApplications, RTPPayloadType, VideoCapability } from './h245-capabilities.ts';
import {
  DynamicPayloadType, GenericCapability, LogicalChannelNumber, NonStandardParameter, TerminalLabel, TransportAddress, UINT8, UINT16, UINT32,
} from './h245-common.ts';
import { BOOLEAN, choice, each, integer, listOf, NULL, OPAQUE, optional, sequence, UNSUPPORTED, type ValueOf } from './per/schema.ts';

const EncryptionMode = choice({ nonStandard: NonStandardParameter, h233Encryption: NULL }, {});

const DataType = choice({
  nonStandard: NonStandardParameter, nullData: NULL, videoData: VideoCapability, audioData: AudioCapability,
  data: DataApplicationCapability, encryptionData: EncryptionMode,
}, {});
export type DataType = ValueOf<typeof DataType>;

const h2250LogicalChannelParameters = sequence({
  nonStandard: optional(listOf(NonStandardParameter)), sessionID: UINT8, associatedSessionID: optional(integer(1, 255)),
  mediaChannel: optional(TransportAddress), mediaGuaranteedDelivery: optional(BOOLEAN),
  mediaControlChannel: optional(TransportAddress), mediaControlGuaranteedDelivery: optional(BOOLEAN),
  silenceSuppression: optional(BOOLEAN), destination: optional(TerminalLabel), dynamicRTPPayloadType: optional(DynamicPayloadType),
  mediaPacketization: optional(choice({ h261aVideoPacketization: NULL }, { rtpPayloadType: RTPPayloadType })),
}, {});
export type H2250LogicalChannelParameters = ValueOf<typeof h2250LogicalChannelParameters>;

const h222 = { h222LogicalChannelParameters: UNSUPPORTED };
const modems = each(UNSUPPORTED, 'h223LogicalChannelParameters', 'v76LogicalChannelParameters');
const forward = { forwardLogicalChannelNumber: LogicalChannelNumber };

export const OpenLogicalChannel = sequence({
  ...forward,
  forwardLogicalChannelParameters: sequence({
    portNumber: optional(UINT16), dataType: DataType,
    multiplexParameters: choice({ ...h222, ...modems }, { h2250LogicalChannelParameters, none: NULL }),
  }, {}),
  reverseLogicalChannelParameters: optional(sequence({
    dataType: DataType, multiplexParameters: optional(choice(modems, { h2250LogicalChannelParameters })),
  }, {})),
}, {});
export type OpenLogicalChannel = ValueOf<typeof OpenLogicalChannel>;

export const OpenLogicalChannelAck = sequence({
  ...forward,
  reverseLogicalChannelParameters: optional(sequence({
    reverseLogicalChannelNumber: LogicalChannelNumber, portNumber: optional(UINT16), multiplexParameters: optional(choice(h222, {})),
  }, {})),
}, {
  separateStack: OPAQUE,
  forwardMultiplexAckParameters: choice({
    h2250LogicalChannelAckParameters: sequence({
      nonStandard: optional(listOf(NonStandardParameter)), sessionID: optional(integer(1, 255)),
      ...each(optional(TransportAddress), 'mediaChannel', 'mediaControlChannel'), dynamicRTPPayloadType: optional(DynamicPayloadType),
    }, { flowControlToZero: BOOLEAN, portNumber: OPAQUE }),
  }, {}),
  encryptionSync: OPAQUE, genericInformation: OPAQUE,
});
export type OpenLogicalChannelAck = ValueOf<typeof OpenLogicalChannelAck>;

export const OpenLogicalChannelReject = sequence({
  ...forward,
  cause: choice(each(
    NULL, 'unspecified', 'unsuitableReverseParameters', 'dataTypeNotSupported', 'dataTypeNotAvailable', 'unknownDataType',
    'dataTypeALCombinationNotSupported',
  ), each(
    NULL, 'multicastChannelNotAllowed', 'insufficientBandwidth', 'separateStackEstablishmentFailed', 'invalidSessionID',
    'masterSlaveConflict', 'waitForCommunicationMode', 'invalidDependentChannel', 'replacementForRejected', 'securityDenied',
    'qoSControlNotSupported',
  )),
}, {});
export type OpenLogicalChannelReject = ValueOf<typeof OpenLogicalChannelReject>;

export const CloseLogicalChannel = sequence({ ...forward, source: choice(each(NULL, 'user', 'lcse')) }, {
  reason: choice(each(NULL, 'unknown', 'reopen', 'reservationFailure'), {}),
});
export const RequestChannelClose = sequence(forward, {
  qosCapability: OPAQUE, reason: choice(each(NULL, 'unknown', 'normal', 'reopen', 'reservationFailure'), {}),
});
export const RequestChannelCloseReject = sequence({ ...forward, cause: choice({ unspecified: NULL }, {}) }, {});
/** Shared by the messages that contain only a channel number. */
export const ChannelOnly = sequence(forward, {});

const bitRate = integer(1, 19200);
const VideoMode = choice({
  nonStandard: NonStandardParameter,
  h261VideoMode: sequence({ resolution: choice(each(NULL, 'qcif', 'cif')), bitRate, stillImageTransmission: BOOLEAN }, {}),
  h262VideoMode: UNSUPPORTED,
  h263VideoMode: sequence({
    resolution: choice(each(NULL, 'sqcif', 'qcif', 'cif', 'cif4', 'cif16'), {}), bitRate,
    ...each(BOOLEAN, 'unrestrictedVector', 'arithmeticCoding', 'advancedPrediction', 'pbFrames'),
  }, {}),
  is11172VideoMode: UNSUPPORTED,
}, { genericVideoMode: GenericCapability });

const AudioMode = choice({
  nonStandard: NonStandardParameter,
  ...each(NULL, 'g711Alaw64k', 'g711Alaw56k', 'g711Ulaw64k', 'g711Ulaw56k', 'g722_64k', 'g722_56k', 'g722_48k'),
  ...each(NULL, 'g728', 'g729', 'g729AnnexA'),
  g7231: choice(each(
    NULL, 'noSilenceSuppressionLowRate', 'noSilenceSuppressionHighRate', 'silenceSuppressionLowRate', 'silenceSuppressionHighRate',
  )),
  ...each(UNSUPPORTED, 'is11172AudioMode', 'is13818AudioMode'),
}, {
  ...each(OPAQUE, 'g729wAnnexB', 'g729AnnexAwAnnexB', 'g7231AnnexCMode', 'gsmFullRate', 'gsmHalfRate', 'gsmEnhancedFullRate'),
  genericAudioMode: GenericCapability,
});

const ModeElement = sequence({
  type: choice({
    nonStandard: NonStandardParameter, videoMode: VideoMode, audioMode: AudioMode,
    dataMode: sequence({ application: choice(dataApplications, {}), bitRate: UINT32 }, {}), encryptionMode: EncryptionMode,
  }, {}),
  h223ModeParameters: optional(UNSUPPORTED),
}, {});
export type ModeElement = ValueOf<typeof ModeElement>;

export const RequestMode = sequence({ sequenceNumber: UINT8, requestedModes: listOf(listOf(ModeElement, 1, 256), 1, 256) }, {});
export type RequestMode = ValueOf<typeof RequestMode>;
