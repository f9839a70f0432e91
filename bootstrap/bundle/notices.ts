// Adds the packed Node's license and version to a program bundle. The build writes the notices and the SBOM into dist/
// (tools/notices), but it may have run on another machine, with another version of Node.

import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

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
  const licensePath = find('LICENSE', 'share/doc/nodejs/LICENSE');
  if (runtimePath === process.execPath) return { version: process.versions.node, licensePath };
  const manifestPath = find('package.json');
  return { version: manifestPath && JSON.parse(readFileSync(manifestPath, 'utf8')).version, licensePath };
}

export function addRuntimeNotices(runtimePath: string, bundleFolder: string): void {
  const { version, licensePath } = describeRuntime(runtimePath);
  if (licensePath !== undefined) copyFileSync(licensePath, join(bundleFolder, 'runtime', 'LICENSE'));
  const sbomPath = join(bundleFolder, 'dist', SBOM_FILE);
  if (version === undefined || !existsSync(sbomPath)) return;

  const node = nodeIdentity(version);
  // JSON.parse visits the fields of a component before the component.
  const sbom = JSON.parse(readFileSync(sbomPath, 'utf8'), (_key, value) => {
    if (typeof value === 'string') return value.startsWith(NODE_PURL_PREFIX) ? node.purl : value;
    return value?.purl === node.purl ? { ...value, ...node } : value;
  });
  writeFileSync(sbomPath, `${JSON.stringify(sbom, null, 2)}\n`);
}
