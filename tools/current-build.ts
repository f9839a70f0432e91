// Reuses the build in dist/, because a new build takes half a minute of CPU time. The check is stricter than the one in
// node/quilt-swarm.mjs, which runs at every start and therefore looks only at TypeScript files.

import { cpSync, existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { SBOM_FILE } from '../bootstrap/bundle/notices.ts';

const INPUTS = ['package.json', 'package-lock.json', 'tsconfig.json', 'LICENSE', 'node', 'bootstrap', 'scenarios', 'tools'];

/** Folders count too, so that a deleted file is detected. */
function hasChangedSince(path: string, sinceMs: number): boolean {
  const status = statSync(path, { throwIfNoEntry: false });
  if (status === undefined || status.mtimeMs > sinceMs) return true;
  return status.isDirectory() && readdirSync(path).some((name) => hasChangedSince(join(path, name), sinceMs));
}

/** Returns true if dist/ is complete, including the console's page, and no input has changed since its build started. */
export function hasCurrentBuild(rootPath: string, furtherInputs: readonly string[] = []): boolean {
  // The build gives this file the time at which it started, and writes the SBOM last.
  const entryPath = join(rootPath, 'dist', 'quilt-swarm.mjs');
  const requiredPaths = [entryPath, join(rootPath, 'dist', SBOM_FILE), join(rootPath, 'dist', 'console', 'index.html')];
  if (!requiredPaths.every((path) => existsSync(path))) return false;
  const startedMs = statSync(entryPath).mtimeMs;
  return ![...INPUTS, ...furtherInputs].some((input) => hasChangedSince(join(rootPath, input), startedMs));
}

/** Copies dist/ to `folder` if it is current. Otherwise returns false, and the caller must build the program. */
export function copyCurrentBuild(rootPath: string, folder: string): boolean {
  if (!hasCurrentBuild(rootPath)) return false;
  cpSync(join(rootPath, 'dist'), folder, { recursive: true });
  return true;
}
