// The kernel's files as the meters read them. Synchronous: they are made in memory when asked for, and a turn through
// the thread pool would cost several times the reading.

import { readdirSync, readFileSync, statfsSync, statSync } from 'node:fs';
import { type Kernel, shareOf } from './meter.ts';

function tried<T>(otherwise: T, attempt: () => T): T {
  try {
    return attempt();
  } catch {
    return otherwise;
  }
}

function fullness(mount: string): number {
  const { blocks, bfree, bavail } = statfsSync(mount);
  // What is kept for root is no room for a service.
  return shareOf(blocks - bfree, blocks - bfree + bavail);
}

export const ownKernel: Kernel = {
  read: (path) => tried('', () => readFileSync(path, 'utf8')),
  fullness: (mount) => tried(Number.NaN, () => fullness(mount)),
  // Since Linux 6.2 the size of the folder is the count.
  descriptorCount: (pid) => tried(Number.NaN, () => statSync(`/proc/${pid}/fd`).size || readdirSync(`/proc/${pid}/fd`).length),
};
