// Vitest configuration for the whole repository. Tests are the `*.test.ts` files under test/, and run in forked
// processes on the Node that started Vitest. tools/run-tests.ts adds the reporter that prints the count line.
//
// tools/tests/schedule.ts orders the projects. The files of `cpu` share one process per core. Those of `real` start programs
// and open ports: each has its own process, with more processes than cores because they mostly wait. Those of `long` are
// heavier, so fewer run at once. The files of `alone` run one at a time.
//
// Node loads the files itself, because Vite's transforms and import wrappers cost much CPU time. The few files that need Vite
// form the project `mocked`, which runs together with `real`.

import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { ALONE, BACKGROUND, CPU_BOUND, QUICK, WITH_VITE } from './suites.ts';
import { LongestFirst } from './support/longest-first.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** Read by tools/run-tests.ts. */
    quickFiles: typeof QUICK;
    backgroundFiles: typeof BACKGROUND;
  }
}

const LONG = ['test/long/**/*.test.ts'];
const WITHOUT_VITE = { viteModuleRunner: false, nodeLoader: false };
/**
 * The files of `cpu` run most of their code only briefly, so V8's early collections and optimizations cost more than they save. Exposing
 * `gc` later would invalidate the compile cache. The programs that a test starts do not inherit these flags.
 */
const V8_FLAGS = ['--initial-old-space-size=1024', '--min-semi-space-size=32', '--invocation-count-for-turbofan=30000', '--expose-gc'];

export default defineConfig({
  root: fileURLToPath(new URL('..', import.meta.url)),
  test: {
    pool: 'forks',
    // Swarms of different test files must not follow each other on one port.
    env: { QUILT_DEFAULT_PORT: '0' },
    setupFiles: ['test/support/file-setup.ts', 'test/support/accepted-taints-setup.ts'],
    globalSetup: ['test/support/run-setup.ts'],
    testTimeout: 90_000,
    hookTimeout: 120_000,
    // A process writes its compile cache when it ends.
    teardownTimeout: 60_000,
    // A page on an idle core responds in a tenth of this time, but on a busy machine the default of one second is too
    // short.
    expect: { poll: { timeout: 30_000 } },
    allowOnly: false,
    passWithNoTests: false,
    sequence: { sequencer: LongestFirst },
    provide: { quickFiles: QUICK, backgroundFiles: BACKGROUND },
    coverage: {
      include: ['{node,bootstrap}/**/*.ts'],
      reporter: ['text-summary', 'html', 'json'],
      reportOnFailure: true,
    },
    projects: [
      {
        name: 'cpu',
        groupOrder: 0,
        include: CPU_BOUND,
        maxWorkers: 2,
        isolate: false,
        execArgv: V8_FLAGS,
        testTimeout: 120_000,
      },
      { name: 'mocked', groupOrder: 1, include: WITH_VITE, maxWorkers: 4, experimental: {} },
      {
        name: 'real',
        groupOrder: 1,
        include: ['test/**/*.test.ts'],
        exclude: [...CPU_BOUND, ...WITH_VITE, ...LONG, ...ALONE],
        maxWorkers: 4,
      },
      { name: 'long', groupOrder: 2, include: LONG, exclude: ALONE, maxWorkers: 3 },
      { name: 'alone', groupOrder: 3, include: ALONE, maxWorkers: 1 },
    ].map(({ groupOrder, experimental = WITHOUT_VITE, ...project }) => ({
      extends: true,
      test: { ...project, experimental, sequence: { groupOrder } },
    })),
  },
});
