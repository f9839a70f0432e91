// ASN.1 types of the H.245 messages (version 17, Annex A): requests, responses, commands and indications. Those that
// H.323 Annex A forbids (H.223 multiplex tables, ATM) are only placeholders.
// biome-ignore-all format: a table, many fields a line

import { CapabilityTableEntryNumber, TerminalCapabilitySet } from './h245-capabilities.ts';
import {
  ChannelOnly, CloseLogicalChannel, OpenLogicalChannel, OpenLogicalChannelAck, OpenLogicalChannelReject, RequestChannelClose,
  RequestChannelCloseReject, RequestMode,
} from './h245-channels.ts';
import { GenericMessage, LogicalChannelNumber, NonStandardParameter, TerminalLabel, UINT8, UINT16, UINT32 } from './h245-common.ts';
import {
  BOOLEAN, choice, each, GENERAL_STRING, ia5String, integer, listOf, NULL, OPAQUE, octets, optional, sequence, UNSUPPORTED, type ValueOf,
} from './per/schema.ts';

export { OpenLogicalChannel };

/** The DTMF digits that can be sent as a signal. The last one is a hook flash. */
export const SIGNAL_TYPES = '0123456789#*ABCD!';

const nonStandard = sequence({ nonStandardData: NonStandardParameter }, {});
const sequenceNumber = UINT8;
const logicalChannelNumber = LogicalChannelNumber;
const scope = choice({ logicalChannelNumber, resourceID: UINT16, wholeMultiplex: NULL });
const Empty = sequence({}, {});
const SequenceNumberOnly = sequence({ sequenceNumber }, {});
const Loop = choice({ systemLoop: NULL, ...each(LogicalChannelNumber, 'mediaLoop', 'logicalChannelLoop') }, {});

const RequestMessage = choice({
  nonStandard,
  masterSlaveDetermination: sequence({ terminalType: UINT8, statusDeterminationNumber: integer(0, 16777215) }, {}),
  terminalCapabilitySet: TerminalCapabilitySet,
  openLogicalChannel: OpenLogicalChannel, closeLogicalChannel: CloseLogicalChannel, requestChannelClose: RequestChannelClose,
  ...each(UNSUPPORTED, 'multiplexEntrySend', 'requestMultiplexEntry'),
  requestMode: RequestMode, roundTripDelayRequest: SequenceNumberOnly, maintenanceLoopRequest: sequence({ type: Loop }, {}),
}, {
  communicationModeRequest: OPAQUE,
  conferenceRequest: choice({
    ...each(NULL, 'terminalListRequest', 'makeMeChair', 'cancelMakeMeChair'), ...each(TerminalLabel, 'dropTerminal', 'requestTerminalID'),
    ...each(NULL, 'enterH243Password', 'enterH243TerminalID', 'enterH243ConferenceID'),
  }, {}),
  multilinkRequest: OPAQUE,
  logicalChannelRateRequest: sequence({ sequenceNumber, logicalChannelNumber, maximumBitRate: UINT32 }, {}),
  genericRequest: GenericMessage,
});
export type RequestMessage = ValueOf<typeof RequestMessage>;

const ConferenceResponse = choice({
  ...each(sequence({ terminalLabel: TerminalLabel, terminalID: octets(1, 128) }, {}), 'mCTerminalIDResponse', 'terminalIDResponse'),
  conferenceIDResponse: sequence({ terminalLabel: TerminalLabel, conferenceID: octets(1, 32) }, {}),
  passwordResponse: sequence({ terminalLabel: TerminalLabel, password: octets(1, 32) }, {}),
  terminalListResponse: listOf(TerminalLabel, 1, 256), videoCommandReject: NULL, terminalDropReject: NULL,
  makeMeChairResponse: choice(each(NULL, 'grantedChairToken', 'deniedChairToken'), {}),
}, {});

const ResponseMessage = choice({
  nonStandard,
  masterSlaveDeterminationAck: sequence({ decision: choice(each(NULL, 'master', 'slave')) }, {}),
  masterSlaveDeterminationReject: sequence({ cause: choice({ identicalNumbers: NULL }, {}) }, {}),
  terminalCapabilitySetAck: SequenceNumberOnly,
  terminalCapabilitySetReject: sequence({
    sequenceNumber,
    cause: choice({
      ...each(NULL, 'unspecified', 'undefinedTableEntryUsed', 'descriptorCapacityExceeded'),
      tableEntryCapacityExceeded: choice({ highestEntryNumberProcessed: CapabilityTableEntryNumber, noneProcessed: NULL }),
    }, {}),
  }, {}),
  openLogicalChannelAck: OpenLogicalChannelAck, openLogicalChannelReject: OpenLogicalChannelReject,
  closeLogicalChannelAck: ChannelOnly, requestChannelCloseAck: ChannelOnly, requestChannelCloseReject: RequestChannelCloseReject,
  ...each(UNSUPPORTED, 'multiplexEntrySendAck', 'multiplexEntrySendReject', 'requestMultiplexEntryAck', 'requestMultiplexEntryReject'),
  requestModeAck: sequence({
    sequenceNumber, response: choice(each(NULL, 'willTransmitMostPreferredMode', 'willTransmitLessPreferredMode'), {}),
  }, {}),
  requestModeReject: sequence({
    sequenceNumber, cause: choice(each(NULL, 'modeUnavailable', 'multipointConstraint', 'requestDenied'), {}),
  }, {}),
  roundTripDelayResponse: SequenceNumberOnly, maintenanceLoopAck: sequence({ type: Loop }, {}),
  maintenanceLoopReject: sequence({ type: Loop, cause: choice({ canNotPerformLoop: NULL }, {}) }, {}),
}, {
  communicationModeResponse: OPAQUE, conferenceResponse: ConferenceResponse,
  multilinkResponse: OPAQUE, logicalChannelRateAcknowledge: OPAQUE,
  logicalChannelRateReject: sequence({
    sequenceNumber, logicalChannelNumber, rejectReason: choice(each(NULL, 'undefinedReason', 'insufficientResources'), {}),
    currentMaximumBitRate: optional(UINT32),
  }, {}),
  genericResponse: GenericMessage,
});
export type ResponseMessage = ValueOf<typeof ResponseMessage>;

const CommandMessage = choice({
  nonStandard, maintenanceLoopOffCommand: Empty,
  sendTerminalCapabilitySet: choice({
    specificRequest: sequence({
      multiplexCapability: BOOLEAN, capabilityTableEntryNumbers: optional(listOf(CapabilityTableEntryNumber, 1, 65535)),
      capabilityDescriptorNumbers: optional(listOf(UINT8, 1, 256)),
    }, {}),
    genericRequest: NULL,
  }, {}),
  encryptionCommand: choice({
    encryptionSE: octets(), encryptionIVRequest: NULL,
    encryptionAlgorithmID: sequence({ h233AlgorithmIdentifier: UINT8, associatedAlgorithm: NonStandardParameter }),
  }, {}),
  flowControlCommand: sequence({ scope, restriction: choice({ maximumBitRate: integer(0, 16777215), noRestriction: NULL }) }, {}),
  endSessionCommand: choice({
    nonStandard: NonStandardParameter, disconnect: NULL,
    gstnOptions: choice(each(NULL, 'telephonyMode', 'v8bis', 'v34DSVD', 'v34DuplexFAX', 'v34H324'), {}),
  }, {}),
  miscellaneousCommand: sequence({
    logicalChannelNumber,
    type: choice({
      ...each(NULL, 'equaliseDelay', 'zeroDelay', 'multipointModeCommand', 'cancelMultipointModeCommand', 'videoFreezePicture'),
      videoFastUpdatePicture: NULL, videoFastUpdateGOB: sequence({ firstGOB: integer(0, 17), numberOfGOBs: integer(1, 18) }),
      videoTemporalSpatialTradeOff: integer(0, 31), ...each(NULL, 'videoSendSyncEveryGOB', 'videoSendSyncEveryGOBCancel'),
    }, { videoFastUpdateMB: OPAQUE }),
  }, {}),
}, {
  ...each(OPAQUE, 'communicationModeCommand', 'conferenceCommand', 'h223MultiplexReconfiguration', 'newATMVCCommand'),
  mobileMultilinkReconfigurationCommand: OPAQUE, genericCommand: GenericMessage,
});
export type CommandMessage = ValueOf<typeof CommandMessage>;

const UserInputIndication = choice({ nonStandard: NonStandardParameter, alphanumeric: GENERAL_STRING }, {
  userInputSupportIndication: OPAQUE,
  signal: sequence({
    signalType: ia5String(1, 1, SIGNAL_TYPES), duration: optional(integer(1, 65535)),
    rtp: optional(sequence({ timestamp: optional(UINT32), expirationTime: optional(UINT32), logicalChannelNumber }, {})),
  }, {}),
  signalUpdate: OPAQUE,
  extendedAlphanumeric: sequence({ alphanumeric: GENERAL_STRING, rtpPayloadIndication: optional(NULL) }, {}),
});

const IndicationMessage = choice({
  nonStandard, functionNotUnderstood: choice({ request: RequestMessage, response: ResponseMessage, command: CommandMessage }),
  masterSlaveDeterminationRelease: Empty, terminalCapabilitySetRelease: Empty,
  openLogicalChannelConfirm: ChannelOnly, requestChannelCloseRelease: ChannelOnly,
  ...each(UNSUPPORTED, 'multiplexEntrySendRelease', 'requestMultiplexEntryRelease'), requestModeRelease: Empty,
  miscellaneousIndication: sequence({
    logicalChannelNumber,
    type: choice({
      ...each(NULL, 'logicalChannelActive', 'logicalChannelInactive', 'multipointConference', 'cancelMultipointConference'),
      ...each(NULL, 'multipointZeroComm', 'cancelMultipointZeroComm', 'multipointSecondaryStatus', 'cancelMultipointSecondaryStatus'),
      videoIndicateReadyToActivate: NULL, videoTemporalSpatialTradeOff: integer(0, 31),
    }, {}),
  }, {}),
  jitterIndication: sequence({
    scope, estimatedReceivedJitterMantissa: integer(0, 3), estimatedReceivedJitterExponent: integer(0, 7),
    skippedFrameCount: optional(integer(0, 15)), additionalDecoderBuffer: optional(integer(0, 262143)),
  }, {}),
  ...each(UNSUPPORTED, 'h223SkewIndication', 'newATMVCIndication'), userInput: UserInputIndication,
}, {
  h2250MaximumSkewIndication: OPAQUE, mcLocationIndication: OPAQUE,
  conferenceIndication: choice({
    sbeNumber: integer(0, 9), ...each(TerminalLabel, 'terminalNumberAssign', 'terminalJoinedConference', 'terminalLeftConference'),
    ...each(NULL, 'seenByAtLeastOneOther', 'cancelSeenByAtLeastOneOther', 'seenByAll', 'cancelSeenByAll'),
    terminalYouAreSeeing: TerminalLabel, requestForFloor: NULL,
  }, {}),
  vendorIdentification: OPAQUE,
  functionNotSupported: sequence({
    cause: choice(each(NULL, 'syntaxError', 'semanticError', 'unknownFunction'), {}), returnedFunction: optional(octets()),
  }, {}),
  ...each(OPAQUE, 'multilinkIndication', 'logicalChannelRateRelease', 'flowControlIndication', 'mobileMultilinkReconfigurationIndication'),
  genericIndication: GenericMessage,
});
export type IndicationMessage = ValueOf<typeof IndicationMessage>;

export const MultimediaSystemControlMessage = choice({
  request: RequestMessage, response: ResponseMessage, command: CommandMessage, indication: IndicationMessage,
}, {});
export type ControlMessage = ValueOf<typeof MultimediaSystemControlMessage>;
