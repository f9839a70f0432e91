// A short way through dag-cbor (RFC 8949) for what windows are made of: lists, numbers, bytes and ASCII text, each in its
// one canonical form. At anything else the library takes over from the start, so what is read and what is refused is the
// library's word. Bytes may be views of the input. Names come again in every window, and are made only once.

import { decode } from '@ipld/dag-cbor';

const MAJOR = { whole: 0, negative: 1, bytes: 2, text: 3, list: 4 } as const;
const FLOAT_64 = 0xfb;
/** What a head below this says is the argument itself; from here on, that 1, 2, 4 or 8 bytes follow. */
const FOLLOWS = 24;
/** By how many follow: less has a shorter form. */
const ARGUMENT_MIN = [FOLLOWS, 2 ** 8, 2 ** 16, 2 ** 32];
const DEPTH_MAX = 8;
const TEXT_BYTES_MAX = 512;

/** By a hash of their bytes; a newer one takes the place of an older. */
const texts = new Array<string>(4096).fill('');
const float = new DataView(new ArrayBuffer(8));

interface Cursor {
  readonly bytes: Uint8Array;
  at: number;
}

// Each reader gives undefined for what is not plain.

function readArgument(cursor: Cursor, short: number): number | undefined {
  if (short < FOLLOWS) return short;
  const least = ARGUMENT_MIN[short - FOLLOWS];
  const end = cursor.at + (1 << (short - FOLLOWS));
  if (least === undefined || end > cursor.bytes.length) return undefined;
  let value = 0;
  while (cursor.at < end) value = value * 256 + cursor.bytes[cursor.at++]!;
  return value >= least && value < Number.MAX_SAFE_INTEGER ? value : undefined;
}

function readFloat(cursor: Cursor): number | undefined {
  if (cursor.at + 8 > cursor.bytes.length) return undefined;
  for (let index = 0; index < 8; index++) float.setUint8(index, cursor.bytes[cursor.at++]!);
  const value = float.getFloat64(0);
  return Number.isFinite(value) ? value : undefined;
}

function textAt(bytes: Uint8Array, from: number, length: number): string | undefined {
  if (length > TEXT_BYTES_MAX) return undefined;
  let hash = 0;
  for (let at = from; at < from + length; at++) hash = (Math.imul(hash, 31) + bytes[at]!) | 0;
  const slot = hash & (texts.length - 1);
  const known = texts[slot]!;
  let isKnown = known.length === length;
  for (let index = 0; isKnown && index < length; index++) isKnown = known.charCodeAt(index) === bytes[from + index];
  if (isKnown) return known;
  const codes = bytes.subarray(from, from + length);
  if (codes.some((code) => code >= 0x80)) return undefined;
  texts[slot] = String.fromCharCode(...codes);
  return texts[slot];
}

function readList(cursor: Cursor, length: number, depth: number): unknown[] | undefined {
  const list: unknown[] = [];
  while (list.length < length) {
    const item = readItem(cursor, depth + 1);
    if (item === undefined) return undefined;
    list.push(item);
  }
  return list;
}

function readItem(cursor: Cursor, depth: number): unknown {
  const { bytes } = cursor;
  if (cursor.at >= bytes.length || depth > DEPTH_MAX) return undefined;
  const head = bytes[cursor.at++]!;
  if (head === FLOAT_64) return readFloat(cursor);
  const major = head >> 5;
  const argument = readArgument(cursor, head & 0x1f);
  if (argument === undefined || major === MAJOR.whole) return argument;
  if (major === MAJOR.negative) return -1 - argument;
  if (major === MAJOR.list) return readList(cursor, argument, depth);
  const from = cursor.at;
  if (argument > bytes.length - from) return undefined;
  cursor.at += argument;
  if (major === MAJOR.text) return textAt(bytes, from, argument);
  return major === MAJOR.bytes ? bytes.subarray(from, cursor.at) : undefined;
}

/** Throws what the library throws. */
export function decodeCbor(bytes: Uint8Array): unknown {
  // Views of a Buffer would be Buffers.
  const cursor = { bytes: new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length), at: 0 };
  const item = readItem(cursor, 0);
  return item !== undefined && cursor.at === bytes.length ? item : decode(bytes);
}
