// Gives the test file its share of the CPU. Loaded before every test file (test/vitest.config.ts).

import { setCpuShare } from './cpu-share.ts';
import { buildFolder } from './shared-build.ts';

setCpuShare(buildFolder());
