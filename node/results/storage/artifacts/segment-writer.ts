// Writes a segment: compresses its bytes to a file with zstd and computes the SHA-256 on the way, so that only
// the upload reads the file again. The file has a hidden name until it is complete and synced, and after a crash it can
// be salvaged up to its last flush. Writes apply backpressure from the disk, which limits memory use to the
// compressor's few megabytes. Compression runs in Node's thread pool.

import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { constants, createZstdCompress, createZstdDecompress } from 'node:zlib';
import type { HashedFile } from './files.ts';

/** Logs shrink to about a tenth at the lowest level. Higher levels take twice the time to gain a few percent. */
const ZSTD_LEVEL = 1;
/** Each chunk is a round trip to the thread pool, which takes longer than decompressing the default of 16 kB. */
const DECOMPRESSED_CHUNK_BYTES = 256 * 1024;

export type OpenSegment = Awaited<ReturnType<typeof openSegment>>;

/** Returns the temporary path of a segment while it is being written. */
export const openPathOf = (path: string): string => join(dirname(path), `.${basename(path)}.open`);

export async function openSegment(path: string) {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const openPath = openPathOf(path);
  const compressor = createZstdCompress({
    params: { [constants.ZSTD_c_compressionLevel]: ZSTD_LEVEL, [constants.ZSTD_c_checksumFlag]: 1 },
  });
  const hash = createHash('sha256');
  let sizeBytes = 0;
  let rawBytes = 0;
  const hashChunks = async function* (source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of source) {
      hash.update(chunk);
      sizeBytes += chunk.byteLength;
      yield chunk;
    }
  };
  const done = pipeline(compressor, hashChunks, createWriteStream(openPath, { mode: 0o600, flush: true }));
  // `write` and `seal` report failures. This prevents an unhandled rejection between those calls.
  done.catch(() => undefined);
  const awaitCallback = (operation: (done: (error?: Error | null) => void) => void): Promise<void> =>
    Promise.race([
      new Promise<void>((resolve, reject) => operation((error) => (error ? reject(error) : resolve()))),
      done.then(() => {
        throw new Error('the segment is closed');
      }),
    ]);
  return {
    /** Uncompressed bytes written so far. */
    rawBytes: () => rawBytes,
    async write(chunk: Uint8Array): Promise<void> {
      rawBytes += chunk.byteLength;
      await awaitCallback((finished) => compressor.write(chunk, finished));
    },
    /** Flushes the compressor, so that the data written so far can be salvaged. */
    flush: () => awaitCallback((finished) => compressor.flush(constants.ZSTD_e_flush, finished)),
    /** Finishes the file, syncs it and gives it its final name. */
    async seal(): Promise<HashedFile> {
      compressor.end();
      await done;
      await rename(openPath, path);
      return { sizeBytes, sha256: hash.digest('hex') };
    },
    /** Deletes the partial file. */
    async discard(): Promise<void> {
      compressor.destroy();
      await done.catch(() => undefined);
      await rm(openPath, { force: true });
    },
  };
}

/** Decompresses a file. A truncated file yields its readable part. */
export async function* decompressFile(path: string): AsyncGenerator<Uint8Array, void, undefined> {
  const decompressor = createZstdDecompress({ finishFlush: constants.ZSTD_e_flush, chunkSize: DECOMPRESSED_CHUNK_BYTES });
  const source = createReadStream(path);
  source.on('error', (error) => decompressor.destroy(error));
  yield* source.pipe(decompressor) as AsyncIterable<Uint8Array>;
}

/** Rebuilds a valid segment from the partial file of a crashed process. Returns null if nothing was readable. */
export async function salvageSegment(path: string): Promise<(HashedFile & { readonly rawBytes: number }) | null> {
  const leftoverPath = `${openPathOf(path)}.left`;
  await rename(openPathOf(path), leftoverPath);
  const segment = await openSegment(path);
  try {
    for await (const chunk of decompressFile(leftoverPath)) await segment.write(chunk);
  } catch {
    // The file ends in the middle of a block. The earlier blocks have been copied.
  }
  const rawBytes = segment.rawBytes();
  const sealed = rawBytes === 0 ? null : await segment.seal();
  if (sealed === null) await segment.discard();
  await rm(leftoverPath, { force: true });
  return sealed === null ? null : { ...sealed, rawBytes };
}
