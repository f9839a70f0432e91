// ASN.1 types of the H.235.0 tokens (module H235-SECURITY-MESSAGES) that RAS and call signaling carry. All kinds can be
// decoded, because a peer may send several together. h235-auth.ts creates and verifies the password tokens.

import { bits, bmpString, choice, each, integer, NULL, OID, OPAQUE, octets, open, optional, sequence, type ValueOf } from './per/schema.ts';

/** Seconds since 1970. */
export const TimeStamp = integer(1, 4_294_967_295);
const Identifier = bmpString(1, 128);
const NonStandardParameter = sequence({ nonStandardIdentifier: OID, data: octets() });

export const AuthenticationMechanism = choice(
  { ...each(NULL, 'dhExch', 'pwdSymEnc', 'pwdHash', 'certSign', 'ipsec', 'tls'), nonStandard: NonStandardParameter },
  { authenticationBES: choice(each(NULL, 'default', 'radius'), {}), keyExch: OID },
);
export type AuthenticationMechanism = ValueOf<typeof AuthenticationMechanism>;

export const ClearToken = sequence(
  {
    tokenOID: OID,
    timeStamp: optional(TimeStamp),
    password: optional(bmpString(1, 128)),
    dhkey: optional(sequence(each(bits(0, 2048), 'halfkey', 'modSize', 'generator'), {})),
    challenge: optional(octets(8, 128)),
    random: optional(integer()),
    certificate: optional(sequence({ type: OID, certificate: octets() }, {})),
    generalID: optional(Identifier),
    nonStandard: optional(NonStandardParameter),
  },
  { eckasdhkey: OPAQUE, sendersID: Identifier, h235Key: OPAQUE, profileInfo: OPAQUE },
);
export type ClearToken = ValueOf<typeof ClearToken>;

const Params = sequence({ ranInt: optional(integer()), iv8: optional(octets(8)) }, {});
export const Signed = sequence({ toBeSigned: open(OPAQUE), algorithmOID: OID, paramS: Params, signature: bits() });
export const Encrypted = sequence({ algorithmOID: OID, paramS: Params, encryptedData: octets() });
export const Hashed = sequence({ algorithmOID: OID, paramS: Params, hash: bits() });

export const CryptoToken = choice(
  {
    cryptoEncryptedToken: sequence({ tokenOID: OID, token: Encrypted }),
    cryptoSignedToken: sequence({ tokenOID: OID, token: Signed }),
    cryptoHashedToken: sequence({ tokenOID: OID, hashedVals: ClearToken, token: Hashed }),
    cryptoPwdEncr: Encrypted,
  },
  {},
);
export type CryptoToken = ValueOf<typeof CryptoToken>;
