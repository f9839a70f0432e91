// Reports the CPU time of a test file, including the child processes that it waited for. On a shared machine, this is
// the only metric that is comparable between runs. The test runner prints the result.

import { readFileSync } from 'node:fs';
import { afterAll } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    /** CPU time of the whole file, in milliseconds. */
    processorMs?: number;
  }
}

/** Linux reports these times in hundredths of a second, regardless of the kernel's tick rate (proc(5), sysconf(_SC_CLK_TCK)). */
const TICK_MS = 10;

function cpuTimeMs(): number {
  try {
    // utime, stime, cutime and cstime are fields 14 to 17. The first two fields are removed, because the name may
    // contain spaces.
    const fields = readFileSync('/proc/self/stat', 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ');
    return fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0) * TICK_MS;
  } catch {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  }
}

/** A worker may run several files, so each file reports the time since the previous one. */
let reportedMs = 0;

export function reportCpuTime(): void {
  // biome-ignore lint/correctness/noEmptyPattern: vitest reads from the pattern which fixtures the hook wants.
  afterAll(({}, suite) => {
    const nowMs = cpuTimeMs();
    suite.meta.processorMs = nowMs - reportedMs;
    reportedMs = nowMs;
  });
}
