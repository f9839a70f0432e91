// A process that uses up processor time or memory, and how the watchdog starts it. It starts ahead of its time and waits,
// so that it bites at once and its own start is not charged to the cgroup that it then joins. It ends when its input does:
// it cannot outlive the watchdog.

import { spawn } from 'node:child_process';
import { pbkdf2 } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Action, Appetite } from '../faults/fault.ts';
import { overwrite } from './actions.ts';
import type { HostClock, Machine } from './machine.ts';

/** Some hundredths of a second of work: the grain of a load below 100 %. */
const ROUNDS = 50_000;
const PIECE_BYTES = 1024 * 1024;

/** Returns what lets it loose. */
export async function prepareHog(
  { hog, cgroups }: Extract<Action, { hog: unknown }>,
  machine: Machine,
  onEnd: () => void,
): Promise<() => void> {
  const env = { ...machine.environment, UV_THREADPOOL_SIZE: String('cores' in hog ? hog.cores : 1) };
  const child = spawn(process.execPath, [machine.watchdogPath, 'hog', JSON.stringify(hog)], {
    env,
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
    signal: machine.signal,
    killSignal: 'SIGKILL',
  });
  child.on('error', onEnd).on('exit', onEnd);
  child.stdin.on('error', onEnd);
  await once(child.stdout, 'data', { signal: machine.signal });
  // When memory runs out, the kernel is to kill this and nothing foreign.
  overwrite(`/proc/${child.pid}/oom_score_adj`, '1000');
  return () => {
    for (const folder of cgroups) overwrite(join(folder, 'cgroup.procs'), String(child.pid));
    child.stdin.write('go\n');
  };
}

export async function beHog(appetite: Appetite, clock: HostClock): Promise<void> {
  const ending = new AbortController();
  const { signal } = ending;
  const ended = once(process.stdin, 'end').finally(() => ending.abort());
  process.stdout.write('ready\n');
  await Promise.race([once(process.stdin, 'data'), ended]);
  const eating =
    'cores' in appetite
      ? Array.from({ length: appetite.cores }, () => burn(appetite.load, clock, signal))
      : [leak(appetite.bytes, appetite.overMs, clock, signal)];
  // Holds on to what has leaked.
  await Promise.all([...eating, ended]);
}

/** In Node's pool of threads, where a core costs a stack and not a JavaScript engine. */
async function burn(load: number, clock: HostClock, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const fromMs = clock.nowMs();
    await promisify(pbkdf2)('', '', ROUNDS, 32, 'sha512');
    if (load < 1) await clock.until(fromMs + (clock.nowMs() - fromMs) / load, signal);
  }
}

async function leak(bytes: number, overMs: number, clock: HostClock, signal: AbortSignal): Promise<Buffer[]> {
  const fromMs = clock.nowMs();
  const pieces: Buffer[] = [];
  for (let taken = 0; taken < bytes && !signal.aborted; taken += PIECE_BYTES) {
    await clock.until(fromMs + (overMs * taken) / bytes, signal);
    // Pages that were never written to take no memory.
    pieces.push(Buffer.alloc(Math.min(PIECE_BYTES, bytes - taken), 'leak'));
  }
  return pieces;
}
