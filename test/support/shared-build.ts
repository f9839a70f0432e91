// Gives tests access to the shared build of the program and the console page (see run-setup.ts). A test gets its own
// folder of hard links, so it can rename or remove files, and its processes can be identified by their path.

import { cpSync, existsSync, linkSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { until } from './until.ts';

export const BUILD_FOLDER_VARIABLE = 'QUILT_TEST_BUILD';
export const buildPathsOf = (folder: string) => ({
  /** Created to request the build. */
  requestFile: join(folder, 'wanted'),
  dist: join(folder, 'dist'),
  /** Written when the build ends. Contains its exit code and error output. */
  resultFile: join(folder, 'said.json'),
});
/** Timeout for hooks that wait for the build, which takes seconds on an idle machine. */
export const BUILD_MS_MAX = 240_000;

export interface SharedBuild {
  readonly status: number | null;
  readonly stderr: string;
  readonly distFolder: string;
}

/** Returns the folder shared by all files of this test run. */
export function buildFolder(): string {
  const folder = process.env[BUILD_FOLDER_VARIABLE];
  if (folder === undefined) throw new Error(`${BUILD_FOLDER_VARIABLE} is not set: is run-setup.ts in the vitest config?`);
  return folder;
}

export async function sharedBuild(): Promise<SharedBuild> {
  const { requestFile, dist, resultFile } = buildPathsOf(buildFolder());
  writeFileSync(requestFile, '');
  await until('the program is built for all tests', () => existsSync(resultFile), BUILD_MS_MAX);
  return { ...(JSON.parse(readFileSync(resultFile, 'utf8')) as Omit<SharedBuild, 'distFolder'>), distFolder: dist };
}

/** Returns the path of the shared program, for tests that only start it. */
export async function builtProgram(): Promise<string> {
  const { distFolder, status, stderr } = await sharedBuild();
  if (status !== 0) throw new Error(`the program could not be built: ${stderr}`);
  return join(distFolder, 'quilt-swarm.mjs');
}

/** Creates `folder` and links the built program into it. Includes the console page if `hasPage` is set. */
export async function linkProgram(folder: string, { hasPage = false } = {}): Promise<void> {
  const distFolder = dirname(await builtProgram());
  mkdirSync(folder, { recursive: true });
  for (const entry of readdirSync(distFolder, { recursive: true, withFileTypes: true })) {
    const path = relative(distFolder, join(entry.parentPath, entry.name));
    if (!hasPage && /^console(\/|$)/.test(path)) continue;
    if (entry.isDirectory()) mkdirSync(join(folder, path), { recursive: true });
    else linkOrCopy(join(distFolder, path), join(folder, path));
  }
}

function linkOrCopy(from: string, to: string): void {
  try {
    linkSync(from, to);
  } catch {
    // The target is on another file system, or hard links are not supported.
    cpSync(from, to);
  }
}
