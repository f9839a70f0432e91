// SRTP key derivation (RFC 3711, 4.3, with key derivation rate 0), the packet cipher interface, and a portable cipher
// for machines where openssl-ciphers.ts is unavailable. The portable cipher supports only AES in counter mode (4.1.1). A
// call into node:crypto costs as much as a kilobyte of AES, so it precomputes the keystream of several packets in one
// AES-128-ECB call. srtp.ts determines each packet's index.

import { createCipheriv } from 'node:crypto';
import { assert } from '../../../base/assert.ts';
import { createAuthenticator, TAG_BYTES } from './srtp-auth.ts';

/** `rtcpTagAt` and `rtcpIndexAt` are offsets from the end of an RTCP packet (RFC 7714, 9.2; RFC 3711, 3.4). */
export const SRTP_SUITES = {
  AEAD_AES_128_GCM: { saltBytes: 12, tagBytes: 16, rtcpTagAt: 0, rtcpIndexAt: 16 },
  AES_CM_128_HMAC_SHA1_80: { saltBytes: 14, tagBytes: TAG_BYTES, rtcpTagAt: 4, rtcpIndexAt: 0 },
} as const;

export type SrtpSuite = keyof typeof SRTP_SUITES;

/**
 * Works on a packet in place: bytes[start, payload) stay in the clear, bytes[payload, end) are encrypted, and the tag
 * is at `tagAt`. `suffix` is the rollover counter for RTP, or the index word for RTCP.
 */
export interface PacketCipher {
  seal(bytes: Uint8Array, start: number, payload: number, end: number, ssrc: number, index: number, suffix: number, tagAt: number): void;
  /** Returns false if authentication fails. The payload may then be corrupted. */
  open(bytes: Uint8Array, start: number, payload: number, end: number, ssrc: number, index: number, suffix: number, tagAt: number): boolean;
  /** Writes the keys as KEY_WORDS words. Only a cipher for AES_CM_128_HMAC_SHA1_80 may offer this, together with `loadKeys`. */
  saveKeys?(words: Int32Array, at: number): void;
  /** Replaces the keys with saved ones. */
  loadKeys?(words: Int32Array, at: number): void;
}

/** Four words each for the AES key and the salt, and five for each of the HMAC's two states. */
export const KEY_WORDS = 18;

export type CipherFactory = (suite: SrtpSuite, keys: SessionKeys, isRtcp: boolean) => PacketCipher;

type Cipher = ReturnType<typeof createCipheriv>;

/** The session keys for RTP or for RTCP. */
export interface SessionKeys {
  /** AES-128, 16 bytes. */
  readonly cipher: Uint8Array;
  /** HMAC-SHA1, 20 bytes. */
  readonly auth: Uint8Array;
  /** 14 bytes. */
  readonly salt: Uint8Array;
}

const BLOCK_BYTES = 16;
export const MASTER_KEY_BYTES = 16;
const SALT_BYTES = 14;

function ecb(key: Uint8Array): Cipher {
  const cipher = createCipheriv('aes-128-ecb', key, null);
  cipher.setAutoPadding(false);
  return cipher;
}

/** Derives the session keys for RTP (labels 0 to 2) and RTCP (3 to 5). `keyAndSalt` has 30 bytes, or 28 for GCM. */
export function deriveKeys(keyAndSalt: Uint8Array): { readonly rtp: SessionKeys; readonly rtcp: SessionKeys } {
  const salt = keyAndSalt.subarray(MASTER_KEY_BYTES, MASTER_KEY_BYTES + SALT_BYTES);
  /** Two blocks per label, because the authentication key needs 20 bytes. */
  const blocks = new Uint8Array(6 * 2 * BLOCK_BYTES);
  for (let index = 0; index < 12; index++) {
    const at = index * BLOCK_BYTES;
    blocks.set(salt, at);
    // The label precedes the 48-bit index (0), right-aligned with the salt.
    blocks[at + 7] = (blocks[at + 7] as number) ^ (index >> 1);
    blocks[at + 15] = index & 1;
  }
  const stream = ecb(keyAndSalt.subarray(0, MASTER_KEY_BYTES)).update(blocks);
  const keyFor = (label: number, bytes: number): Uint8Array => new Uint8Array(stream.subarray(label * 32, label * 32 + bytes));
  const keys = (label: number): SessionKeys => ({
    cipher: keyFor(label, 16),
    auth: keyFor(label + 1, 20),
    salt: keyFor(label + 2, SALT_BYTES),
  });
  return { rtp: keys(0), rtcp: keys(3) };
}

/** XORs bytes[start, end) with the keystream of a packet. `index`: 48 bits for RTP, 31 for RTCP. */
export type Keystream = (bytes: Uint8Array, start: number, end: number, ssrc: number, index: number) => void;

/** Size of the precomputed keystream: twelve G.711 packets. More costs memory per stream, and less costs more calls. */
const PRECOMPUTED_BYTES = 2048;
/** Holds the counter blocks of the largest packet, or of all precomputed smaller ones. */
const counters = new Uint8Array(65_536);
const counterWords = new DataView(counters.buffer);

export function createKeystream({ cipher: key, salt }: Pick<SessionKeys, 'cipher' | 'salt'>): Keystream {
  const cipher = ecb(key);
  const saltWords = new DataView(salt.buffer, salt.byteOffset, SALT_BYTES);
  let precomputed: Uint8Array = new Uint8Array(0);
  let precomputedSsrc = 0;
  let firstIndex = 0;
  /** The number of precomputed packets, and the keystream bytes for each. */
  let packets = 0;
  let packetBytes = 0;

  /** (salt * 2^16) XOR (SSRC * 2^64) XOR (index * 2^16), plus the number of the block (RFC 3711, 4.1.1). */
  function writeCounters(at: number, ssrc: number, index: number): void {
    const second = saltWords.getUint32(4) ^ ssrc;
    const third = saltWords.getUint32(8) ^ Math.floor(index / 0x1_0000);
    const fourth = (saltWords.getUint16(12) ^ (index & 0xffff)) << 16;
    for (let block = 0; block * BLOCK_BYTES < packetBytes; block++) {
      const from = at + block * BLOCK_BYTES;
      counterWords.setUint32(from, saltWords.getUint32(0));
      counterWords.setUint32(from + 4, second);
      counterWords.setUint32(from + 8, third);
      counterWords.setUint32(from + 12, fourth | block);
    }
  }

  function fill(ssrc: number, index: number, bytes: number): void {
    packetBytes = Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
    packets = Math.max(1, Math.floor(PRECOMPUTED_BYTES / packetBytes));
    precomputedSsrc = ssrc;
    firstIndex = index;
    for (let packet = 0; packet < packets; packet++) writeCounters(packet * packetBytes, ssrc, index + packet);
    precomputed = cipher.update(counters.subarray(0, packets * packetBytes));
  }

  return (bytes, start, end, ssrc, index) => {
    if (end === start) return;
    const isPrecomputed = ssrc === precomputedSsrc && index >= firstIndex && index < firstIndex + packets && end - start <= packetBytes;
    if (!isPrecomputed) fill(ssrc, index, end - start);
    for (let at = start, from = (index - firstIndex) * packetBytes; at < end; at++, from++) {
      bytes[at] = (bytes[at] as number) ^ (precomputed[from] as number);
    }
  };
}

export const portableCipher: CipherFactory = (suite, keys) => {
  assert(suite === 'AES_CM_128_HMAC_SHA1_80', 'only AES_CM_128_HMAC_SHA1_80 is available without OpenSSL');
  const keystream = createKeystream(keys);
  const authenticator = createAuthenticator(keys.auth);
  return {
    seal(bytes, start, payload, end, ssrc, index, suffix, tagAt) {
      keystream(bytes, payload, end, ssrc, index);
      authenticator.sign(bytes, start, end, suffix, tagAt);
    },
    open(bytes, start, payload, end, ssrc, index, suffix, tagAt) {
      if (!authenticator.verify(bytes, start, end, suffix, tagAt)) return false;
      keystream(bytes, payload, end, ssrc, index);
      return true;
    },
  };
};
