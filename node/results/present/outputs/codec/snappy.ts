// Compresses data in Snappy's block format (https://github.com/google/snappy/blob/main/format_description.txt), as
// remote write requires. It uses the greedy match search of the reference implementation (a hash table of 4-byte
// sequences, and 64 kB blocks so that an offset fits in two bytes), without its optimizations. Real compression is
// worthwhile because labels repeat across series and egress costs money. There is no decompressor.

import { varintBytes } from './protobuf-writer.ts';

const BLOCK_BYTES = 65_536;
const HASH_BITS = 14;
/** A copy covers 1 to 64 bytes. Below four bytes, a literal is at least as short. */
const COPY_BYTES_MAX = 64;
const MATCH_BYTES_MIN = 4;
const TAG_COPY_2 = 2;
const LITERAL_INLINE_MAX = 60;

interface Output {
  readonly bytes: Uint8Array;
  position: number;
}

function putLiteral(output: Output, input: Uint8Array, from: number, to: number): void {
  if (to === from) return;
  const lengthMinusOne = to - from - 1;
  if (lengthMinusOne < LITERAL_INLINE_MAX) output.bytes[output.position++] = lengthMinusOne << 2;
  else if (lengthMinusOne < 256) {
    output.bytes[output.position++] = 60 << 2;
    output.bytes[output.position++] = lengthMinusOne;
  } else {
    output.bytes[output.position++] = 61 << 2;
    output.bytes[output.position++] = lengthMinusOne & 0xff;
    output.bytes[output.position++] = lengthMinusOne >> 8;
  }
  output.bytes.set(input.subarray(from, to), output.position);
  output.position += to - from;
}

function putCopy(output: Output, offset: number, lengthBytes: number): void {
  for (let rest = lengthBytes; rest > 0; ) {
    const part = Math.min(rest, COPY_BYTES_MAX);
    output.bytes[output.position++] = ((part - 1) << 2) | TAG_COPY_2;
    output.bytes[output.position++] = offset & 0xff;
    output.bytes[output.position++] = offset >> 8;
    rest -= part;
  }
}

function compressBlock(output: Output, input: Uint8Array, start: number, end: number, table: Int32Array): void {
  table.fill(-1);
  const wordAt = (position: number): number =>
    (input[position]! | (input[position + 1]! << 8) | (input[position + 2]! << 16) | (input[position + 3]! << 24)) >>> 0;
  let literalFrom = start;
  for (let position = start; position + MATCH_BYTES_MIN <= end; ) {
    const word = wordAt(position);
    const slot = Math.imul(word, 0x1e35a7bd) >>> (32 - HASH_BITS);
    const candidate = table[slot]!;
    table[slot] = position;
    if (candidate < 0 || wordAt(candidate) !== word) {
      position += 1;
      continue;
    }
    let length = MATCH_BYTES_MIN;
    while (position + length < end && input[candidate + length] === input[position + length]) length += 1;
    putLiteral(output, input, literalFrom, position);
    putCopy(output, position - candidate, length);
    position += length;
    literalFrom = position;
  }
  putLiteral(output, input, literalFrom, end);
}

export function snappyBlock(input: Uint8Array): Uint8Array {
  // The reference implementation's size bound for incompressible input.
  const output: Output = { bytes: new Uint8Array(32 + input.length + Math.ceil(input.length / 6)), position: 0 };
  for (const byte of varintBytes(input.length)) output.bytes[output.position++] = byte;
  const table = new Int32Array(1 << HASH_BITS);
  for (let start = 0; start < input.length; start += BLOCK_BYTES) {
    compressBlock(output, input, start, Math.min(start + BLOCK_BYTES, input.length), table);
  }
  return output.bytes.slice(0, output.position);
}
