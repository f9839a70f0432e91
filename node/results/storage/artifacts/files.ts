// Hashes local files and writes downloads atomically. A download is named `.NAME.part` until it is synced to disk and
// its SHA-256 has been verified, so an interrupted transfer leaves nothing under the final name.

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, mkdtempDisposable, open, rename, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { type StoreProblem, type StoreResult, storeFailure, storeOk } from './store.ts';

const READ_BYTES = 256 * 1024;

export interface HashedFile {
  readonly sizeBytes: number;
  readonly sha256: string;
}

/** Throws file system errors and abort errors. */
export async function hashFile(path: string, signal: AbortSignal): Promise<HashedFile> {
  const hash = createHash('sha256');
  let sizeBytes = 0;
  for await (const chunk of createReadStream(path, { highWaterMark: READ_BYTES, signal })) {
    hash.update(chunk);
    sizeBytes += chunk.length;
  }
  return { sizeBytes, sha256: hash.digest('hex') };
}

/** Creates a folder and its parents. Node's recursive mkdir spins forever where the kernel refuses to create anything (/proc). */
export async function makeFolders(path: string): Promise<void> {
  try {
    await mkdir(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST' && (await isFolder(path))) return;
    if (code !== 'ENOENT' || dirname(path) === path || (await isFolder(dirname(path)))) throw error;
    await makeFolders(dirname(path));
    await makeFolders(path);
  }
}

const isFolder = async (path: string): Promise<boolean> => (await stat(path).catch(() => null))?.isDirectory() === true;

/**
 * Writes `source` to `path` and verifies it against `sha256`, unless that is null. `beforeReplace` runs when the verified
 * data is about to replace `path`. Throws errors from the source and the file system.
 */
export async function receiveFile(
  source: AsyncIterable<Uint8Array>,
  path: string,
  sha256: string | null,
  beforeReplace?: () => Promise<void>,
): Promise<StoreResult<HashedFile>> {
  await makeFolders(dirname(path));
  // The leading dot avoids collisions, because no store key begins with a dot.
  const partPath = join(dirname(path), `.${basename(path)}.part`);
  const hash = createHash('sha256');
  let sizeBytes = 0;
  const file = await open(partPath, 'w', 0o600);
  try {
    for await (const chunk of source) {
      hash.update(chunk);
      sizeBytes += chunk.byteLength;
      await file.writeFile(chunk);
    }
    await file.sync();
  } catch (error) {
    await file.close();
    await rm(partPath, { force: true });
    throw error;
  }
  await file.close();
  const received = { sizeBytes, sha256: hash.digest('hex') };
  if (sha256 !== null && received.sha256 !== sha256) {
    await rm(partPath, { force: true });
    return storeFailure(
      'corrupt',
      `${path}: the downloaded data has hash ${received.sha256} instead of ${sha256}`,
      'download it again; if the error persists, the object was modified in the store',
    );
  }
  await beforeReplace?.();
  await rename(partPath, path);
  return storeOk(received);
}

const FULL_CODES = new Set(['ENOSPC', 'EDQUOT', 'EFBIG']);

/** Converts a local file system error to a StoreProblem. */
export function localFileProblem(error: unknown, path: string): StoreProblem {
  const { code = 'unknown', message } = error as NodeJS.ErrnoException;
  const isFull = FULL_CODES.has(code);
  const { problems } = isFull
    ? storeFailure('full', `${path}: no space left (${code})`, 'free some disk space, or choose another location')
    : storeFailure('local-file', `${path}: ${message}`, 'check the file and the permissions of its folder');
  return problems[0] as StoreProblem;
}

/** Passes an empty folder to `action`, and deletes it afterward. */
export async function withTempFolder<T>(action: (folder: string) => Promise<T>): Promise<T> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'quilt-store-'));
  return await action(folder.path);
}
