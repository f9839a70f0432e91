// Runs k6 on a script for the benchmarks that compare scripts with it.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { killChild } from './rate.ts';

/** Calls `measure` with the process ID while k6 runs the script. */
export async function withK6<Result>(source: string, users: number, measure: (pid: number) => Promise<Result>): Promise<Result> {
  const args = ['run', '--no-usage-report', '--quiet', '--address=', `--vus=${users}`, '--duration=10m', '-'];
  const child = spawn('k6', args, { stdio: ['pipe', 'ignore', 'inherit'] });
  await once(child, 'spawn');
  child.stdin.end(source);
  try {
    return await measure(child.pid as number);
  } finally {
    await killChild(child);
  }
}
