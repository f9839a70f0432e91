// Writes and reads tar archives without the system's `tar`, whose options differ between GNU, BSD and BusyBox. The
// library is loaded on first use, because every `run` imports the bundle code and few of them need an archive.

import { readdirSync, type Stats, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';

/** Lists a folder depth first, sorted by name. Symbolic links are listed and not followed. Sockets, pipes and devices are left out. */
function sortedPaths(root: string, folder: string): string[] {
  const entries = readdirSync(join(root, folder), { withFileTypes: true }).sort((one, other) => (one.name < other.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return [path, ...sortedPaths(root, path)];
    return entry.isFile() || entry.isSymbolicLink() ? [path] : [];
  });
}

/** Hides hard links from the library, so that a folder and its copy give the same archive. */
class StatsWithoutHardLinks extends Map<string, Stats> {
  override set(path: string, stats: Stats): this {
    stats.nlink = 1;
    return super.set(path, stats);
  }
}

/** The library's default is 16 MiB for each of four files at a time. */
const READ_BYTES_MAX = 1024 * 1024;

/**
 * Returns a folder's content as an uncompressed archive. Equal content gives equal bytes: entries are sorted, have no
 * time or owner, and keep only the executable bit of their mode.
 */
export async function packFolder(folder: string): Promise<Readable> {
  const { create } = await import('tar');
  const paths = sortedPaths(folder, '.');
  const archive = create(
    {
      cwd: folder,
      strict: true,
      portable: true,
      noMtime: true,
      noDirRecurse: true,
      maxReadSize: READ_BYTES_MAX,
      statCache: new StatsWithoutHardLinks(),
      onWriteEntry({ stat }) {
        if (stat !== undefined) stat.mode = (stat.mode & ~0o7777) | ((stat.mode & 0o111) === 0 ? 0o644 : 0o755);
      },
    },
    // An archive needs at least one entry.
    paths.length > 0 ? paths : ['.'],
  );
  return Readable.from(archive, { objectMode: false });
}

/** Extracts a trusted archive into an existing folder. Symbolic links keep their targets, wherever they point. */
export async function unpackInto(archivePath: string, folder: string): Promise<void> {
  const { extract } = await import('tar');
  const links = new Map<string, string>();
  await extract({
    file: archivePath,
    cwd: folder,
    strict: true,
    preserveOwner: false,
    maxReadSize: READ_BYTES_MAX,
    // The library rejects links that leave the folder. They are created last, so that no file is written through one.
    filter(path, entry) {
      if (!('type' in entry) || entry.type !== 'SymbolicLink') return true;
      links.set(join(folder, join('/', path)), entry.linkpath ?? '');
      return false;
    },
  });
  for (const [path, target] of links) symlinkSync(target, path);
}
