// Tests which Node goes into the program bundle. The build variables are those that real builds report.

import { realpathSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { chooseRuntime } from '../../../../bootstrap/bundle/runtime.ts';

const official = { path: 'official', buildVariables: { node_shared: false, node_shared_gtest_libraries: [] }, isMusl: false };
const condaForge = { path: 'conda', buildVariables: { node_shared: true }, isMusl: false };
const distribution = { path: 'distribution', buildVariables: { node_shared: false, node_shared_openssl: true }, isMusl: false };
const alpine = { ...official, path: 'alpine', isMusl: true };

describe('the runtime of the bundle', () => {
  it.each([official, condaForge, alpine])('is the pinned one when the current Node is $path', (current) => {
    expect(chooseRuntime(false, { pinned: { path: 'pinned', startsHere: !current.isMusl }, current })).toEqual({
      ok: true,
      value: 'pinned',
    });
  });

  it('is the current Node if that is self-contained and no pinned one is installed', () => {
    expect(chooseRuntime(false, { pinned: null, current: official })).toEqual({ ok: true, value: 'official' });
  });

  it.each([
    [condaForge, 'shared libraries'],
    [distribution, 'shared libraries'],
    [alpine, 'musl'],
  ])('is rejected for %o', (current, reason) => {
    expect(chooseRuntime(false, { pinned: null, current })).toMatchObject({
      problems: [{ code: 'QUILT_BUNDLE_RUNTIME', message: expect.stringContaining(reason) }],
    });
  });

  it('is the musl build for the local cloud on Alpine, where the pinned one does not start', () => {
    expect(chooseRuntime(true, { pinned: { path: 'pinned', startsHere: false }, current: alpine })).toEqual({ ok: true, value: 'alpine' });
  });

  it('is found in this checkout', () => {
    const runtime = chooseRuntime();
    expect(runtime.ok && realpathSync(runtime.value)).toMatch(/node_modules\/node-[\w-]+\/bin\/node$/);
  });
});
