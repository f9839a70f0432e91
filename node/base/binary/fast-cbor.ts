// A fast path for the subset of dag-cbor (RFC 8949) that windows use: lists, numbers, bytes and ASCII text in canonical
// form. On anything else it falls back to the library, which therefore defines what is accepted. Decoded bytes may be
// views of the input. Names and labels repeat in every window and are interned.

import { decode, encode } from '@ipld/dag-cbor';

const MAJOR = { unsigned: 0, negative: 1, bytes: 2, text: 3, list: 4 } as const;
const FLOAT_64 = 0xfb;
/** Additional information below this value is the argument itself. From this value on, 1, 2, 4 or 8 argument bytes follow. */
const ONE_BYTE_ARGUMENT = 24;
/** The smallest canonical argument for 1, 2, 4 and 8 following bytes. */
const ARGUMENT_MIN = [ONE_BYTE_ARGUMENT, 2 ** 8, 2 ** 16, 2 ** 32];
const DEPTH_MAX = 8;
const TEXT_BYTES_MAX = 512;

/** Interned strings in a direct-mapped cache, indexed by a hash of their bytes. A large swarm repeats tens of thousands of claims. */
const internedTexts = new Array<string>(65_536).fill('');

/** The prefix of a row, such as a metric and its tags: a string and a list of strings. Labels make up half of a window's bytes. */
interface Label {
  readonly encoded: DataView;
  readonly name: string;
  /** Shared by all rows with this label. */
  readonly texts: readonly string[];
}
/** Interned labels, cached like `internedTexts`. */
const internedLabels = new Array<Label | undefined>(16_384).fill(undefined);
const LABEL_BYTES_MAX = 512;
const WORD_BYTES = 4;

interface Cursor {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  at: number;
}

// Each reader returns undefined for input outside the supported subset.

function readArgument(cursor: Cursor, additionalInfo: number): number | undefined {
  if (additionalInfo < ONE_BYTE_ARGUMENT) return additionalInfo;
  const argumentMin = ARGUMENT_MIN[additionalInfo - ONE_BYTE_ARGUMENT];
  const end = cursor.at + (1 << (additionalInfo - ONE_BYTE_ARGUMENT));
  if (argumentMin === undefined || end > cursor.bytes.length) return undefined;
  let value = 0;
  while (cursor.at < end) value = value * 256 + cursor.bytes[cursor.at++]!;
  return value >= argumentMin && value < Number.MAX_SAFE_INTEGER ? value : undefined;
}

function readFloat(cursor: Cursor): number | undefined {
  if (cursor.at + 8 > cursor.bytes.length) return undefined;
  const value = cursor.view.getFloat64(cursor.at);
  cursor.at += 8;
  return Number.isFinite(value) ? value : undefined;
}

function textAt(bytes: Uint8Array, from: number, length: number): string | undefined {
  if (length > TEXT_BYTES_MAX) return undefined;
  let hash = 0;
  for (let at = from; at < from + length; at++) hash = (Math.imul(hash, 31) + bytes[at]!) | 0;
  const slot = hash & (internedTexts.length - 1);
  const cached = internedTexts[slot]!;
  let isCached = cached.length === length;
  for (let index = 0; isCached && index < length; index++) isCached = cached.charCodeAt(index) === bytes[from + index];
  if (isCached) return cached;
  const codes: number[] = [];
  for (let at = from; at < from + length; at++) {
    if (bytes[at]! >= 0x80) return undefined;
    codes.push(bytes[at]!);
  }
  internedTexts[slot] = String.fromCharCode(...codes);
  return internedTexts[slot];
}

/** Returns the end of a string shorter than 256 bytes that starts at `at`, or -1 for any other item. */
function shortTextEnd(bytes: Uint8Array, at: number): number {
  const additionalInfo = (bytes[at] ?? 0) - (MAJOR.text << 5);
  if (additionalInfo < 0 || additionalInfo > ONE_BYTE_ARGUMENT) return -1;
  return additionalInfo < ONE_BYTE_ARGUMENT ? at + 1 + additionalInfo : at + 2 + (bytes[at + 1] ?? 0);
}

/** Returns the end of a label that starts at the cursor, or -1 if there is none. */
function labelEnd({ bytes, at }: Cursor): number {
  const listAt = shortTextEnd(bytes, at);
  const count = listAt < 0 ? -1 : (bytes[listAt] ?? 0) - (MAJOR.list << 5);
  if (count < 0 || count >= ONE_BYTE_ARGUMENT) return -1;
  let end = listAt + 1;
  for (let index = 0; index < count && end > 0; index++) end = shortTextEnd(bytes, end);
  return end <= bytes.length ? end : -1;
}

function isLabelAt({ encoded }: Label, { view, at }: Cursor, length: number): boolean {
  if (encoded.byteLength !== length) return false;
  const last = length - WORD_BYTES;
  for (let offset = 0; offset < last; offset += WORD_BYTES)
    if (encoded.getInt32(offset, true) !== view.getInt32(at + offset, true)) return false;
  return encoded.getInt32(last, true) === view.getInt32(at + last, true);
}

/** Moves the cursor only when it returns a label. */
function readLabel(cursor: Cursor, depth: number): Label | undefined {
  const { bytes, view, at } = cursor;
  const end = labelEnd(cursor);
  if (end - at < WORD_BYTES || end - at > LABEL_BYTES_MAX) return undefined;
  let hash = view.getInt32(end - WORD_BYTES, true);
  for (let from = at; from < end - WORD_BYTES; from += WORD_BYTES)
    hash = Math.imul(hash ^ (hash >>> 15), 0x9e3779b1) ^ view.getInt32(from, true);
  const slot = (Math.imul(hash ^ (hash >>> 15), 0x9e3779b1) >>> 16) & (internedLabels.length - 1);
  let label = internedLabels[slot];
  if (label === undefined || !isLabelAt(label, cursor, end - at)) {
    const reader = { bytes, view, at };
    const [name, list] = [readItem(reader, depth), readItem(reader, depth)];
    if (name === undefined || list === undefined) return undefined;
    label = { encoded: new DataView(bytes.slice(at, end).buffer), name: name as string, texts: Object.freeze(list as string[]) };
    internedLabels[slot] = label;
  }
  cursor.at = end;
  return label;
}

function readList(cursor: Cursor, length: number, depth: number): unknown[] | undefined {
  const label = length > 2 ? readLabel(cursor, depth + 1) : undefined;
  const list: unknown[] = label === undefined ? [] : [label.name, label.texts];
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
  const initialByte = bytes[cursor.at++]!;
  if (initialByte === FLOAT_64) return readFloat(cursor);
  const major = initialByte >> 5;
  const argument = readArgument(cursor, initialByte & 0x1f);
  if (argument === undefined || major === MAJOR.unsigned) return argument;
  if (major === MAJOR.negative) return -1 - argument;
  if (major === MAJOR.list) return readList(cursor, argument, depth);
  const from = cursor.at;
  if (argument > bytes.length - from) return undefined;
  cursor.at += argument;
  if (major === MAJOR.text) return textAt(bytes, from, argument);
  return major === MAJOR.bytes ? bytes.subarray(from, cursor.at) : undefined;
}

/** Decodes dag-cbor, and throws the same errors as the library. */
export function decodeCbor(bytes: Uint8Array): unknown {
  // Use a plain Uint8Array, because subarrays of a Buffer would be Buffers.
  const { buffer, byteOffset, length } = bytes;
  const cursor = { bytes: new Uint8Array(buffer, byteOffset, length), view: new DataView(buffer, byteOffset, length), at: 0 };
  const item = readItem(cursor, 0);
  return item !== undefined && cursor.at === bytes.length ? item : decode(bytes);
}

/** The buffer shared by all encodings. Larger values fall back to the library. */
const output = new Uint8Array(256 * 1024);
const outputView = new DataView(output.buffer);
const HEADER_BYTES_MAX = 9;

// Each writer returns the next output offset, or -1 for a value outside the supported subset.

function writeHeader(at: number, major: number, argument: number): number {
  let size = -1;
  while (argument >= (ARGUMENT_MIN[size + 1] ?? Number.POSITIVE_INFINITY)) size += 1;
  output[at] = (major << 5) | (size < 0 ? argument : ONE_BYTE_ARGUMENT + size);
  const end = at + 1 + (size < 0 ? 0 : 1 << size);
  for (let index = end - 1, rest = argument; index > at; index--, rest = Math.floor(rest / 256)) output[index] = rest % 256;
  return end;
}

function writeNumber(at: number, value: number): number {
  if (Number.isSafeInteger(value)) return value >= 0 ? writeHeader(at, MAJOR.unsigned, value) : writeHeader(at, MAJOR.negative, -1 - value);
  if (!Number.isFinite(value)) return -1;
  output[at] = FLOAT_64;
  outputView.setFloat64(at + 1, value);
  return at + HEADER_BYTES_MAX;
}

function writeText(at: number, text: string): number {
  const from = writeHeader(at, MAJOR.text, text.length);
  if (from + text.length > output.length) return -1;
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code >= 0x80) return -1;
    output[from + index] = code;
  }
  return from + text.length;
}

function writeItem(at: number, item: unknown, depth: number): number {
  if (at + HEADER_BYTES_MAX > output.length || depth > DEPTH_MAX) return -1;
  if (typeof item === 'number') return writeNumber(at, item);
  if (typeof item === 'string') return writeText(at, item);
  if (Array.isArray(item)) {
    let end = writeHeader(at, MAJOR.list, item.length);
    for (let index = 0; index < item.length && end >= 0; index++) end = writeItem(end, item[index], depth + 1);
    return end;
  }
  if (!(item instanceof Uint8Array)) return -1;
  const from = writeHeader(at, MAJOR.bytes, item.length);
  if (from + item.length > output.length) return -1;
  output.set(item, from);
  return from + item.length;
}

/** Produces the same bytes and errors as the library. */
export function encodeCbor(value: unknown): Uint8Array {
  const end = writeItem(0, value, 0);
  return end < 0 ? encode(value) : output.slice(0, end);
}
