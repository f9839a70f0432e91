// Encodes, decodes and seals log entries. An entry is the DAG-CBOR of [content, sig], where content is the DAG-CBOR of
// [author, seq, prev, lamport, kind, body]. The signature covers the SHA-256 of a domain line (wire version and swarm
// ID) followed by the content, so an entry of another swarm or version never verifies, and checking a hash needs no
// re-encoding.
//
// Decoding is strict, requires canonical form so that all nodes relay the same bytes, and never throws. Sealing an
// entry that exceeds the limits is a programming error and throws. The signature is verified separately, because that
// costs 64 µs and a caller that already knows the hash can skip it.

import { createHash } from 'node:crypto';
import { decode as decodeCbor, encode as encodeCbor } from '@ipld/dag-cbor';
import { assert } from '../../base/assert.ts';
import { SIGNATURE_BYTES } from '../../base/binary/ed25519.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { type Entry, type EntryDraft, type EntryHash, WIRE_VERSION } from '../messages.ts';
import { bodyShapes, countShape, isEntryKind, nodeShape } from './entry-validators.ts';

/** Fits a roster of 4,000 nodes. One author can make others store at most CORE_LIMITS.entriesPerAuthorMax times this. */
export const ENTRY_BYTES_MAX = 1024 * 1024;
/** Limits on the cache of decoded entries, in count and size per entry, so that a flood can fill at most 16 MB. */
const RECENT_MAX = 4096;
const RECENT_BYTES_MAX = 4096;
const HASH_BYTES = 32;

export function createEntryCodec(swarmId: string) {
  const domain = Buffer.from(`quilt entry ${WIRE_VERSION} ${swarmId}\n`);
  // Entries are relayed several times and stored, so their encoding is cached for their lifetime.
  const encodingCache = new WeakMap<Entry, Uint8Array>();
  // Duplicates arrive from several neighbors, and a cache hit costs a fiftieth of decoding.
  const recentEntries = new Map<string, Entry>();
  const hashOf = (content: Uint8Array): Uint8Array => createHash('sha256').update(domain).update(content).digest();

  const encode = (entry: Entry): Uint8Array => {
    const cachedBytes = encodingCache.get(entry);
    if (cachedBytes !== undefined) return cachedBytes;
    const bytes = encodeCbor([encodeContent(entry), entry.sig]);
    encodingCache.set(entry, bytes);
    return bytes;
  };

  return {
    /** Hashes and signs a draft, deterministically. `sign` receives the 32-byte hash. */
    seal(draft: EntryDraft, sign: (hash: Uint8Array) => Uint8Array): Entry {
      const content = encodeContent(draft);
      const hash = hashOf(content);
      const sealed = { ...draft, hash: Buffer.from(hash).toString('hex'), sig: sign(hash) };
      const bytes = encode(sealed);
      assert(
        bytes.byteLength <= ENTRY_BYTES_MAX,
        `an entry of kind ${draft.kind} has ${bytes.byteLength} bytes; split it into several entries`,
      );
      // An entry that all other nodes would reject must not enter the local log either.
      assert(decodeOuter(bytes).ok, `an entry of kind ${draft.kind} is not well formed`);
      return sealed;
    },
    encode,
    /** Problems: QUILT_ENTRY_TOO_LARGE, _MALFORMED, _UNKNOWN_KIND, _NOT_CANONICAL. Checks the signature's length but does not verify it. */
    decode(bytes: Uint8Array): Result<Entry> {
      if (bytes.byteLength > ENTRY_BYTES_MAX) return fail(TOO_LARGE);
      const key = Buffer.from(bytes.subarray(-SIGNATURE_BYTES)).toString('latin1');
      const cachedEntry = recentEntries.get(key);
      if (cachedEntry !== undefined && sameBytes(encode(cachedEntry), bytes)) return ok(cachedEntry);
      // Copy the bytes, because a view would keep the whole network chunk alive as long as the entry.
      const ownedBytes = new Uint8Array(bytes);
      const decoded = decodeOuter(ownedBytes);
      if (!decoded.ok) return decoded;
      const { content, sig, parts } = decoded.value;
      const [author, seq, prev, lamport, kind, body] = parts;
      const hash: EntryHash = Buffer.from(hashOf(content)).toString('hex');
      const entry = { author, seq, prev: Buffer.from(prev).toString('hex'), lamport, kind, body, hash, sig } as Entry;
      encodingCache.set(entry, ownedBytes);
      if (ownedBytes.byteLength <= RECENT_BYTES_MAX) {
        if (recentEntries.size >= RECENT_MAX) recentEntries.clear();
        recentEntries.set(key, entry);
      }
      return ok(entry);
    },
    /** Verifies the author's signature with the given function (verifyByNode in identity.ts). */
    isSigned: (entry: Entry, verify: (author: string, hash: Uint8Array, signature: Uint8Array) => boolean) =>
      verify(entry.author, Buffer.from(entry.hash, 'hex'), entry.sig),
  };
}

export type EntryCodec = ReturnType<typeof createEntryCodec>;

type Content = readonly [author: string, seq: number, prev: Uint8Array, lamport: number, kind: Entry['kind'], body: unknown];

function encodeContent(draft: EntryDraft): Uint8Array {
  return encodeCbor([draft.author, draft.seq, new Uint8Array(Buffer.from(draft.prev, 'hex')), draft.lamport, draft.kind, draft.body]);
}

function decodeOuter(bytes: Uint8Array): Result<{ content: Uint8Array; sig: Uint8Array; parts: Content }> {
  try {
    const outer: unknown = decodeCbor(bytes);
    if (!Array.isArray(outer) || outer.length !== 2) return fail(MALFORMED);
    const [content, sig] = outer as unknown[];
    if (!(content instanceof Uint8Array) || !(sig instanceof Uint8Array) || sig.byteLength !== SIGNATURE_BYTES) return fail(MALFORMED);
    const parts: unknown = decodeCbor(content);
    if (!isWellFormed(parts)) return fail(hasUnknownKind(parts) ? UNKNOWN_KIND : MALFORMED);
    // The decoder accepts non-canonical encodings (key order, integer width), whereas the encoder produces only the
    // canonical one.
    const isCanonical = bytes.byteLength === outerBytes(content.byteLength) && sameBytes(encodeCbor(parts), content);
    return isCanonical ? ok({ content, sig, parts }) : fail(NOT_CANONICAL);
  } catch {
    // The decoder throws on truncated, oversized or too deeply nested input.
    return fail(MALFORMED);
  }
}

/** Returns the length of the canonical DAG-CBOR of [content, sig]. Every other encoding of two byte strings is longer. */
function outerBytes(contentBytes: number): number {
  const headerBytes = contentBytes < 24 ? 1 : contentBytes < 256 ? 2 : contentBytes < 65_536 ? 3 : 5;
  return 1 + headerBytes + contentBytes + 2 + SIGNATURE_BYTES;
}

function isWellFormed(parts: unknown): parts is Content {
  if (!Array.isArray(parts) || parts.length !== 6) return false;
  const [author, seq, prev, lamport, kind, body] = parts as unknown[];
  if (!nodeShape(author) || !countShape(seq) || !countShape(lamport) || seq === 0) return false;
  // Only an author's first entry has no predecessor.
  if (!(prev instanceof Uint8Array) || prev.byteLength !== (seq === 1 ? 0 : HASH_BYTES)) return false;
  return isEntryKind(kind) && bodyShapes[kind](body);
}

function hasUnknownKind(parts: unknown): boolean {
  return Array.isArray(parts) && parts.length === 6 && typeof parts[4] === 'string' && !isEntryKind(parts[4]);
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}

const problem = (code: Problem['code'], message: string): Problem => ({
  code,
  message,
  hint: 'the peer is faulty, malicious or of another version; the entry was rejected and counted',
});
const TOO_LARGE = problem('QUILT_ENTRY_TOO_LARGE', `a log entry is larger than ${ENTRY_BYTES_MAX} bytes`);
const MALFORMED = problem('QUILT_ENTRY_MALFORMED', 'a log entry does not match the format of its kind');
const UNKNOWN_KIND = problem('QUILT_ENTRY_UNKNOWN_KIND', 'a log entry has a kind that this version does not know');
const NOT_CANONICAL = problem('QUILT_ENTRY_NOT_CANONICAL', 'a log entry is not in canonical dag-cbor');
