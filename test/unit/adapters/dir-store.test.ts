// Tests what an interrupted upload leaves in a folder store. The compliance suite covers the rest of the store.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createDirStore } from '../../../node/adapters/dir-store.ts';

it('can read a replaced object whose new hash was never written', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-dir-store-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const store = createDirStore({ path: join(folder, 'store') });
  const { signal } = new AbortController();
  const upload = (text: string) => {
    writeFileSync(join(folder, 'source'), text);
    return store.putFile('list', join(folder, 'source'), { signal });
  };
  expect(await upload('old')).toMatchObject({ ok: true });

  // A folder in the place of the hash's temporary file stops the upload where a killed process can stop.
  mkdirSync(join(folder, 'store', '.quilt', 'list.json.part'));
  expect(await upload('new')).toMatchObject({ ok: false });

  expect(await store.getFile('list', join(folder, 'copy'), signal)).toMatchObject({ ok: true });
  expect(readFileSync(join(folder, 'copy'), 'utf8')).toBe('new');
});
