// HPACK header compression for HTTP/2 (RFC 7541), without I/O. The encoder does not use Huffman coding, which would
// save only a few bytes on a field's first use; the dynamic table covers later uses. The decoder treats input as
// untrusted: it limits sizes, and returns null for malformed blocks.

import { huffmanBits, staticTable } from './hpack-tables.ts';

/** A lower-case name and its value, as byte strings (Latin-1). */
export type HeaderField = readonly [name: string, value: string];

/** Per-entry overhead (RFC 7541, 4.1). */
const ENTRY_OVERHEAD_BYTES = 32;
const TABLE_BYTES_DEFAULT = 4096;
/** Maximum decoded size of a message's fields, because a small block can reference a long field many times. */
export const FIELDS_BYTES_MAX = 256 * 1024;

const sizeOf = ([name, value]: HeaderField): number => name.length + value.length + ENTRY_OVERHEAD_BYTES;

/** The dynamic table. The newest entry has index 62. */
class DynamicTable {
  entries: HeaderField[] = [];
  #bytes = 0;
  #bytesMax = TABLE_BYTES_DEFAULT;

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    this.#evict();
  }
  add(field: HeaderField): void {
    this.entries.unshift(field);
    this.#bytes += sizeOf(field);
    this.#evict();
  }
  at(index: number): HeaderField | undefined {
    return index <= staticTable.length ? staticTable[index - 1] : this.entries[index - staticTable.length - 1];
  }
  #evict(): void {
    while (this.#bytes > this.#bytesMax) this.#bytes -= sizeOf(this.entries.pop() as HeaderField);
  }
}

const staticIndexes = new Map(staticTable.map(([name, value], at) => [`${name}\u0000${value}`, at + 1]));
const staticNames = new Map([...staticTable].reverse().map(([name], at) => [name, staticTable.length - at]));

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

  encode(fields: readonly HeaderField[], indexingMode: (name: string) => IndexingMode): Buffer {
    const bytes: number[] = [];
    const literals: Buffer[] = [];
    const flush = (): void => void (bytes.length > 0 && literals.push(Buffer.from(bytes.splice(0))));
    if (this.#pendingSizeUpdate !== null) {
      writeInteger(bytes, 0x20, 5, this.#pendingSizeUpdate);
      if (this.#pendingSizeUpdate < this.#size) writeInteger(bytes, 0x20, 5, this.#size);
      this.#pendingSizeUpdate = null;
    }
    for (const field of fields) {
      const [name, value] = field;
      const tableIndex = staticIndexes.get(`${name}\u0000${value}`) ?? this.#indexOf(field);
      if (tableIndex !== undefined) {
        writeInteger(bytes, 0x80, 7, tableIndex);
        continue;
      }
      // A field that would fill half of the table is not indexed, because it would evict the others.
      const addsToTable = indexingMode(name) === 'indexed' && sizeOf(field) < TABLE_BYTES_DEFAULT / 2;
      const nameIndex = staticNames.get(name) ?? 0;
      if (addsToTable) writeInteger(bytes, 0x40, 6, nameIndex);
      else writeInteger(bytes, 0x00, 4, nameIndex);
      for (const text of nameIndex === 0 ? [name, value] : [value]) {
        writeInteger(bytes, 0x00, 7, text.length);
        flush();
        literals.push(Buffer.from(text, 'latin1'));
      }
      if (!addsToTable) continue;
      this.#table.add(field);
      this.changes++;
    }
    flush();
    return Buffer.concat(literals);
  }

  #indexOf([name, value]: HeaderField): number | undefined {
    const at = this.#table.entries.findIndex((entry) => entry[0] === name && entry[1] === value);
    return at < 0 ? undefined : staticTable.length + 1 + at;
  }
}

function writeInteger(bytes: number[], first: number, bits: number, value: number): void {
  const max = 2 ** bits - 1;
  if (value < max) return void bytes.push(first | value);
  bytes.push(first | max);
  let rest = value - max;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) | 0x80);
  bytes.push(rest);
}

export class HpackDecoder {
  readonly #table = new DynamicTable();
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;
  /** Caches the last block unless it changed the table, because servers often repeat a block. */
  #cachedBlock: Buffer | null = null;
  #cachedFields: readonly HeaderField[] = [];

  /** Returns null for a malformed block, after which the connection is unusable (RFC 9113, 4.3). */
  decode(block: Buffer): readonly HeaderField[] | null {
    if (this.#cachedBlock?.equals(block) === true) return this.#cachedFields;
    this.#bytes = block;
    this.#at = 0;
    const fields: HeaderField[] = [];
    let remainingBytes = FIELDS_BYTES_MAX;
    let isCacheable = true;
    while (this.#at < block.length) {
      const first = block[this.#at] as number;
      if ((first & 0xe0) === 0x20) {
        const size = this.#readInteger(5);
        if (size === null || size > TABLE_BYTES_DEFAULT || fields.length > 0) return null;
        this.#table.resize(size);
        isCacheable = false;
        continue;
      }
      const isIndexed = first >= 0x80;
      const addsToTable = !isIndexed && first >= 0x40;
      const field = isIndexed ? this.#readIndexed() : this.#readLiteral(addsToTable ? 6 : 4);
      if (field === null) return null;
      remainingBytes -= sizeOf(field);
      if (remainingBytes < 0) return null;
      fields.push(field);
      if (!addsToTable) continue;
      this.#table.add(field);
      isCacheable = false;
    }
    this.#cachedBlock = isCacheable ? Buffer.from(block) : null;
    this.#cachedFields = fields;
    return fields;
  }

  #readIndexed(): HeaderField | null {
    const index = this.#readInteger(7);
    return index === null || index === 0 ? null : (this.#table.at(index) ?? null);
  }

  #readLiteral(bits: number): HeaderField | null {
    const index = this.#readInteger(bits);
    if (index === null) return null;
    const name = index === 0 ? this.#readString() : (this.#table.at(index)?.[0] ?? null);
    const value = name === null ? null : this.#readString();
    return name === null || value === null ? null : [name, value];
  }

  #readInteger(bits: number): number | null {
    const max = 2 ** bits - 1;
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

interface CodeLength {
  /** The first code of this length, and the number of such codes. */
  readonly first: number;
  readonly count: number;
  /** Offset of their symbols in `symbols`. */
  readonly offset: number;
}

const symbols = huffmanBits.map((_, symbol) => symbol).sort((a, b) => (huffmanBits[a] as number) - (huffmanBits[b] as number) || a - b);
const codeLengths = buildCodeLengths();

function buildCodeLengths(): readonly CodeLength[] {
  const found: CodeLength[] = [];
  let code = 0;
  let offset = 0;
  for (let bits = 0; bits <= 30; bits++) {
    const count = huffmanBits.filter((each) => each === bits).length;
    found.push({ first: code, count, offset });
    offset += count;
    code = (code + count) * 2;
  }
  return found;
}

/** Decodes a Huffman string (RFC 7541, 5.2). Returns null for an invalid code or invalid padding. */
function huffmanDecode(bytes: Buffer, from: number, to: number): string | null {
  const decoded: number[] = [];
  let code = 0;
  let bits = 0;
  for (let at = from; at < to; at++) {
    const byte = bytes[at] as number;
    for (let bit = 7; bit >= 0; bit--) {
      code = code * 2 + ((byte >> bit) & 1);
      const length = codeLengths[++bits];
      if (length === undefined) return null;
      const index = code - length.first;
      if (index < 0 || index >= length.count) continue;
      decoded.push(symbols[length.offset + index] as number);
      code = 0;
      bits = 0;
    }
  }
  return bits > 7 || code !== 2 ** bits - 1 ? null : Buffer.from(decoded).toString('latin1');
}
