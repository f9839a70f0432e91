// Packs this tree, installs it with npm and runs its command, in a scratch folder that is removed after the importing test
// file. The PATH has no compiler (program-gate.ts).

import { type ChildProcess, spawn } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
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
import { linkProgram } from './shared-build.ts';
import { findOlderNode } from './swarm/older-node.ts';

export const rootPath = fileURLToPath(new URL('../..', import.meta.url));
const scratchPath = createMemoryFolder('quilt-package-');
export const pathTo = (...names: string[]): string => join(scratchPath, ...names);
export const { version, dependencies, optionalDependencies } = JSON.parse(readFileSync(join(rootPath, 'package.json'), 'utf8')) as {
  version: string;
  dependencies: Record<string, string>;
  optionalDependencies: Record<string, string>;
};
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
  readonly filename: string;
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

/** Installs with this tree's lockfile, so that npm finds the packages in its cache and new releases cannot affect the test. */
export async function install(node: string, folder: string, ...args: string[]): Promise<void> {
  cpSync(join(rootPath, 'package-lock.json'), join(folder, 'package-lock.json'));
  writeFileSync(join(folder, 'package.json'), '{}');
  const { stderr } = await run(node, folder, 'npm', 'install', ...args);
  // Some libraries ask for a newer Node than the one that only starts the pinned runtime, and some have install scripts.
  const expectedLine = /^(npm warn (EBADENGINE|deprecated|(allow|install)-scripts|skipping integrity check)|$)/i;
  expect(stderr.split('\n').filter((line) => !expectedLine.test(line))).toEqual([]);
}

/** Packs a copy of the tree, because packing rebuilds dist/. Without `isBuilding`, it packs the test run's shared build. */
export async function pack({ isBuilding }: { isBuilding: boolean }): Promise<Packed> {
  copyTree(pathTo('tree'));
  symlinkSync(join(rootPath, 'node_modules'), pathTo('tree', 'node_modules'));
  if (!isBuilding) await linkProgram(pathTo('tree', 'dist'), { hasPage: true });
  const flags = isBuilding ? [] : ['--ignore-scripts'];
  const { stdout } = await run(process.execPath, pathTo('tree'), 'npm', 'pack', '--json', '--silent', ...flags);
  const [packed] = JSON.parse(stdout.slice(stdout.lastIndexOf('\n[') + 1)) as [Packed];
  return packed;
}
