// Users tell by the version number whether two machines can form a swarm, so a new wire version needs a new number.

import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { WIRE_VERSION } from '../../node/core/messages.ts';
import manifest from '../../package.json' with { type: 'json' };
import { LAST_RELEASE } from '../../tools/bench/shared/installation.ts';
import { linkedFiles, read } from '../support/docs/pages.ts';

/** Add a row after each release, and never change one. */
const RELEASES = [
  { commit: 'd10c96f', version: '0.1.0', wireVersion: 1 },
  { commit: '2615698b', version: '0.1.0', wireVersion: 1 },
  { commit: 'e9befba5', version: '0.3.0', wireVersion: 2 },
  { commit: 'e850f7f9', version: '0.3.0', wireVersion: 3 },
  { commit: '411175e4', version: '0.4.0', wireVersion: 4 },
  { commit: 'a6e31f57', version: '0.5.0', wireVersion: 5 },
];

it('shares its version number with no release that has another wire version', () => {
  const incompatibleVersions = RELEASES.filter(({ wireVersion }) => wireVersion !== WIRE_VERSION).map(({ version }) => version);
  expect(incompatibleVersions, 'increase the version in package.json').not.toContain(manifest.version);
});

it('knows the last release', () => {
  expect(RELEASES.at(-1)?.commit).toBe(LAST_RELEASE);
});

it('has the samples of every release', () => {
  const folders = readdirSync(new URL('released', import.meta.url));
  expect(folders.sort(), 'see "Make a release" in docs/develop/contributing.md').toEqual(RELEASES.map(({ commit }) => commit).sort());
});

it('has the same version in the lock file and at the top of the changelog', () => {
  expect(JSON.parse(read('package-lock.json')).version).toBe(manifest.version);
  expect(linkedFiles('CHANGELOG.md')[0]).toBe(`docs/releases/${manifest.version}.md`);
});
