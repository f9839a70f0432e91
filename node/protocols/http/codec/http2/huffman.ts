// Decodes the Huffman strings of HPACK (RFC 7541, 5.2). The code is canonical, so the length of the next code follows
// from comparing the next bits with the last code of each length.

import { huffmanBits } from './hpack-tables.ts';

const CODE_BITS_MIN = 5;
const CODE_BITS_MAX = 30;
const PADDING_BITS_MAX = 7;

/** In the order of their codes. */
const symbols = Uint8Array.from(huffmanBits.keys()).sort((a, b) => (huffmanBits[a] as number) - (huffmanBits[b] as number) || a - b);
/** By length: the first value that is not a code, and what to subtract from a code to get its place in `symbols`. */
const codeLimits = new Int32Array(CODE_BITS_MAX + 1);
const codeOffsets = new Int32Array(CODE_BITS_MAX + 1);
for (let bits = 1, firstCode = 0, firstSymbol = 0; bits <= CODE_BITS_MAX; bits++) {
  const count = huffmanBits.filter((each) => each === bits).length;
  codeLimits[bits] = firstCode + count;
  codeOffsets[bits] = firstCode - firstSymbol;
  firstSymbol += count;
  firstCode = (firstCode + count) * 2;
}

const sharedOutput = Buffer.alloc(4096);

/** Returns one character for each byte, or null for an invalid code or invalid padding. */
export function huffmanDecode(bytes: Buffer, from: number, to: number): string | null {
  const lengthMax = Math.ceil((8 * (to - from)) / CODE_BITS_MIN);
  const output = lengthMax <= sharedOutput.length ? sharedOutput : Buffer.allocUnsafe(lengthMax);
  let length = 0;
  // The bits of the current code that have been read.
  let code = 0;
  let codeBits = 0;
  for (let at = from; at < to; at++) {
    const byte = bytes[at] as number;
    for (let unreadBits = 8; unreadBits > 0;) {
      const stepBits = codeBits < CODE_BITS_MIN ? Math.min(unreadBits, CODE_BITS_MIN - codeBits) : 1;
      unreadBits -= stepBits;
      codeBits += stepBits;
      code = (code << stepBits) | ((byte >> unreadBits) & ((1 << stepBits) - 1));
      if (code < (codeLimits[codeBits] as number)) {
        output[length++] = symbols[code - (codeOffsets[codeBits] as number)] as number;
        code = 0;
        codeBits = 0;
      } else if (codeBits === CODE_BITS_MAX) return null;
    }
  }
  return codeBits > PADDING_BITS_MAX || code !== (1 << codeBits) - 1 ? null : output.toString('latin1', 0, length);
}
