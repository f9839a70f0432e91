// ASN.1 types shared by call signaling and RAS in H.225.0 version 7 (module H323-MESSAGES): addresses, aliases,
// endpoint types, identifiers and tokens. Root components are complete, and unused extension additions stay opaque.

import { CryptoToken, Encrypted, Hashed, Signed, TimeStamp } from './h235.ts';
import {
  BOOLEAN,
  bmpString,
  choice,
  each,
  ia5String,
  integer,
  listOf,
  NULL,
  OID,
  OPAQUE,
  octets,
  optional,
  sequence,
  type ValueOf,
} from './per/schema.ts';

export const H225_PROTOCOL = '0.0.8.2250.0.7';

export const ConferenceIdentifier = octets(16);
export const CallReferenceValue = integer(0, 65_535);
export const GatekeeperIdentifier = bmpString(1, 128);
export const EndpointIdentifier = bmpString(1, 128);
export const CallType = choice(each(NULL, 'pointToPoint', 'oneToN', 'nToOne', 'nToN'), {});
export const CallIdentifier = sequence({ guid: octets(16) }, {});
export type CallIdentifier = ValueOf<typeof CallIdentifier>;

const H221NonStandard = sequence({ ...each(integer(0, 255), 't35CountryCode', 't35Extension'), manufacturerCode: integer(0, 65_535) }, {});
export const NonStandardParameter = sequence({
  nonStandardIdentifier: choice({ object: OID, h221NonStandard: H221NonStandard }, {}),
  data: octets(),
});
const nonStandardData = optional(NonStandardParameter);

const port = integer(0, 65_535);
export const TransportAddress = choice(
  {
    ipAddress: sequence({ ip: octets(4), port }),
    ipSourceRoute: sequence({ ip: octets(4), port, route: listOf(octets(4)), routing: choice(each(NULL, 'strict', 'loose'), {}) }, {}),
    ipxAddress: sequence({ node: octets(6), netnum: octets(4), port: octets(2) }),
    ip6Address: sequence({ ip: octets(16), port }, {}),
    netBios: octets(16),
    nsap: octets(1, 20),
    nonStandardAddress: NonStandardParameter,
  },
  {},
);
export type TransportAddress = ValueOf<typeof TransportAddress>;

const NumberDigits = ia5String(1, 128, '0123456789#*,');
const PublicTypeOfNumber = choice(
  each(NULL, 'unknown', 'internationalNumber', 'nationalNumber', 'networkSpecificNumber', 'subscriberNumber', 'abbreviatedNumber'),
  {},
);
const PrivateTypeOfNumber = choice(
  each(NULL, 'unknown', 'level2RegionalNumber', 'level1RegionalNumber', 'pISNSpecificNumber', 'localNumber', 'abbreviatedNumber'),
  {},
);
const PartyNumber = choice(
  {
    e164Number: sequence({ publicTypeOfNumber: PublicTypeOfNumber, publicNumberDigits: NumberDigits }),
    ...each(NumberDigits, 'dataPartyNumber', 'telexPartyNumber'),
    privateNumber: sequence({ privateTypeOfNumber: PrivateTypeOfNumber, privateNumberDigits: NumberDigits }),
    nationalStandardPartyNumber: NumberDigits,
  },
  {},
);

export const AliasAddress = choice(
  { dialledDigits: NumberDigits, h323ID: bmpString(1, 256) },
  { urlID: ia5String(1, 512), transportID: TransportAddress, emailID: ia5String(1, 512), partyNumber: PartyNumber },
);
export type AliasAddress = ValueOf<typeof AliasAddress>;

export const VendorIdentifier = sequence({ vendor: H221NonStandard, ...each(optional(octets(1, 256)), 'productId', 'versionId') }, {});
export type VendorIdentifier = ValueOf<typeof VendorIdentifier>;

/** The root of TerminalInfo, GatekeeperInfo, McuInfo and of each protocol's capabilities. */
const Info = sequence({ nonStandardData }, {});
const SupportedProtocols = choice(
  { nonStandardData: NonStandardParameter, ...each(Info, 'h310', 'h320', 'h321', 'h322', 'h323', 'h324', 'voice', 't120Only') },
  {},
);

export const EndpointType = sequence(
  {
    nonStandardData,
    vendor: optional(VendorIdentifier),
    gatekeeper: optional(Info),
    gateway: optional(sequence({ protocol: optional(listOf(SupportedProtocols)), nonStandardData }, {})),
    ...each(optional(Info), 'mcu', 'terminal'),
    ...each(BOOLEAN, 'mc', 'undefinedNode'),
  },
  {},
);
export type EndpointType = ValueOf<typeof EndpointType>;

export const QseriesOptions = sequence(
  {
    ...each(BOOLEAN, 'q932Full', 'q951Full', 'q952Full', 'q953Full', 'q955Full', 'q956Full', 'q957Full'),
    q954Info: sequence(each(BOOLEAN, 'conferenceCalling', 'threePartyService'), {}),
  },
  {},
);

export const CryptoH323Token = choice(
  {
    cryptoEPPwdHash: sequence({ alias: AliasAddress, timeStamp: TimeStamp, token: Hashed }),
    cryptoGKPwdHash: sequence({ gatekeeperId: GatekeeperIdentifier, timeStamp: TimeStamp, token: Hashed }),
    ...each(Encrypted, 'cryptoEPPwdEncr', 'cryptoGKPwdEncr'),
    ...each(Signed, 'cryptoEPCert', 'cryptoGKCert', 'cryptoFastStart'),
    nestedcryptoToken: CryptoToken,
  },
  {},
);
export type CryptoH323Token = ValueOf<typeof CryptoH323Token>;

export const ReleaseCompleteReason = choice(
  {
    ...each(NULL, 'noBandwidth', 'gatekeeperResources', 'unreachableDestination', 'destinationRejection', 'invalidRevision'),
    ...each(NULL, 'noPermission', 'unreachableGatekeeper', 'gatewayResources', 'badFormatAddress', 'adaptiveBusy', 'inConf'),
    undefinedReason: NULL,
  },
  {
    ...each(NULL, 'facilityCallDeflection', 'securityDenied', 'calledPartyNotRegistered', 'callerNotRegistered', 'newConnectionNeeded'),
    ...each(OPAQUE, 'nonStandardReason', 'replaceWithConferenceInvite'),
    ...each(NULL, 'genericDataReason', 'neededFeatureNotSupported', 'tunnelledSignallingRejected', 'invalidCID'),
    securityError: OPAQUE,
    hopCountExceeded: NULL,
  },
);
export type ReleaseCompleteReason = ValueOf<typeof ReleaseCompleteReason>;
