// HPACK header compression for HTTP/2 (RFC 7541), without I/O. The encoder does not use Huffman coding, which would
// save only a few bytes on a field's first use; the dynamic table covers later uses. The decoder treats input as
// untrusted: it limits sizes, and returns null for malformed blocks.

import { staticTable } from './hpack-tables.ts';
import { huffmanDecode } from './huffman.ts';

/** A lower-case name and its value, as byte strings (Latin-1). */
export type HeaderField = readonly [name: string, value: string];

/** Per-entry overhead (RFC 7541, 4.1). */
const ENTRY_OVERHEAD_BYTES = 32;
const TABLE_BYTES_DEFAULT = 4096;
/** Maximum decoded size of a message's fields, because a small block can reference a long field many times. */
export const FIELDS_BYTES_MAX = 256 * 1024;

const sizeOf = (field: HeaderField): number => field[0].length + field[1].length + ENTRY_OVERHEAD_BYTES;

/** A full table of empty fields, and the entry that is being added. */
const RING_SLOTS = TABLE_BYTES_DEFAULT / ENTRY_OVERHEAD_BYTES + 1;

/** The dynamic table. The newest entry has index 62. It is a ring, because nginx adds several entries with every response. */
class DynamicTable {
  readonly #ring: (HeaderField | undefined)[] = [];
  #nextSlot = 0;
  #count = 0;
  #bytes = 0;
  #bytesMax = TABLE_BYTES_DEFAULT;

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    this.#evict();
  }
  add(field: HeaderField): void {
    this.#ring[this.#nextSlot] = field;
    this.#nextSlot = (this.#nextSlot + 1) % RING_SLOTS;
    this.#count++;
    this.#bytes += sizeOf(field);
    this.#evict();
  }
  at(index: number): HeaderField | undefined {
    if (index <= staticTable.length) return staticTable[index - 1];
    const position = index - staticTable.length;
    return position <= this.#count ? this.#ring[this.#slotOf(position)] : undefined;
  }
  indexOf(name: string, value: string): number | undefined {
    for (let position = 1; position <= this.#count; position++) {
      const entry = this.#ring[this.#slotOf(position)] as HeaderField;
      if (entry[0] === name && entry[1] === value) return staticTable.length + position;
    }
    return undefined;
  }
  /** The newest entry is at position 1. */
  #slotOf(position: number): number {
    return (this.#nextSlot + RING_SLOTS - position) % RING_SLOTS;
  }
  #evict(): void {
    while (this.#bytes > this.#bytesMax) {
      const slot = this.#slotOf(this.#count--);
      this.#bytes -= sizeOf(this.#ring[slot] as HeaderField);
      this.#ring[slot] = undefined;
    }
  }
}

/** The first index of each name. Entries with the same name are adjacent. */
const staticNames = new Map([...staticTable].reverse().map(([name], at) => [name, staticTable.length - at]));

function staticIndexOf(nameIndex: number, name: string, value: string): number | undefined {
  for (let index = nameIndex; index > 0 && staticTable[index - 1]?.[0] === name; index++)
    if (staticTable[index - 1]?.[1] === value) return index;
  return undefined;
}

/** Whether a field is added to the dynamic table ('indexed'), or sent without indexing because it varies ('not-indexed'). */
export type IndexingMode = 'indexed' | 'not-indexed';

export class HpackEncoder {
  readonly #table = new DynamicTable();
  /** Number of changes to the dynamic table. An encoded block stays valid while this is unchanged. */
  changes = 0;
  #size = TABLE_BYTES_DEFAULT;
  /** The smallest size since the last block, which must be signaled so that the peer evicts the same entries (RFC 7541, 4.2). */
  #pendingSizeUpdate: number | null = null;

  /** Applies the peer's SETTINGS_HEADER_TABLE_SIZE, capped at the default size. */
  setTableSizeLimit(bytesMax: number): void {
    this.#size = Math.min(TABLE_BYTES_DEFAULT, bytesMax);
    this.#table.resize(this.#size);
    this.#pendingSizeUpdate = Math.min(this.#size, this.#pendingSizeUpdate ?? this.#size);
    this.changes++;
  }

  /** Returns what a block must start with. Like its fields, this has one character for each byte. */
  beginBlock(): string {
    const smallestSize = this.#pendingSizeUpdate;
    if (smallestSize === null) return '';
    this.#pendingSizeUpdate = null;
    return encodeInteger(0x20, 5, smallestSize) + (smallestSize < this.#size ? encodeInteger(0x20, 5, this.#size) : '');
  }

  /** Fields must be sent in the order in which they were encoded. */
  encodeField(name: string, value: string, mode: IndexingMode): string {
    const nameIndex = staticNames.get(name) ?? 0;
    const isIndexed = mode === 'indexed';
    const index = staticIndexOf(nameIndex, name, value) ?? (isIndexed ? this.#table.indexOf(name, value) : undefined);
    if (index !== undefined) return encodeInteger(0x80, 7, index);
    const literals = (nameIndex === 0 ? encodeString(name) : '') + encodeString(value);
    // A field that would fill half of the table is not indexed, because it would evict the others.
    if (!isIndexed || sizeOf([name, value]) >= TABLE_BYTES_DEFAULT / 2) return encodeInteger(0x00, 4, nameIndex) + literals;
    this.#table.add([name, value]);
    this.changes++;
    return encodeInteger(0x40, 6, nameIndex) + literals;
  }
}

function encodeInteger(first: number, bits: number, value: number): string {
  const max = (1 << bits) - 1;
  if (value < max) return String.fromCharCode(first | value);
  let encoded = String.fromCharCode(first | max);
  let rest = value - max;
  for (; rest >= 128; rest >>>= 7) encoded += String.fromCharCode((rest & 0x7f) | 0x80);
  return encoded + String.fromCharCode(rest);
}

const encodeString = (text: string): string => encodeInteger(0x00, 7, text.length) + text;

/**
 * Recent literals of all connections, with their encoded values. Servers such as nginx never refer to the dynamic table,
 * and repeat most literals in every response, even if a request ID makes each block unique.
 */
const RECENT_LITERALS = 256;
/** The length of a shorter string is entirely in its first byte. */
const RECENT_LITERAL_BYTES = 128;
const recentLiterals = new Array<HeaderField | undefined>(RECENT_LITERALS).fill(undefined);
const recentLiteralBytes = new Uint8Array(RECENT_LITERALS * RECENT_LITERAL_BYTES);
/** Recent results of all connections, by the length of their block. */
const recentLists = new Array<readonly HeaderField[]>(64).fill([]);

export function haveSameItems<Item>(one: readonly Item[], other: readonly Item[]): boolean {
  if (one === other) return true;
  if (one.length !== other.length) return false;
  for (let index = 0; index < one.length; index++) if (one[index] !== other[index]) return false;
  return true;
}

const NO_BYTES = Buffer.alloc(0);

export class HpackDecoder {
  readonly #table = new DynamicTable();
  #bytes: Buffer = NO_BYTES;
  #at = 0;

  /** Returns null for a malformed block, after which the connection is unusable (RFC 9113, 4.3). */
  decode(block: Buffer): readonly HeaderField[] | null {
    this.#bytes = block;
    this.#at = 0;
    const fields: HeaderField[] = [];
    let remainingBytes = FIELDS_BYTES_MAX;
    while (this.#at < block.length) {
      const first = block[this.#at] as number;
      if ((first & 0xe0) === 0x20) {
        const size = this.#readInteger(5);
        if (size === null || size > TABLE_BYTES_DEFAULT || fields.length > 0) return null;
        this.#table.resize(size);
        continue;
      }
      const isIndexed = first >= 0x80;
      const addsToTable = !isIndexed && first >= 0x40;
      const field = isIndexed ? this.#readIndexed() : this.#readLiteral(addsToTable ? 6 : 4);
      if (field === null) return null;
      remainingBytes -= sizeOf(field);
      if (remainingBytes < 0) return null;
      fields.push(field);
      if (addsToTable) this.#table.add(field);
    }
    this.#bytes = NO_BYTES;
    const slot = block.length % recentLists.length;
    const recent = recentLists[slot] as readonly HeaderField[];
    if (haveSameItems(recent, fields)) return recent;
    recentLists[slot] = fields;
    return fields;
  }

  #readIndexed(): HeaderField | null {
    const index = this.#readInteger(7);
    return index === null || index === 0 ? null : (this.#table.at(index) ?? null);
  }

  #readLiteral(bits: number): HeaderField | null {
    const index = this.#readInteger(bits);
    if (index === null) return null;
    // A literal name is remembered like the value of a field without a name.
    const name = index === 0 ? this.#readValue('')?.[1] : this.#table.at(index)?.[0];
    return name === undefined ? null : this.#readValue(name);
  }

  #readValue(name: string): HeaderField | null {
    const bytes = this.#bytes;
    const from = this.#at;
    const length = 1 + ((bytes[from] ?? 0) & 0x7f);
    if (length >= RECENT_LITERAL_BYTES || from + length > bytes.length) return this.#decodeValue(name);
    const slot = (31 * length + 7 * name.length + (bytes[from + length - 1] as number)) % RECENT_LITERALS;
    const offset = slot * RECENT_LITERAL_BYTES;
    const recent = recentLiterals[slot];
    let matched = 0;
    while (matched < length && recentLiteralBytes[offset + matched] === bytes[from + matched]) matched++;
    if (matched === length && recent !== undefined && recent[0] === name) {
      this.#at += length;
      return recent;
    }
    const field = this.#decodeValue(name);
    recentLiterals[slot] = field ?? undefined;
    for (let at = matched; at < length; at++) recentLiteralBytes[offset + at] = bytes[from + at] as number;
    return field;
  }

  #decodeValue(name: string): HeaderField | null {
    const value = this.#readString();
    return value === null ? null : [name, value];
  }

  #readInteger(bits: number): number | null {
    const max = (1 << bits) - 1;
    let value = (this.#bytes[this.#at++] as number) & max;
    if (value < max) return value;
    for (let factor = 1; factor <= 128 ** 3; factor *= 128) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) return null;
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
    return null;
  }

  #readString(): string | null {
    if (this.#at >= this.#bytes.length) return null;
    const isHuffman = (this.#bytes[this.#at] as number) >= 0x80;
    const length = this.#readInteger(7);
    if (length === null || this.#at + length > this.#bytes.length) return null;
    const from = this.#at;
    this.#at += length;
    return isHuffman ? huffmanDecode(this.#bytes, from, this.#at) : this.#bytes.toString('latin1', from, this.#at);
  }
}
