// Tests when the build in dist/ is reused. A wrong answer would make the tests run an old program.

import { existsSync, globSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { copyCurrentBuild } from '../../../tools/current-build.ts';

const ROOT_FILES = ['package.json', 'package-lock.json', 'tsconfig.json', 'LICENSE'];
const SOURCES = ['node/page/style.css', 'bootstrap/spread.py', 'scenarios/demo.yaml', 'tools/build.ts'];
const OUTPUTS = ['dist/quilt-swarm.mjs', 'dist/sbom.cdx.json', 'dist/console/index.html'];
const BUILD_TIME_S = 1_000_000;

/** Returns whether the build is copied after `change` has been applied to this path of a freshly built tree. */
function isCopiedAfter(change: (path: string) => void, path: string): boolean {
  const root = mkdtempSync(join(tmpdir(), 'quilt-current-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const file of [...ROOT_FILES, ...SOURCES, ...OUTPUTS]) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), '');
  }
  for (const entry of globSync('**/*', { cwd: root })) utimesSync(join(root, entry), BUILD_TIME_S, BUILD_TIME_S);
  change(join(root, path));
  const isCopied = copyCurrentBuild(root, join(root, 'copy'));
  expect(existsSync(join(root, 'copy', 'console', 'index.html'))).toBe(isCopied);
  return isCopied;
}

const edit = (path: string): void => writeFileSync(path, 'new');

it('copies the build after a change that does not affect it', () => {
  expect(isCopiedAfter(edit, 'README.md')).toBe(true);
});

it.each([...ROOT_FILES, ...SOURCES])('does not copy the build after %s was edited', (path) => {
  expect(isCopiedAfter(edit, path)).toBe(false);
});

it.each([...SOURCES, ...OUTPUTS])('does not copy the build after %s was deleted', (path) => {
  expect(isCopiedAfter(rmSync, path)).toBe(false);
});
