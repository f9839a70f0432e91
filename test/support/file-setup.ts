// Runs before every test file (test/vitest.config.ts). Vitest compiles a setup file again each time, so this one is short.
// The modules that it imports run once in each process.

import './private-network-setup.ts';
import './cpu-share-setup.ts';
import './resolve-sources.ts';
import { flushCompileCache } from 'node:module';
import { beforeAll } from 'vitest';
import { reportCpuTime } from './cpu-time-hook.ts';
import { extendTimeouts } from './hang-guard.ts';
import { printHeldOutputOnFailure } from './held-output.ts';
import { gatePrograms } from './program-gate-hook.ts';

extendTimeouts();
reportCpuTime();
gatePrograms();
printHeldOutputOnFailure();
// Node would write its cache only at the exit, so the processes beside this one would strip the same types again.
beforeAll(() => flushCompileCache());
