// HMAC-SHA1 (RFC 2104, FIPS 180-4) specialized for SRTP: one key and many short messages, each followed by four bytes
// that are not transmitted (RFC 3711, 4.2). The two key blocks are compressed only once. It is hand-written because
// node:crypto cannot reuse a keyed state, and calling createHmac per packet takes ten times as long (13 µs against 1.1
// µs for 172 bytes). Do not use it for anything else.

import { write32 } from '../../../base/binary/big-endian.ts';

/** Tag length: 80 of the 160 bits. */
export const TAG_BYTES = 10;

export interface Authenticator {
  /** Computes the tag over bytes[start, end) followed by the 32-bit `suffix`, and writes it to bytes[at, at + 10). */
  readonly sign: (bytes: Uint8Array, start: number, end: number, suffix: number, at: number) => void;
  /** Returns whether bytes[at, at + 10) equals that tag. */
  readonly verify: (bytes: Uint8Array, start: number, end: number, suffix: number, at: number) => boolean;
}

const BLOCK_BYTES = 64;
const schedule = new Int32Array(80);
/** Chaining value while a message is hashed. */
const state = new Int32Array(5);
/** The final partial block, followed by the suffix, padding and length. At most two blocks. */
const tail = new Uint8Array(2 * BLOCK_BYTES);
const outerMessage = new Uint8Array(BLOCK_BYTES);
const SHA1_INITIAL_STATE = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0);

function expand(bytes: Uint8Array, start: number): void {
  const w = schedule;
  for (let i = 0, at = start; i < 16; i++, at += 4) {
    w[i] = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16) | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
  }
  for (let i = 16; i < 80; i++) {
    const x = (w[i - 3] as number) ^ (w[i - 8] as number) ^ (w[i - 14] as number) ^ (w[i - 16] as number);
    w[i] = (x << 1) | (x >>> 31);
  }
}

/** Compresses one block into `state`. Four loops take a third less time than one loop with a branch. */
function compress(bytes: Uint8Array, start: number): void {
  expand(bytes, start);
  const w = schedule;
  let a = state[0] as number;
  let b = state[1] as number;
  let c = state[2] as number;
  let d = state[3] as number;
  let e = state[4] as number;
  let next = 0;
  for (let i = 0; i < 20; i++) {
    next = (((a << 5) | (a >>> 27)) + ((b & c) | (~b & d)) + e + (w[i] as number) + 0x5a827999) | 0;
    e = d;
    d = c;
    c = (b << 30) | (b >>> 2);
    b = a;
    a = next;
  }
  for (let i = 20; i < 40; i++) {
    next = (((a << 5) | (a >>> 27)) + (b ^ c ^ d) + e + (w[i] as number) + 0x6ed9eba1) | 0;
    e = d;
    d = c;
    c = (b << 30) | (b >>> 2);
    b = a;
    a = next;
  }
  for (let i = 40; i < 60; i++) {
    next = (((a << 5) | (a >>> 27)) + ((b & c) | (b & d) | (c & d)) + e + (w[i] as number) + 0x8f1bbcdc) | 0;
    e = d;
    d = c;
    c = (b << 30) | (b >>> 2);
    b = a;
    a = next;
  }
  for (let i = 60; i < 80; i++) {
    next = (((a << 5) | (a >>> 27)) + (b ^ c ^ d) + e + (w[i] as number) + 0xca62c1d6) | 0;
    e = d;
    d = c;
    c = (b << 30) | (b >>> 2);
    b = a;
    a = next;
  }
  state[0] = (state[0] as number) + a;
  state[1] = (state[1] as number) + b;
  state[2] = (state[2] as number) + c;
  state[3] = (state[3] as number) + d;
  state[4] = (state[4] as number) + e;
}

type Sha1State = [number, number, number, number, number];

/** Returns the chaining value after the key block, which is the key XORed with `pad`. */
function hashKeyBlock(key: Uint8Array, pad: number): Sha1State {
  const block = new Uint8Array(BLOCK_BYTES).fill(pad);
  for (const [index, byte] of key.entries()) block[index] = byte ^ pad;
  state.set(SHA1_INITIAL_STATE);
  compress(block, 0);
  return [...state] as Sha1State;
}

/** Returns the states of the inner and the outer hash after their key blocks. */
export const keyedStates = (key: Uint8Array) => ({ inner: hashKeyBlock(key, 0x36), outer: hashKeyBlock(key, 0x5c) });

/** `key` must be at most 64 bytes. SRTP's has 20. */
export function createAuthenticator(key: Uint8Array): Authenticator {
  const { inner, outer } = keyedStates(key);

  /** Leaves the tag's words in `state`. */
  function hash(bytes: Uint8Array, start: number, end: number, suffix: number): void {
    state.set(inner);
    let at = start;
    for (; end - at >= BLOCK_BYTES; at += BLOCK_BYTES) compress(bytes, at);
    const rest = end - at;
    const tailBytes = rest + 13 <= BLOCK_BYTES ? BLOCK_BYTES : 2 * BLOCK_BYTES;
    tail.fill(0);
    for (let index = 0; index < rest; index++) tail[index] = bytes[at + index] as number;
    write32(tail, rest, suffix);
    tail[rest + 4] = 0x80;
    write32(tail, tailBytes - 4, (BLOCK_BYTES + end - start + 4) * 8);
    compress(tail, 0);
    if (tailBytes > BLOCK_BYTES) compress(tail, BLOCK_BYTES);
    outerMessage.fill(0);
    for (let index = 0; index < 5; index++) write32(outerMessage, 4 * index, state[index] as number);
    outerMessage[20] = 0x80;
    write32(outerMessage, BLOCK_BYTES - 4, (BLOCK_BYTES + 20) * 8);
    state.set(outer);
    compress(outerMessage, 0);
  }

  return {
    sign(bytes, start, end, suffix, at) {
      hash(bytes, start, end, suffix);
      for (let index = 0; index < TAG_BYTES; index++) bytes[at + index] = tagByte(index);
    },
    verify(bytes, start, end, suffix, at) {
      hash(bytes, start, end, suffix);
      let difference = 0;
      for (let index = 0; index < TAG_BYTES; index++) difference |= (bytes[at + index] as number) ^ tagByte(index);
      return difference === 0;
    },
  };
}

const tagByte = (index: number): number => ((state[index >> 2] as number) >>> (24 - 8 * (index & 3))) & 0xff;
