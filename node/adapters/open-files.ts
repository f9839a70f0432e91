// Reads the process's limit on open file descriptors. Node.js raises the soft limit to the hard limit at startup, so
// child processes inherit the value read here.

import { readFileSync } from 'node:fs';
import { tryOr } from '../base/errors.ts';

const LIMITS_FILE = '/proc/self/limits';

/** Returns Infinity if there is no limit or it is unknown on this platform. */
export function openFilesMax(): number {
  const limits = tryOr('', () => readFileSync(LIMITS_FILE, 'utf8'));
  const soft = /^Max open files\s+(\d+)/m.exec(limits)?.[1];
  return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
}
