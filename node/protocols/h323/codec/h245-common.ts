// ASN.1 types shared by the H.245 definitions (version 17, Annex A): numbers, addresses, and the non-standard and
// generic containers that carry newer features such as H.264 and H.239.
// biome-ignore-all format: a table, many fields a line

import {type AsnType, 
  choice, each, ia5String, integer, listOf, NULL, OID, octets, optional, recursive, sequence, UNSUPPORTED, type ValueOf,
} from './per/schema.ts';

export const UINT8 = integer(0, 255);
export const UINT16 = integer(0, 65535);
export const UINT32 = integer(0, 4294967295);
export const LogicalChannelNumber = integer(1, 65535);
export const DynamicPayloadType = integer(96, 127);
export const TerminalLabel = sequence(each(integer(0, 192), 'mcuNumber', 'terminalNumber'), {});

export const NonStandardParameter = sequence({
  nonStandardIdentifier: choice({
    object: OID, h221NonStandard: sequence({ t35CountryCode: UINT8, t35Extension: UINT8, manufacturerCode: UINT16 }),
  }),
  data: octets(),
});

const iPAddress = sequence({ network: octets(4), tsapIdentifier: UINT16 }, {});
const iP6Address = sequence({ network: octets(16), tsapIdentifier: UINT16 }, {});
export const TransportAddress = choice({
  unicastAddress: choice({ iPAddress, iPXAddress: UNSUPPORTED, iP6Address, netBios: octets(16), iPSourceRouteAddress: UNSUPPORTED }, {}),
  multicastAddress: choice({ iPAddress, iP6Address }, {}),
}, {});
export type TransportAddress = ValueOf<typeof TransportAddress>;

export const DataProtocolCapability = choice({
  nonStandard: NonStandardParameter,
  ...each(NULL, 'v14buffered', 'v42lapm', 'hdlcFrameTunnelling', 'h310SeparateVCStack', 'h310SingleVCStack', 'transparent'),
}, {});

const privateIdentifiers = { h221NonStandard: NonStandardParameter, uuid: octets(16), domainBased: ia5String(1, 64) };
const CapabilityIdentifier = choice({ standard: OID, ...privateIdentifiers }, {});
const ParameterIdentifier = choice({ standard: integer(0, 127), ...privateIdentifiers }, {});

const GenericParameter = sequence({
  parameterIdentifier: ParameterIdentifier,
  parameterValue: choice({
    logical: NULL, booleanArray: UINT8, unsignedMin: UINT16, unsignedMax: UINT16, unsigned32Min: UINT32, unsigned32Max: UINT32,
    octetString: octets(), genericParameter: listOf(recursive((): AsnType => GenericParameter)),
  }, {}),
  supersedes: optional(listOf(ParameterIdentifier)),
}, {});
export type GenericParameter = ValueOf<typeof GenericParameter>;

export const GenericCapability = sequence({
  capabilityIdentifier: CapabilityIdentifier, maxBitRate: optional(UINT32),
  ...each(optional(listOf(GenericParameter)), 'collapsing', 'nonCollapsing'),
  nonCollapsingRaw: optional(octets()), transport: optional(DataProtocolCapability),
}, {});
export type GenericCapability = ValueOf<typeof GenericCapability>;

export const GenericMessage = sequence({
  messageIdentifier: CapabilityIdentifier, subMessageIdentifier: optional(integer(0, 127)),
  messageContent: optional(listOf(GenericParameter)),
}, {});
export type GenericMessage = ValueOf<typeof GenericMessage>;

export function genericParameter(standard: number, parameterValue: GenericParameter['parameterValue']): GenericParameter {
  return { parameterIdentifier: { standard }, parameterValue };
}

/**
 * Returns a parameter's value of any numeric type, because peers differ in which they use. A logical parameter that is
 * present yields 1.
 */
export function genericParameterValue(parameters: readonly GenericParameter[] | undefined, standard: number): number | undefined {
  const value = parameters?.find((parameter) => parameter.parameterIdentifier.standard === standard)?.parameterValue;
  if (value === undefined) return undefined;
  if (value.logical === null) return 1;
  return value.booleanArray ?? value.unsignedMin ?? value.unsignedMax ?? value.unsigned32Min ?? value.unsigned32Max;
}
