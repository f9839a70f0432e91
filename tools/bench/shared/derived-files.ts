// Derives the files of a scenario in its own folder, where a worker without a node finds them as in an unpacked bundle.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DerivedFiles } from '../../../node/api/user-code.ts';
import type { FileConverter } from '../../../node/app/media/convert-file.ts';
import { builderIn } from '../../../node/app/plan/read-scenario.ts';
import { derivedFilesOf } from '../../../node/scenario/derived-files.ts';
import { NO_FILES } from '../../../node/scenario/endpoint-kind.ts';

export function derivedFilesIn(folder: string, convert?: FileConverter): DerivedFiles {
  const built = new (class extends Map<string, Uint8Array> {
    override set(path: string, bytes: Uint8Array): this {
      writeFileSync(join(folder, path), bytes);
      return this;
    }
  })();
  return derivedFilesOf(NO_FILES, { ...builderIn(folder, null, convert), built });
}
