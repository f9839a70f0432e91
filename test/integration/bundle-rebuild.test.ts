// Builds and packs the program twice. The hash of a bundle identifies the code of a run, so the build must be reproducible.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { HOST_PLATFORM } from '../../bootstrap/bundle/platform.ts';
import { packProgram } from '../../bootstrap/bundle/program-bundle.ts';
import { builtProgram } from '../../node/app/built-program.ts';
import { createMemoryFolder } from '../support/memory-folder.ts';

const folder = createMemoryFolder('quilt-rebuild-');
const pathOf = (name: string): string => join(folder, name);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('the program bundle contains the console page and is identical after a rebuild', { timeout: 600_000 }, async () => {
  writeFileSync(pathOf('runtime'), '#!/bin/sh\n', { mode: 0o755 });
  const bundles = [];
  for (const name of ['first', 'second']) {
    const built = await builtProgram(pathOf(name));
    if (!built.ok) throw new Error(JSON.stringify(built.problems));
    expect(readFileSync(join(built.value, 'console', 'index.html'), 'utf8')).toContain('<script');
    // A node started from the bundle needs this file to launch instances itself.
    expect(existsSync(join(built.value, 'spread.py'))).toBe(true);
    const packing = await packProgram({
      distFolder: built.value,
      runtimes: [{ platform: HOST_PLATFORM, path: pathOf('runtime') }],
      extras: [],
      outPath: pathOf(`${name}.tar.gz`),
    });
    if (!packing.ok) throw new Error(JSON.stringify(packing.problems));
    bundles.push(packing.value.sha256);
  }
  expect(bundles[1]).toBe(bundles[0]);
});
