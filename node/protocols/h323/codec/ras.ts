// ASN.1 types of the H.225.0 RAS messages (module H323-MESSAGES). Each ends after the last extension addition that is
// read, or that a version 7 sender must include. Inter-gatekeeper responses (LCF, LRJ) are unsupported, and resource
// reports and service control stay opaque.
// biome-ignore-all format: a table, with many fields a line

import {
  AliasAddress, CallIdentifier, CallReferenceValue, CallType, ConferenceIdentifier, CryptoH323Token, EndpointIdentifier, EndpointType,
  GatekeeperIdentifier, NonStandardParameter, QseriesOptions, TransportAddress, VendorIdentifier,
} from './h225-common.ts';
import { AuthenticationMechanism, ClearToken } from './h235.ts';
import {
  BOOLEAN, bits, choice, each, ia5String, integer, listOf, NULL, OID, OPAQUE, octets, optional, sequence, UNSUPPORTED, type ValueOf,
} from './per/schema.ts';

// Fields shared by many messages, named as in the ASN.1.
const requestSeqNum = integer(1, 65_535);
const nonStandardData = optional(NonStandardParameter);
const gatekeeperIdentifier = optional(GatekeeperIdentifier);
/** In units of 100 bit/s, summed over both directions. */
const bandWidth = integer(0, 0xffff_ffff);
const timeToLive = integer(1, 0xffff_ffff);
const cryptoTokens = optional(listOf(CryptoH323Token));
const leadingFields = { requestSeqNum, protocolIdentifier: OID, nonStandardData };
const callFields = {
  requestSeqNum, endpointIdentifier: EndpointIdentifier, conferenceID: ConferenceIdentifier, callReferenceValue: CallReferenceValue,
};
const security = { tokens: OPAQUE, cryptoTokens, integrityCheckValue: OPAQUE };
const AlternateGK = sequence({ rasAddress: TransportAddress, gatekeeperIdentifier, needToRegister: BOOLEAN, priority: integer(0, 127) }, {});
const AltGKInfo = sequence({ alternateGatekeeper: listOf(AlternateGK), altGKisPermanent: BOOLEAN }, {});
const rejectAdditions = { altGKInfo: AltGKInfo, tokens: OPAQUE, cryptoTokens };
const callAdditions = { callIdentifier: CallIdentifier, gatekeeperIdentifier, ...security, answeredCall: BOOLEAN };

const Aliases = listOf(AliasAddress);
const Addresses = listOf(TransportAddress);
const CallModel = choice(each(NULL, 'direct', 'gatekeeperRouted'), {});
const PlainConfirm = sequence({ requestSeqNum, nonStandardData }, security);

const tokenErrors = each(NULL, 'securityWrongSyncTime', 'securityReplay', 'securityWrongGeneralID', 'securityWrongSendersID',
  'securityIntegrityFailed', 'securityWrongOID');
const SecurityErrors2 = choice(tokenErrors, {});
const SecurityErrors = choice({
  ...tokenErrors,
  ...each(NULL, 'securityDHmismatch', 'securityCertificateExpired', 'securityCertificateDateInvalid', 'securityCertificateRevoked',
    'securityCertificateNotReadable', 'securityCertificateSignatureInvalid', 'securityCertificateMissing', 'securityCertificateIncomplete',
    'securityUnsupportedCertificateAlgOID', 'securityUnknownCA'),
}, {});
const securityReasons = { securityDenial: NULL, securityError: SecurityErrors2 };

const gatekeeperRequest = sequence({
  ...leadingFields, rasAddress: TransportAddress, endpointType: EndpointType, gatekeeperIdentifier, callServices: optional(QseriesOptions),
  endpointAlias: optional(Aliases),
}, {
  alternateEndpoints: OPAQUE, tokens: OPAQUE, cryptoTokens, authenticationCapability: listOf(AuthenticationMechanism),
  algorithmOIDs: listOf(OID), ...each(OPAQUE, 'integrity', 'integrityCheckValue', 'supportsAltGK', 'featureSet', 'genericData'),
  supportsAssignedGK: BOOLEAN,
});
const gatekeeperConfirm = sequence({ ...leadingFields, gatekeeperIdentifier, rasAddress: TransportAddress }, {
  alternateGatekeeper: OPAQUE, authenticationMode: AuthenticationMechanism, tokens: OPAQUE, cryptoTokens, algorithmOID: OID,
});
const gatekeeperReject = sequence({
  ...leadingFields, gatekeeperIdentifier,
  rejectReason: choice(each(NULL, 'resourceUnavailable', 'terminalExcluded', 'invalidRevision', 'undefinedReason'), {
    ...each(NULL, 'securityDenial', 'genericDataReason', 'neededFeatureNotSupported'), securityError: SecurityErrors,
  }),
}, rejectAdditions);

const registrationRequest = sequence({
  ...leadingFields, discoveryComplete: BOOLEAN, callSignalAddress: Addresses, rasAddress: Addresses, terminalType: EndpointType,
  terminalAlias: optional(Aliases), gatekeeperIdentifier, endpointVendor: VendorIdentifier,
}, {
  alternateEndpoints: OPAQUE, timeToLive, ...security, keepAlive: BOOLEAN, endpointIdentifier: EndpointIdentifier,
  willSupplyUUIEs: BOOLEAN, maintainConnection: BOOLEAN,
  ...each(OPAQUE, 'alternateTransportAddresses', 'additiveRegistration', 'terminalAliasPattern', 'supportsAltGK',
    'usageReportingCapability', 'multipleCalls', 'supportedH248Packages', 'callCreditCapability', 'capacityReportingCapability',
    'capacity', 'featureSet', 'genericData', 'restart', 'supportsACFSequences'),
  supportsAssignedGK: BOOLEAN,
});
const registrationConfirm = sequence({
  ...leadingFields, callSignalAddress: Addresses, terminalAlias: optional(Aliases), gatekeeperIdentifier, endpointIdentifier: EndpointIdentifier,
}, {
  alternateGatekeeper: OPAQUE, timeToLive, ...security, willRespondToIRR: BOOLEAN,
  preGrantedARQ: sequence(each(BOOLEAN, 'makeCall', 'useGKCallSignalAddressToMakeCall', 'answerCall', 'useGKCallSignalAddressToAnswer'), {
    irrFrequencyInCall: integer(1, 65_535), totalBandwidthRestriction: bandWidth,
  }),
  maintainConnection: BOOLEAN,
});
const registrationReject = sequence({
  ...leadingFields,
  rejectReason: choice({
    ...each(NULL, 'discoveryRequired', 'invalidRevision', 'invalidCallSignalAddress', 'invalidRASAddress'), duplicateAlias: Aliases,
    ...each(NULL, 'invalidTerminalType', 'undefinedReason', 'transportNotSupported'),
  }, {
    ...each(NULL, 'transportQOSNotSupported', 'resourceUnavailable', 'invalidAlias', 'securityDenial', 'fullRegistrationRequired',
      'additiveRegistrationNotSupported'),
    invalidTerminalAliases: OPAQUE, genericDataReason: NULL, neededFeatureNotSupported: NULL, securityError: SecurityErrors,
    registerWithAssignedGK: NULL,
  }),
  gatekeeperIdentifier,
}, rejectAdditions);

const unregistrationRequest = sequence({
  requestSeqNum, callSignalAddress: Addresses, endpointAlias: optional(Aliases), nonStandardData,
  endpointIdentifier: optional(EndpointIdentifier),
}, {
  alternateEndpoints: OPAQUE, gatekeeperIdentifier, ...security,
  reason: choice(each(NULL, 'reregistrationRequired', 'ttlExpired', 'securityDenial', 'undefinedReason'), {
    maintenance: NULL, securityError: SecurityErrors2, registerWithAssignedGK: NULL,
  }),
});
const unregistrationReject = sequence({
  requestSeqNum,
  rejectReason: choice(each(NULL, 'notCurrentlyRegistered', 'callInProgress', 'undefinedReason'), { permissionDenied: NULL, ...securityReasons }),
  nonStandardData,
}, rejectAdditions);

const admissionRequest = sequence({
  requestSeqNum, callType: CallType, callModel: optional(CallModel), endpointIdentifier: EndpointIdentifier,
  destinationInfo: optional(Aliases), destCallSignalAddress: optional(TransportAddress), destExtraCallInfo: optional(Aliases),
  srcInfo: Aliases, srcCallSignalAddress: optional(TransportAddress), bandWidth, callReferenceValue: CallReferenceValue, nonStandardData,
  callServices: optional(QseriesOptions), conferenceID: ConferenceIdentifier, activeMC: BOOLEAN, answerCall: BOOLEAN,
}, {
  canMapAlias: BOOLEAN, callIdentifier: CallIdentifier, srcAlternatives: OPAQUE, destAlternatives: OPAQUE, gatekeeperIdentifier,
  ...security, transportQOS: OPAQUE, willSupplyUUIEs: BOOLEAN,
  ...each(OPAQUE, 'callLinkage', 'gatewayDataRate', 'capacity', 'circuitInfo', 'desiredProtocols', 'desiredTunnelledProtocol',
    'featureSet', 'genericData'),
  canMapSrcAlias: BOOLEAN,
});
const admissionConfirm = sequence({
  requestSeqNum, bandWidth, callModel: CallModel, destCallSignalAddress: TransportAddress, irrFrequency: optional(integer(1, 65_535)),
  nonStandardData,
}, {
  destinationInfo: Aliases, ...each(OPAQUE, 'destExtraCallInfo', 'destinationType', 'remoteExtensionAddress', 'alternateEndpoints'),
  ...security, transportQOS: OPAQUE, willRespondToIRR: BOOLEAN,
  uuiesRequested: sequence(each(BOOLEAN, 'setup', 'callProceeding', 'connect', 'alerting', 'information', 'releaseComplete', 'facility',
    'progress', 'empty'), each(BOOLEAN, 'status', 'statusInquiry', 'setupAcknowledge', 'notify')),
});
const admissionReject = sequence({
  requestSeqNum,
  rejectReason: choice(each(NULL, 'calledPartyNotRegistered', 'invalidPermission', 'requestDenied', 'undefinedReason',
    'callerNotRegistered', 'routeCallToGatekeeper', 'invalidEndpointIdentifier', 'resourceUnavailable'), {
    ...each(NULL, 'securityDenial', 'qosControlNotSupported', 'incompleteAddress', 'aliasesInconsistent'), routeCallToSCN: OPAQUE,
    ...each(NULL, 'exceedsCallCapacity', 'collectDestination', 'collectPIN', 'genericDataReason', 'neededFeatureNotSupported'),
    securityError: SecurityErrors2,
    ...each(NULL, 'securityDHmismatch', 'noRouteToDestination', 'unallocatedNumber', 'registerWithAssignedGK'),
  }),
  nonStandardData,
}, rejectAdditions);

const bandwidthRequest = sequence({ ...callFields, callType: optional(CallType), bandWidth, nonStandardData }, callAdditions);
const bandwidthConfirm = sequence({ requestSeqNum, bandWidth, nonStandardData }, security);
const bandwidthReject = sequence({
  requestSeqNum,
  rejectReason: choice(each(NULL, 'notBound', 'invalidConferenceID', 'invalidPermission', 'insufficientResources', 'invalidRevision',
    'undefinedReason'), securityReasons),
  allowedBandWidth: bandWidth, nonStandardData,
}, rejectAdditions);

const disengageRequest = sequence({
  ...callFields, disengageReason: choice(each(NULL, 'forcedDrop', 'normalDrop', 'undefinedReason'), {}), nonStandardData,
}, callAdditions);
const disengageReject = sequence({
  requestSeqNum, rejectReason: choice(each(NULL, 'notRegistered', 'requestToDropOther'), securityReasons), nonStandardData,
}, rejectAdditions);

const locationRequest = sequence({
  requestSeqNum, endpointIdentifier: optional(EndpointIdentifier), destinationInfo: Aliases, nonStandardData,
  replyAddress: TransportAddress,
}, {});

const TransportChannelInfo = sequence(each(optional(TransportAddress), 'sendAddress', 'recvAddress'), {});
/** `cname` is a PrintableString, which aligned PER encodes like an IA5String. */
const RtpSession = sequence({
  rtpAddress: TransportChannelInfo, rtcpAddress: TransportChannelInfo, cname: ia5String(), ssrc: integer(1, 0xffff_ffff),
  sessionId: integer(1, 255), associatedSessionIds: listOf(integer(1, 255)),
}, {});
const PerCallInfo = sequence({
  nonStandardData, callReferenceValue: CallReferenceValue, conferenceID: ConferenceIdentifier, originator: optional(BOOLEAN),
  ...each(optional(listOf(RtpSession)), 'audio', 'video'), data: optional(listOf(TransportChannelInfo)), h245: TransportChannelInfo,
  callSignalling: TransportChannelInfo, callType: CallType, bandWidth, callModel: CallModel,
}, { callIdentifier: CallIdentifier, tokens: OPAQUE, cryptoTokens: OPAQUE, substituteConfIDs: listOf(ConferenceIdentifier) });
export type PerCallInfo = ValueOf<typeof PerCallInfo>;

const infoRequest = sequence({
  requestSeqNum, callReferenceValue: CallReferenceValue, nonStandardData, replyAddress: optional(TransportAddress),
}, { callIdentifier: CallIdentifier, ...security });
const infoRequestResponse = sequence({
  nonStandardData, requestSeqNum, endpointType: EndpointType, endpointIdentifier: EndpointIdentifier, rasAddress: TransportAddress,
  callSignalAddress: Addresses, endpointAlias: optional(Aliases), perCallInfo: optional(listOf(PerCallInfo)),
}, {
  ...security, needResponse: BOOLEAN, capacity: OPAQUE,
  irrStatus: choice({ complete: NULL, incomplete: NULL, segment: integer(0, 65_535), invalidCall: NULL }, {}), unsolicited: BOOLEAN,
});

const requestInProgress = sequence({
  requestSeqNum, nonStandardData, tokens: optional(listOf(ClearToken)), cryptoTokens,
  integrityCheckValue: optional(sequence({ algorithmOID: OID, icv: bits() })), delay: integer(1, 65_535),
}, {});

export const RasMessage = choice({
  gatekeeperRequest, gatekeeperConfirm, gatekeeperReject,
  registrationRequest, registrationConfirm, registrationReject,
  unregistrationRequest, unregistrationConfirm: PlainConfirm, unregistrationReject,
  admissionRequest, admissionConfirm, admissionReject,
  bandwidthRequest, bandwidthConfirm, bandwidthReject,
  disengageRequest, disengageConfirm: PlainConfirm, disengageReject,
  locationRequest, locationConfirm: UNSUPPORTED, locationReject: UNSUPPORTED,
  infoRequest, infoRequestResponse,
  nonStandardMessage: sequence({ requestSeqNum, nonStandardData: NonStandardParameter }, security),
  unknownMessageResponse: sequence({ requestSeqNum }, { ...security, messageNotUnderstood: octets() }),
}, {
  requestInProgress,
  ...each(OPAQUE, 'resourcesAvailableIndicate', 'resourcesAvailableConfirm', 'infoRequestAck', 'infoRequestNak',
    'serviceControlIndication', 'serviceControlResponse'),
});
export type RasMessage = ValueOf<typeof RasMessage>;
export type RasBody<Name extends keyof RasMessage> = NonNullable<RasMessage[Name]>;
