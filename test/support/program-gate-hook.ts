// Restricts PATH before every test file (file-setup.ts), and reports which programs the file declared.

import { afterAll } from 'vitest';
import { restrictPath } from './program-gate.ts';
import { buildFolder } from './shared-build.ts';

declare module 'vitest' {
  interface TaskMeta {
    programs?: string[];
  }
}

export function gatePrograms(): void {
  const declared = restrictPath(buildFolder());
  // biome-ignore lint/correctness/noEmptyPattern: vitest reads from the pattern which fixtures the hook wants.
  afterAll(({}, suite) => {
    suite.meta.programs = declared();
  });
}
