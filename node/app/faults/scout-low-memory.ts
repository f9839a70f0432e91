// Reduces a scout's memory use, which comes out of the system under test. Node's defaults favor throughput and can only
// be changed at startup, so the process replaces itself (execve, keeping its PID and streams) with a minimal scout
// bundle (tools/build.ts). Where that is impossible, the scout works the same but uses more memory.

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { childEnvironment, environmentVariable, unsetVariable } from '../../adapters/environment.ts';
import { v8FlagsFastPath } from '../../base/fast-paths/v8-flags.ts';

/** Without this, glibc retains the megabytes that were used to load the program (mallopt(3)). */
const MALLOC = { name: 'MALLOC_MMAP_THRESHOLD_', value: '16384' } as const;

/** Returns only in the process that should run the scout. `argv` holds the arguments after the command name. */
export function restartWithLowMemory(argv: readonly string[]): void {
  const currentPath = fileURLToPath(import.meta.url);
  const scoutBundlePath = join(dirname(currentPath), 'scout.mjs');
  const threshold = environmentVariable(MALLOC.name);
  // A service that a fault restarts must not inherit it.
  if (currentPath === scoutBundlePath && threshold === MALLOC.value) unsetVariable(MALLOC.name);
  // execve would close the IPC channel that detects the wrapper process's death (quilt-swarm.mjs).
  if (currentPath === scoutBundlePath || process.platform !== 'linux' || process.channel !== undefined || !existsSync(scoutBundlePath))
    return;
  const flags = v8FlagsFastPath.get()?.lowMemoryFlags ?? [];
  const args = [process.execPath, ...flags, ...process.execArgv, scoutBundlePath, 'scout', ...argv];
  process.execve?.(process.execPath, args, childEnvironment({ [MALLOC.name]: threshold ?? MALLOC.value }));
}
