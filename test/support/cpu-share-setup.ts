// Gives the test process its share of the CPU.

import { moveToIdleCgroup, setCpuShare } from '../../tools/cpu-share.ts';
import { buildFolder } from './shared-build.ts';

if (process.env.QUILT_TEST_BACKGROUND === undefined) setCpuShare(buildFolder());
else moveToIdleCgroup(buildFolder());
