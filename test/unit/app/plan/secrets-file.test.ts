// Tests the file in which importers save the credentials that they took out of a scenario.

import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { secretsFileText, writeSecretsFile } from '../../../../node/app/plan/secrets-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-secrets-file-'));
afterAll(() => rmSync(folder, { recursive: true }));

it.each(["it's", `'a' "b"`, 'a # b', ' padded ', 'two\nlines', 'back\\n'])('reads the value %j back unchanged', (token) => {
  expect({ ...parseEnv(secretsFileText({ token, next: 'x' })) }).toEqual({ token, next: 'x' });
});

it('leaves out a value that no quotes can hold, and says how to pass it', () => {
  const text = secretsFileText({ token: '\'"`#\nother=1' });
  expect({ ...parseEnv(text) }).toEqual({});
  expect(text).toContain('--variable-file');
});

it('writes a private file, reuses it for the same values, and never overwrites it', () => {
  const scenario = join(folder, 'shop.yaml');
  const path = join(folder, 'shop.secrets.env');
  expect(writeSecretsFile(scenario, { token: 'first' })).toMatchObject({ value: path });
  expect(writeSecretsFile(scenario, { token: 'first' })).toMatchObject({ value: path });
  expect(writeSecretsFile(scenario, { token: 'second' })).toMatchObject({ value: join(folder, 'shop.secrets-2.env') });
  expect(parseEnv(readFileSync(path, 'utf8')).token).toBe('first');
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

it('reports a file that cannot be written', () => {
  const written = writeSecretsFile(join(folder, 'absent', 'shop.yaml'), { token: 'first' });
  expect(written).toMatchObject({ ok: false, problems: [{ code: 'QUILT_FILE' }] });
});
