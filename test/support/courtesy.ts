// Tests run side by side on few cores. Swarms keep promises about time, so what only computes (browsers, packages,
// archives) lets them go first: it takes no longer, and nobody counts as lost because a page was measured.

import { setPriority } from 'node:os';
import { vi } from 'vitest';

/** What goes last may take long, whatever it does. */
const TEST_MS_MAX = 240_000;

/**
 * Lowers the priority of this test file and its child processes. Call it before declaring tests, not in a hook: vitest
 * fixes a test's timeout when the test is declared.
 */
export function letOthersGoFirst(nice = 10): void {
  setPriority(nice);
  vi.setConfig({ testTimeout: TEST_MS_MAX });
}
