// Reads the process's limit on open file descriptors. Node.js raises the soft limit to the hard limit at startup, so
// child processes inherit the value read here.

import { readFileSync } from 'node:fs';

const LIMITS_FILE = '/proc/self/limits';

/** Returns Infinity if there is no limit or it is unknown on this platform. */
export function openFilesMax(): number {
  try {
    const soft = /^Max open files\s+(\d+)/m.exec(readFileSync(LIMITS_FILE, 'utf8'))?.[1];
    return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
