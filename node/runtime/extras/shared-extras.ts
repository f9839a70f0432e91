// Brings the folders of --with to nodes that joined without them. Each folder travels as one tar archive through the blob
// store, from disk to disk. The scenario bundle lists the hashes, so the operator's signature covers the files.
// Archives are reproducible, so a node that was given the folders can also pack them when a peer asks.

import { createHash } from 'node:crypto';
import { createWriteStream, existsSync, mkdirSync, renameSync } from 'node:fs';
import { realpath, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { PRIVATE_FILE_PREFIX } from '../../api/endpoint.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { BlobStore } from '../blobs.ts';
import type { ExtraArchive } from '../scenario-bundle.ts';
import { checkNestedLinks, packFolder, unpackInto } from './tar-archive.ts';

/** Returns where the operator keeps an archive, so that later changes to the folder do not affect the run. */
export const keptArchivePath = (extrasFolder: string, hash: string): string => join(extrasFolder, `.${hash}.tar`);

/** Packs one folder below `extrasFolder`. Throws if a file cannot be read or written. */
export async function packExtra(extrasFolder: string, name: string, archivePath: string): Promise<ExtraArchive> {
  const digest = createHash('sha256');
  let sizeBytes = 0;
  async function* measure(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      digest.update(chunk);
      sizeBytes += chunk.length;
      yield chunk;
    }
  }
  const archive = await packFolder(await realpath(join(extrasFolder, name)));
  await pipeline(archive, measure, createWriteStream(archivePath, { mode: 0o600 }));
  return { name, hash: digest.digest('hex'), sizeBytes };
}

/** Makes this node's own copy of the folders available to its peers. */
export function offerExtras(archives: readonly ExtraArchive[], extrasFolder: string, blobs: BlobStore): void {
  for (const { name, hash } of archives) {
    const keptPath = keptArchivePath(extrasFolder, hash);
    if (existsSync(keptPath)) blobs.link(hash, keptPath);
    else blobs.offer(hash, async (path) => (await packExtra(extrasFolder, name, path)).hash);
  }
}

async function unpackExtra(archivePath: string, folder: string): Promise<void> {
  const partialFolder = `${folder}.part`;
  await rm(partialFolder, { recursive: true, force: true });
  mkdirSync(partialFolder, { recursive: true, mode: 0o700 });
  try {
    await unpackInto(archivePath, partialFolder);
    checkNestedLinks(partialFolder);
    renameSync(partialFolder, folder);
  } finally {
    await rm(partialFolder, { recursive: true, force: true });
  }
}

/**
 * Returns a folder with all extras, which is deleted with the scenario's files. `download` returns the path of a verified
 * archive. Fails with QUILT_EXTRAS_FETCH.
 */
export async function fetchExtras(
  archives: readonly ExtraArchive[],
  scenarioFolder: string,
  download: (archive: ExtraArchive) => Promise<Result<string>>,
): Promise<Result<string>> {
  const extrasFolder = join(scenarioFolder, `${PRIVATE_FILE_PREFIX}extras`);
  for (const archive of archives) {
    const folder = join(extrasFolder, archive.name);
    if (existsSync(folder)) continue;
    try {
      const downloaded = await download(archive);
      if (!downloaded.ok)
        return fetchFailure(
          archive,
          downloaded.problems
            .map(({ message }) => message)
            .slice(0, 2)
            .join('; '),
        );
      await unpackExtra(downloaded.value, folder);
    } catch (error) {
      return fetchFailure(archive, (error as Error).message);
    }
  }
  return ok(extrasFolder);
}

const fetchFailure = ({ name, sizeBytes }: ExtraArchive, reason: string): Result<never> =>
  fail({
    code: 'QUILT_EXTRAS_FETCH',
    message: `cannot fetch the files of --with ${name} (${Math.ceil(sizeBytes / 1e6)} MB): ${reason}`,
    hint: `copy them to FOLDER/${name} on this machine, and join with --extras FOLDER`,
  });
