// Gives the test file its share of the CPU. Loaded before every test file (test/vitest.config.ts).

import { vi } from 'vitest';
import { BACKGROUND_TIMEOUT_MS, moveToIdleCgroup, setCpuShare } from '../../tools/cpu-share.ts';
import { buildFolder } from './shared-build.ts';

if (process.env.QUILT_TEST_BACKGROUND === undefined) setCpuShare(buildFolder());
else {
  moveToIdleCgroup(buildFolder());
  vi.setConfig({ testTimeout: BACKGROUND_TIMEOUT_MS, hookTimeout: BACKGROUND_TIMEOUT_MS });
}
