// Vitest for the whole repository. Tests are found by their name (`*.test.ts`) under test/ and run in forked processes
// on the Node that started vitest (the pinned Node 24). There are three projects. `quick` computes: its files share a few
// processes, because a fresh one costs more than most of them. `real` starts programs, opens ports and waits for them:
// each file has a process of its own, and there are more of them than cores, since they mostly wait. `alone` comes last,
// when nothing else runs. The reporter that prints the count line is added by tools/run-tests.ts.

import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { LongestFirst } from './support/longest-first.ts';

const computing = ['test/tidy.test.ts', 'test/{golden,property,sim,unit}/**/*.test.ts'];

/** What a run, and a viewer on a slow line, say of a machine that they have to themselves. */
const alone = ['test/integration/run.test.ts', 'test/integration/hls-oracle.test.ts'];

/** Minutes with real browsers, media servers and whole swarms, for `npm run test:long`. */
const long = ['test/long/*.test.ts'];

export default defineConfig({
  root: fileURLToPath(new URL('..', import.meta.url)),
  test: {
    pool: 'forks',
    setupFiles: ['test/support/hang-guard.ts', 'test/support/processor-time.ts', 'test/support/program-gate-setup.ts'],
    globalSetup: ['test/support/run-setup.ts'],
    testTimeout: 30_000,
    hookTimeout: 60_000,
    teardownTimeout: 10_000,
    // A page that has a core to itself answers in a tenth of this; on a busy machine a second is not enough
    expect: { poll: { timeout: 15_000 } },
    allowOnly: false,
    passWithNoTests: false,
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        extends: true,
        test: { name: 'quick', include: computing, isolate: false, maxWorkers: 2, sequence: { groupOrder: 0 } },
      },
      {
        extends: true,
        test: {
          name: 'real',
          include: ['test/**/*.test.ts'],
          exclude: [...computing, ...alone, ...long],
          maxWorkers: 5,
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        test: {
          name: 'alone',
          include: process.env.QUILT_TEST_LONG === undefined ? alone : [...alone, ...long],
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
        },
      },
    ],
  },
});
