#!/usr/bin/env node
// The bin entry. It is plain JavaScript that Node 18 can parse, because it runs before the runtime version is known. It
// prefers the pinned runtime (an optional dependency), and on that version it imports the program into this process.
// Any other Node from 26 up replaces itself with that runtime. An older one runs it as a child with
// the same stdio and arguments, forwards signals, and exits with the child's status.
//
// It runs the bundle dist/quilt-swarm.mjs unless a source file is newer, in which case it runs node/main.ts. An edited
// tree therefore never runs a stale bundle, and an installed package starts in a tenth of the time.

import { spawn, spawnSync } from 'node:child_process';
import { closeSync, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { isatty } from 'node:tty';
import { fileURLToPath, pathToFileURL } from 'node:url';

const testedMajor = 26;
const selfPath = fileURLToPath(import.meta.url);
const rootPath = dirname(dirname(selfPath));
const bundlePath = join(rootPath, 'dist', 'quilt-swarm.mjs');
const sourcePath = join(rootPath, 'node', 'main.ts');
const sources = ['package.json', 'node', 'bootstrap', 'scenarios', 'tools'];
/** Marks the child process, so that a child whose runtime is still too old fails instead of starting a grandchild. */
const launchedVariable = 'QUILT_LAUNCHED';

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

/**
 * Returns the path of the pinned runtime, or undefined if it is not installed. Each platform has an optional package,
 * which npm selects automatically. The `node` package is not used because it needs an install script, which strict npm
 * configurations do not run.
 */
function findRuntime() {
  const { platform, arch } = process;
  const prefix = platform === 'darwin' && arch === 'arm64' ? 'node-bin' : 'node';
  try {
    const manifestPath = createRequire(selfPath).resolve(`${prefix}-${platform}-${arch}/package.json`);
    const found = join(dirname(manifestPath), 'bin', 'node');
    return existsSync(found) ? found : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Replaces this process with the pinned runtime. Returns if that runtime is missing, is not Node 26, is this version, or does not
 * start on this system (as with musl) or with this process's Node options.
 */
function switchToPinnedRuntime() {
  const runtimePath = findRuntime();
  // execve would close the IPC channel of a parent that has forked this process.
  if (runtimePath === undefined || runtimePath === process.execPath || process.channel) return;
  const { stdout } = spawnSync(runtimePath, [...process.execArgv, '--version'], { encoding: 'utf8' });
  if (!stdout?.startsWith(`v${testedMajor}.`) || stdout.trim() === `v${process.versions.node}`) return;
  process.execve?.(runtimePath, [runtimePath, ...process.execArgv, selfPath, ...process.argv.slice(2)], { ...process.env });
}

/** Returns whether this process group is in the foreground, in which case the terminal sends Ctrl-C to the child directly. */
function isForeground() {
  try {
    const fields = readFileSync('/proc/self/stat', 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ');
    return fields[2] === fields[5];
  } catch {
    return process.stdin.isTTY === true;
  }
}

function runOn(runtimePath) {
  const terminals = [0, 1, 2].filter(isatty);
  const child = spawn(runtimePath, [selfPath, ...process.argv.slice(2)], {
    // The IPC channel carries no messages. Its closing signals to the child that this process has died, even from kill -9.
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, [launchedVariable]: String(process.pid) },
  });
  // The arguments may hold secrets, which the child hides only in its own entry of the process list.
  process.title = 'quilt-swarm';
  const passOn = (signal) => {
    // A second Ctrl-C means "stop now", so a forwarded duplicate SIGINT would turn every first Ctrl-C into a hard stop.
    if (signal === 'SIGINT' && isForeground()) return;
    child.kill(signal);
  };
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'];
  for (const signal of signals) process.on(signal, passOn);
  child.on('error', (error) => giveUp(`cannot start its runtime ${runtimePath} (${error.message}): install Node ${testedMajor}`));
  child.on('exit', (code, signal) => {
    // Node 20 aborts when it tries to restore a terminal that has been closed, but skips closed descriptors.
    for (const descriptor of terminals.filter((each) => !isatty(each))) closeSync(descriptor);
    // This is the status of the dynamic loader, and never that of the program.
    if (code === 127) giveUp(`its runtime ${runtimePath} lacks a library: install the package libatomic1 or libatomic`);
    if (signal === null) process.exit(code ?? 1);
    for (const each of signals) process.removeListener(each, passOn);
    process.kill(process.pid, signal);
    // Exit anyway if the signal is ignored, which this process may have inherited from its parent.
    setTimeout(() => process.exit(1), 1000);
  });
}

function giveUp(message) {
  process.stderr.write(`quilt-swarm: ${message}\n`);
  process.exit(1);
}

// The control socket and the permission check of key files need POSIX.
if (process.platform === 'win32') {
  giveUp('native Windows is not supported: install and run quilt-swarm inside WSL 2 (https://learn.microsoft.com/windows/wsl/install)');
}

const launchedBy = process.env[launchedVariable];
delete process.env[launchedVariable];
if (launchedBy !== undefined && process.channel) {
  process.channel.unref();
  process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));
}

const major = Number.parseInt(process.versions.node, 10);
if (major >= testedMajor && process.env.QUILT_USE_HOST_NODE !== '1') switchToPinnedRuntime();

// An older Node only starts the pinned runtime, which then compares the sources itself.
const useBundle = major >= testedMajor ? isBundleCurrent() : existsSync(bundlePath);
if (!useBundle && !hasSources) {
  giveUp(`${bundlePath} is missing: ${rootPath} was packaged without it; reinstall quilt-swarm without --ignore-scripts`);
} else if (!useBundle && !hasPackages()) {
  giveUp(`the dependencies of this checkout are not installed: run npm ci in ${rootPath}`);
} else if (major >= testedMajor && (useBundle || process.features.typescript)) {
  if (!useBundle && process.stderr.isTTY)
    process.stderr.write('quilt-swarm: running from the sources; `npm run build` makes it start faster\n');
  await import(pathToFileURL(useBundle ? bundlePath : sourcePath).href);
} else {
  const runtimePath = launchedBy === undefined ? findRuntime() : undefined;
  if (runtimePath === undefined) {
    const hint = hasSources
      ? `run npm ci in ${rootPath}`
      : `install Node ${testedMajor}, or reinstall quilt-swarm with its optional dependencies`;
    giveUp(`needs Node ${testedMajor} or newer (this is ${process.version}), and the bundled runtime is not installed: ${hint}`);
  } else {
    runOn(runtimePath);
  }
}
