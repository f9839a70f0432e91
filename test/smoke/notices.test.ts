// Compares package.json with what the bundlers read, and checks the notices and the SBOM of the build and the program bundle.

import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { NOTICES_FILE, nodeIdentity, SBOM_FILE, sbomFor } from '../../bootstrap/bundle/notices.ts';
import { HOST_PLATFORM } from '../../bootstrap/bundle/platform.ts';
import { packProgram } from '../../bootstrap/bundle/program-bundle.ts';
import manifest from '../../package.json' with { type: 'json' };
import { npmPurl, readPackage, readText } from '../../tools/notices/component.ts';
import { BUILD_MS_MAX, builtProgram } from '../support/shared-build.ts';

interface Sbom {
  readonly components: readonly { readonly 'bom-ref': string; readonly name: string; readonly version?: string }[];
  /** The first entry is the program's. */
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[];
}

const scratchPath = mkdtempSync(join(tmpdir(), 'quilt-notices-'));
afterAll(() => rmSync(scratchPath, { recursive: true, force: true }));

function folderWith(files: Record<string, string>): string {
  const folder = mkdtempSync(join(scratchPath, 'files-'));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return folder;
}

let distFolder: string;
let sbom: Sbom;
let notices: string;
beforeAll(async () => {
  distFolder = dirname(await builtProgram());
  sbom = JSON.parse(readText(distFolder, SBOM_FILE));
  notices = readText(distFolder, NOTICES_FILE);
}, BUILD_MS_MAX);

const versionsOf = (name: string) => sbom.components.filter((each) => each.name === name).map(({ version }) => version);

function expectConnected({ components, dependencies }: Sbom): void {
  const referenced = new Set(dependencies.flatMap(({ dependsOn }) => dependsOn));
  expect([...referenced].sort()).toEqual(components.map((each) => each['bom-ref']).sort());
}

describe('package.json', () => {
  const purlsOf = (declared: Record<string, string>): string[] =>
    Object.entries(declared).map(([key, specifier]) => {
      const [, name = key, version = specifier] = /^npm:(.+)@(.+)$/.exec(specifier) ?? [];
      return npmPurl(name, version);
    });

  it('declares the packages that the program imports, at exactly their bundled versions', () => {
    const declared = purlsOf({ ...manifest.dependencies, ...manifest.devDependencies, ...manifest.optionalDependencies });
    const imported = sbom.dependencies[0]?.dependsOn.filter((purl) => purl.startsWith('pkg:npm/'));
    expect(imported).toContain(npmPurl('libp2p', manifest.devDependencies.libp2p));
    expect(imported?.filter((purl) => !declared.includes(purl))).toEqual([]);
    // The mesh patches a private member of @libp2p/utils through Noise, so there must be only one copy.
    const { '@libp2p/interface': interfaceVersion, '@libp2p/utils': utilsVersion } = manifest.devDependencies;
    expect([versionsOf('@libp2p/interface'), versionsOf('@libp2p/utils')]).toEqual([[interfaceVersion], [utilsVersion]]);
  });
});

describe('the notices and the SBOM', () => {
  it('list the same components, each of which another one needs', () => {
    expect(sbom.components.filter(({ name, version = '' }) => !notices.includes(`\n${name} ${version}`))).toEqual([]);
    expectConnected(sbom);
  });

  it.each([
    ['zod', 'Colin McDonnell'],
    ['@codemirror/view', 'Marijn Haverbeke'],
    ['libp2p', 'Apache License'],
    ['leveldb', 'The LevelDB Authors'],
    ['libdatachannel', 'Mozilla Public License Version 2.0'],
    ['openssl', 'Apache License'],
    ['pngjs', 'pngjs'],
    ['node', 'V8 project authors'],
  ])('reproduce the terms of %s', (name, text) => {
    const sections = notices.split(/^={80}$/m);
    const headingIndex = sections.findIndex((section) => section.includes(`\n${name} ${versionsOf(name)[0]}`));
    expect(sections[headingIndex + 1]).toContain(text);
  });

  it('cover these versions of the native packages; check tools/notices/embedded.ts for others', () => {
    const checked = { 'classic-level': '3.0.0', esbuild: '0.28.2', highs: '1.15.4', koffi: '3.5.1', 'node-datachannel': '0.34.0' };
    for (const [name, version] of Object.entries(checked)) expect(versionsOf(name), name).toEqual([version]);
  });

  it.each(['GPL-3.0-only', '(MIT AND SSPL-1.0)', undefined])('reject a package with the license %s', (license) => {
    const folder = folderWith({ 'package.json': JSON.stringify({ name: 'example', version: '1.0.0', license }) });
    expect(() => readPackage(folder)).toThrow('example has the license');
  });

  it('are in the program bundle, with the license and version of the packed Node', async () => {
    const runtime = folderWith({ 'bin/node': '', LICENSE: 'the terms of Node', 'package.json': '{"version":"24.0.1"}' });
    const smallDist = folderWith({ 'quilt-swarm.mjs': '' });
    for (const name of ['LICENSE', NOTICES_FILE, SBOM_FILE]) cpSync(join(distFolder, name), join(smallDist, name));
    const outPath = join(scratchPath, 'bundle.tar.gz');
    await packProgram({
      distFolder: smallDist,
      runtimes: [{ platform: HOST_PLATFORM, path: join(runtime, 'bin/node') }],
      extras: [],
      outPath,
    });
    execFileSync('tar', ['-xzf', outPath, '-C', scratchPath]);

    expect(readText(scratchPath, 'dist/LICENSE')).toContain('Apache License');
    expect(readText(scratchPath, 'dist', NOTICES_FILE)).toBe(notices);
    expect(readText(scratchPath, 'runtime/LICENSE')).toBe('the terms of Node');
    const packedSbom: Sbom = JSON.parse(readText(scratchPath, 'dist', SBOM_FILE));
    expect(packedSbom.components.filter(({ name }) => name === 'node')).toMatchObject([nodeIdentity('24.0.1')]);
    expectConnected(packedSbom);
  });

  it('list a packed libatomic', () => {
    const runtimes = [{ platform: HOST_PLATFORM, path: process.execPath, libatomicPath: 'libatomic.so.1' }];
    const packedSbom: Sbom = JSON.parse(sbomFor(readText(distFolder, SBOM_FILE), runtimes));
    expect(packedSbom.components.filter(({ name }) => name === 'libatomic')).toHaveLength(1);
    expectConnected(packedSbom);
  });

  it('list each packed version of Node', () => {
    const downloaded = join(folderWith({ 'bin/node': '', 'package.json': '{"version":"26.99.0"}' }), 'bin/node');
    const runtimes = [process.execPath, downloaded].map((path) => ({ platform: HOST_PLATFORM, path }));
    const mixed: Sbom = JSON.parse(sbomFor(readText(distFolder, SBOM_FILE), runtimes));
    expect(mixed.components.filter(({ name }) => name === 'node')).toMatchObject([process.versions.node, '26.99.0'].map(nodeIdentity));
    expectConnected(mixed);
  });

  it('list the addons of each packed platform', () => {
    const runtimes = (['linux-arm64', 'linux-x64'] as const).map((platform) => ({ platform, path: process.execPath }));
    const mixed: Sbom = JSON.parse(sbomFor(readText(distFolder, SBOM_FILE), runtimes));
    const addons = mixed.components.map(({ name }) => name).filter((name) => name.startsWith('@node-datachannel/'));
    expect(addons).toEqual(['@node-datachannel/linux-arm64-gnu', '@node-datachannel/linux-x64-gnu']);
    expectConnected(mixed);
  });
});
