// libp2p's Noise encrypter, with two optimizations. The package converts its X25519 keys to and from DER for every
// operation, which takes OpenSSL longer than the operation itself. It also creates an error with a stack trace after
// every packet, only to detect that no further packet is buffered.

import { createPublicKey, diffieHellman, generateKeyPairSync, type JsonWebKey, type KeyObject } from 'node:crypto';
import { noise } from '@chainsafe/libp2p-noise';

interface KeyPair {
  readonly publicKey: Uint8Array;
  /** The package only passes it back to `dh`. */
  readonly privateKey: KeyObject;
}
interface Bytes {
  readonly byteLength: number;
  subarray(): Uint8Array;
  getUint16(offset: number): number;
}
/** The private members of the package's encrypter and connection. Every handshake fails if a new version changes the encrypter's members. */
interface EncrypterInternals {
  staticKey: KeyPair;
  readonly crypto: { generateKeypair(): KeyPair; dh(localKeyPair: KeyPair, publicKey: Bytes): Uint8Array };
}
interface EncryptedConnection {
  readonly decoder: { lengthDecoder(received: Bytes): number };
}

const LENGTH_BYTES = 2;
const INCOMPLETE_LENGTH_ERROR = new RangeError('the length of the next Noise message has not arrived');

function generateKeyPair(): KeyPair {
  // The type declarations lack the overload that encodes only the public key.
  const pair = generateKeyPairSync('x25519', { publicKeyEncoding: { format: 'jwk' } } as never) as unknown;
  const { publicKey, privateKey } = pair as { publicKey: JsonWebKey; privateKey: KeyObject };
  return { publicKey: Buffer.from(publicKey.x ?? '', 'base64url'), privateKey };
}

function sharedSecret({ privateKey }: KeyPair, publicKey: Bytes): Uint8Array {
  const key = { kty: 'OKP', crv: 'X25519', x: Buffer.from(publicKey.subarray()).toString('base64url') };
  return diffieHellman({ privateKey, publicKey: createPublicKey({ key, format: 'jwk' }) });
}

function readLength(received: Bytes): number {
  if (received.byteLength < LENGTH_BYTES) throw INCOMPLETE_LENGTH_ERROR;
  return received.getUint16(0);
}

export const noiseEncrypter: ReturnType<typeof noise> = (components) => {
  const encrypter = noise()(components);
  const internals = encrypter as unknown as EncrypterInternals;
  internals.staticKey = generateKeyPair();
  internals.crypto.generateKeypair = generateKeyPair;
  internals.crypto.dh = sharedSecret;
  for (const direction of ['secureInbound', 'secureOutbound'] as const) {
    const secure = encrypter[direction].bind(encrypter);
    encrypter[direction] = async (connection, options) => {
      const secured = await secure(connection, options);
      (secured.connection as unknown as EncryptedConnection).decoder.lengthDecoder = readLength;
      return secured;
    };
  }
  return encrypter;
};
