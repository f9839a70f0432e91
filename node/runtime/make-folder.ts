// Creates a folder and its parents, and throws the kernel's actual error on failure. The recursive mkdir of Node.js
// reports a read-only disk as ENOENT, and never returns where the kernel rejects all creation (/proc).

import { existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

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

/** Like `makeFolder`, and makes git ignore the folder unless it existed before. */
export function makeIgnoredFolder(path: string, mode?: number): void {
  const isNew = !existsSync(path) && !existsSync(resolve(path));
  makeFolder(path, mode);
  if (isNew) writeFileSync(join(path, '.gitignore'), '# Created by quilt-swarm, because this folder holds keys and tickets.\n*\n');
}

const isFolder = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
