// Pins the declarations of the package's public modules. A difference is a change of a promise to users: an addition is
// fine, and anything else needs a new API_VERSION and an upgrade note. Update the file with -u. The fields of the
// summary are pinned with the console's API.

import { expect, it } from 'vitest';
import { libraryDeclarations, SUMMARY_TYPES } from '../../tools/build-library.ts';
import { procfsOnLinux } from '../support/prerequisites.ts';

it.skipIf(procfsOnLinux.isMissing)(procfsOnLinux.title('the public declarations are unchanged'), async () => {
  const text = [...libraryDeclarations()]
    .filter(([source]) => source !== SUMMARY_TYPES)
    .map(([source, declaration]) => `# ${source}\n${declaration.replace(/^\s*\/\*\*[\s\S]*?\*\/\n/gm, '')}`)
    .join('\n');
  await expect(text).toMatchFileSnapshot('public-api.txt');
});
