// Deletes a node's copies of the scenario, its variables and its data files: the blobs, and what was unpacked from them.
// External programs run in the unpacked folder, so the files that they created there are kept.

import { existsSync, lstatSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { PRIVATE_FILE_PREFIX } from '../api/endpoint.ts';
import { blobsFolderOf } from './blobs.ts';
import { decodeBundle, readBytes, unpackedFolderOf } from './scenario-bundle.ts';

/** The data folder may be one of the user's, so only files with the name of a blob are deleted. */
const BLOB_NAME = /^[0-9a-f]{64}(\.part)?$/;

export const bundlesFolderOf = (dataFolder: string): string => join(dataFolder, 'bundles');

function removeIfEmpty(folder: string): void {
  if (existsSync(folder) && readdirSync(folder).length === 0) rmdirSync(folder);
}

/** Removes the private files of endpoint types, and the folders that are then empty. */
function prune(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (entry.name.startsWith(PRIVATE_FILE_PREFIX)) rmSync(join(folder, entry.name), { recursive: true, force: true });
    else if (entry.isDirectory()) prune(join(folder, entry.name));
  }
  removeIfEmpty(folder);
}

function removeUnpacked(blobPath: string, folder: string): void {
  if (!existsSync(folder)) return;
  const bundle = decodeBundle(readBytes(blobPath));
  if (!bundle.ok) return;
  // The scenario file goes first, because it marks the folder as complete (unpackBundle).
  for (const path of [bundle.value.scenarioFile, ...bundle.value.files.map((file) => file.path)])
    rmSync(join(folder, path), { force: true });
  const extras = join(folder, 'extras');
  if (lstatSync(extras, { throwIfNoEntry: false })?.isSymbolicLink()) rmSync(extras);
  prune(folder);
}

/** Idempotent. Returns null, or the reason why something is left. No process may be using the data folder. */
export function removeBundles(dataFolder: string): string | null {
  const blobsFolder = blobsFolderOf(dataFolder);
  try {
    for (const name of existsSync(blobsFolder) ? readdirSync(blobsFolder) : []) {
      if (!BLOB_NAME.test(name)) continue;
      removeUnpacked(join(blobsFolder, name), unpackedFolderOf(bundlesFolderOf(dataFolder), name));
      rmSync(join(blobsFolder, name), { force: true });
    }
    for (const folder of [blobsFolder, bundlesFolderOf(dataFolder)]) removeIfEmpty(folder);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}
