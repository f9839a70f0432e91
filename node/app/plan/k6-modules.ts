// Recognizes a k6 script whose entry file leaves the imports of k6 to its modules. k6 resolves neither packages nor missing
// extensions, so it is enough to follow the paths that the modules name.

import { existsSync, realpathSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { readWholeFile } from '../../adapters/whole-file.ts';
import { codeOf } from '../../endpoints/k6/source-scan.ts';
import { BUNDLE_BYTES_MAX } from '../../runtime/scenario-bundle.ts';
import { isK6Script } from '../../scenario/import/other-tools.ts';

const LOCAL_IMPORT = /\b(?:from|import|require\()\s*['"](\.{0,2}\/[^'"\n]+\.[cm]?[jt]s)['"]/g;
const OWN_IMPORT = /\bfrom\s*['"]quilt-swarm[/'"]/;

/** The module nearest to the entry file that imports either k6 or quilt-swarm decides. */
export function hasK6Module(entryPath: string): boolean {
  const paths = new Set([entryPath]);
  for (const path of paths) {
    const bytes = readWholeFile(path, path, BUNDLE_BYTES_MAX);
    const code = bytes.ok ? codeOf(new TextDecoder().decode(bytes.value)) : '';
    if (OWN_IMPORT.test(code)) return false;
    if (isK6Script(code)) return true;
    for (const [, specifier = ''] of code.matchAll(LOCAL_IMPORT)) {
      const imported = resolve(dirname(path), specifier);
      if (existsSync(imported)) paths.add(realpathSync(imported));
    }
  }
  return false;
}
