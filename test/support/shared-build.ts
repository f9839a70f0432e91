// The program and the console's page as all files of a test run share them (run-setup.ts builds). A test gets
// a folder of its own with links to the files, so that it may rename and remove what it wants, and the processes that it
// starts can be told by their path.

import { cpSync, existsSync, linkSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { until } from './until.ts';

export const BUILD_FOLDER_VARIABLE = 'QUILT_TEST_BUILD';
export const placesIn = (folder: string) => ({
  /** Somebody needs the build. */
  wanted: join(folder, 'wanted'),
  dist: join(folder, 'dist'),
  /** There when the build has ended: its exit code and what it printed. */
  said: join(folder, 'said.json'),
});
/** For the hook that waits for the build, which takes seconds on an idle machine: only says when to give up. */
export const BUILD_MS_MAX = 90_000;

export interface SharedBuild {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly distFolder: string;
}

/** The folder that all files of this test run share. */
export function buildFolder(): string {
  const folder = process.env[BUILD_FOLDER_VARIABLE];
  if (folder === undefined) throw new Error(`${BUILD_FOLDER_VARIABLE} is not set: is run-setup.ts in the vitest config?`);
  return folder;
}

export async function sharedBuild(): Promise<SharedBuild> {
  const { wanted, dist, said } = placesIn(buildFolder());
  writeFileSync(wanted, '');
  await until('the program is built for all tests', () => existsSync(said), BUILD_MS_MAX);
  return { ...(JSON.parse(readFileSync(said, 'utf8')) as Omit<SharedBuild, 'distFolder'>), distFolder: dist };
}

/** The built program as it lies, for who only starts it. */
export async function builtProgram(): Promise<string> {
  const { distFolder, status, stderr } = await sharedBuild();
  if (status !== 0) throw new Error(`the program could not be built: ${stderr}`);
  return join(distFolder, 'quilt-swarm.mjs');
}

/** The built program in `folder`, which is made; with the console's page when `hasPage`. */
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
    // Another file system, or one without links.
    cpSync(from, to);
  }
}
