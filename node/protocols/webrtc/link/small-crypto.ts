// Random bytes and HMACs for the many small messages of ICE and DTLS. Node's randomBytes and createHmac allocate a
// native object per call, which costs more to create and collect than the work itself. These functions allocate none.

import { hash, randomFillSync } from 'node:crypto';
import { assert } from '../../../base/assert.ts';

const pool = Buffer.allocUnsafeSlow(4_096);
let poolBytes = 0;

/** Returns bytes from the system's random source. No byte is returned twice. */
export function randomBytes(count: number): Buffer {
  assert(count <= pool.length, 'the count must not exceed the random pool size');
  if (count > poolBytes) poolBytes = randomFillSync(pool).length;
  poolBytes -= count;
  return Buffer.from(pool.subarray(poolBytes, poolBytes + count));
}

/** Block size of both SHA-1 and SHA-256. */
const BLOCK_BYTES = 64;

/** RFC 2104. */
export function hmac(algorithm: 'sha1' | 'sha256', key: string | Uint8Array, message: Uint8Array): Buffer {
  // Converting through a string places the digest in Node's small-buffer pool, which avoids a separate allocation.
  const digestOf = (bytes: Uint8Array): Buffer => Buffer.from(hash(algorithm, bytes, 'binary'), 'binary');
  const keyBytes = typeof key === 'string' ? Buffer.from(key) : key;
  const blockKey = keyBytes.length > BLOCK_BYTES ? digestOf(keyBytes) : keyBytes;
  const pass = (pad: number, rest: Uint8Array): Buffer => {
    const bytes = Buffer.allocUnsafe(BLOCK_BYTES + rest.length);
    for (let at = 0; at < BLOCK_BYTES; at++) bytes[at] = (blockKey[at] ?? 0) ^ pad;
    bytes.set(rest, BLOCK_BYTES);
    return digestOf(bytes);
  };
  return pass(0x5c, pass(0x36, message));
}
