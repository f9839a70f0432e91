#!/usr/bin/env node
// The bin entry. It is plain JavaScript that Node 18 can parse, so that an older Node gets a message instead of a syntax error.
//
// It runs the bundle dist/quilt-swarm.mjs unless a source file is newer, in which case it runs node/main.ts. An edited
// tree therefore never runs a stale bundle, and an installed package starts in a tenth of the time.

import { existsSync, readdirSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const nodeMajorMin = 26;
const selfPath = fileURLToPath(import.meta.url);
const rootPath = dirname(dirname(selfPath));
const bundlePath = join(rootPath, 'dist', 'quilt-swarm.mjs');
const sourcePath = join(rootPath, 'node', 'main.ts');
const sources = ['package.json', 'node', 'bootstrap', 'scenarios', 'tools'];

/** Returns the newest modification time of the sources below `path`. Folders count too, so that a deleted file is detected. */
function newestSourceMs(path) {
  if (!existsSync(path)) return 0;
  const status = statSync(path);
  if (!status.isDirectory()) return status.mtimeMs;
  // Users save their scenarios in this folder, which does not change the program.
  let newestMs = path === join(rootPath, 'scenarios') ? 0 : status.mtimeMs;
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) newestMs = Math.max(newestMs, newestSourceMs(join(path, entry.name)));
    else if (/\.tsx?$/.test(entry.name)) newestMs = Math.max(newestMs, statSync(join(path, entry.name)).mtimeMs);
  }
  return newestMs;
}

/** Node does not strip types below node_modules, and an archive contains no sources. */
const hasSources = existsSync(sourcePath) && !rootPath.split('/').includes('node_modules');

function isBundleCurrent() {
  if (!existsSync(bundlePath)) return false;
  if (!hasSources) return true;
  const bundleMs = statSync(bundlePath).mtimeMs;
  return sources.every((source) => newestSourceMs(join(rootPath, source)) <= bundleMs);
}

/** Returns whether the dependencies are installed. A checkout needs `npm ci`, whereas an archive includes them. */
function hasPackages() {
  try {
    return createRequire(selfPath).resolve('commander') !== '';
  } catch {
    return false;
  }
}

function giveUp(message) {
  process.stderr.write(`quilt-swarm: ${message}\n`);
  process.exit(1);
}

// The control socket and the permission check of key files need POSIX.
if (process.platform === 'win32') {
  giveUp('native Windows is not supported: install and run quilt-swarm inside WSL 2 (https://learn.microsoft.com/windows/wsl/install)');
}

if (Number.parseInt(process.versions.node, 10) < nodeMajorMin) {
  giveUp(`needs Node ${nodeMajorMin} or newer, but this is Node ${process.versions.node}: install a current one from https://nodejs.org`);
}

if (isBundleCurrent()) {
  await import(pathToFileURL(bundlePath).href);
} else if (!hasSources) {
  giveUp(`${bundlePath} is missing: ${rootPath} was packaged without it; reinstall quilt-swarm without --ignore-scripts`);
} else if (!hasPackages()) {
  giveUp(`the dependencies of this checkout are not installed: run npm ci in ${rootPath}`);
} else {
  if (process.stderr.isTTY) process.stderr.write('quilt-swarm: running from the sources; `npm run build` makes it start faster\n');
  await import(pathToFileURL(sourcePath).href);
}
