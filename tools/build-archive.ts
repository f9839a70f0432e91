// Gives the package that users install its own package.json, without the packages that dist/ already contains. The
// repository's package.json is never written, so no failed or interrupted `npm pack` can leave it changed.
//
// npm has no hook that supplies another manifest, so this script runs afterwards. As `postpack`, it rewrites the archive. As
// `postprepare`, it rewrites the temporary clone from which npm packs a git URL, because npm runs no `postpack` for that.

import { hash } from 'node:crypto';
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { createSync, extractSync } from 'tar';
import { environmentVariable } from '../node/adapters/environment.ts';
import { err } from '../node/adapters/terminal.ts';
import manifest from '../package.json' with { type: 'json' };

const rootPath = resolve(import.meta.dirname, '..');

/** Scripts and plug-ins in a user's project may import these without installing them. Each has no dependencies. */
const IMPORTED_BY_USERS = ['ws', 'yaml', 'zod'] as const;
/** dist/node_modules has their JavaScript, so only their binaries are installed. npm would also warn about their install scripts. */
const LOADERS = ['esbuild', 'koffi', 'node-datachannel'];
/** The variants of the addon of node-datachannel. npm selects the one for the platform. */
const DATA_CHANNEL_PLATFORMS = ['darwin-arm64', 'darwin-x64', 'linux-arm64-gnu', 'linux-arm64-musl', 'linux-x64-gnu', 'linux-x64-musl'];
/** The date that npm gives every file, which makes the archive reproducible. */
const FILE_DATE = new Date('1985-10-26T08:15:00Z');

function installedManifest(): string {
  const { scripts, dependencies, optionalDependencies, devDependencies, overrides: _, allowScripts: __, ...description } = manifest;
  const libraries = IMPORTED_BY_USERS.map((name) => [name, dependencies[name]]);
  const binaries = Object.entries(optionalDependencies).filter(([name]) => !LOADERS.includes(name));
  const addons = DATA_CHANNEL_PLATFORMS.map((platform) => [`@node-datachannel/${platform}`, optionalDependencies['node-datachannel']]);
  const installed = {
    ...description,
    // bootstrap/Dockerfile uses this script. The others need the sources.
    scripts: { start: scripts.start },
    // The public types refer to those of Node.
    dependencies: { '@types/node': devDependencies['@types/node'], ...Object.fromEntries(libraries) },
    optionalDependencies: Object.fromEntries([...binaries, ...addons]),
  };
  return `${JSON.stringify(installed, null, 2)}\n`;
}

function rewriteArchive(path: string): void {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-archive-'));
  const partialPath = `${path}.partial`;
  try {
    const names: string[] = [];
    extractSync({ file: path, cwd: folder, chmod: true, processUmask: 0, onEntry: (entry) => names.push(entry.path) });
    writeFileSync(join(folder, 'package', 'package.json'), installedManifest());
    createSync({ file: partialPath, cwd: folder, portable: true, mtime: FILE_DATE, gzip: { level: 9 } }, names);
    renameSync(partialPath, path);
  } finally {
    for (const each of [folder, partialPath]) rmSync(each, { recursive: true, force: true });
  }
  const integrity = `sha512-${hash('sha512', readFileSync(path), 'base64')}`;
  err(`removed the bundled dependencies from ${basename(path)}, so the checksums that npm prints do not apply`);
  err(`its integrity is ${integrity}`);
}

if (environmentVariable('npm_lifecycle_event') === 'postprepare') {
  const isTemporaryClone = environmentVariable('_PACOTE_NO_PREPARE_') !== undefined && basename(rootPath).startsWith('git-clone');
  if (isTemporaryClone) writeFileSync(join(rootPath, 'package.json'), installedManifest());
} else if (environmentVariable('npm_config_dry_run') !== 'true') {
  const destination = resolve(environmentVariable('INIT_CWD') ?? '.', environmentVariable('npm_config_pack_destination') ?? '.');
  rewriteArchive(join(destination, `${manifest.name}-${manifest.version}.tgz`));
}
