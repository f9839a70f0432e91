// Creates a temporary folder in memory, for tests that write and delete whole installations. On a disk, that takes longer and
// delays the writes of other tests.

import { mkdtempSync, readFileSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasProcfs } from '../../node/base/programs/process-status.ts';

const MEMORY_PATH = '/dev/shm';
const FREE_BYTES_MIN = 8e9;

/** In most containers, the file system is small and cannot hold executables. */
function isMemoryUsable(): boolean {
  if (!hasProcfs()) return false;
  const mount = readFileSync('/proc/mounts', 'utf8')
    .split('\n')
    .findLast((line) => line.includes(` ${MEMORY_PATH} tmpfs rw`));
  if (mount === undefined || mount.includes('noexec')) return false;
  const { bavail, bsize } = statfsSync(MEMORY_PATH);
  return Math.min(bavail * bsize, process.availableMemory()) >= FREE_BYTES_MIN;
}

/** Uses the ordinary temporary folder if memory is short. The caller removes the folder. */
export const createMemoryFolder = (prefix: string): string => mkdtempSync(join(isMemoryUsable() ? MEMORY_PATH : tmpdir(), prefix));
