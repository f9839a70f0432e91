// A scout's memory is taken from the system under test, and the runtime's defaults are made for throughput. They can
// only be changed at its start, so the process replaces itself (execve: same id, same streams) by a bundle that holds
// only what a scout needs (tools/build.ts). Where that cannot be, the scout is the same and larger.

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { childEnvironment, environmentVariable, forgetVariable } from '../../adapters/environment.ts';

/** A small heap, and neither optimising compilers nor their threads: nothing here runs often enough for them. */
const V8_FLAGS = ['--optimize-for-size', '--no-opt', '--no-maglev', '--liftoff-only', '--single-threaded'];
/** mallopt(3): without it, glibc keeps the megabytes that reading the program took. */
const MALLOC = { name: 'MALLOC_MMAP_THRESHOLD_', value: '16384' } as const;

/** Returns only in the process that is to be the scout. `argv`: the words after the verb. */
export function becomeLean(argv: readonly string[]): void {
  const own = fileURLToPath(import.meta.url);
  const lean = join(dirname(own), 'scout.mjs');
  const threshold = environmentVariable(MALLOC.name);
  // A service that a fault starts again must not inherit it.
  if (own === lean && threshold === MALLOC.value) forgetVariable(MALLOC.name);
  // The channel by which a launcher's death is noticed would be lost (quilt-swarm.mjs).
  if (own === lean || process.platform !== 'linux' || process.channel !== undefined || !existsSync(lean)) return;
  const words = [process.execPath, ...V8_FLAGS, ...process.execArgv, lean, 'scout', ...argv];
  process.execve?.(process.execPath, words, childEnvironment({ [MALLOC.name]: threshold ?? MALLOC.value }));
}
