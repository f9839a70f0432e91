// Proves that a test cannot use an optional program without declaring it. Vitest runs generated test files behind the
// real gate, with a program named `sipp` in PATH.

import { execFile } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import config from '../vitest.config.ts';

const rootPath = fileURLToPath(new URL('../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'quilt-gate-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const GENERATED_TESTS = {
  'a-declares': `const sipp = needs('sipp');
    it.skipIf(sipp.isMissing)('declared', () => execFileSync('sipp'));
    it('not skipped with its program', () => execFileSync('sipp'));`,
  'b-does-not': `it('undeclared', () => execFileSync('sipp'));
    it('undeclared in a shell', () => execFileSync('sh', ['-c', 'sipp']));
    it('base programs', () => execFileSync('sh', ['-c', 'node --version | grep v']));`,
  'c-one-test': `it('declared by the test', (context) => { usePrograms(context, 'sipp'); execFileSync('sipp'); });
    it('declared by an earlier test', () => execFileSync('sipp'));`,
};

mkdirSync(join(folder, 'bin'));
writeFileSync(join(folder, 'bin', 'sipp'), '#!/bin/sh\n', { mode: 0o755 });
symlinkSync(join(rootPath, 'node_modules'), join(folder, 'node_modules'));
for (const [name, source] of Object.entries(GENERATED_TESTS)) {
  const imports = `import { execFileSync } from 'node:child_process'; import { it } from 'vitest';
    import { needs } from ${JSON.stringify(join(rootPath, 'test/support/prerequisites.ts'))};
    import { usePrograms } from ${JSON.stringify(join(rootPath, 'test/support/use-programs.ts'))};`;
  writeFileSync(join(folder, `${name}.test.ts`), `${imports}\n${source}`);
}
// One process runs all files, as in the `cpu` project: a declaration must not outlast its file.
const setupFiles = [config.test?.setupFiles ?? []].flat().map((path) => join(rootPath, path));
writeFileSync(
  join(folder, 'vitest.config.mjs'),
  `export default ${JSON.stringify({ test: { setupFiles, isolate: false, maxWorkers: 1 } })};`,
);

interface Report {
  readonly testResults: readonly { readonly assertionResults: readonly { readonly title: string; readonly status: string }[] }[];
}

/** Returns the outcome of each generated test by title. */
async function runGeneratedTests(environment: NodeJS.ProcessEnv): Promise<Record<string, string>> {
  const PATH = [join(folder, 'bin'), process.env.PATH].join(delimiter);
  const env = { ...process.env, PATH, QUILT_TEST_MACHINE_PATH: undefined, QUILT_TEST_BARE: undefined, ...environment };
  const args = [join(rootPath, 'node_modules/vitest/vitest.mjs'), 'run', '--no-cache', '--reporter=json', '--outputFile=report.json'];
  rmSync(join(folder, 'report.json'), { force: true });
  await new Promise((resolve) => execFile(process.execPath, args, { cwd: folder, env }, resolve));
  const { testResults } = JSON.parse(readFileSync(join(folder, 'report.json'), 'utf8')) as Report;
  return Object.fromEntries(testResults.flatMap(({ assertionResults }) => assertionResults.map(({ title, status }) => [title, status])));
}

it('fails a test that starts an installed program which its file did not declare', { timeout: 90_000 }, async () => {
  expect(await runGeneratedTests({})).toEqual({
    declared: 'passed',
    'not skipped with its program': 'passed',
    'declared by the test': 'passed',
    'declared by an earlier test': 'failed',
    undeclared: 'failed',
    'undeclared in a shell': 'failed',
    'base programs': 'passed',
  });
});

it('with --bare, also fails a test that is not skipped when its program is missing', { timeout: 90_000 }, async () => {
  expect(await runGeneratedTests({ QUILT_TEST_BARE: '1', CI: 'true' })).toMatchObject({
    declared: 'skipped',
    'declared by the test': 'skipped',
    'not skipped with its program': 'failed',
    'base programs': 'passed',
  });
});

/** Files that may name a folder of system programs, and why. */
const EXEMPT = [
  'test/support/program-gate.ts',
  // These need Debian's own Python, and run only with `npm run test:all` and `npm run test:openstack`.
  'test/support/clouds/swift-server.ts',
  'test/compliance/cloud-openstack-real.test.ts',
];

it('finds no test that bypasses PATH with the absolute path of a program', () => {
  const absolute = /['"`:= ](\/usr(\/local)?)?\/s?bin\b(?!\/(sh|bash|env|chmod)\b)/;
  const lines = globSync('test/**/*.ts', { cwd: rootPath })
    .filter((path) => !EXEMPT.includes(path))
    .flatMap((path) =>
      readFileSync(join(rootPath, path), 'utf8')
        .split('\n')
        .filter((line) => absolute.test(line))
        .map((line) => `${path}: ${line.trim()}`),
    );
  expect(lines).toEqual([]);
});
