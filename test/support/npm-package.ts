// Packs this tree, installs it with npm and runs its command, in a scratch folder that is removed after the importing test
// file. The files of a test run share one archive and one installation. The PATH has no compiler (program-gate.ts).

import { type ChildProcess, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { afterAll, expect } from 'vitest';
import { EXIT } from '../../node/base/errors.ts';
import { createMemoryFolder } from './memory-folder.ts';
import { needFor } from './prerequisites.ts';
import { expectPassed, readSummaryText } from './results/verdicts.ts';
import { buildFolder, linkProgram } from './shared-build.ts';
import { findOlderNode } from './swarm/older-node.ts';

export const rootPath = fileURLToPath(new URL('../..', import.meta.url));
const scratchPath = createMemoryFolder('quilt-package-');
export const pathTo = (...names: string[]): string => join(scratchPath, ...names);
const manifest = JSON.parse(readFileSync(join(rootPath, 'package.json'), 'utf8')) as {
  version: string;
  optionalDependencies: Record<string, string>;
};
export const { version } = manifest;
export const olderNodePath = findOlderNode();
/** The timeout is long because npm unpacks a runtime while other tests are running. */
export const TIMEOUT_MS = 600_000;

/** The most expensive tests run only on request. */
export const isRequested = process.env.QUILT_TEST_INSTALL !== undefined;
export const onRequest = needFor(isRequested ? '' : 'npm run test:install runs it');

const children: ChildProcess[] = [];
// Deleting several installations can take minutes on a busy machine.
afterAll(async () => {
  for (const child of children) child.kill('SIGKILL');
  await rm(scratchPath, { recursive: true, force: true, maxRetries: 3 });
}, 2 * TIMEOUT_MS);

/** Returns a folder that contains only this Node, because its own folder may hold all system programs. */
function folderWithNode(node: string): string {
  const folder = pathTo(node === olderNodePath ? 'older-node' : 'pinned-node');
  if (mkdirSync(folder, { recursive: true }) !== undefined) symlinkSync(node, join(folder, 'node'));
  return folder;
}

/** The environment for npm and the installed command. */
const environmentFor = (node: string): NodeJS.ProcessEnv => ({
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^npm_/i.test(name))),
  PATH: [folderWithNode(node), process.env.PATH].join(delimiter),
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
  npm_config_update_notifier: 'false',
  QUILT_LOCAL_MACHINES: pathTo('machines'),
});

/** Avoids `spawnSync`: a command can take minutes under load, and a test process that blocks for that long is killed. */
export async function run(node: string, folder: string, command: string, ...args: string[]): Promise<{ stdout: string; stderr: string }> {
  mkdirSync(folder, { recursive: true });
  const child = spawn(command, args, { cwd: folder, env: environmentFor(node), stdio: ['ignore', 'pipe', 'pipe'], timeout: TIMEOUT_MS });
  const ended = new Promise((resolve, reject) => child.once('close', resolve).once('error', reject));
  const [stdout, stderr, status] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
  const output = `${command} ${args.join(' ')}: ${stderr}`;
  if (status === EXIT.generatorOverloaded) expectPassed(status, readSummaryText(join(folder, 'runs', 'latest')), output);
  else expect(status, output).toBe(0);
  return { stdout, stderr };
}

/** Starts a long-running command and returns its first line of output. */
export async function serve(node: string, folder: string, command: string, ...args: string[]): Promise<string> {
  const child = spawn(command, args, { cwd: folder, env: environmentFor(node), stdio: ['ignore', 'pipe', 'ignore'] });
  children.push(child);
  return new Promise((resolve) => createInterface({ input: child.stdout }).once('line', resolve));
}

export interface Packed {
  readonly path: string;
  readonly size: number;
  readonly unpackedSize: number;
  readonly files: readonly { readonly path: string }[];
}
export const LEGAL_FILES = ['dist/LICENSE', 'dist/THIRD-PARTY-NOTICES.txt', 'dist/sbom.cdx.json'];

/** Copies the tree without the files that git ignores. */
export function copyTree(to: string): void {
  const excluded = new Set(['.git', 'node_modules', 'dist', 'runs', 'coverage', '.quilt']);
  cpSync(rootPath, to, { recursive: true, filter: (path) => !excluded.has(basename(path)) });
}

/** Creates a project with this tree's lockfile, so that npm finds the packages in its cache and new releases cannot affect the test. */
export function createLockedProject(folder: string): void {
  cpSync(join(rootPath, 'package-lock.json'), join(folder, 'package-lock.json'));
  writeFileSync(join(folder, 'package.json'), '{}');
}

/** Installs into a new project, and fails if npm prints an unexpected warning. */
export async function install(node: string, folder: string, ...args: string[]): Promise<void> {
  createLockedProject(folder);
  const { stderr } = await run(node, folder, 'npm', 'install', ...args);
  // Some libraries ask for a newer Node than the one that only starts the pinned runtime, and some have install scripts.
  const expectedLine = /^(npm warn (EBADENGINE|deprecated|(allow|install)-scripts|skipping integrity check)|$)/i;
  expect(stderr.split('\n').filter((line) => !expectedLine.test(line))).toEqual([]);
}

/** Returns a folder that lasts for the test run. If several files fill it at once, the first to finish wins. */
async function sharedFolder(name: string, fill: (folder: string) => Promise<void>): Promise<string> {
  const folder = join(buildFolder(), name);
  if (existsSync(folder)) return folder;
  const draft = mkdtempSync(`${folder}-`);
  await fill(draft);
  try {
    renameSync(draft, folder);
  } catch (error) {
    if (!existsSync(folder)) throw error;
  }
  return folder;
}

/** Returns what `npm pack` makes of this tree with the test run's shared build. */
export async function sharedArchive(): Promise<Packed> {
  const folder = await sharedFolder('archive', async (draft) => {
    copyTree(pathTo('tree'));
    await linkProgram(pathTo('tree', 'dist'), { hasPage: true });
    const flags = ['--json', '--silent', '--ignore-scripts', '--pack-destination', draft];
    const { stdout } = await run(process.execPath, pathTo('tree'), 'npm', 'pack', ...flags);
    writeFileSync(join(draft, 'packed.json'), stdout);
  });
  const [{ filename, ...packed }] = JSON.parse(readFileSync(join(folder, 'packed.json'), 'utf8'));
  return { ...packed, path: join(folder, filename) };
}

/** The scope holds the addons of node-datachannel. */
const OPTIONAL_PACKAGES = [...Object.keys(manifest.optionalDependencies), '@node-datachannel'];

function copyPackages(from: string, to: string, optionalPackages: readonly string[]): void {
  for (const name of ['quilt-swarm', '.bin/quilt-swarm', ...optionalPackages]) {
    const path = join('node_modules', name);
    if (existsSync(join(from, path))) cpSync(join(from, path), join(to, path), { recursive: true, verbatimSymlinks: true });
  }
}

/**
 * Gives `folder` a copy of what npm has installed from the archive on the system's Node, and returns the command. The copy has
 * no dependencies but `optionalPackages`: the program and its types must work without the others, as in the program bundle.
 */
export async function copyInstallation(folder: string, optionalPackages = OPTIONAL_PACKAGES): Promise<string> {
  const installation = await sharedFolder('installation', async (draft) => {
    const project = pathTo('installation');
    await install(olderNodePath ?? process.execPath, project, (await sharedArchive()).path);
    const installed = readdirSync(join(project, 'node_modules'));
    expect(installed).toEqual(expect.arrayContaining(['libp2p', 'fastify', 'ws', 'tar']));
    expect(installed).not.toContain('vitest');
    copyPackages(project, draft, OPTIONAL_PACKAGES);
  });
  copyPackages(installation, folder, optionalPackages);
  return join(folder, 'node_modules', '.bin', 'quilt-swarm');
}
