// Tests which Node goes into the program bundle. The build variables are those that real builds report.

import { describe, expect, it } from 'vitest';
import { canPack, obtainRuntimes } from '../../../../bootstrap/bundle/runtime.ts';

const official = { buildVariables: { node_shared: false, node_shared_gtest_libraries: [] }, isMusl: false };
const condaForge = { buildVariables: { node_shared: true }, isMusl: false };
const distribution = { buildVariables: { node_shared: false, node_shared_openssl: true }, isMusl: false };

describe('the runtime of the bundle', () => {
  it.each([
    { name: 'an official build', build: official, forOthers: true, forItself: true },
    { name: 'conda-forge', build: condaForge, forOthers: false, forItself: false },
    { name: 'a distribution', build: distribution, forOthers: false, forItself: false },
    { name: 'the Alpine image', build: { ...official, isMusl: true }, forOthers: false, forItself: true },
    { name: "Alpine's own package", build: { ...distribution, isMusl: true }, forOthers: false, forItself: true },
  ])('can be the Node of $name for other machines: $forOthers, and for its own: $forItself', ({ build, forOthers, forItself }) => {
    expect([canPack(build, false), canPack(build, true)]).toEqual([forOthers, forItself]);
  });

  it('is refused for a platform without a download', async () => {
    expect(await obtainRuntimes(['aix-ppc64'], () => {})).toMatchObject({ problems: [{ code: 'QUILT_BUNDLE_RUNTIME' }] });
  });
});
