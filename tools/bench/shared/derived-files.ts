// Compiles the scripts of a scenario into its own folder, where a worker without a node finds them as in an unpacked bundle.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DerivedFiles } from '../../../node/api/user-code.ts';
import { compileModule } from '../../../node/app/compile/compile-module.ts';
import { derivedFilesOf } from '../../../node/scenario/derived-files.ts';
import { NO_FILES } from '../../../node/scenario/endpoint-kind.ts';

export function derivedFilesIn(folder: string): DerivedFiles {
  const pathOf = (path: string): string => join(folder, path);
  const built = new (class extends Map<string, Uint8Array> {
    override set(path: string, bytes: Uint8Array): this {
      writeFileSync(pathOf(path), bytes);
      return this;
    }
  })();
  return derivedFilesOf(NO_FILES, { folder, pathOf, built, compile: (request) => compileModule(folder, request) });
}
