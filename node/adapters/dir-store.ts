// Artifact store backed by a folder on a local disk or on a mount shared by all nodes. Each object is a plain file
// named by its key, and its metadata (the SHA-256 at upload time) is kept under `.quilt/`, which no key can address.
// Objects are published by rename, so readers never see partial content; an interrupted upload restarts, because
// copying is faster than verifying a partial copy.

import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readdir, readFile, rename, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { dirname, join, relative, sep } from 'node:path';
import { validateKey } from '../results/storage/artifacts/address.ts';
import { hashFile, localFileProblem, makeFolders, receiveFile } from '../results/storage/artifacts/files.ts';
import {
  type ArtifactInfo,
  type ArtifactStore,
  LIST_PAGE_MAX,
  type ListedArtifact,
  type PutReceipt,
  type StoreProblem,
  type StoreResult,
  storeFailure,
  storeOk,
} from '../results/storage/artifacts/store.ts';

const META_FOLDER = '.quilt';
/** With less free space than this, a run would fill the disk before it ends. */
const FREE_BYTES_MIN = 64 * 1024 * 1024;
const PROBE_KEY = 'quilt-probe';

export function createDirStore({ path: root }: { readonly path: string }): ArtifactStore {
  const pathOf = (key: string): string => join(root, ...key.split('/'));
  const metaPathOf = (key: string): string => join(root, META_FOLDER, `${key}.json`);
  const guarded = async <T>(key: string, signal: AbortSignal, operation: () => Promise<StoreResult<T>>): Promise<StoreResult<T>> => {
    const keyError = validateKey(key);
    if (keyError !== null) return storeFailure('invalid', keyError, 'choose another key');
    try {
      signal.throwIfAborted();
      return await operation();
    } catch (error) {
      if (signal.aborted) return storeFailure('aborted', `${key}: aborted`, 'try again');
      const path = (error as NodeJS.ErrnoException).path ?? root;
      return { ok: false, problems: [isBelow(path, root) ? folderProblem(error, path) : localFileProblem(error, path)] };
    }
  };

  const head = async (key: string): Promise<ArtifactInfo | null> => {
    const found = await stat(pathOf(key)).catch(nullIfMissing);
    if (found === null || !found.isFile()) return null;
    const meta = await readFile(metaPathOf(key), 'utf8').catch(nullIfMissing);
    return { key, sizeBytes: found.size, sha256: meta === null ? null : parseMetaHash(meta) };
  };

  const putFile: ArtifactStore['putFile'] = (key, path, { signal, sha256 }) =>
    guarded(key, signal, async (): Promise<StoreResult<PutReceipt>> => {
      const expectedSha256 = sha256 ?? (await hashFile(path, signal)).sha256;
      // If the process dies before it has written the new hash, the old one would make the new content look corrupt.
      const removeOldHash = (): Promise<void> => rm(metaPathOf(key), { force: true });
      const received = await receiveFile(readLazily(path, signal), pathOf(key), expectedSha256, removeOldHash);
      if (!received.ok) return received;
      await writeMeta(metaPathOf(key), received.value.sha256);
      return storeOk({ key, ...received.value, resumedBytes: 0 });
    });

  const getFile: ArtifactStore['getFile'] = (key, path, signal) =>
    guarded(key, signal, async (): Promise<StoreResult<ArtifactInfo>> => {
      const info = await head(key);
      if (info === null) return storeFailure('not-found', `${key} is not in ${root}`, 'list the store to see which keys exist');
      const received = await receiveFile(createReadStream(pathOf(key), { signal }), path, info.sha256);
      return received.ok ? storeOk({ key, ...received.value }) : received;
    });

  return {
    address: `dir:${root}`,
    putFile,
    getFile,
    head: (key, signal) => guarded(key, signal, async () => storeOk(await head(key))),
    list: (prefix, after, signal, limit = LIST_PAGE_MAX) =>
      guarded(PROBE_KEY, signal, async () => {
        const found = (await listKeys(root)).filter((key) => key.startsWith(prefix) && key > after).sort();
        const page = found.slice(0, Math.min(limit, LIST_PAGE_MAX));
        const items = (await Promise.all(page.map((key) => statArtifact(key, pathOf(key))))).filter((item) => item !== null);
        return storeOk({ items, next: found.length > page.length ? (page.at(-1) ?? null) : null });
      }),
    delete: (key, signal) =>
      guarded(key, signal, async () => {
        await rm(pathOf(key), { force: true });
        await rm(metaPathOf(key), { force: true });
        return storeOk(null);
      }),
    check: (signal) => check(root, signal),
    close() {},
  };
}

const isBelow = (path: string, root: string): boolean => !relative(root, path).startsWith('..');

/** Like `localFileProblem`, but for the store's folder, where errors are classified as store failures and I/O errors may be transient. */
function folderProblem(error: unknown, path: string): StoreProblem {
  const { code, message } = error as NodeJS.ErrnoException;
  const problem = (cause: StoreProblem['cause'], hint: string) =>
    storeFailure(cause, `${path}: ${message}`, hint).problems[0] as StoreProblem;
  if (code === 'EACCES' || code === 'EPERM' || code === 'EROFS')
    return problem('denied', 'give this user write permission, or choose another folder');
  if (code === 'ENOTDIR' || code === 'ENOENT') return problem('bucket-missing', 'create or mount the folder, or choose another one');
  if (code === 'EIO' || code === 'ESTALE') return problem('store-fault', 'check the disk, or the server that it is mounted from');
  return localFileProblem(error, path);
}

function nullIfMissing(error: NodeJS.ErrnoException): null {
  if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return null;
  throw error;
}

const parseMetaHash = (text: string): string | null => /"sha256":"([0-9a-f]{64})"/.exec(text)?.[1] ?? null;

async function writeMeta(path: string, sha256: string): Promise<void> {
  await makeFolders(dirname(path));
  await writeFile(`${path}.part`, `${JSON.stringify({ sha256 })}\n`, { mode: 0o600, flush: true });
  await rename(`${path}.part`, path);
}

/** Opens the file on the first read, so that no descriptor stays open if the destination cannot be created. */
async function* readLazily(path: string, signal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
  yield* createReadStream(path, { signal });
}

async function statArtifact(key: string, path: string): Promise<ListedArtifact | null> {
  const found = await stat(path).catch(nullIfMissing);
  return found === null ? null : { key, sizeBytes: found.size };
}

/** Lists all keys in one pass. A folder suits small stores; use S3 for millions of objects. */
async function listKeys(root: string): Promise<string[]> {
  const entries = (await readdir(root, { recursive: true, withFileTypes: true }).catch(nullIfMissing)) ?? [];
  return entries
    .filter((entry) => entry.isFile())
    .map((entry) => relative(root, join(entry.parentPath, entry.name)).split(sep).join('/'))
    .filter((key) => validateKey(key) === null);
}

async function check(root: string, signal: AbortSignal): Promise<readonly StoreProblem[]> {
  try {
    signal.throwIfAborted();
    await makeFolders(root);
    const { bavail, bsize } = await statfs(root);
    const freeBytes = bavail * bsize;
    if (freeBytes < FREE_BYTES_MIN) {
      return storeFailure('full', `${root} has ${Math.round(freeBytes / 1e6)} MB left`, 'free some space, or choose another folder')
        .problems;
    }
    // The name is unique because several nodes may probe concurrently.
    const probe = join(root, `.${PROBE_KEY}-${randomUUID()}`);
    await writeFile(probe, PROBE_KEY);
    const readBack = await readFile(probe, 'utf8');
    await rm(probe);
    return readBack === PROBE_KEY
      ? []
      : storeFailure('corrupt', `${root}: the data read back differs from the data written`, 'check the disk').problems;
  } catch (error) {
    if (signal.aborted) return storeFailure('aborted', `${root}: aborted`, 'try again').problems;
    return [folderProblem(error, root)];
  }
}
