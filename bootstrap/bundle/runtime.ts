// Chooses the Node executable that goes into the program bundle. Only that one file is packed, so it must be a
// self-contained glibc build: the Node of conda-forge, Homebrew and most distributions is a stub that loads shared
// libraries, and instances that received it would boot and never join.

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fail, ok, type Result } from '../../node/base/errors.ts';

export interface InstalledRuntimes {
  /** The official build from this package's optional dependencies, or null if it is not installed. */
  readonly pinned: { readonly path: string; readonly startsHere: boolean } | null;
  /** The Node that runs this process, with its `process.config.variables`. */
  readonly current: { readonly path: string; readonly buildVariables: object; readonly isMusl: boolean };
}

const RUNTIME_MAJOR_MIN = 24;

/**
 * Returns the path of the runtime to pack, or QUILT_BUNDLE_RUNTIME. `isLocalOnly` means that the bundle runs only on
 * this computer, where a musl build may be the only one that starts.
 */
export function chooseRuntime(isLocalOnly = false, { pinned, current }: InstalledRuntimes = installedRuntimes()): Result<string> {
  if (pinned !== null && (pinned.startsHere || !isLocalOnly)) return ok(pinned.path);
  const hasSharedLibraries = Object.entries(current.buildVariables).some(
    ([name, value]) => /^node_shared(_|$)/.test(name) && value === true,
  );
  if (!hasSharedLibraries && (isLocalOnly || !current.isMusl)) return ok(current.path);
  const reason = hasSharedLibraries
    ? 'depends on shared libraries that the bundle would lack'
    : 'is built for musl, and instances use glibc';
  return fail({
    code: 'QUILT_BUNDLE_RUNTIME',
    message: `cannot pack a runtime: ${current.path} ${reason}`,
    hint: `reinstall quilt-swarm without --omit=optional, or run it on an official build of Node ${RUNTIME_MAJOR_MIN} from nodejs.org`,
  });
}

function installedRuntimes(): InstalledRuntimes {
  const path = pinnedRuntimePath();
  return {
    pinned: path === null ? null : { path, startsHere: spawnSync(path, ['--version'], { stdio: 'ignore' }).status === 0 },
    current: { path: process.execPath, buildVariables: process.config.variables, isMusl: isMusl() },
  };
}

/** node/quilt-swarm.mjs has the same lookup, because it must run on a Node that cannot import this file. */
function pinnedRuntimePath(): string | null {
  const { platform, arch } = process;
  const prefix = platform === 'darwin' && arch === 'arm64' ? 'node-bin' : 'node';
  try {
    const manifestPath = createRequire(import.meta.url).resolve(`${prefix}-${platform}-${arch}/package.json`);
    const { version } = JSON.parse(readFileSync(manifestPath, 'utf8')) as { version: string };
    const path = join(dirname(manifestPath), 'bin', 'node');
    // A project that installs quilt-swarm may have pinned an older Node under the same package name.
    return Number.parseInt(version, 10) >= RUNTIME_MAJOR_MIN && existsSync(path) ? path : null;
  } catch {
    return null;
  }
}

/** Node's diagnostic report names the glibc version only if the process uses glibc. */
function isMusl(): boolean {
  // Otherwise the report blocks this process while it looks up the name of each socket's address.
  Object.assign(process.report, { excludeNetwork: true });
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  return process.platform === 'linux' && header.glibcVersionRuntime === undefined;
}
