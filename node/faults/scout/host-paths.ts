// Resolves paths for a scout that may be in a container, where the host's files are below /proc/1/root. That link reads as
// "/" although it leads to another mount namespace (proc(5)), so realpath(3) would return a path in the container.

import { lstatSync, readlinkSync, statSync } from 'node:fs';
import { isAbsolute, join, normalize } from 'node:path';

export const HOST_ROOT = '/proc/1/root';
/** The kernel's own limit, which ends a loop of links. */
const LINKS_MAX = 40;

export const rootOf = (path: string): string => (normalize(`${path}/`).startsWith(`${HOST_ROOT}/`) ? HOST_ROOT : '/');

function followLinks(path: string): string {
  const root = rootOf(path);
  const names = normalize(path).slice(root.length).split('/');
  let resolved = '/';
  let linkCount = 0;
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const next = join(resolved, name);
    if (next === '/' || !lstatSync(join(root, next)).isSymbolicLink()) {
      resolved = next;
      continue;
    }
    if (++linkCount > LINKS_MAX) throw new Error(`${path} has too many symbolic links`);
    const target = readlinkSync(join(root, next));
    if (isAbsolute(target)) resolved = '/';
    names.unshift(...target.split('/'));
  }
  return join(root, resolved);
}

/** Returns the path without links other than `HOST_ROOT`, or null if it is missing or the kernel would open another file for it. */
export function realHostPathOf(path: string): string | null {
  try {
    const realPath = followLinks(path);
    const [written, real] = [statSync(path), statSync(realPath)];
    return written.dev === real.dev && written.ino === real.ino ? realPath : null;
  } catch {
    return null;
  }
}
