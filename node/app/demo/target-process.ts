// Runs `quilt-swarm target` as a child process on free loopback ports. The target exits when its standard input closes,
// which also happens if this process is killed.

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fail, ok, type Result } from '../../base/errors.ts';
import { exitOf } from '../../base/programs/exit-status.ts';
import { v8PoolFlag } from '../../base/programs/v8-threads.ts';
import { entryPaths } from '../entry-paths.ts';

export interface TargetProcess {
  readonly url: string;
  /** HOST:PORT. */
  readonly sipAddress: string;
  /** Resolves when the process has exited. */
  stop(): Promise<void>;
}

/** Resolves when the target is ready for load. Fails with QUILT_DEMO_TARGET. */
export async function startTargetProcess(): Promise<Result<TargetProcess>> {
  const child = spawn(process.execPath, [v8PoolFlag(), entryPaths().node, 'target', '--exit-on-stdin-close'], {
    stdio: ['pipe', 'pipe', 'inherit'],
    // Ctrl-C reaches the whole process group, but the target must keep serving while the run drains.
    detached: true,
  });
  child.stdin.on('error', () => {});
  const exited = exitOf(child);
  const stop = async (): Promise<void> => {
    child.stdin.end();
    await exited;
  };
  for await (const line of createInterface({ input: child.stdout })) {
    const { url, sipPort } = JSON.parse(line) as { url: string; sipPort: number };
    return ok({ url, sipAddress: `${new URL(url).hostname}:${sipPort}`, stop });
  }
  const message = `the test target did not start (${await exited})`;
  return fail({ code: 'QUILT_DEMO_TARGET', message, hint: 'check this machine with quilt-swarm doctor' });
}
