// Writes and reads tar archives without the system's `tar`, whose options differ between GNU, BSD and BusyBox. The
// library is loaded on first use, because every `run` imports the bundle code and few of them need an archive.

import { lstatSync, readdirSync, readlinkSync, realpathSync, type Stats, symlinkSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, sep } from 'node:path';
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

/**
 * Extracts a trusted archive into an existing folder. Symbolic links keep their targets, wherever they point. Throws if a
 * link would be placed through another link.
 */
export async function unpackInto(archivePath: string, folder: string): Promise<void> {
  const { extract } = await import('tar');
  const root = realpathSync(folder);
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
      links.set(join(root, join('/', path)), entry.linkpath ?? '');
      return false;
    },
  });
  for (const [path, target] of links) {
    for (let parent = dirname(path); isInside(root, parent); parent = dirname(parent))
      if (isLink(parent)) throw new Error(`the link ${relative(root, path)} is placed through another link`);
    symlinkSync(target, path);
  }
}

const isInside = (root: string, path: string): boolean => `${path}${sep}`.startsWith(`${root}${sep}`);
const isLink = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;

/** Walks the target name by name, because `..` after a link refers to the parent of that link's target. */
function leavesThroughLink(root: string, link: string): boolean {
  const target = readlinkSync(link);
  let position = isAbsolute(target) ? sep : dirname(link);
  let isNested = false;
  for (const name of target.split('/').filter((each) => each !== '')) {
    if (isInside(root, position) && isLink(position)) {
      isNested = true;
      position = realpathSync.native(position);
    }
    position = join(position, name);
    if (isNested && !isInside(root, position)) return true;
  }
  return false;
}

/**
 * Throws if a link uses another link as a folder, and thereby leaves `folder` or cannot be resolved. A link that names an
 * outside path itself is allowed, and so is a link to it, because a Python environment has both.
 */
export function checkNestedLinks(folder: string): void {
  const root = realpathSync.native(folder);
  const paths = sortedPaths(root, '.').map((path) => join(root, path));
  const escaping = paths.find((path) => isLink(path) && leavesThroughLink(root, path));
  if (escaping !== undefined) throw new Error(`the link ${relative(root, escaping)} leaves the folder through another link`);
}
