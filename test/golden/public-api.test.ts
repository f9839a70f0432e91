// Pins the declarations of the package's public modules. A difference is a change of a promise to users: an addition is
// fine, and anything else needs a new API_VERSION and an upgrade note. Update the file with -u. The fields of the
// summary are pinned with the console's API.

import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { procfsOnLinux } from '../support/prerequisites.ts';
import { BUILD_MS_MAX, builtProgram } from '../support/shared-build.ts';

const SUMMARY_TYPES = 'results/schemas/summary-types.d.ts';
const DOC_COMMENT = /^\s*\/\*\*[\s\S]*?\*\/\n/gm;

it.skipIf(procfsOnLinux.isMissing)(procfsOnLinux.title('the public declarations are unchanged'), { timeout: BUILD_MS_MAX }, async () => {
  const folder = join(dirname(await builtProgram()), 'library', 'types');
  const text = globSync('**/*.d.ts', { cwd: folder, exclude: [SUMMARY_TYPES] })
    .sort()
    .map((path) => `# node/${path.replace('.d.ts', '.ts')}\n${readFileSync(join(folder, path), 'utf8').replace(DOC_COMMENT, '')}`)
    .join('\n');
  await expect(text).toMatchFileSnapshot('public-api.txt');
});
