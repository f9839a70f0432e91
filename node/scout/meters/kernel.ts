// Reads the kernel's files for the meters. The reads are synchronous, because the files are generated in memory and a
// trip through the thread pool would cost several times as much.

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
  // Blocks reserved for root are not available to a service.
  return shareOf(blocks - bfree, blocks - bfree + bavail);
}

export const ownKernel: Kernel = {
  read: (path) => tried('', () => readFileSync(path, 'utf8')),
  fullness: (mount) => tried(Number.NaN, () => fullness(mount)),
  // Since Linux 6.2, the size of the folder is the number of descriptors.
  descriptorCount: (pid) => tried(Number.NaN, () => statSync(`/proc/${pid}/fd`).size || readdirSync(`/proc/${pid}/fd`).length),
};
