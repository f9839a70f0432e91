// Writes and reads tar archives without the system's `tar`, whose options differ between GNU, BSD and BusyBox. The
// library is loaded on first use, because every `run` imports the bundle code and few of them need an archive.

import { createReadStream, lstatSync, readdirSync, readlinkSync, realpathSync, symlinkSync } from 'node:fs';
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

/** The library's default is 16 MiB. */
const READ_BYTES_MAX = 1024 * 1024;

/** Opens the file only when its content is read. */
async function* contentOf(path: string): AsyncGenerator<Buffer> {
  yield* createReadStream(path, { highWaterMark: READ_BYTES_MAX });
}

/**
 * Returns a folder's content as an uncompressed archive. Equal content gives equal bytes: entries are sorted, have no
 * time or owner, and keep only the executable bit of their mode.
 */
export async function packFolder(folder: string): Promise<Readable> {
  const { Pack, WriteEntry } = await import('tar');
  const archive = new Pack({ strict: true, portable: true, noMtime: true });
  const paths = sortedPaths(folder, '.');
  // The library would store hard links as such, so a folder and its copy would differ. An archive needs at least one entry.
  for (const path of paths.length > 0 ? paths : ['.']) {
    const source = join(folder, path);
    const stats = lstatSync(source);
    const mode = (stats.mode & 0o111) === 0 ? 0o644 : 0o755;
    if (stats.isSymbolicLink()) archive.add(new WriteEntry({ path, mode, type: 'SymbolicLink', linkpath: readlinkSync(source) }));
    else if (stats.isFile()) archive.add(new WriteEntry({ path, mode, type: 'File', size: stats.size }, contentOf(source)));
    else archive.add(new WriteEntry({ path: `${path}/`, mode, type: 'Directory' }));
  }
  archive.end();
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
      if (entry.type !== 'SymbolicLink') return true;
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
