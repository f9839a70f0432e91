// ASN.1 types of the H.225.0 version 7 call signaling messages (module H323-MESSAGES), carried in the Q.931 user-user
// element. Root components are complete. Unused extension additions stay opaque, as does the H.245 in `fastStart` and
// `h245Control`. Among the additions, a sender must provide `callIdentifier` and every BOOLEAN.

import {
  AliasAddress,
  CallIdentifier,
  CallReferenceValue,
  CallType,
  ConferenceIdentifier,
  CryptoH323Token,
  EndpointIdentifier,
  EndpointType,
  NonStandardParameter,
  QseriesOptions,
  ReleaseCompleteReason,
  TransportAddress,
} from './h225-common.ts';
import { ClearToken } from './h235.ts';
import { BOOLEAN, choice, each, integer, listOf, NULL, OID, OPAQUE, octets, optional, sequence, type ValueOf } from './per/schema.ts';

const Encodings = listOf(octets());
const aliases = optional(listOf(AliasAddress));
const address = optional(TransportAddress);

// Field sequences that several messages share.
const security = { tokens: listOf(ClearToken), cryptoTokens: listOf(CryptoH323Token) };
const securityInRoot = { tokens: optional(security.tokens), cryptoTokens: optional(security.cryptoTokens) };
const connectionUse = each(BOOLEAN, 'multipleCalls', 'maintainConnection');
const presentation = each(OPAQUE, 'presentationIndicator', 'screeningIndicator');
const responseRoot = { protocolIdentifier: OID, destinationInfo: EndpointType, h245Address: address };
const responseAdditions = { callIdentifier: CallIdentifier, h245SecurityMode: OPAQUE, ...security, fastStart: Encodings, ...connectionUse };
const responseTrailingAdditions = {
  ...presentation,
  fastConnectRefused: NULL,
  ...each(OPAQUE, 'serviceControl', 'capacity', 'featureSet', 'displayName'),
};

const Setup = sequence(
  {
    protocolIdentifier: OID,
    h245Address: address,
    sourceAddress: aliases,
    sourceInfo: EndpointType,
    destinationAddress: aliases,
    destCallSignalAddress: address,
    destExtraCallInfo: aliases,
    destExtraCRV: optional(listOf(CallReferenceValue)),
    activeMC: BOOLEAN,
    conferenceID: ConferenceIdentifier,
    conferenceGoal: choice(
      each(NULL, 'create', 'join', 'invite'),
      each(NULL, 'capabilityNegotiation', 'callIndependentSupplementaryService'),
    ),
    callServices: optional(QseriesOptions),
    callType: CallType,
  },
  {
    sourceCallSignalAddress: TransportAddress,
    remoteExtensionAddress: AliasAddress,
    callIdentifier: CallIdentifier,
    ...each(OPAQUE, 'h245SecurityCapability', 'tokens'),
    cryptoTokens: security.cryptoTokens,
    fastStart: Encodings,
    ...each(BOOLEAN, 'mediaWaitForConnect', 'canOverlapSend'),
    endpointIdentifier: EndpointIdentifier,
    ...connectionUse,
    ...each(OPAQUE, 'connectionParameters', 'language'),
    ...presentation,
    serviceControl: OPAQUE,
    symmetricOperationRequired: NULL,
    ...each(OPAQUE, 'capacity', 'circuitInfo', 'desiredProtocols', 'neededFeatures', 'desiredFeatures', 'supportedFeatures'),
    parallelH245Control: Encodings,
    ...each(OPAQUE, 'additionalSourceAddresses', 'hopCount', 'displayName'),
  },
);
export type Setup = ValueOf<typeof Setup>;

const CallProceeding = sequence(responseRoot, { ...responseAdditions, fastConnectRefused: NULL, featureSet: OPAQUE });
const Alerting = sequence(responseRoot, { ...responseAdditions, alertingAddress: OPAQUE, ...responseTrailingAdditions });

const Connect = sequence(
  { protocolIdentifier: OID, h245Address: address, destinationInfo: EndpointType, conferenceID: ConferenceIdentifier },
  { ...responseAdditions, language: OPAQUE, connectedAddress: OPAQUE, ...responseTrailingAdditions },
);

const Information = sequence(
  { protocolIdentifier: OID },
  { callIdentifier: CallIdentifier, ...security, fastStart: Encodings, fastConnectRefused: NULL, circuitInfo: OPAQUE },
);

const ReleaseComplete = sequence(
  { protocolIdentifier: OID, reason: optional(ReleaseCompleteReason) },
  {
    callIdentifier: CallIdentifier,
    ...security,
    busyAddress: OPAQUE,
    ...presentation,
    ...each(OPAQUE, 'capacity', 'serviceControl', 'featureSet', 'destinationInfo', 'displayName'),
  },
);

const FacilityReason = choice(
  each(NULL, 'routeCallToGatekeeper', 'callForwarded', 'routeCallToMC', 'undefinedReason'),
  each(NULL, 'conferenceListChoice', 'startH245', 'noH245', 'newTokens', 'featureSetUpdate', 'forwardedElements', 'transportedInformation'),
);

const Facility = sequence(
  {
    protocolIdentifier: OID,
    alternativeAddress: address,
    alternativeAliasAddress: aliases,
    conferenceID: optional(ConferenceIdentifier),
    reason: FacilityReason,
  },
  {
    callIdentifier: CallIdentifier,
    ...each(OPAQUE, 'destExtraCallInfo', 'remoteExtensionAddress'),
    ...security,
    conferences: OPAQUE,
    h245Address: TransportAddress,
    fastStart: Encodings,
    ...connectionUse,
    fastConnectRefused: NULL,
    ...each(OPAQUE, 'serviceControl', 'circuitInfo', 'featureSet', 'destinationInfo', 'h245SecurityMode'),
  },
);
export type Facility = ValueOf<typeof Facility>;

const SecurityServiceMode = choice({ nonStandard: NonStandardParameter, none: NULL, default: NULL }, {});
/** `authenticaton` is the standard's spelling. */
const SecurityCapabilities = sequence(
  { nonStandard: optional(NonStandardParameter), ...each(SecurityServiceMode, 'encryption', 'authenticaton', 'integrity') },
  {},
);
const H245Security = choice({ nonStandard: NonStandardParameter, noSecurity: NULL, ...each(SecurityCapabilities, 'tls', 'ipsec') }, {});

const Progress = sequence(
  {
    ...responseRoot,
    callIdentifier: CallIdentifier,
    h245SecurityMode: optional(H245Security),
    ...securityInRoot,
    fastStart: optional(Encodings),
  },
  { ...connectionUse, fastConnectRefused: NULL },
);

/** The root of the messages that only identify their call. */
const CallIdentifierOnly = sequence({ protocolIdentifier: OID, callIdentifier: CallIdentifier, ...securityInRoot }, {});

export const H323MessageBody = choice(
  {
    setup: Setup,
    callProceeding: CallProceeding,
    connect: Connect,
    alerting: Alerting,
    information: Information,
    releaseComplete: ReleaseComplete,
    facility: Facility,
  },
  { progress: Progress, empty: NULL, ...each(CallIdentifierOnly, 'status', 'statusInquiry', 'setupAcknowledge', 'notify') },
);
export type H323MessageBody = ValueOf<typeof H323MessageBody>;

export const H323UuPdu = sequence(
  { h323MessageBody: H323MessageBody, nonStandardData: optional(NonStandardParameter) },
  {
    h4501SupplementaryService: OPAQUE,
    h245Tunnelling: BOOLEAN,
    h245Control: Encodings,
    ...each(OPAQUE, 'nonStandardControl', 'callLinkage', 'tunnelledSignallingMessage'),
    provisionalRespToH245Tunnelling: NULL,
    ...each(OPAQUE, 'stimulusControl', 'genericData'),
  },
);
export type H323UuPdu = ValueOf<typeof H323UuPdu>;

export const H323UserInformation = sequence(
  { h323UuPdu: H323UuPdu, userData: optional(sequence({ protocolDiscriminator: integer(0, 255), userInformation: octets(1, 131) }, {})) },
  {},
);
export type H323UserInformation = ValueOf<typeof H323UserInformation>;
