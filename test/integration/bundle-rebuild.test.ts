// Builds and packs the program twice. The hash of a bundle identifies the code of a run, so the build must be reproducible.

import { execFile } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { HOST_PLATFORM } from '../../bootstrap/bundle/platform.ts';
import { packProgram } from '../../bootstrap/bundle/program-bundle.ts';
import { builtProgram } from '../../node/app/built-program.ts';
import { createMemoryFolder } from '../support/memory-folder.ts';

const folder = createMemoryFolder('quilt-rebuild-');
const pathOf = (name: string): string => join(folder, name);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const BUILD_SCRIPT = join(import.meta.dirname, '../../tools/build.ts');
const TIMEOUT_MS = 600_000;

let firstBuild: { stdout: string; stderr: string };
beforeAll(async () => {
  // This rejects unless the exit code is 0.
  firstBuild = await promisify(execFile)(process.execPath, [BUILD_SCRIPT, '--out', pathOf('first/dist')]);
}, TIMEOUT_MS);

it('the program builds without a warning', () => {
  expect(firstBuild.stderr).toBe('');
});

it('the build writes its entry file last, so that a checkout does not run an interrupted build', () => {
  const writtenFiles = firstBuild.stdout.match(/[\w-]+\.mjs/g);
  expect(writtenFiles).toContain('worker.mjs');
  expect(writtenFiles?.at(-1)).toBe('quilt-swarm.mjs');
});

it('the program bundle contains the console page and is identical after a rebuild', { timeout: TIMEOUT_MS }, async () => {
  writeFileSync(pathOf('runtime'), '#!/bin/sh\n', { mode: 0o755 });
  const rebuilt = await builtProgram(pathOf('second'));
  if (!rebuilt.ok) throw new Error(JSON.stringify(rebuilt.problems));
  const bundles = [];
  for (const [name, distFolder] of Object.entries({ first: pathOf('first/dist'), second: rebuilt.value })) {
    expect(readFileSync(join(distFolder, 'console', 'index.html'), 'utf8')).toContain('<script');
    // A node started from the bundle needs this file to launch instances itself.
    expect(existsSync(join(distFolder, 'spread.py'))).toBe(true);
    const packing = await packProgram({
      distFolder,
      runtimes: [{ platform: HOST_PLATFORM, path: pathOf('runtime') }],
      extras: [],
      outPath: pathOf(`${name}.tar.gz`),
    });
    if (!packing.ok) throw new Error(JSON.stringify(packing.problems));
    bundles.push(packing.value.sha256);
  }
  expect(bundles[1]).toBe(bundles[0]);
});
