// Finds installed programs without starting them.

import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';
import { inheritedVariables } from './program.ts';

/** Returns the full path of a program in PATH, or undefined. An absolute path is only checked. */
export function findExecutable(name: string, searchPath = inheritedVariables(/^PATH$/).PATH ?? ''): string | undefined {
  for (const folder of isAbsolute(name) ? ['/'] : searchPath.split(delimiter)) {
    const path = join(folder, name);
    try {
      accessSync(path, constants.X_OK);
      if (folder !== '' && statSync(path).isFile()) return path;
    } catch {
      // Not in this folder; try the next.
    }
  }
  return undefined;
}
