// Tests optimistic concurrency for scenario files: a file that has changed since the client read it is neither
// overwritten nor started.

import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createCatapult } from '../../../../node/console/server/catapult.ts';
import { createScenarioFolder, scenarioEtag } from '../../../../node/console/server/scenario-folder.ts';

let root: string;
beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'quilt-scenarios-')));
  writeFileSync(join(root, 'a.yaml'), 'name: theirs\n');
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const changed = { ok: false, problems: [{ code: 'QUILT_CONSOLE_CHANGED', message: expect.stringContaining('a.yaml has changed') }] };

it('overwrites only the expected version, or any version if none is given', () => {
  const { save } = createScenarioFolder(root);
  expect(save('a.yaml', 'name: mine\n', scenarioEtag('name: before\n'))).toMatchObject(changed);
  expect(readFileSync(join(root, 'a.yaml'), 'utf8')).toBe('name: theirs\n');
  expect(save('a.yaml', 'name: mine\n', scenarioEtag('name: theirs\n'))).toMatchObject({ ok: true });
  expect(save('a.yaml', 'name: again\n')).toMatchObject({ ok: true });
  rmSync(join(root, 'a.yaml'));
  expect(save('a.yaml', 'name: mine\n', scenarioEtag('name: again\n'))).toMatchObject({ ok: false });
});

it('does not start a file that has changed', async () => {
  const { start } = createCatapult(root);
  expect(await start({ path: 'a.yaml', version: scenarioEtag('name: before\n'), variables: {}, nodes: 1 })).toMatchObject(changed);
});

it('lists a file that is not UTF-8, and refuses to open it, so that saving cannot corrupt it', () => {
  writeFileSync(join(root, 'a.yaml'), Buffer.from('groups: {}\nname: Grüße\n', 'latin1'));
  const folder = createScenarioFolder(root);
  const refusal = { ok: false, problems: [{ message: 'a.yaml, line 2: is not UTF-8 text', hint: 'save it as UTF-8' }] };
  expect(folder.scenarios()).toContainEqual(expect.objectContaining({ path: 'a.yaml' }));
  expect([folder.read('a.yaml'), folder.source('a.yaml')]).toMatchObject([refusal, refusal]);
});
