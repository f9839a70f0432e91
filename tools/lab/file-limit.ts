// Lowers the limit on open files of a lab's process while it runs.

import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';

/** Lets the process open `spareCount` files more than it has open now. */
export function limitOpenFiles(pid: number, spareCount: number): void {
  const openCount = readdirSync(`/proc/${pid}/fd`).length;
  execFileSync('prlimit', [`--pid=${pid}`, `--nofile=${openCount + spareCount}`]);
}
