// Encodes Q.931, H.245 and RAS messages again without their secrets, so that they can be exported. Overwriting their bytes
// would not work, because PER packs digits into bits, and the result must remain a valid message.

import { bufferOf } from '../../base/byte-source.ts';
import { tryOr } from '../../base/errors.ts';
import { isRemovedH323Field, isSecretH323Field } from '../../base/trace/h323-secrets.ts';
import { H323UserInformation } from './codec/h225.ts';
import { MultimediaSystemControlMessage } from './codec/h245.ts';
import { OpenLogicalChannel } from './codec/h245-channels.ts';
import { decodePer, encodePer } from './codec/per/codec.ts';
import type { AsnType } from './codec/per/schema.ts';
import { encodeQ931, type Q931Message } from './codec/q931.ts';

type IsSecret = (text: string) => boolean;

/** Every string type of H.323 permits it, including dialed digits. */
const MASK_CHARACTER = '*';
/** The octet strings that hold another encoded value. */
const EMBEDDED_TYPES: Readonly<Record<string, AsnType>> = {
  userUser: H323UserInformation,
  fastStart: OpenLogicalChannel,
  h245Control: MultimediaSystemControlMessage,
  parallelH245Control: MultimediaSystemControlMessage,
};

function maskBytes(name: string, bytes: Uint8Array, isSecret: IsSecret): Uint8Array | undefined {
  const type = EMBEDDED_TYPES[name];
  if (type !== undefined) {
    const decoded = decodePer(type, bytes);
    return decoded.ok ? maskedPer(type, decoded.value, isSecret) : undefined;
  }
  if (isSecretH323Field(name)) return Buffer.alloc(bytes.length, MASK_CHARACTER);
  // Without its zeros, a BMPString reads as text.
  return isSecret(bufferOf(bytes).toString().replaceAll('\0', '')) ? undefined : bytes;
}

function maskValue(name: string, value: unknown, isSecret: IsSecret): unknown {
  if (isRemovedH323Field(name)) return undefined;
  if (typeof value === 'string') return isSecretH323Field(name) || isSecret(value) ? MASK_CHARACTER.repeat(value.length) : value;
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Uint8Array) return maskBytes(name, value, isSecret);
  if (Array.isArray(value)) return value.map((item) => maskValue(name, item, isSecret)).filter((item) => item !== undefined);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, maskValue(key, item, isSecret)]));
}

function encodeMasked<Value>(value: Value, isSecret: IsSecret, encode: (masked: Value) => Uint8Array): Uint8Array | undefined {
  const masked = maskValue('', value, isSecret) as Value;
  // If a mandatory field was secret, the message cannot be exported.
  return tryOr(undefined, () => encode(masked));
}

export const maskedPer = (type: AsnType, value: unknown, isSecret: IsSecret): Uint8Array | undefined =>
  encodeMasked(value, isSecret, (masked) => encodePer(type, masked));

export const maskedQ931 = (message: Q931Message, isSecret: IsSecret): Uint8Array | undefined => encodeMasked(message, isSecret, encodeQ931);
