// Reads the kernel's files for the meters. The reads are synchronous, because the files are generated in memory and a
// trip through the thread pool would cost several times as much.

import { readdirSync, readFileSync, statfsSync, statSync } from 'node:fs';
import { tryOr } from '../../../base/errors.ts';
import { clampedRatio, type KernelReader } from './meter.ts';

function usedFraction(mount: string): number {
  const { blocks, bfree, bavail } = statfsSync(mount);
  // Blocks reserved for root are not available to a service.
  return clampedRatio(blocks - bfree, blocks - bfree + bavail);
}

export const localKernel: KernelReader = {
  read: (path) => tryOr('', () => readFileSync(path, 'utf8')),
  usedFraction: (mount) => tryOr(Number.NaN, () => usedFraction(mount)),
  // Since Linux 6.2, the size of the folder is the number of descriptors.
  descriptorCount: (pid) => tryOr(Number.NaN, () => statSync(`/proc/${pid}/fd`).size || readdirSync(`/proc/${pid}/fd`).length),
};
