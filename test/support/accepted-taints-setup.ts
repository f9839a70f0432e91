// Reports how many tainted runs a test file accepted. Loaded before every test file (test/vitest.config.ts).

import { afterAll } from 'vitest';
import { takeAcceptedTaints } from './accepted-taints.ts';

declare module 'vitest' {
  interface TaskMeta {
    acceptedTaints?: number;
  }
}

// biome-ignore lint/correctness/noEmptyPattern: vitest reads from the pattern which fixtures the hook wants.
afterAll(({}, suite) => {
  suite.meta.acceptedTaints = takeAcceptedTaints();
});
