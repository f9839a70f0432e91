// Compiles user code as the operator's machine does, and loads the result from a bundle as a worker does.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { importCompiled, locateError } from '../../../node/api/user-code.ts';
import { builderIn, scenarioFiles } from '../../../node/app/plan/read-scenario.ts';
import { renderProblem } from '../../../node/base/yaml/problems.ts';
import { derivedFilesOf } from '../../../node/scenario/derived-files.ts';

const root = mkdtempSync(join(tmpdir(), 'quilt-code-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

function folderWith(files: Iterable<readonly [string, string | Uint8Array]>) {
  const folder = mkdtempSync(join(root, 'ü ('));
  for (const [path, content] of files) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
  return folder;
}

function compile(files: Record<string, string | Uint8Array>, specifier = './test.ts') {
  const folder = folderWith(Object.entries(files));
  const built = new Map<string, Uint8Array>();
  const derived = derivedFilesOf(scenarioFiles(folder), { ...builderIn(folder, null), built });
  const result = derived.compile(specifier, 'plugin');
  const problems = result.ok
    ? []
    : result.problems.map((each) => renderProblem({ ...each, ...(each.file && { file: relative(folder, each.file) }) }));
  return { result, built, problems };
}

const nativePackage = {
  'node_modules/fast/package.json': '{"name":"fast"}',
  'node_modules/fast/binding.gyp': '',
  'node_modules/fast/index.js': '',
};

describe('compiling user code', { timeout: 120_000 }, () => {
  it('gives a module that runs without its sources, and locates its errors', async () => {
    const { result, built, problems } = compile(
      {
        ...nativePackage,
        'tests/test.ts': Buffer.from(
          `\ufeffimport shout from 'shout';\nimport word from './word.TXT';\nexport const text: string = shout(word + 'é');\nexport function fail() {\n  shout(null);\n}`,
          'utf16le',
        ),
        'tests/word.TXT': 'caf',
        'node_modules/shout/package.json': '{"name":"shout","optionalDependencies":{"fast":"1"}}',
        'node_modules/shout/index.js': `try { require('fast') } catch {}\nrequire('node:os');\nmodule.exports = (text) => text.toUpperCase();`,
      },
      './tests/test.ts',
    );
    expect(problems).toEqual([]);
    const unpacked = folderWith(built);
    const onNode = derivedFilesOf(scenarioFiles(unpacked)).compile('./tests/test.ts', 'plugin');
    expect(onNode).toEqual(result);
    if (!onNode.ok) return;
    expect(onNode.value.exports).toEqual(['fail', 'text']);
    expect(built.size).toBe(3);
    const module = await importCompiled(unpacked, onNode.value, {});
    expect(module.text).toBe('CAFÉ');
    expect(locateError(new Error('elsewhere'))).toBeNull();
  });

  it('reports every error of the source with its position', () => {
    const source = `import 'absent/part';\nimport 'fast';\nimport 'k6/http';\nimport './broken.ts';`;
    expect(compile({ ...nativePackage, 'test.ts': source, 'broken.ts': `const é = 'é' +;` }).problems).toEqual([
      'broken.ts:1:16  Unexpected ";"',
      'test.ts:1:8  cannot find absent/part  (install it with npm install absent)',
      'test.ts:2:8  fast is a native module, which cannot be sent to other machines  (use a package in JavaScript or WebAssembly, or run the program with type: exec)',
      'test.ts:3:8  cannot find k6/http  (this is a k6 script: use type: k6)',
    ]);
  });

  it('reports a file that is read but would not be sent', () => {
    const files = { 'test.ts': `import { readFileSync } from 'node:fs';\n\nreadFileSync('users.json');`, 'users.json': '[]' };
    expect(compile(files).problems).toEqual([expect.stringMatching(/^test\.ts:3:1 .*ENOENT.*only imported files are sent/)]);
  });

  it('reports a module that ends its process', () => {
    expect(compile({ 'test.ts': 'process.exit(3)' }).problems).toEqual([
      'test.ts:1:9  ./test.ts could not be loaded: process.exit() was called',
    ]);
  });
});
