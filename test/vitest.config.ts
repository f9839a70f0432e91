// Vitest configuration for the whole repository. Tests are the `*.test.ts` files under test/, and run in forked
// processes on the Node that started Vitest (the pinned Node 24). tools/run-tests.ts adds the reporter that prints the
// count line.
//
// There are three projects. `quick` is CPU-bound: its files share a few processes, because starting one costs more than
// most of these tests. `real` starts programs and opens ports: each file has its own process, with more processes than
// cores because they mostly wait. `alone` runs last, when nothing else is running.

import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { LongestFirst } from './support/longest-first.ts';

const cpuBoundTests = ['test/tidy.test.ts', 'test/{golden,property,sim,unit}/**/*.test.ts'];

/** Tests whose timing assertions need an otherwise idle machine: a full run, a viewer on a slow link, and the quality of healthy media. */
const isolatedTests = [
  'test/integration/run.test.ts',
  'test/integration/web/hls-oracle.test.ts',
  'test/compliance/degradation/media.test.ts',
];

/** Tests that take minutes with real browsers, media servers and whole swarms, for `npm run test:long`. */
const longTests = ['test/long/**/*.test.ts'];

export default defineConfig({
  root: fileURLToPath(new URL('..', import.meta.url)),
  // The examples import this package by its name.
  resolve: { tsconfigPaths: true },
  test: {
    pool: 'forks',
    setupFiles: ['test/support/hang-guard.ts', 'test/support/cpu-time.ts', 'test/support/program-gate-setup.ts'],
    globalSetup: ['test/support/run-setup.ts'],
    testTimeout: 30_000,
    hookTimeout: 60_000,
    teardownTimeout: 10_000,
    // A page on an idle core responds in a tenth of this time, but on a busy machine the default of one second is too
    // short.
    expect: { poll: { timeout: 15_000 } },
    allowOnly: false,
    passWithNoTests: false,
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        extends: true,
        test: { name: 'quick', include: cpuBoundTests, isolate: false, maxWorkers: 2, sequence: { groupOrder: 0 } },
      },
      {
        extends: true,
        test: {
          name: 'real',
          include: ['test/**/*.test.ts'],
          exclude: [...cpuBoundTests, ...isolatedTests, ...longTests],
          maxWorkers: 5,
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        test: {
          name: 'alone',
          include: process.env.QUILT_TEST_LONG === undefined ? isolatedTests : [...isolatedTests, ...longTests],
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
        },
      },
    ],
  },
});
