// Creates a folder and its parents, and throws the kernel's actual error on failure. The recursive mkdir of Node.js
// reports a read-only disk as ENOENT, and never returns where the kernel rejects all creation (/proc).

import { existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/** Throws the error of the first folder that cannot be created. A folder that exists, or that another process creates, is not an error. */
export function makeFolder(path: string, mode?: number): void {
  const parent = dirname(path);
  if (parent !== path && !existsSync(parent)) makeFolder(parent, mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST' || !isFolder(path)) throw error;
  }
}

const isFolder = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
