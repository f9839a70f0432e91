// Tests which files a command line of `npm test` selects, in a small generated repository.

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { environmentOf, parseTestOptions, repeatCommand } from '../../../tools/tests/options.ts';
import { selectTests } from '../../../tools/tests/selection.ts';
import { usePrograms } from '../../support/use-programs.ts';

/** Each file has the files that it imports. */
const IMPORTS: Record<string, string[]> = {
  'package.json': [],
  'docs/page.md': [],
  'node/http/client.ts': [],
  'node/http/codec/parser.ts': [],
  'node/http/bytes.ts': [],
  'node/http2/frames.ts': ['../http/bytes.ts'],
  'notes.txt': [],
  '.ci/run': [],
  'test/support/seeds.ts': [],
  'test/support/harness.ts': ['../../node/http/client.ts'],
  'test/unit/http/mirror.test.ts': [],
  'test/unit/http/sample.txt': [],
  'test/long/slow.test.ts': ['../support/harness.ts', 'docs/page.md', '../../.ci/run'],
  'test/long/frames.test.ts': ['../../node/http2/frames.ts', '../support/seeds.ts'],
  'test/smoke/docs.test.ts': [],
  'test/tidy.test.ts': [],
};

const rootPath = mkdtempSync(join(tmpdir(), 'quilt-selection-'));
afterAll(() => rmSync(rootPath, { recursive: true, force: true }));
for (const [path, imports] of Object.entries(IMPORTS)) {
  mkdirSync(join(rootPath, dirname(path)), { recursive: true });
  writeFileSync(join(rootPath, path), imports.map((specifier) => `import * as all from '${specifier}';`).join('\n'));
}
const paths = Object.keys(IMPORTS).filter((path) => path.endsWith('.test.ts'));
const quickPaths = new Set(paths.filter((path) => !path.startsWith('test/long/')));

function select(...argv: string[]): string {
  const selection = selectTests(parseTestOptions(argv), { rootPath, callerFolder: join(rootPath, 'node'), paths, quickPaths });
  return selection.paths.map((path) => basename(path, '.test.ts')).join(' ');
}

it.each([
  [[], 'mirror docs tidy'],
  [['--all'], 'mirror slow frames docs tidy'],
  [['./test/long/'], 'slow frames'],
  [['long/sl'], 'slow'],
  [['./test/long/sl'], 'slow'],
  [['node/http'], 'mirror'],
  [['node/http', '--all'], 'mirror slow'],
  [['node/http/codec/parser.ts'], 'mirror'],
  [['node/http/bytes.ts', '--all'], 'mirror slow frames'],
  [['node/http2'], 'frames'],
  [['http2'], 'frames'],
  [['/slow.test'], 'slow'],
  [['notes.txt'], 'tidy'],
  [['.ci/run', '--all'], 'slow tidy'],
  [['test/support/harness.ts'], 'slow'],
  [['test/unit/http/sample.txt'], 'mirror'],
  [['docs/page.md'], 'docs'],
  [['docs/page.md', '--all'], 'slow docs'],
  [['package.json'], 'mirror docs tidy'],
  [['--fuzz', '2'], 'frames'],
])('with the arguments %j, selects %s', (argv, expected) => {
  expect(select(...argv)).toBe(expected);
});

it.each([
  [['node/http', 'node/htp'], 'node/htp is neither'],
  [['node/http', '--fuzz', '2'], 'has a property test'],
])('refuses the arguments %j', (argv, message) => {
  expect(() => select(...argv)).toThrow(message);
});

it('selects the tests of edited, new and deleted files', (context) => {
  usePrograms(context, 'git');
  const settings = ['user.name=t', 'user.email=t@t', 'commit.gpgsign=false'].flatMap((setting) => ['-c', setting]);
  for (const command of ['init --quiet', 'add .', 'commit --quiet --message all'])
    execFileSync('git', [...settings, ...command.split(' ')], { cwd: rootPath });
  expect(() => select('--changed')).toThrow('no file differs from HEAD');
  expect(() => select('--changed', 'nowhere')).toThrow('an existing commit');
  writeFileSync(join(rootPath, 'test/long/slow.test.ts'), '');
  writeFileSync(join(rootPath, 'docs/new page.md'), '');
  rmSync(join(rootPath, 'node/http/codec'), { recursive: true });
  expect(select('--changed')).toBe('mirror slow docs tidy');
});

it('repeats a failure of npm run fuzz with the same seed and cases', () => {
  const first = parseTestOptions(['--fuzz', '20', '--bare']);
  const repeated = parseTestOptions(repeatCommand(first, 'test/a.test.ts').split(' ').slice(3));
  expect(environmentOf(repeated)).toEqual({ QUILT_TEST_BARE: '1', QUILT_FUZZ_FACTOR: '20', QUILT_FUZZ_SEED: String(first.seed) });
});
