// Random bytes and signatures for the many small messages of ICE and DTLS. For each call, randomBytes and createHmac make
// a native object, which costs more to make and to collect than the work that it does. These make none.

import { hash, randomFillSync } from 'node:crypto';
import { assert } from '../../base/assert.ts';

const store = Buffer.allocUnsafeSlow(4_096);
let storedBytes = 0;

/** From the system's randomness; none is handed out twice. */
export function randomBytes(count: number): Buffer {
  assert(count <= store.length, 'a few random bytes');
  if (count > storedBytes) storedBytes = randomFillSync(store).length;
  storedBytes -= count;
  return Buffer.from(store.subarray(storedBytes, storedBytes + count));
}

/** Of both hashes. */
const BLOCK_BYTES = 64;

/** RFC 2104. */
export function hmac(algorithm: 'sha1' | 'sha256', key: string | Uint8Array, message: Uint8Array): Buffer {
  // By way of a text, the digest lands in Node's pool of small buffers and needs no memory of its own.
  const digestOf = (bytes: Uint8Array): Buffer => Buffer.from(hash(algorithm, bytes, 'binary'), 'binary');
  const whole = typeof key === 'string' ? Buffer.from(key) : key;
  const short = whole.length > BLOCK_BYTES ? digestOf(whole) : whole;
  const pass = (pad: number, rest: Uint8Array): Buffer => {
    const bytes = Buffer.allocUnsafe(BLOCK_BYTES + rest.length);
    for (let at = 0; at < BLOCK_BYTES; at++) bytes[at] = (short[at] ?? 0) ^ pad;
    bytes.set(rest, BLOCK_BYTES);
    return digestOf(bytes);
  };
  return pass(0x5c, pass(0x36, message));
}
