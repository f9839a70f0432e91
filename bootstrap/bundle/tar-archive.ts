// Writes and reads tar archives without the system's `tar`, whose options differ between GNU, BSD and BusyBox. The
// library is loaded on first use, because every `run` imports the bundle code and few of them need an archive.

import { readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';

/** Lists a folder depth first, sorted by name. Symbolic links are listed and not followed. */
function sortedPaths(root: string, folder: string): string[] {
  const entries = readdirSync(join(root, folder), { withFileTypes: true }).sort((one, other) => (one.name < other.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    return entry.isDirectory() ? [path, ...sortedPaths(root, path)] : [path];
  });
}

/**
 * Returns a folder's content as an uncompressed archive. Equal content gives equal bytes: entries are sorted, have no
 * time or owner, and keep only the executable bit of their mode.
 */
export async function packFolder(folder: string): Promise<Readable> {
  const { create } = await import('tar');
  const archive = create(
    {
      cwd: folder,
      strict: true,
      portable: true,
      noMtime: true,
      noDirRecurse: true,
      onWriteEntry({ stat }) {
        if (stat !== undefined) stat.mode = (stat.mode & ~0o7777) | ((stat.mode & 0o111) === 0 ? 0o644 : 0o755);
      },
    },
    sortedPaths(folder, '.'),
  );
  return Readable.from(archive, { objectMode: false });
}

/** Extracts the output of `git archive` into an existing folder. Symbolic links keep their targets, wherever they point. */
export async function unpackInto(archivePath: string, folder: string): Promise<void> {
  const { extract } = await import('tar');
  const links = new Map<string, string>();
  await extract({
    file: archivePath,
    cwd: folder,
    strict: true,
    preserveOwner: false,
    // The library rejects links that leave the folder. They are created last, so that no file is written through one.
    filter(path, entry) {
      if (!('type' in entry) || entry.type !== 'SymbolicLink') return true;
      links.set(join(folder, join('/', path)), entry.linkpath ?? '');
      return false;
    },
  });
  for (const [path, target] of links) symlinkSync(target, path);
}
