// Compresses a bundle as a series of gzip members (RFC 1952, 2.2). Members are compressed on several cores, and those of the
// program are cached by their content, because it rarely changes between launches. Their headers have no timestamp, so the
// output is reproducible.

import { hash, randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { wallNowMs } from '../../node/adapters/clock.ts';

const PIECE_BYTES = 4 * 1024 * 1024;
/** The size of Node's thread pool. */
const CONCURRENCY = 4;
/** Level 6 would take three times as long to save a tenth of the size, while the user waits for the first launch. */
const LEVEL = 1;
/** About 200 MB, which holds the runtimes of three platforms. */
const CACHED_MEMBERS_MAX = 128;
const CHECKSUM_BYTES = 32;

type Chunks = Iterable<Buffer> | AsyncIterable<Buffer>;

/** Cuts at fixed offsets, so that the pieces do not depend on how the content was read. */
export async function* piecesOf(chunks: Chunks, pieceBytes: number): AsyncGenerator<Buffer> {
  let [piece, filled] = [Buffer.allocUnsafe(pieceBytes), 0];
  for await (const bytes of chunks) {
    for (let offset = 0; offset < bytes.length;) {
      const copied = bytes.copy(piece, filled, offset);
      offset += copied;
      filled += copied;
      if (filled < piece.length) continue;
      yield piece;
      [piece, filled] = [Buffer.allocUnsafe(pieceBytes), 0];
    }
  }
  if (filled > 0) yield piece.subarray(0, filled);
}

/** Returns null for a missing or damaged entry. */
function readMember(path: string): Buffer | null {
  try {
    const entry = readFileSync(path);
    const nowS = wallNowMs() / 1000;
    utimesSync(path, nowS, nowS);
    const member = entry.subarray(CHECKSUM_BYTES);
    return hash('sha256', member, 'buffer').equals(entry.subarray(0, CHECKSUM_BYTES)) ? member : null;
  } catch {
    return null;
  }
}

/** Evicts the least recently used entries first. */
function storeMember(folder: string, key: string, member: Buffer): void {
  const partialPath = join(folder, randomUUID());
  try {
    const entries = readdirSync(folder).map((name) => ({ name, usedMs: statSync(join(folder, name)).mtimeMs }));
    const evicted = entries.sort((one, other) => other.usedMs - one.usedMs).slice(CACHED_MEMBERS_MAX - 1);
    for (const { name } of evicted) rmSync(join(folder, name));
    writeFileSync(partialPath, Buffer.concat([hash('sha256', member, 'buffer'), member]));
    renameSync(partialPath, join(folder, key));
  } catch {
    // The disk is full, or a concurrent launch has evicted an entry. The next launch compresses this piece again.
    rmSync(partialPath, { force: true });
  }
}

const compressPiece = (piece: Buffer): Promise<Buffer> => promisify(gzip)(piece, { level: LEVEL, chunkSize: PIECE_BYTES });

async function cachedMember(piece: Buffer, folder: string): Promise<Buffer> {
  const key = `${hash('sha256', piece)}-${process.versions.zlib}-${LEVEL}`;
  const cached = readMember(join(folder, key));
  const member = cached ?? (await compressPiece(piece));
  if (cached === null) storeMember(folder, key, member);
  return member;
}

/** The output is the same with and without a cache. */
export const compress = (chunks: Chunks, cacheFolder: string | null): AsyncIterable<Buffer> =>
  Readable.from(piecesOf(chunks, PIECE_BYTES), { highWaterMark: 1 }).map(
    (piece: Buffer) => (cacheFolder === null ? compressPiece(piece) : cachedMember(piece, cacheFolder)),
    { concurrency: CONCURRENCY },
  );
