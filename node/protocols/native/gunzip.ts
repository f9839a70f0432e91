// Decompresses small gzip bodies with one reused stream of Node's zlib, through the functions of zlib.h. `gunzipSync` builds a
// stream object for each call, whose buffers only a major garbage collection frees.

import { constants, gzipSync } from 'node:zlib';
import { assert } from '../../base/assert.ts';
import { defineFastPath } from '../../base/fast-paths/fast-path.ts';
import { createArena, writePointer } from './arena.ts';
import { loadKoffi } from './linux-calls.ts';

/** Returns null unless the input is exactly one valid gzip member of a small body. node:zlib reads the others, or names their error. */
type Gunzip = (compressed: Buffer) => Buffer | null;

/** Above this size, the fixed cost of `gunzipSync` does not matter. */
const BODY_BYTES_MAX = 256 * 1024;
/** The size of `z_stream` on 64-bit Unix, which `inflateInit2_` verifies, and the word indexes of its public fields. */
const STREAM_BYTES = 112;
const FIELD = { nextIn: 0, availIn: 2, nextOut: 6, availOut: 8 } as const;
const INPUT_OFFSET = STREAM_BYTES;
const OUTPUT_OFFSET = INPUT_OFFSET + BODY_BYTES_MAX;
const GZIP_WINDOW_BITS = 16 + constants.Z_MAX_WINDOWBITS;
/** A member ends with the size of its content (ISIZE, RFC 1952, 2.3.1). */
const SIZE_BYTES = 4;

function bindGunzip(): Gunzip {
  const koffi = loadKoffi();
  const program = koffi.load(null);
  const inflateInit = program.func('inflateInit2_', 'int', ['uint64', 'int', 'str', 'int']);
  const inflateReset = program.func('inflateReset', 'void', ['uint64']);
  const inflate = program.func('inflate', 'int', ['uint64', 'int']);
  const memory = { addressOf: (buffer: ArrayBuffer) => Number(koffi.address(buffer)) };
  const { bytes, words, addressOf } = createArena(memory, OUTPUT_OFFSET + BODY_BYTES_MAX);
  const stream = addressOf(0);
  const status = inflateInit(stream, GZIP_WINDOW_BITS, process.versions.zlib, STREAM_BYTES);
  assert(status === constants.Z_OK, `zlib refuses the stream with error ${status}`);

  return (compressed) => {
    if (compressed.length < SIZE_BYTES || compressed.length > BODY_BYTES_MAX) return null;
    if (compressed.readUInt32LE(compressed.length - SIZE_BYTES) > BODY_BYTES_MAX) return null;
    inflateReset(stream);
    bytes.set(compressed, INPUT_OFFSET);
    writePointer(words, FIELD.nextIn, addressOf(INPUT_OFFSET));
    writePointer(words, FIELD.nextOut, addressOf(OUTPUT_OFFSET));
    words[FIELD.availIn] = compressed.length;
    words[FIELD.availOut] = BODY_BYTES_MAX;
    if (inflate(stream, constants.Z_FINISH) !== constants.Z_STREAM_END || words[FIELD.availIn] !== 0) return null;
    const plainBytes = BODY_BYTES_MAX - (words[FIELD.availOut] as number);
    const plain = Buffer.allocUnsafe(plainBytes);
    plain.set(bytes.subarray(OUTPUT_OFFSET, OUTPUT_OFFSET + plainBytes));
    return plain;
  };
}

export const gunzipFastPath = defineFastPath('gzip', () => {
  const gunzip = bindGunzip();
  for (const text of ['the first body', 'a body on the reused stream'])
    assert(gunzip(gzipSync(text))?.toString() === text, 'zlib returns wrong data');
  return gunzip;
});
