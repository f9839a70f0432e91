// Lowers the priority of CPU-bound tests (browsers, packages, archives). Tests run in parallel on few cores, and swarm
// tests are timing-sensitive, so they must be scheduled first. This does not lengthen the suite, and it keeps nodes
// from being declared lost while, for example, a page is measured.

import { setPriority } from 'node:os';
import { vi } from 'vitest';
import { setCpuShare } from '../../tools/cpu-share.ts';
import { buildFolder } from './shared-build.ts';

/** A low-priority test can take long, however little it does. */
const TEST_MS_MAX = 240_000;

/**
 * Lowers the priority of this test file and its child processes. Call it before declaring tests, not in a hook: vitest
 * fixes a test's timeout when the test is declared.
 */
export function lowerTestPriority(nice = 10): void {
  // A nice value counts only between the processes of one cgroup.
  if (!setCpuShare(buildFolder(), 0.5)) setPriority(nice);
  vi.setConfig({ testTimeout: TEST_MS_MAX, hookTimeout: TEST_MS_MAX });
}
