// Ed25519 (RFC 8032) helpers for raw 32-byte keys, using node:crypto. Verification never throws, because keys and
// signatures come from tickets, log entries and peers. Key generation, storage and signing are in
// node/adapters/identity.ts.

import { createPrivateKey, createPublicKey, type KeyObject, verify } from 'node:crypto';
import { tryOr } from '../errors.ts';

export const PUBLIC_KEY_BYTES = 32;
export const SIGNATURE_BYTES = 64;
/** The fixed ASN.1 prefix of a public key (RFC 8410, section 4). */
const SPKI_HEADER = Buffer.from('302a300506032b6570032100', 'hex');

/** The fixed ASN.1 prefix of a private key (section 7). */
const PKCS8_HEADER = Buffer.from('302e020100300506032b657004220420', 'hex');

export const privateKeyObject = (seed: Uint8Array): KeyObject =>
  createPrivateKey({ key: Buffer.concat([PKCS8_HEADER, seed]), format: 'der', type: 'pkcs8' });

export const publicKeyOf = (privateKey: KeyObject): Uint8Array =>
  new Uint8Array(Buffer.from(privateKey.export({ format: 'jwk' }).x ?? '', 'base64url'));

/**
 * Imports a public key, or returns null if it is invalid. This costs about a third of a verification, so frequent
 * callers cache the result.
 */
export function publicKeyObject(publicKey: Uint8Array): KeyObject | null {
  if (publicKey.byteLength !== PUBLIC_KEY_BYTES) return null;
  return tryOr(null, () => createPublicKey({ key: Buffer.concat([SPKI_HEADER, publicKey]), format: 'der', type: 'spki' }));
}

const BASE58 = '123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz';
/** The libp2p PeerId of an Ed25519 key: base58 of a zero byte, the rest of a fixed header, and the key. */
const PEER_ID = /^1[1-9A-HJ-NP-Za-km-z]{51}$/;
const PEER_ID_HEX = /^2408011220([0-9a-f]{64})$/;

/** Returns the node ID for a 32-byte public key. */
export function nodeIdOf(publicKey: Uint8Array): string {
  const hex = `2408011220${Buffer.from(publicKey).toString('hex')}`;
  let digits = '';
  for (let rest = BigInt(`0x${hex}`); rest > 0n; rest /= 58n) digits = BASE58[Number(rest % 58n)] + digits;
  return `1${digits}`;
}

/** Extracts the public key from a node ID. Empty if it is not an Ed25519 PeerId. */
export function publicKeyOfNode(node: string): Uint8Array {
  const hex = PEER_ID.test(node) ? [...node].reduce((value, digit) => value * 58n + BigInt(BASE58.indexOf(digit)), 0n).toString(16) : '';
  return Buffer.from(PEER_ID_HEX.exec(hex)?.[1] ?? '', 'hex');
}

export function isSignedWith(key: KeyObject | null, bytes: Uint8Array, signature: Uint8Array): boolean {
  if (key === null || signature.byteLength !== SIGNATURE_BYTES) return false;
  return verify(null, bytes, key, signature);
}
