// Chooses the Node executables that go into the program bundle. Only one file is packed for each platform, so it must be a
// self-contained glibc build: the Node of conda-forge, Homebrew and most distributions is a stub that loads shared
// libraries, and instances that received it would boot and never join.

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fail, ok, type Problem, type Result } from '../../node/base/errors.ts';
import { isElfFile } from './elf.ts';
import { findLibatomic } from './libatomic.ts';
import { obtainPackage } from './npm-package.ts';
import pinnedPackages from './pinned-packages.json' with { type: 'json' };
import { HOST_PLATFORM, type Platform, type Runtime } from './platform.ts';

/**
 * Returns a runtime for each platform: the installed one for this computer's, and the pinned packages for any other. Their
 * hashes are copied from the lockfile, which an installed package lacks. Fails as `chooseRuntime` and `obtainPackage` do.
 */
export async function obtainRuntimes(
  platforms: readonly Platform[],
  onProgress: (sentence: string) => void,
  isLocalOnly = false,
): Promise<Result<Runtime[]>> {
  const runtimes: Runtime[] = [];
  for (const platform of platforms.toSorted()) {
    const runtime = platform === HOST_PLATFORM ? hostRuntime(isLocalOnly) : await foreignRuntime(platform, onProgress);
    if (!runtime.ok) return runtime;
    const libatomicPath = isElfFile(runtime.value.path) ? findLibatomic(platform) : undefined;
    runtimes.push({ ...runtime.value, libatomicPath });
  }
  return ok(runtimes);
}

function hostRuntime(isLocalOnly: boolean): Result<Runtime> {
  const path = chooseRuntime(isLocalOnly);
  return path.ok ? ok({ platform: HOST_PLATFORM, path: path.value }) : path;
}

async function foreignRuntime(platform: Platform, onProgress: (sentence: string) => void): Promise<Result<Runtime>> {
  const folders = new Map<string, string>();
  const problems: Problem[] = [];
  const obtaining = pinnedPackages
    .filter(({ name }) => name.includes(platform))
    .map(async (pinned) => ({ name: pinned.name, folder: await obtainPackage(pinned, onProgress) }));
  for (const { name, folder } of await Promise.all(obtaining)) {
    if (folder.ok) folders.set(name, folder.value);
    else problems.push(...folder.problems);
  }
  if (problems.length > 0) return fail(...problems);
  return ok({ platform, path: join(folders.get(`node-${platform}`) as string, 'bin', 'node'), addons: folders });
}

export interface InstalledRuntimes {
  /** The official build from this package's optional dependencies, or null if it is not installed. */
  readonly pinned: { readonly path: string; readonly startsHere: boolean } | null;
  /** The Node that runs this process, with its `process.config.variables`. */
  readonly current: { readonly path: string; readonly buildVariables: object; readonly isMusl: boolean };
}

const RUNTIME_MAJOR_MIN = 26;

/**
 * Returns the path of this computer's runtime, or QUILT_BUNDLE_RUNTIME. `isLocalOnly` means that the bundle runs only on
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
