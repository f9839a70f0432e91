// Persists one string across restarts, in a file readable only by its owner. Writes are atomic (write, then rename) and
// best effort: if the folder is not writable, the caller continues without persistence.

import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { tryOr } from '../base/errors.ts';

/** `onProblem` is called once, with the reason for the first failed write. */
export function createPersistedText(path: string, onProblem: (message: string) => void) {
  let hasFailed = false;
  return {
    // The file may not exist yet, or be unreadable.
    load: () => tryOr(null, () => readFileSync(path, 'utf8')),
    save(text: string): void {
      try {
        mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
        writeFileSync(`${path}.part`, text, { mode: 0o600 });
        renameSync(`${path}.part`, path);
      } catch (error) {
        if (!hasFailed) onProblem((error as Error).message);
        hasFailed = true;
      }
    },
  };
}
