// Makes `launch` pack a script that starts this machine's Node, instead of a copy of Node. Compressing and extracting that copy
// is much of the cost of a launch. One test each of the local, SSH and Kubernetes providers sends the real runtime, and so do
// the package tests and the boot lab.

import { chmodSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { shellJoin } from '../../../node/base/shell-quote.ts';
import { buildFolder } from '../shared-build.ts';

/** Returns the folder in which all instances with this runtime keep their compiled code. */
export const instanceCompileCache = (): string => join(buildFolder(), 'instances-compiled');

/**
 * Each instance extracts the program to a path of its own. A portable compile cache identifies a module by its path relative to
 * the cache, so the instances can share one through a link at the same place in their folders.
 */
const runtimeScript = (path: string, variables: readonly string[]): string => `#!/bin/sh
[ "$0" = ${shellJoin(path)} ] || export ${shellJoin(...variables)}
if [ "$0" = ./runtime/node ]; then
  export NODE_COMPILE_CACHE="$PWD/runtime/compiled" NODE_COMPILE_CACHE_PORTABLE=1
  [ -L "$NODE_COMPILE_CACHE" ] || ln -s ${shellJoin(instanceCompileCache())} "$NODE_COMPILE_CACHE"
fi
exec ${shellJoin(process.execPath)} "$@"
`;

/** Returns the folder of all such scripts. */
export const thinRuntimeFolder = (): string => join(buildFolder(), 'runtimes');

/** Returns the environment in which the program takes the script for its own Node, and so packs it (bootstrap/bundle/runtime.ts). */
export function thinRuntimeEnvironment(instanceVariables: Readonly<Record<string, string>> = {}): { NODE_OPTIONS: string } {
  for (const path of [thinRuntimeFolder(), instanceCompileCache()]) mkdirSync(path, { recursive: true });
  const folder = mkdtempSync(join(thinRuntimeFolder(), 'node-'));
  chmodSync(folder, 0o755);
  const scriptPath = join(folder, 'node');
  // An instance has a clean environment, in which the AWS SDK would ask the test machine's metadata service for credentials.
  const variables = Object.entries({ AWS_EC2_METADATA_DISABLED: 'true', ...instanceVariables }).map((pair) => pair.join('='));
  writeFileSync(scriptPath, runtimeScript(scriptPath, variables), { mode: 0o755 });
  const preloadPath = join(folder, 'preload.mjs');
  writeFileSync(preloadPath, `process.execPath = ${JSON.stringify(scriptPath)};`);
  return { NODE_OPTIONS: `--import=${pathToFileURL(preloadPath)}` };
}
