// Chooses the Node executables that go into the program bundle. Only one file is packed for each platform, so it must be a
// self-contained glibc build: the Node of conda-forge, Homebrew and most distributions is a stub that loads shared
// libraries, and instances that received it would boot and never join.

import { join } from 'node:path';
import { fail, ok, type Problem, type Result } from '../../node/base/errors.ts';
import { isElfFile } from './elf.ts';
import { findLibatomic } from './libatomic.ts';
import { obtainPackage } from './npm-package.ts';
import pinnedPackages from './pinned-packages.json' with { type: 'json' };
import { HOST_PLATFORM, type Platform, type Runtime } from './platform.ts';

/** The facts that decide whether a Node can be packed. */
export interface NodeBuild {
  /** Its `process.config.variables`. */
  readonly buildVariables: object;
  readonly isMusl: boolean;
}

/** `isLocalOnly` means that the bundle runs only on this computer, where a musl build is the only one that starts. */
export function canPack({ buildVariables, isMusl }: NodeBuild, isLocalOnly: boolean): boolean {
  if (isMusl) return isLocalOnly;
  return !Object.entries(buildVariables).some(([name, value]) => /^node_shared(_|$)/.test(name) && value === true);
}

/**
 * Returns a runtime for each platform: the running Node if it can be packed for that platform, and otherwise the packages of
 * pinned-packages.json. Fails with QUILT_BUNDLE_RUNTIME if the platform has none, and as `obtainPackage` does.
 */
export async function obtainRuntimes(
  platforms: readonly Platform[],
  onProgress: (sentence: string) => void,
  isLocalOnly = false,
): Promise<Result<Runtime[]>> {
  const runtimes: Runtime[] = [];
  for (const platform of platforms.toSorted()) {
    const isOwn = platform === HOST_PLATFORM && canPack({ buildVariables: process.config.variables, isMusl: isMusl() }, isLocalOnly);
    const runtime = isOwn ? ok<Runtime>({ platform, path: process.execPath }) : await downloadRuntime(platform, onProgress);
    if (!runtime.ok) return runtime;
    const libatomicPath = isElfFile(runtime.value.path) ? findLibatomic(platform) : undefined;
    runtimes.push({ ...runtime.value, libatomicPath });
  }
  return ok(runtimes);
}

async function downloadRuntime(platform: Platform, onProgress: (sentence: string) => void): Promise<Result<Runtime>> {
  const packages = pinnedPackages.filter(({ name }) => name.includes(platform));
  const nodePackage = packages.find(({ name }) => name.startsWith('node-'));
  if (nodePackage === undefined) {
    return fail({
      code: 'QUILT_BUNDLE_RUNTIME',
      message: `cannot pack a runtime: ${process.execPath} is not self-contained, and there is no download for ${platform}`,
      hint: 'run quilt-swarm on an official build of Node from nodejs.org',
    });
  }
  const folders = new Map<string, string>();
  const problems: Problem[] = [];
  const obtaining = packages.map(async (pinned) => ({ name: pinned.name, folder: await obtainPackage(pinned, onProgress) }));
  for (const { name, folder } of await Promise.all(obtaining)) {
    if (folder.ok) folders.set(name, folder.value);
    else problems.push(...folder.problems);
  }
  if (problems.length > 0) return fail(...problems);
  return ok({ platform, path: join(folders.get(nodePackage.name) as string, 'bin', 'node'), addons: folders });
}

/** Node's diagnostic report names the glibc version only if the process uses glibc. */
function isMusl(): boolean {
  // Otherwise the report blocks this process while it looks up the name of each socket's address.
  Object.assign(process.report, { excludeNetwork: true });
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  return process.platform === 'linux' && header.glibcVersionRuntime === undefined;
}
