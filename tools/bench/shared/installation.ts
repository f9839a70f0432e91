// Lays out builds as npm installs them, so that benchmarks start the program through its entry script. An earlier commit
// is built once, and cached in ~/.cache/quilt-swarm/builds.

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { rootPath, type SwarmHarness } from '../../lab/swarm-harness.ts';

/** The default of `--commit`. */
export const LAST_RELEASE = 'a6e31f57';

const ENTRY = 'node/quilt-swarm.mjs';
const RUNTIME = 'bin/node';

export interface Installation {
  readonly name: string;
  readonly runtime: string;
  readonly entry: string;
}

const execute = (cwd: string, program: string, ...args: string[]): string =>
  execFileSync(program, args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();
const lockFileOf = (checkout: string): string => readFileSync(join(checkout, 'package-lock.json'), 'utf8');

/**
 * Each gets a copy of this Node, because pages shared with the benchmark would be missing from a run's proportional set. Benchmarks
 * therefore need an official build, which is one file.
 */
function installationAt(folder: string, name: string): Installation {
  const runtime = join(folder, RUNTIME);
  cpSync(process.execPath, runtime);
  return { name, runtime, entry: join(folder, ENTRY) };
}

function copyPackageFiles(checkout: string, folder: string): void {
  for (const path of ['package.json', ENTRY, 'scenarios']) cpSync(join(checkout, path), join(folder, path), { recursive: true });
}

function buildCommit(hash: string, destination: string): void {
  const checkout = mkdtempSync(`${destination}-`);
  try {
    execute(rootPath, 'git', 'archive', '--output', join(checkout, 'source.tar'), hash);
    execute(checkout, 'tar', '-xf', 'source.tar');
    // The build lists its packages by their real paths, so a symbolic link cannot replace this copy.
    if (lockFileOf(checkout) === lockFileOf(rootPath)) execute(checkout, 'cp', '-aH', join(rootPath, 'node_modules'), '.');
    else execute(checkout, 'npm', 'ci', '--ignore-scripts');
    const staged = join(checkout, 'staged');
    execute(checkout, process.execPath, 'tools/build.ts', '--out', join(staged, 'dist'));
    copyPackageFiles(checkout, staged);
    renameSync(staged, destination);
  } finally {
    rmSync(checkout, { recursive: true, force: true });
  }
}

/** Completes the harness's build of the working tree. */
export function installCurrent({ folder }: SwarmHarness): Installation {
  copyPackageFiles(rootPath, folder);
  return installationAt(folder, 'current');
}

/** The cached build is copied, because the harness finds its processes by its folder. */
export function installCommit({ folder }: SwarmHarness, commit: string): Installation {
  const hash = execute(rootPath, 'git', 'rev-parse', '--verify', '--short=8', '--end-of-options', `${commit}^{commit}`);
  const cache = join(homedir(), '.cache/quilt-swarm/builds');
  if (!existsSync(join(cache, hash))) {
    out(`building ${hash} in ${cache}`);
    mkdirSync(cache, { recursive: true });
    buildCommit(hash, join(cache, hash));
  }
  cpSync(join(cache, hash), join(folder, hash), { recursive: true });
  return installationAt(join(folder, hash), hash);
}
