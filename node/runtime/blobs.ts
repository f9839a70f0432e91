// A node's content-addressed blob store for scenario bundles and extras, kept in its data folder and served to peers over the
// mesh's 'blob' protocol. Blobs are streamed from disk to disk in chunks, so a large data table neither fills memory
// nor blocks the event loop, and they are verified by hash, so any peer can be a source. A node uploads a large blob to
// a few peers at a time and reports busy to the rest, which then fetch from their neighbors, so the number of sources
// multiplies.

import { createHash } from 'node:crypto';
import { closeSync, existsSync, mkdirSync, openSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok, type Problem, type Result } from '../base/errors.ts';
import type { NodeId } from '../core/messages.ts';
import { readRange } from './read-range.ts';
import { BUNDLE_BYTES_MAX, readBytes, sha256Hex } from './scenario-bundle.ts';

/** Writes a blob to `path`, and returns the hash of what it wrote. */
type WriteBlob = (path: string) => Promise<string>;
type BlobRequest = (peer: NodeId, request: Uint8Array) => Promise<Result<Uint8Array>>;

const HASH_PATTERN = /^[0-9a-f]{64}$/;
/** A request is a hash and a byte offset. An empty response at offset 0 means that the peer is busy. */
const REQUEST_PATTERN = /^([0-9a-f]{64}) (\d{1,12})$/;
/** Encrypting a chunk blocks the peer's event loop for about 20 ms. Smaller chunks would need more round trips. */
export const BLOB_CHUNK_BYTES = 2 * 1024 * 1024;

/** Blobs up to this size are served without a concurrency limit, because finding another source would take longer than sending them. */
const SMALL_BYTES_MAX = 64 * 1024;
const UPLOADS_MAX = 4;
/** How long an upload holds its slot after a chunk request. LAST_SLOT_MS applies after the last chunk. */
const SLOT_MS = 10_000;
const LAST_SLOT_MS = 500;
/** After this many uploads a peer's first request is declined even with a free slot, so that it tries its neighbors. */
const UPLOADS_BEFORE_DECLINING = 8;
const DECLINED_MAX = 8192;

/** Returns a function that decides whether a peer gets its chunk now. */
function createUploadSlots(nowMs: () => number): (peer: NodeId, isFirst: boolean, isLast: boolean) => boolean {
  const heldUntilMs = new Map<NodeId, number>();
  const declined = new Set<NodeId>();
  let uploads = 0;
  return (peer, isFirst, isLast) => {
    for (const [holder, untilMs] of heldUntilMs) if (untilMs <= nowMs()) heldUntilMs.delete(holder);
    if (isFirst && !heldUntilMs.has(peer)) {
      if (heldUntilMs.size >= UPLOADS_MAX || (uploads >= UPLOADS_BEFORE_DECLINING && !declined.has(peer))) {
        if (declined.size >= DECLINED_MAX) declined.clear();
        declined.add(peer);
        return false;
      }
      uploads += 1;
    }
    heldUntilMs.set(peer, nowMs() + (isLast ? LAST_SLOT_MS : SLOT_MS));
    return true;
  };
}

/** Returns the blob folder within a node's data folder. */
export const blobsFolderOf = (dataFolder: string): string => join(dataFolder, 'blobs');

export function createBlobStore(folder: string, requestBlob: BlobRequest, nowMs: () => number) {
  const mayUpload = createUploadSlots(nowMs);
  const linkedPaths = new Map<string, string>();
  const offers = new Map<string, WriteBlob | 'writing'>();
  mkdirSync(folder, { recursive: true, mode: 0o700 });

  /** Stores the bytes and returns their hash. */
  const put = (bytes: Uint8Array): string => {
    const hash = sha256Hex(bytes);
    const path = join(folder, hash);
    if (!existsSync(path)) {
      writeFileSync(`${path}.part`, bytes, { mode: 0o600 });
      renameSync(`${path}.part`, path);
    }
    return hash;
  };

  const get = (hash: string): Uint8Array | undefined => {
    const path = join(folder, hash);
    if (!HASH_PATTERN.test(hash) || !existsSync(path)) return undefined;
    const bytes = readBytes(path);
    // A file that was truncated by a full disk must not be served or run.
    return sha256Hex(bytes) === hash ? bytes : undefined;
  };

  const sendRequest = (peer: NodeId, text: string): Promise<Result<Uint8Array>> => requestBlob(peer, new TextEncoder().encode(text));

  /** Returns null once the blob is stored, otherwise the problems. */
  const fetchFrom = async (peer: NodeId, hash: string, sizeBytesMax: number): Promise<readonly Problem[] | null> => {
    const path = join(folder, hash);
    const partPath = `${path}.part`;
    const file = openSync(partPath, 'w', 0o600);
    const digest = createHash('sha256');
    try {
      for (let size = 0; size <= sizeBytesMax;) {
        const chunk = await sendRequest(peer, `${hash} ${size}`);
        if (!chunk.ok) return chunk.problems;
        if (size === 0 && chunk.value.byteLength === 0) return [{ code: 'QUILT_BLOB_BUSY', message: `${peer} is busy with other uploads` }];
        writeFileSync(file, chunk.value);
        digest.update(chunk.value);
        size += chunk.value.byteLength;
        if (chunk.value.byteLength < BLOB_CHUNK_BYTES) break;
      }
      if (digest.digest('hex') !== hash)
        return [{ code: 'QUILT_BLOB_MISMATCH', message: `the data from ${peer} does not match the hash ${hash}` }];
      renameSync(partPath, path);
      return null;
    } finally {
      closeSync(file);
      rmSync(partPath, { force: true });
    }
  };

  /** Like `fetch`, but returns the blob's path and never holds it in memory. Throws if the disk is full. */
  const download = async (hash: string, sizeBytesMax: number, peers: readonly NodeId[]): Promise<Result<string>> => {
    if (!HASH_PATTERN.test(hash)) return fail({ code: 'QUILT_BLOB_MISSING', message: 'the bundle hash is invalid' });
    const problems: Problem[] = [];
    for (const peer of peers) {
      const failures = await fetchFrom(peer, hash, sizeBytesMax);
      if (failures === null) return ok(join(folder, hash));
      problems.push(...failures);
    }
    return fail({ code: 'QUILT_BLOB_MISSING', message: `no peer has ${hash}` }, ...problems);
  };

  /** An offer is tried once, so that peers cannot make this node repeat the work. */
  const writeOffered = async (hash: string, write: WriteBlob): Promise<void> => {
    const partPath = join(folder, `${hash}.part`);
    offers.set(hash, 'writing');
    try {
      if ((await write(partPath)) === hash) renameSync(partPath, join(folder, hash));
    } finally {
      offers.delete(hash);
      rmSync(partPath, { force: true });
    }
  };

  return {
    put,
    get,
    download,
    /** Serves a file outside the store as this blob. */
    link: (hash: string, path: string): void => void linkedPaths.set(hash, path),
    /** Serves a blob that is written only when a peer first asks for it. */
    offer: (hash: string, write: WriteBlob): void => void offers.set(hash, write),
    /** Returns the blob from this node, or from the first of `peers` that has it. If the problems include QUILT_BLOB_BUSY, retry later. */
    async fetch(hash: string, peers: readonly NodeId[]): Promise<Result<Uint8Array>> {
      const local = get(hash);
      if (local !== undefined) return ok(local);
      const path = await download(hash, BUNDLE_BYTES_MAX * 2, peers);
      return path.ok ? ok(readBytes(path.value)) : path;
    },
    /** Serves a peer's request. Throws, which rejects the request, if the blob is not stored here. */
    serve(peer: NodeId, request: Uint8Array): Uint8Array {
      const [, hash, offset] = REQUEST_PATTERN.exec(new TextDecoder().decode(request.subarray(0, 128))) ?? [];
      if (hash === undefined) throw new Error('no such blob');
      const path = linkedPaths.get(hash) ?? join(folder, hash);
      if (!existsSync(path)) {
        const offer = offers.get(hash);
        if (offer === undefined) throw new Error('no such blob');
        // After a failure, the peer's next request is rejected, and it reports the blob as missing.
        if (offer !== 'writing') writeOffered(hash, offer).catch(() => {});
        return new Uint8Array(0);
      }
      const { size } = statSync(path);
      const from = Number(offset);
      if (size > SMALL_BYTES_MAX && !mayUpload(peer, from === 0, from + BLOB_CHUNK_BYTES > size)) return new Uint8Array(0);
      return readRange(path, from, Math.max(0, Math.min(BLOB_CHUNK_BYTES, size - from)));
    },
  };
}

export type BlobStore = ReturnType<typeof createBlobStore>;
