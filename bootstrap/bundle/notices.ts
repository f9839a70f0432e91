// Describes the packed Node and addons in a program bundle. The build writes the notices and the SBOM into dist/
// (tools/notices), but it may have run on another machine, with another version of Node.

import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { LIBATOMIC_COMPONENT } from './libatomic.ts';
import { addonPackagesOf, HOST_PLATFORM, type Runtime } from './platform.ts';

export const NOTICES_FILE = 'THIRD-PARTY-NOTICES.txt';
export const SBOM_FILE = 'sbom.cdx.json';

const NODE_PURL_PREFIX = 'pkg:generic/node@';

/** The fields by which scanners recognize Node in an SBOM. */
export const nodeIdentity = (version: string): Record<'name' | 'version' | 'purl' | 'cpe', string> => ({
  name: 'node',
  version,
  purl: `${NODE_PURL_PREFIX}${version}`,
  cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`,
});

/** Reads the files beside the runtime's bin/ folder, because an executable for the instances may not start here. */
export function describeRuntime(runtimePath: string): Record<'version' | 'licensePath', string | undefined> {
  const find = (...paths: string[]): string | undefined => paths.map((path) => join(runtimePath, '../..', path)).find(existsSync);
  // The last place is that in a bundle.
  const licensePath = find('LICENSE', 'share/doc/nodejs/LICENSE', join(basename(dirname(runtimePath)), 'LICENSE'));
  if (runtimePath === process.execPath) return { version: process.versions.node, licensePath };
  const manifestPath = find('package.json');
  return { version: manifestPath && JSON.parse(readFileSync(manifestPath, 'utf8')).version, licensePath };
}

const ADDON_PURL = /^pkg:npm\/%40(koromix|node-datachannel)\/([^@]+)@/;

/** An item of a list in the SBOM: a reference, a component, or the dependencies of one. */
type SbomItem = string | { readonly purl?: string; readonly ref?: string };

const purlOf = (item: SbomItem): string => (typeof item === 'string' ? item : (item.purl ?? item.ref ?? ''));

/** Replaces each item about an addon of the build's platform with one for each packed platform. They have the same version and license. */
function withPackedAddons(items: readonly SbomItem[], runtimes: readonly Runtime[]): SbomItem[] {
  const packed = runtimes.flatMap(({ platform }) => addonPackagesOf(platform));
  const texts = items.flatMap((item) => {
    const text = JSON.stringify(item);
    const [, scope, builtName] = ADDON_PURL.exec(purlOf(item)) ?? [];
    if (builtName === undefined) return [text];
    return packed.filter((name) => name.startsWith(`@${scope}/`)).map((name) => text.replaceAll(builtName, basename(name)));
  });
  return [...new Set(texts)].map((text) => JSON.parse(text));
}

/** Replaces each item about the Node of the build with one for each packed version. */
function withPackedNodes(items: readonly SbomItem[], versions: readonly string[]): SbomItem[] {
  return items.flatMap((item) => {
    const purl = purlOf(item);
    if (!purl.startsWith(NODE_PURL_PREFIX)) return [item];
    return versions.map((version) => JSON.parse(JSON.stringify(item).replaceAll(purl.slice(NODE_PURL_PREFIX.length), version)));
  });
}

/** Adapts the SBOM of the build to the runtimes of a bundle. */
export function sbomFor(builtSbom: string, runtimes: readonly Runtime[]): string {
  const versions = [...new Set(runtimes.flatMap(({ path }) => describeRuntime(path).version ?? []))];
  if (versions.length === 0) return builtSbom;
  const hasOtherPlatforms = runtimes.some(({ platform }) => platform !== HOST_PLATFORM);
  const sbom = JSON.parse(builtSbom, (_key, value) => {
    if (!Array.isArray(value)) return value;
    return withPackedNodes(hasOtherPlatforms ? withPackedAddons(value, runtimes) : value, versions);
  });
  if (runtimes.some(({ libatomicPath }) => libatomicPath !== undefined)) {
    sbom.components.push(LIBATOMIC_COMPONENT);
    sbom.dependencies.push({ ref: LIBATOMIC_COMPONENT.purl, dependsOn: [] });
    sbom.dependencies[0].dependsOn.push(LIBATOMIC_COMPONENT.purl);
  }
  return `${JSON.stringify(sbom, null, 2)}\n`;
}
