// Encodes and decodes Q.931 messages as used by H.225.0 (clause 7): a two-byte call reference, a type, and information
// elements, of which user-user has a two-byte length. An element that is unknown, repeated, invalid or in another
// codeset does not invalidate the message (Q.931, 5.8.7) and is kept raw. The call checks for mandatory elements.

import { assert } from '../../../base/assert.ts';
import { read16, write16 } from '../../../base/binary/big-endian.ts';
import { KNOWN_ELEMENTS, type Q931Elements, USER_USER } from './q931-elements.ts';

export const Q931_TYPE = {
  alerting: 0x01,
  callProceeding: 0x02,
  progress: 0x03,
  setup: 0x05,
  connect: 0x07,
  setupAcknowledge: 0x0d,
  connectAcknowledge: 0x0f,
  releaseComplete: 0x5a,
  facility: 0x62,
  notify: 0x6e,
  statusInquiry: 0x75,
  information: 0x7b,
  status: 0x7d,
} as const;

export interface RawElement<Contents = Uint8Array> {
  readonly codeset: number;
  /** An ID of 0x80 or above is a single-octet element. */
  readonly id: number;
  readonly contents: Contents;
}

export interface Q931Message extends Q931Elements {
  /** A value of Q931_TYPE, or any other type that a peer sent. */
  type: number;
  /** 15 bits. */
  callReference: number;
  /** The call reference flag, set if the sender did not allocate the reference. */
  isFromCallee: boolean;
  others?: RawElement[];
}

export interface Q931Failure {
  readonly kind: 'not-q931' | 'truncated' | 'too-large';
  readonly detail: string;
}

export type Q931Result = { readonly ok: true; readonly value: Q931Message } | { readonly ok: false; readonly failure: Q931Failure };

/** The protocol discriminator, and the length of the call reference. */
const HEADER_PREFIX = 0x0802;
const HEADER_BYTES = 5;
const FROM_CALLEE = 0x8000;
const SINGLE_OCTET = 0x80;
const SHIFT = 0x90;
const NON_LOCKING = 0x08;
/** Limits memory, because one byte can be an element and each kept element costs two objects. */
const RAW_ELEMENTS_MAX = 64;

const decodeFailure = (kind: Q931Failure['kind'], detail: string): Q931Result => ({ ok: false, failure: { kind, detail } });

function lengthBytesOf(codeset: number, id: number): number {
  if (id >= SINGLE_OCTET) return 0;
  return codeset === 0 && id === USER_USER ? 2 : 1;
}

/** `bytes` is the payload of one TPKT packet. */
export function decodeQ931(bytes: Uint8Array): Q931Result {
  if (bytes.length < HEADER_BYTES) return decodeFailure('truncated', 'shorter than a Q.931 header');
  if (read16(bytes, 0) !== HEADER_PREFIX) return decodeFailure('not-q931', 'not a Q.931 message with a two-byte call reference');
  const reference = read16(bytes, 2);
  const message: Q931Message = {
    type: bytes[4] as number,
    callReference: reference & ~FROM_CALLEE,
    isFromCallee: reference >= FROM_CALLEE,
  };
  let lockedCodeset = 0;
  let codeset = 0;
  for (let at = HEADER_BYTES; at < bytes.length;) {
    const id = bytes[at++] as number;
    if ((id & 0xf0) === SHIFT) {
      codeset = id & 7;
      if ((id & NON_LOCKING) === 0) lockedCodeset = codeset;
      continue;
    }
    let length = 0;
    for (let remaining = lengthBytesOf(codeset, id); remaining > 0; remaining--) length = (length << 8) | (bytes[at++] ?? 0);
    if (at + length > bytes.length) return decodeFailure('truncated', `Q.931 element 0x${id.toString(16)} is truncated`);
    const contents = bytes.subarray(at, at + length);
    if (codeset !== 0 || !tryReadKnownElement(id, contents, message)) {
      message.others ??= [];
      if (message.others.length === RAW_ELEMENTS_MAX)
        return decodeFailure('too-large', `more than ${RAW_ELEMENTS_MAX} unknown Q.931 elements`);
      message.others.push({ codeset, id, contents: new Uint8Array(contents) });
    }
    at += length;
    codeset = lockedCodeset;
  }
  return { ok: true, value: message };
}

function tryReadKnownElement(id: number, contents: Uint8Array, target: { [Name in keyof Q931Elements]: unknown }): boolean {
  const known = KNOWN_ELEMENTS.find((each) => each.id === id);
  if (known === undefined || target[known.name] !== undefined) return false;
  target[known.name] = known.format.read(contents);
  return target[known.name] !== undefined;
}

function elementsOf(message: Q931Message): RawElement<ArrayLike<number>>[] {
  const elements: RawElement<ArrayLike<number>>[] = [];
  for (const { id, name, format } of KNOWN_ELEMENTS) {
    const value = message[name];
    if (value !== undefined) elements.push({ codeset: 0, id, contents: format.write(value) });
  }
  return message.others ? elements.concat(message.others).sort((a, b) => a.codeset - b.codeset || a.id - b.id) : elements;
}

/** Encodes a message without the TPKT header. The result is from Node's buffer pool, so it should be sent and not retained. */
export function encodeQ931(message: Q931Message): Uint8Array {
  const elements = elementsOf(message);
  let byteCount = HEADER_BYTES;
  for (const { codeset, id, contents } of elements) byteCount += (codeset === 0 ? 1 : 2) + lengthBytesOf(codeset, id) + contents.length;
  const bytes = Buffer.allocUnsafe(byteCount);
  let at = write16(bytes, 0, HEADER_PREFIX);
  at = write16(bytes, at, message.callReference | (message.isFromCallee ? FROM_CALLEE : 0));
  bytes[at++] = message.type;
  for (const { codeset, id, contents } of elements) {
    const lengthBytes = lengthBytesOf(codeset, id);
    assert(contents.length < 1 << (8 * lengthBytes), 'too long for a Q.931 element');
    if (codeset !== 0) bytes[at++] = SHIFT | NON_LOCKING | codeset;
    bytes[at++] = id;
    if (lengthBytes === 2) at = write16(bytes, at, contents.length);
    else if (lengthBytes === 1) bytes[at++] = contents.length;
    bytes.set(contents, at);
    at += contents.length;
  }
  return bytes;
}
