// Ed25519 keys of nodes and operators. A node's ID is the libp2p PeerId of its public key. Keys are written atomically
// as PKCS#8 PEM files readable only by their owner. Verification returns false, and never throws, for a malformed ID,
// key or signature.
//
// Signing and verification use node:crypto synchronously, because the core is synchronous and calls them often.
// Measured on two cores: 22 µs to sign and 64 µs to verify with a cached KeyObject, against 84 µs if the key is
// imported each time, as libp2p does.

import { createPrivateKey, generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto';
import { linkSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { isSignedWith, nodeIdOf, privateKeyObject, publicKeyObject, publicKeyOf, publicKeyOfNode } from '../base/binary/ed25519.ts';
import { decodeText, withLineFeeds } from '../base/decode-text.ts';
import { DISK_FULL, fail, isDiskFull, ok, type Result } from '../base/errors.ts';
import type { NodeId } from '../core/messages.ts';

export interface Identity {
  /** PeerId of the public key. For an operator key, it only serves as a readable name. */
  readonly nodeId: NodeId;
  /** The 32-byte secret, passed to createMesh as `privateKey`. Never log it. */
  readonly seed: Uint8Array;
  /** 32 bytes. */
  readonly publicKey: Uint8Array;
  /** 64 bytes. */
  sign(bytes: Uint8Array): Uint8Array;
}

/** Generates a new identity in memory. */
export function makeIdentity(): Identity {
  return identityOf(generateKeyPairSync('ed25519').privateKey);
}

/** Derives an identity from a 32-byte seed, for tests and benchmarks that need stable IDs. */
export function identityFromSeed(seed: Uint8Array): Identity {
  return identityOf(privateKeyObject(seed));
}

/**
 * Loads the key at `path`, or creates it and its folder. Problems: QUILT_KEY_UNREADABLE, QUILT_KEY_EXPOSED,
 * QUILT_KEY_INVALID, QUILT_KEY_UNWRITABLE.
 */
export function loadOrMakeIdentity(path: string): Result<Identity> {
  const loaded = loadIdentity(path);
  if (loaded.ok || loaded.problems[0]?.code !== 'QUILT_KEY_MISSING') return loaded;
  const identity = makeIdentity();
  const saveResult = saveIdentity(path, identity);
  return saveResult.ok ? ok(identity) : saveResult;
}

/** Loads the key at `path`. Fails with QUILT_KEY_MISSING if the file does not exist. */
export function loadIdentity(path: string): Result<Identity> {
  let pem: string;
  try {
    if ((statSync(path).mode & 0o077) !== 0) {
      return fail({
        code: 'QUILT_KEY_EXPOSED',
        message: `the key ${path} is readable by other users on this machine`,
        hint: `chmod 600 ${path}; if the key may have been exposed, delete it and start a new swarm`,
      });
    }
    const decoded = decodeText(readFileSync(path), { file: path });
    if (!decoded.ok) return decoded;
    pem = withLineFeeds(decoded.value);
  } catch (error) {
    const missing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    return fail({
      code: missing ? 'QUILT_KEY_MISSING' : 'QUILT_KEY_UNREADABLE',
      message: `cannot read the key ${path}: ${(error as Error).message}`,
      hint: missing ? 'seed, run and launch create the key; check the path' : 'run as the user that created it, or use another data folder',
    });
  }
  try {
    const key = createPrivateKey(pem);
    if (key.asymmetricKeyType !== 'ed25519') throw new Error('not an Ed25519 key');
    return ok(identityOf(key));
  } catch {
    return fail({
      code: 'QUILT_KEY_INVALID',
      message: `${path} is not an Ed25519 private key in PEM form`,
      hint: 'restore it from a backup, or remove it to generate a new key, which gives the node a new identity',
    });
  }
}

/**
 * Writes the key to a temporary file and hard-links it into place, so that a crash leaves no partial key and an
 * existing key is never overwritten.
 */
export function saveIdentity(path: string, identity: Identity): Result<null> {
  const tempPath = `${path}.${randomBytes(6).toString('hex')}`;
  let hasFolder = false;
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    hasFolder = true;
    const pem = privateKeyObject(identity.seed).export({ format: 'pem', type: 'pkcs8' });
    writeFileSync(tempPath, pem, { mode: 0o600, flag: 'wx', flush: true });
    linkSync(tempPath, path);
    return ok(null);
  } catch (error) {
    return fail({
      code: isDiskFull(error) ? DISK_FULL : 'QUILT_KEY_UNWRITABLE',
      message: `cannot write the key ${path}: ${(error as Error).message}`,
      hint: 'the folder must be writable and have free space; an existing key is never overwritten',
    });
  } finally {
    if (hasFolder) rmSync(tempPath, { force: true });
  }
}

/** Node IDs arrive from the network, so the cache is cleared at this size. Each KeyObject holds about 1 KB outside the heap. */
const CACHED_KEYS_MAX = 8192;
const keyCache = new Map<NodeId, KeyObject | null>();

/** Verifies a signature against the key embedded in a node ID. */
export function verifyByNode(node: NodeId, bytes: Uint8Array, signature: Uint8Array): boolean {
  if (keyCache.size >= CACHED_KEYS_MAX) keyCache.clear();
  if (!keyCache.has(node)) keyCache.set(node, publicKeyObject(publicKeyOfNode(node)));
  return isSignedWith(keyCache.get(node) ?? null, bytes, signature);
}

/** Verifies a signature against a 32-byte public key. Only the operator's commands need this, so the key is not cached. */
export const verifyByKey = (publicKey: Uint8Array, bytes: Uint8Array, signature: Uint8Array): boolean =>
  isSignedWith(publicKeyObject(publicKey), bytes, signature);

function identityOf(privateKey: KeyObject): Identity {
  const publicKey = publicKeyOf(privateKey);
  return {
    nodeId: nodeIdOf(publicKey),
    seed: new Uint8Array(Buffer.from(privateKey.export({ format: 'jwk' }).d ?? '', 'base64url')),
    publicKey,
    sign: (bytes) => new Uint8Array(sign(null, bytes, privateKey)),
  };
}
