// Locates the per-user cache of downloaded packages and compressed pieces, by the XDG Base Directory Specification.

import { accessSync, constants, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { environmentVariable } from '../../node/adapters/environment.ts';
import { makeFolder } from '../../node/runtime/make-folder.ts';

/** Creates the folder. Returns null if it is not writable, or if it belongs to another user, because instances execute its content. */
export function cacheFolder(name: string): string | null {
  try {
    const configured = environmentVariable('XDG_CACHE_HOME') ?? '';
    const folder = join(isAbsolute(configured) ? configured : join(homedir(), '.cache'), 'quilt-swarm', name);
    makeFolder(folder, 0o700);
    accessSync(folder, constants.W_OK);
    return statSync(folder).uid === process.geteuid?.() ? folder : null;
  } catch {
    return null;
  }
}
