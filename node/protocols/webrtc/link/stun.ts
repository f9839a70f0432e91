// Encodes and decodes STUN messages (RFC 8489), with the attributes of ICE (RFC 8445) and TURN (RFC 8656). Decoding
// accepts any input, never throws, and ignores attributes after MESSAGE-INTEGRITY. The protocol logic is in ice.ts and
// turn.ts.

import { timingSafeEqual } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { formatIpv4, formatIpv6, parseIpv4, parseIpv6 } from '../../media/udp/ip-text.ts';
import type { IceAddress } from './candidate.ts';
import { hmac } from './small-crypto.ts';

export const METHOD = { binding: 1, allocate: 3, refresh: 4, data: 7, channelBind: 9 } as const;
export const CLASS = { request: 0, indication: 0x10, success: 0x100, error: 0x110 } as const;
export const ATTRIBUTE = {
  username: 0x6,
  integrity: 0x8,
  errorCode: 0x9,
  channelNumber: 0xc,
  lifetime: 0xd,
  peerAddress: 0x12,
  data: 0x13,
  realm: 0x14,
  nonce: 0x15,
  relayedAddress: 0x16,
  requestedFamily: 0x17,
  requestedTransport: 0x19,
  mappedAddress: 0x20,
  priority: 0x24,
  useCandidate: 0x25,
  fingerprint: 0x8028,
  controlled: 0x8029,
  controlling: 0x802a,
} as const;

export const STUN_HEADER_BYTES = 20;
export const STUN_ID_BYTES = 12;
const COOKIE = 0x2112a442;
const CLASS_BITS = 0x110;
const FINGERPRINT_MASK = 0x5354554e;
const DIGEST_BYTES = 20;
const INTEGRITY_BYTES = 4 + DIGEST_BYTES;
const FINGERPRINT_BYTES = 8;

/** A number is encoded in 32 bits, and an address in XOR form. */
export type StunAttribute = readonly [type: number, value: Uint8Array | string | number | IceAddress];
export type StunKey = string | Uint8Array;

export interface StunMessage {
  readonly method: number;
  readonly class: number;
  /** The transaction ID, in hex. */
  readonly id: string;
  /** The first attribute of each type. */
  readonly attributes: ReadonlyMap<number, Buffer>;
  /** A copy of the whole message. */
  readonly bytes: Buffer;
}

export const alignToWord = (length: number): number => (length + 3) & ~3;

/** Adds MESSAGE-INTEGRITY if there is a key, and always FINGERPRINT. `type` combines a method and a class. */
export function encodeStun(type: number, id: string, attributes: readonly StunAttribute[], key: StunKey | null): Buffer {
  const header = Buffer.allocUnsafe(STUN_HEADER_BYTES).fill(0);
  header.writeUInt16BE(type, 0);
  header.writeUInt32BE(COOKIE, 4);
  header.write(id, 8, 'hex');
  const values = attributes.map(([name, value]) => [name, bytesOf(value, header)] as const);
  const trailerBytes = (key === null ? 0 : INTEGRITY_BYTES) + FINGERPRINT_BYTES;
  const bodyBytes = values.reduce((sum, [, value]) => sum + 4 + alignToWord(value.length), trailerBytes);
  header.writeUInt16BE(bodyBytes, 2);
  const bytes = Buffer.concat([header], STUN_HEADER_BYTES + bodyBytes);
  let at = STUN_HEADER_BYTES;
  const put = (name: number, value: Uint8Array): void => {
    bytes.writeUInt16BE(name, at);
    bytes.writeUInt16BE(value.length, at + 2);
    bytes.set(value, at + 4);
    at += 4 + alignToWord(value.length);
  };
  for (const [name, value] of values) put(name, value);
  if (key !== null) put(ATTRIBUTE.integrity, digestOf(bytes, at, key));
  put(ATTRIBUTE.fingerprint, wordsOf([fingerprintOf(bytes, at)]));
  return bytes;
}

function wordsOf(words: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(4 * words.length);
  for (const [index, word] of words.entries()) bytes.writeInt32BE(word | 0, 4 * index);
  return bytes;
}

function bytesOf(value: StunAttribute[1], header: Buffer): Uint8Array {
  if (value instanceof Uint8Array) return value;
  if (typeof value === 'string') return Buffer.from(value);
  if (typeof value === 'number') return wordsOf([value]);
  const words = value.host.includes(':') ? parseIpv6(value.host) : [parseIpv4(value.host)];
  const familyAndPort = ((words.length === 1 ? 1 : 2) << 16) | (value.port ^ (COOKIE >> 16));
  return wordsOf([familyAndPort, ...words.map((word, index) => word ^ header.readInt32BE(4 + 4 * index))]);
}

const fingerprintOf = (bytes: Buffer, end: number): number => crc32(bytes.subarray(0, end)) ^ FINGERPRINT_MASK;

/** Computes the digest of bytes[0, end), with the length field set as if the message ended after the digest. */
function digestOf(bytes: Buffer, end: number, key: StunKey): Buffer {
  const signed = Buffer.from(bytes.subarray(0, end));
  signed.writeUInt16BE(end + INTEGRITY_BYTES - STUN_HEADER_BYTES, 2);
  return hmac('sha1', key, signed);
}

/** Returns null if the datagram is not a STUN message or has a wrong fingerprint. */
export function decodeStun(datagram: Uint8Array): StunMessage | null {
  if (datagram.length < STUN_HEADER_BYTES || datagram.length % 4 !== 0) return null;
  const bytes = Buffer.from(datagram);
  const type = bytes.readUInt16BE(0);
  if (type >= 0x4000 || bytes.readUInt16BE(2) !== bytes.length - STUN_HEADER_BYTES || bytes.readUInt32BE(4) !== COOKIE) return null;
  const attributes = new Map<number, Buffer>();
  for (let at = STUN_HEADER_BYTES; at < bytes.length;) {
    const name = bytes.readUInt16BE(at);
    const length = bytes.readUInt16BE(at + 2);
    if (at + 4 + length > bytes.length) return null;
    if (name === ATTRIBUTE.fingerprint && (length !== 4 || bytes.readInt32BE(at + 4) !== fingerprintOf(bytes, at))) return null;
    if (!attributes.has(name) && !attributes.has(ATTRIBUTE.integrity)) attributes.set(name, bytes.subarray(at + 4, at + 4 + length));
    at += 4 + alignToWord(length);
  }
  return { method: type & ~CLASS_BITS, class: type & CLASS_BITS, id: bytes.toString('hex', 8, STUN_HEADER_BYTES), attributes, bytes };
}

export function isAuthentic({ attributes, bytes }: StunMessage, key: StunKey): boolean {
  const digest = attributes.get(ATTRIBUTE.integrity);
  return digest?.length === DIGEST_BYTES && timingSafeEqual(digest, digestOf(bytes, digest.byteOffset - bytes.byteOffset - 4, key));
}

export const isResponse = (message: StunMessage): boolean => message.class >= CLASS.success;

export const usernameOf = (message: StunMessage): string => message.attributes.get(ATTRIBUTE.username)?.toString() ?? '';

export function stunNumberOf(message: StunMessage, name: number): number | null {
  const value = message.attributes.get(name);
  return value?.length === 4 ? value.readUInt32BE(0) : null;
}

export function stunAddressOf({ attributes, bytes }: StunMessage, name: number): IceAddress | null {
  const value = attributes.get(name);
  if (value === undefined || !((value[1] === 1 && value.length === 8) || (value[1] === 2 && value.length === 20))) return null;
  const word = (at: number): number => value.readInt32BE(at) ^ bytes.readInt32BE(at);
  const host = value.length === 8 ? formatIpv4(word(4)) : formatIpv6([4, 8, 12, 16].map(word));
  return { host, port: value.readUInt16BE(2) ^ (COOKIE >> 16) };
}

export const errorAttribute = (code: number, reason: string): StunAttribute => [
  ATTRIBUTE.errorCode,
  Buffer.concat([Uint8Array.of(0, 0, Math.floor(code / 100), code % 100), Buffer.from(reason)]),
];

/** `code` is 0 if absent. `text` has the code and the reason, sanitized for display. */
export function stunErrorOf(message: StunMessage): { readonly code: number; readonly text: string } {
  const value = message.attributes.get(ATTRIBUTE.errorCode) ?? Buffer.alloc(0);
  const code = ((value[2] ?? 0) & 7) * 100 + (value[3] ?? 0);
  return { code, text: `${code} ${value.toString('latin1', 4, 84).replace(/[^ -~]/g, '')}`.trim() };
}
