// Pins the declarations of the package's public modules. A difference is a change of a promise to users: an addition is
// fine, and anything else needs a new API_VERSION and an upgrade note. Update the file with -u. The fields of the
// summary are pinned with the console's API, and the script API by its own names.

import { expect, it } from 'vitest';
import { LIBRARY_ENTRIES, libraryDeclarations } from '../../tools/build-library.ts';

it('the public declarations are unchanged', async () => {
  const declarations = libraryDeclarations();
  const { index, plugin, compliance } = LIBRARY_ENTRIES;
  const text = [index, plugin, compliance, 'node/library/compliance/case.ts']
    .map((source) => `# ${source}\n${declarations.get(source)?.replace(/^\s*\/\*\*[\s\S]*?\*\/\n/gm, '')}`)
    .join('\n');
  await expect(text).toMatchFileSnapshot('public-api.txt');
});
