// A process that consumes CPU time or memory, and the code with which the watchdog starts it. It starts in advance and
// waits, so that the load begins immediately and its startup is not charged to the cgroup that it joins. It exits when
// its stdin closes, so it cannot outlive the watchdog.

import { spawn } from 'node:child_process';
import { pbkdf2 } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { HogLoad, HostAction } from '../fault.ts';
import { overwrite } from './actions.ts';
import type { HostClock, HostRuntime } from './host-runtime.ts';

/** A few tens of milliseconds of work, which is the granularity of a load below 100%. */
const ROUNDS = 50_000;
const CHUNK_BYTES = 1024 * 1024;

/** Returns the hog's process ID, and a function that starts the load. */
export async function prepareHog(
  { hog, cgroups }: Extract<HostAction, { hog: unknown }>,
  runtime: HostRuntime,
  onEnd: () => void,
): Promise<{ readonly pid: number; readonly start: () => void }> {
  const env = { ...runtime.environment, UV_THREADPOOL_SIZE: String('cores' in hog ? hog.cores : 1) };
  const child = spawn(process.execPath, [runtime.watchdogPath, 'hog', JSON.stringify(hog)], {
    env,
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
    signal: runtime.signal,
    killSignal: 'SIGKILL',
  });
  child.on('error', onEnd).on('exit', onEnd);
  child.stdin.on('error', onEnd);
  await once(child.stdout, 'data', { signal: runtime.signal });
  // Make the OOM killer pick this process rather than any other.
  overwrite(`/proc/${child.pid}/oom_score_adj`, '1000');
  const start = (): void => {
    for (const folder of cgroups) overwrite(join(folder, 'cgroup.procs'), String(child.pid));
    child.stdin.write('go\n');
  };
  return { pid: child.pid ?? 0, start };
}

export async function runHog(hogLoad: HogLoad, clock: HostClock): Promise<void> {
  const abortController = new AbortController();
  const { signal } = abortController;
  const ended = once(process.stdin, 'end').finally(() => abortController.abort());
  process.stdout.write('ready\n');
  await Promise.race([once(process.stdin, 'data'), ended]);
  const tasks =
    'cores' in hogLoad
      ? Array.from({ length: hogLoad.cores }, () => burn(hogLoad.load, clock, signal))
      : [leak(hogLoad.bytes, hogLoad.overMs, clock, signal)];
  // Keeps the leaked buffers referenced.
  await Promise.all([...tasks, ended]);
}

/** Runs in Node's thread pool, where each core costs a thread stack rather than a JavaScript engine. */
async function burn(load: number, clock: HostClock, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const fromMs = clock.nowMs();
    await promisify(pbkdf2)('', '', ROUNDS, 32, 'sha512');
    if (load < 1) await clock.until(fromMs + (clock.nowMs() - fromMs) / load, signal);
  }
}

async function leak(bytes: number, overMs: number, clock: HostClock, signal: AbortSignal): Promise<Buffer[]> {
  const fromMs = clock.nowMs();
  const chunks: Buffer[] = [];
  for (let allocatedBytes = 0; allocatedBytes < bytes && !signal.aborted; allocatedBytes += CHUNK_BYTES) {
    await clock.until(fromMs + (overMs * allocatedBytes) / bytes, signal);
    // Fill the buffer, because pages that were never written use no memory.
    chunks.push(Buffer.alloc(Math.min(CHUNK_BYTES, bytes - allocatedBytes), 'leak'));
  }
  return chunks;
}
