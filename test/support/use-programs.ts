// Declares programs for a single test. The other tests of its file run without them, so CI need not repeat the file with
// `--bare`, as it does when the whole file declares a program with `needs`.

import assert from 'node:assert/strict';
import type { TestContext } from 'vitest';
import { needs, type SystemProgram } from './prerequisites.ts';
import { checkpointPrograms } from './program-gate.ts';

/** Call this first in a test, or in `beforeEach`. It skips the test if a program is missing, and in CI fails it. */
export function usePrograms(context: TestContext, ...programs: SystemProgram[]): void {
  assert(!context.task.concurrent, 'concurrent tests share their PATH, so declare the program with needs()');
  context.onTestFinished(checkpointPrograms());
  const { isMissing, reason } = needs(...programs);
  context.skip(isMissing, reason);
}
