// Password authentication per H.235.1, procedure I. A token in the message holds 96 bits of an HMAC-SHA1 over the whole
// encoded message, computed with those bits set to zero and keyed with the SHA-1 of the password. The message is a RAS
// datagram, or Q.931 without its TPKT header. The receiver must check a valid token's freshness and recipient itself.

import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { bufferOf } from '../../../base/byte-source.ts';
import type { CryptoH323Token } from './h225-common.ts';
import type { ClearToken } from './h235.ts';

/** The standard's OIDs "A", "T" and "U". The second-to-last arc is the version, and any version is accepted. */
const WHOLE_MESSAGE_OID = '0.0.8.235.0.2.1';
const CLEAR_TOKEN_OID = '0.0.8.235.0.2.5';
export const HMAC_SHA1_96 = '0.0.8.235.0.2.6';
const WHOLE_MESSAGE_OID_PATTERN = /^0\.0\.8\.235\.0\.\d+\.1$/;
const HMAC_SHA1_96_OID_PATTERN = /^0\.0\.8\.235\.0\.\d+\.6$/;

const HASH_BYTES = 12;
const ZEROS = new Uint8Array(HASH_BYTES);
/** A placeholder for the hash, which locates it in the encoded message. It is not valid UTF-8 or UTF-16, so it cannot occur in text. */
const HASH_PLACEHOLDER = Buffer.from('dcdfdeddff9107c3a85e36f1', 'hex');
const PLACEHOLDER_TOKEN = { algorithmOID: HMAC_SHA1_96, paramS: {}, hash: { bytes: HASH_PLACEHOLDER, bitCount: HASH_BYTES * 8 } };
/** Peers store the counter as a signed 32-bit integer. */
const COUNT_MAX = 0x7fff_ffff;

export interface H235SignerInit {
  readonly password: string;
  readonly senderId: string;
  readonly wallMs: () => number;
}

export class H235Signer {
  /** The terminal's user name, or its endpoint identifier once it is registered. */
  senderId: string;
  receiverId: string | undefined;
  readonly #key: Uint8Array;
  readonly #wallMs: () => number;
  #count = 0;

  constructor({ password, senderId, wallMs }: H235SignerInit) {
    this.senderId = senderId;
    this.#key = createHash('sha1').update(password).digest();
    this.#wallMs = wallMs;
  }

  /** Returns the tokens for one transmission. Reusing a token counts as a replay. */
  nextTokens(): CryptoH323Token[] {
    this.#count = (this.#count % COUNT_MAX) + 1;
    const hashedVals = {
      tokenOID: CLEAR_TOKEN_OID,
      timeStamp: Math.max(1, Math.floor(this.#wallMs() / 1000)),
      random: this.#count,
      generalID: this.receiverId,
      sendersID: this.senderId,
    };
    return [{ nestedcryptoToken: { cryptoHashedToken: { tokenOID: WHOLE_MESSAGE_OID, hashedVals, token: PLACEHOLDER_TOKEN } } }];
  }

  /** Writes the hash into an encoded message. A message without the tokens of `nextTokens()` is left unchanged. */
  sign(message: Uint8Array): void {
    const offset = offsetOf(message, HASH_PLACEHOLDER);
    if (offset >= 0) message.set(this.#hash(message, offset), offset);
  }

  /** Returns the token's clear part if its hash matches this message and the password. */
  verify(message: Uint8Array, tokens: readonly CryptoH323Token[] = []): ClearToken | 'unsigned' | 'forged' {
    for (const { nestedcryptoToken } of tokens) {
      const hashed = nestedcryptoToken?.cryptoHashedToken;
      if (
        hashed === undefined ||
        !WHOLE_MESSAGE_OID_PATTERN.test(hashed.tokenOID) ||
        !HMAC_SHA1_96_OID_PATTERN.test(hashed.token.algorithmOID)
      )
        continue;
      const { bytes, bitCount } = hashed.token.hash;
      const offset = bitCount === HASH_BYTES * 8 ? offsetOf(message, bytes) : -1;
      return offset >= 0 && timingSafeEqual(bytes, this.#hash(message, offset)) ? hashed.hashedVals : 'forged';
    }
    return 'unsigned';
  }

  #hash(message: Uint8Array, offset: number): Uint8Array {
    const before = message.subarray(0, offset);
    const after = message.subarray(offset + HASH_BYTES);
    return createHmac('sha1', this.#key).update(before).update(ZEROS).update(after).digest().subarray(0, HASH_BYTES);
  }
}

const offsetOf = (message: Uint8Array, part: Uint8Array): number => bufferOf(message).indexOf(part);
