// The V8 flags that Node does not document, all of which only save memory or CPU time. V8 may drop one in any release.
// Node then refuses to start with it, and prints an error if it is set later.

import { spawnSync } from 'node:child_process';
import { setFlagsFromString } from 'node:v8';
import { assert } from '../assert.ts';
import { defineFastPath } from './fast-path.ts';

/** A small heap, and no optimizing compilers, whose code would become resident, for a process without hot code. */
const LOW_MEMORY_FLAGS = ['--optimize-for-size', '--no-opt', '--no-maglev', '--liftoff-only'];
/**
 * Avoids a major collection while a worker starts. HTTP endpoints that are created after one stay measurably slower,
 * probably because their objects fill the gaps that it leaves in many pages of the heap. Without the second flag,
 * V8 would compact the heap 8 s after the start, which stalls the ramp of a light load.
 */
const WORKER_HEAP_FLAGS = ['--initial-old-space-size=64', '--no-memory-reducer-for-small-heaps'];
const growthFlag = (factor: number): string => `--semi-space-growth-factor=${factor}`;
const sizeFlag = (megabytes: number): string => `--min-semi-space-size=${megabytes}`;

export const v8FlagsFastPath = defineFastPath('v8-flags', () => {
  // Node checks its flags before it prints the version, and starts no JavaScript for that.
  const args = [...LOW_MEMORY_FLAGS, ...WORKER_HEAP_FLAGS, growthFlag(1), sizeFlag(1), '--version'];
  const { status, stderr, error } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  if (error !== undefined) throw error;
  assert(status === 0, `this Node rejects a V8 flag (${stderr.split('\n')[0]})`);
  return {
    lowMemoryFlags: LOW_MEMORY_FLAGS,
    workerHeapFlags: WORKER_HEAP_FLAGS,
    setSemiSpaceGrowth: (factor: number): void => setFlagsFromString(growthFlag(factor)),
    /** Applies to the threads that start afterward. */
    setInitialSemiSpace: (megabytes: number): void => setFlagsFromString(sizeFlag(megabytes)),
  };
});
