// Packs this tree, installs it with npm and runs its command, in a scratch folder that is removed after the importing test
// file. The files of a test run share one archive and one installation. The PATH has no compiler (program-gate.ts).
// A command runs as the owner of its folder, and root never owns a user's project.

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { afterAll, expect } from 'vitest';
import { EXIT } from '../../node/base/errors.ts';
import manifest from '../../package.json' with { type: 'json' };
import { createMemoryFolder } from './memory-folder.ts';
import { needFor } from './prerequisites.ts';
import { expectPassed, readSummaryText } from './results/verdicts.ts';
import { buildFolder, linkProgram } from './shared-build.ts';

export const rootPath = fileURLToPath(new URL('../..', import.meta.url));
const scratchPath = createMemoryFolder('quilt-package-');
chmodSync(scratchPath, 0o755);
export const pathTo = (...names: string[]): string => join(scratchPath, ...names);
export const { version } = manifest;
/** The timeout is long because npm installs packages while other tests are running. */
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

const NOBODY = '65534:65534';

/** If the tests run as root, gives the folder and its content to an ordinary user, but not what its links point to. */
export function giveToUser(folder: string): string {
  mkdirSync(folder, { recursive: true });
  if (process.getuid?.() === 0) execFileSync('chown', ['-hR', NOBODY, folder]);
  return folder;
}

const userHome = giveToUser(pathTo('home'));
export const userCache = join(userHome, 'cache');
/** Another user cannot write to the folders of the test run. */
const USER_VARIABLES = { HOME: userHome, XDG_STATE_HOME: join(userHome, 'state'), NODE_COMPILE_CACHE: join(userHome, 'compiled') };

/** A version manager may have put Node into the home folder of root, in which case the user gets a copy. */
const nodeFolder = pathTo('runtime');
mkdirSync(nodeFolder);
const canUserStartNode = spawnSync(process.execPath, ['--version'], spawnOptions(userHome)).status === 0;
if (canUserStartNode) symlinkSync(process.execPath, join(nodeFolder, 'node'));
else cpSync(process.execPath, join(nodeFolder, 'node'));

/** Returns the options with which npm or the installed command runs in `folder`, as its owner. */
export function spawnOptions(folder: string): { cwd: string; env: NodeJS.ProcessEnv; uid?: number; gid?: number } {
  const { uid, gid } = statSync(folder);
  const isOtherUser = uid !== process.getuid?.();
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^npm_/i.test(name))),
    ...(isOtherUser && USER_VARIABLES),
    XDG_CACHE_HOME: userCache,
    PATH: [nodeFolder, process.env.PATH].join(delimiter),
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
    npm_config_update_notifier: 'false',
    QUILT_LOCAL_MACHINES: join(userHome, 'machines'),
  };
  return { cwd: folder, env, ...(isOtherUser && { uid, gid }) };
}

export interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

/** Avoids `spawnSync`: a command can take minutes under load, and a test process that blocks for that long is killed. */
export async function run(folder: string, command: string, ...args: string[]): Promise<Output> {
  mkdirSync(folder, { recursive: true });
  const child = spawn(command, args, { ...spawnOptions(folder), stdio: ['ignore', 'pipe', 'pipe'], timeout: TIMEOUT_MS });
  const ended = new Promise((resolve, reject) => child.once('close', resolve).once('error', reject));
  const [stdout, stderr, status] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
  const output = `${command} ${args.join(' ')}: ${stderr}`;
  if (status === EXIT.generatorOverloaded) expectPassed(status, readSummaryText(join(folder, 'runs', 'latest')), output);
  else expect(status, output).toBe(0);
  return { stdout, stderr };
}

/** Starts a long-running command and returns its first line of output. */
export async function serve(folder: string, command: string, ...args: string[]): Promise<string> {
  const child = spawn(command, args, { ...spawnOptions(folder), stdio: ['ignore', 'pipe', 'ignore'] });
  children.push(child);
  return new Promise((resolve) => createInterface({ input: child.stdout }).once('line', resolve));
}

export interface Packed {
  readonly path: string;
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

/** Returns a folder that lasts for the test run. If several files fill it at once, the first to finish wins. */
async function sharedFolder(name: string, fill: (folder: string) => Promise<void>): Promise<string> {
  const folder = join(buildFolder(), name);
  if (existsSync(folder)) return folder;
  const draft = mkdtempSync(`${folder}-`);
  chmodSync(draft, 0o755);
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
    const { stdout } = await run(pathTo('tree'), 'npm', 'pack', '--json', '--ignore-scripts', '--pack-destination', draft);
    writeFileSync(join(draft, 'packed.json'), stdout);
  });
  const [{ filename, files }] = JSON.parse(readFileSync(join(folder, 'packed.json'), 'utf8'));
  return { files, path: join(folder, filename) };
}

export const INSTALLED_BYTES_MAX = 90e6;

export const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true }).flatMap((entry) =>
    entry.isFile() ? join(entry.parentPath, entry.name) : [],
  );
export const sizeBytesOf = (folder: string): number => filesIn(folder).reduce((sum, path) => sum + statSync(path).size, 0);

export interface Installation {
  /** The path of node_modules. */
  readonly packages: string;
  readonly command: string;
  readonly npmOutput: Output;
}

/** Returns what npm has installed from the archive. Tests must not change it. */
export async function sharedInstallation(): Promise<Installation> {
  const folder = await sharedFolder('installation', async (draft) => {
    createLockedProject(draft);
    const output = await run(draft, 'npm', 'install', (await sharedArchive()).path);
    writeFileSync(join(draft, 'output.json'), JSON.stringify(output));
  });
  const packages = join(folder, 'node_modules');
  return {
    packages,
    command: join(packages, '.bin', 'quilt-swarm'),
    npmOutput: JSON.parse(readFileSync(join(folder, 'output.json'), 'utf8')),
  };
}
