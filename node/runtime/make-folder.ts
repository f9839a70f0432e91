// Creates a folder and its parents, and throws the kernel's actual error on failure. The recursive mkdir of Node.js
// reports a read-only disk as ENOENT, and never returns where the kernel rejects all creation (/proc).

import { mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/** Throws the error of the first folder that cannot be created. An existing folder is not an error. */
export function makeFolder(path: string, mode?: number): void {
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST' && isFolder(path)) return;
    if (code !== 'ENOENT' || dirname(path) === path || isFolder(dirname(path))) throw error;
    makeFolder(dirname(path), mode);
    mkdirSync(path, { mode });
  }
}

const isFolder = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
