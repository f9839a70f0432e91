// ASN.1 types of the H.245 capability set. One undecodable entry would lose the whole set, so every root alternative of
// audio, video and data is defined, even if unused. Only the multiplexes of other networks (H.222, H.223, V.76) are
// omitted.
// biome-ignore-all format: a table, many fields a line

import {
  DataProtocolCapability, DynamicPayloadType, GenericCapability, NonStandardParameter, UINT8, UINT16, UINT32,
} from './h245-common.ts';
import {
  BOOLEAN, choice, each, extensible, GENERAL_STRING, integer, listOf, NULL, OID, OPAQUE, octets, optional, sequence, UNSUPPORTED,
  type ValueOf,
} from './per/schema.ts';

const Frames = integer(1, 256);
const layers = each(BOOLEAN, 'audioLayer1', 'audioLayer2', 'audioLayer3');
const mpeg1Audio = each(BOOLEAN, 'audioSampling32k', 'audioSampling44k1', 'audioSampling48k', 'singleChannel', 'twoChannels');

export const AudioCapability = choice({
  nonStandard: NonStandardParameter,
  ...each(Frames, 'g711Alaw64k', 'g711Alaw56k', 'g711Ulaw64k', 'g711Ulaw56k', 'g722_64k', 'g722_56k', 'g722_48k'),
  g7231: sequence({ maxAlSduAudioFrames: Frames, silenceSuppression: BOOLEAN }),
  ...each(Frames, 'g728', 'g729', 'g729AnnexA'),
  is11172AudioCapability: sequence({ ...layers, ...mpeg1Audio, bitRate: integer(1, 448) }, {}),
  is13818AudioCapability: sequence({
    ...layers, ...each(BOOLEAN, 'audioSampling16k', 'audioSampling22k05', 'audioSampling24k'), ...mpeg1Audio,
    ...each(BOOLEAN, 'threeChannels21', 'threeChannels30', 'fourChannels2020', 'fourChannels22', 'fourChannels31'),
    ...each(BOOLEAN, 'fiveChannels3020', 'fiveChannels32', 'lowFrequencyEnhancement', 'multilingual'), bitRate: integer(1, 1130),
  }, {}),
}, {
  ...each(OPAQUE, 'g729wAnnexB', 'g729AnnexAwAnnexB', 'g7231AnnexCCapability', 'gsmFullRate', 'gsmHalfRate', 'gsmEnhancedFullRate'),
  genericAudioCapability: GenericCapability,
});
export type AudioCapability = ValueOf<typeof AudioCapability>;

const mpegVideo = {
  videoBitRate: optional(integer(0, 1073741823)), vbvBufferSize: optional(integer(0, 262143)),
  ...each(optional(integer(0, 16383)), 'samplesPerLine', 'linesPerFrame'),
  pictureRate: optional(integer(0, 15)), luminanceSampleRate: optional(UINT32),
};
const videoRoot = {
  nonStandard: NonStandardParameter,
  h261VideoCapability: sequence({
    ...each(optional(integer(1, 4)), 'qcifMPI', 'cifMPI'),
    temporalSpatialTradeOffCapability: BOOLEAN, maxBitRate: integer(1, 19200), stillImageTransmission: BOOLEAN,
  }, {}),
  h262VideoCapability: sequence({
    ...each(BOOLEAN, 'SPatML', 'MPatLL', 'MPatML', 'MPatH14', 'MPatHL', 'SNRatLL', 'SNRatML', 'SpatialatH14'),
    ...each(BOOLEAN, 'HPatML', 'HPatH14', 'HPatHL'), ...mpegVideo,
  }, {}),
  h263VideoCapability: sequence({
    ...each(optional(integer(1, 32)), 'sqcifMPI', 'qcifMPI', 'cifMPI', 'cif4MPI', 'cif16MPI'), maxBitRate: integer(1, 192400),
    ...each(BOOLEAN, 'unrestrictedVector', 'arithmeticCoding', 'advancedPrediction', 'pbFrames', 'temporalSpatialTradeOffCapability'),
    hrdB: optional(integer(0, 524287)), bppMaxKb: optional(UINT16),
  }, {
    ...each(OPAQUE, 'slowSqcifMPI', 'slowQcifMPI', 'slowCifMPI', 'slowCif4MPI', 'slowCif16MPI'),
    errorCompensation: BOOLEAN, enhancementLayerInfo: OPAQUE, h263Options: OPAQUE,
  }),
  is11172VideoCapability: sequence({ constrainedBitstream: BOOLEAN, ...mpegVideo }, {}),
};

export const VideoCapability = choice(videoRoot, {
  genericVideoCapability: GenericCapability,
  // A nested extended capability is decoded as an unknown extension.
  extendedVideoCapability: sequence({
    videoCapability: listOf(choice(videoRoot, { genericVideoCapability: GenericCapability })),
    videoCapabilityExtension: optional(listOf(GenericCapability)),
  }, {}),
});
export type VideoCapability = ValueOf<typeof VideoCapability>;

const T84Profile = choice({
  t84Unrestricted: NULL,
  t84Restricted: sequence(each(
    BOOLEAN, 'qcif', 'cif', 'ccir601Seq', 'ccir601Prog', 'hdtvSeq', 'hdtvProg', 'g3FacsMH200x100', 'g3FacsMH200x200',
    'g4FacsMMR200x100', 'g4FacsMMR200x200', 'jbig200x200Seq', 'jbig200x200Prog', 'jbig300x300Seq', 'jbig300x300Prog',
    'digPhotoLow', 'digPhotoMedSeq', 'digPhotoMedProg', 'digPhotoHighSeq', 'digPhotoHighProg',
  ), {}),
});
/** The data applications as used in a mode. A capability has more detail for T.84. */
export const dataApplications = {
  nonStandard: NonStandardParameter, ...each(DataProtocolCapability, 't120', 'dsmCc', 'userData', 't84', 't434', 'h224'),
  nlpid: sequence({ nlpidProtocol: DataProtocolCapability, nlpidData: octets() }),
  dsvdControl: NULL, h222DataPartitioning: DataProtocolCapability,
};
export const DataApplicationCapability = sequence({
  application: choice({ ...dataApplications, t84: sequence({ t84Protocol: DataProtocolCapability, t84Profile: T84Profile }) }, {}),
  maxBitRate: UINT32,
}, {});

const UserInputCapability = choice({
  nonStandard: listOf(NonStandardParameter, 1, 16), ...each(NULL, 'basicString', 'iA5String', 'generalString', 'dtmf', 'hookflash'),
}, {});

const Capability = choice({
  nonStandard: NonStandardParameter,
  ...each(VideoCapability, 'receiveVideoCapability', 'transmitVideoCapability', 'receiveAndTransmitVideoCapability'),
  ...each(AudioCapability, 'receiveAudioCapability', 'transmitAudioCapability', 'receiveAndTransmitAudioCapability'),
  ...each(DataApplicationCapability, 'receiveDataApplicationCapability', 'transmitDataApplicationCapability'),
  receiveAndTransmitDataApplicationCapability: DataApplicationCapability,
  h233EncryptionTransmitCapability: BOOLEAN, h233EncryptionReceiveCapability: sequence({ h233IVResponseTime: UINT8 }, {}),
}, {
  ...each(OPAQUE, 'conferenceCapability', 'h235SecurityCapability', 'maxPendingReplacementFor'),
  ...each(UserInputCapability, 'receiveUserInputCapability', 'transmitUserInputCapability', 'receiveAndTransmitUserInputCapability'),
  genericControlCapability: GenericCapability,
  ...each(OPAQUE, 'receiveMultiplexedStreamCapability', 'transmitMultiplexedStreamCapability'),
  receiveAndTransmitMultiplexedStreamCapability: OPAQUE,
  receiveRTPAudioTelephonyEventCapability: sequence({ dynamicRTPPayloadType: DynamicPayloadType, audioTelephoneEvent: GENERAL_STRING }, {}),
});
export type Capability = ValueOf<typeof Capability>;

export const RTPPayloadType = sequence({
  payloadDescriptor: choice({ nonStandardIdentifier: NonStandardParameter, rfcNumber: extensible(integer(1, 32768)), oid: OID }, {}),
  payloadType: optional(integer(0, 127)),
}, {});

const MultipointCapability = sequence({
  multicastCapability: BOOLEAN, multiUniCastConference: BOOLEAN,
  mediaDistributionCapability: listOf(sequence({
    ...each(BOOLEAN, 'centralizedControl', 'distributedControl', 'centralizedAudio', 'distributedAudio'),
    ...each(BOOLEAN, 'centralizedVideo', 'distributedVideo'),
    ...each(optional(listOf(DataApplicationCapability)), 'centralizedData', 'distributedData'),
  }, {})),
}, {});

const H2250Capability = sequence({
  maximumAudioDelayJitter: integer(0, 1023),
  ...each(MultipointCapability, 'receiveMultipointCapability', 'transmitMultipointCapability', 'receiveAndTransmitMultipointCapability'),
  mcCapability: sequence(each(BOOLEAN, 'centralizedConferenceMC', 'decentralizedConferenceMC'), {}),
  rtcpVideoControlCapability: BOOLEAN,
  mediaPacketizationCapability: sequence({ h261aVideoPacketization: BOOLEAN }, { rtpPayloadType: listOf(RTPPayloadType, 1, 256) }),
}, {
  ...each(OPAQUE, 'transportCapability', 'redundancyEncodingCapability'),
  ...each(BOOLEAN, 'logicalChannelSwitchingCapability', 't120DynamicPortCapability'),
});

export const CapabilityTableEntryNumber = integer(1, 65535);

export const TerminalCapabilitySet = sequence({
  sequenceNumber: UINT8, protocolIdentifier: OID,
  multiplexCapability: optional(choice(
    { nonStandard: NonStandardParameter, ...each(UNSUPPORTED, 'h222Capability', 'h223Capability', 'v76Capability') },
    { h2250Capability: H2250Capability },
  )),
  capabilityTable: optional(listOf(sequence({
    capabilityTableEntryNumber: CapabilityTableEntryNumber, capability: optional(Capability),
  }), 1, 256)),
  capabilityDescriptors: optional(listOf(sequence({
    capabilityDescriptorNumber: UINT8, simultaneousCapabilities: optional(listOf(listOf(CapabilityTableEntryNumber, 1, 256), 1, 256)),
  }), 1, 256)),
}, {});
export type TerminalCapabilitySet = ValueOf<typeof TerminalCapabilitySet>;
