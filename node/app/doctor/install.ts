// Installs missing programs from Debian and conda-forge.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { childEnvironment } from '../../adapters/environment.ts';
import { err } from '../../adapters/terminal.ts';
import { findExecutable } from '../../base/programs/find-executable.ts';
import type { DoctorCheck } from './checks.ts';

export interface Packages extends Pick<DoctorCheck, 'debianPackage' | 'condaPackage'> {
  /** The programs of the conda-forge package. The default is the package's name. */
  readonly programs?: readonly string[];
}

const INSTALL_MINUTES_MAX = 10;
export const INSTALL_FOLDER = '/usr/local/lib/quilt-swarm-tests';
const PROGRAM_FOLDER = '/usr/local/bin';

/** Returns what to do about a missing component. */
export function remedyOf({ debianPackage, macInstallation, remedy = '' }: Omit<DoctorCheck, 'probe'>, platform = process.platform): string {
  if (debianPackage === undefined) return remedy;
  if (platform === 'darwin') return macInstallation ?? 'use Linux for this feature';
  return `quilt-swarm doctor --install (Debian package ${debianPackage})`;
}

function aptGet(...args: string[]): boolean {
  // On a fresh machine, another package manager may hold the lock for minutes, so wait for it.
  const aptArgs = ['-o', 'DPkg::Lock::Timeout=600', '-y', '-q', ...args];
  err(`doctor: apt-get ${aptArgs.join(' ')}`);
  const { status } = spawnSync('apt-get', aptArgs, {
    stdio: ['ignore', 2, 2],
    env: childEnvironment({ DEBIAN_FRONTEND: 'noninteractive' }),
    timeout: INSTALL_MINUTES_MAX * 60_000,
  });
  return status === 0;
}

/** Whether apt has an installation candidate for every package. A fresh container has no package lists. */
function areKnownToApt(names: readonly string[]): boolean {
  const { stdout } = spawnSync('apt-cache', ['policy', ...names], { encoding: 'utf8', env: childEnvironment({ LC_ALL: 'C' }) });
  return (stdout ?? '').match(/Candidate: (?!\(none\))/g)?.length === names.length;
}

/** Skips man pages on a single-use test machine, because indexing them takes longer than installing most packages. */
const SKIP_MAN_PAGES_ARGS = ['-o', 'Dpkg::Options::=--path-exclude=/usr/share/man/*'];

function installFromDebian(missing: readonly Packages[], isSingleUseMachine: boolean): void {
  const packages = [...new Set(missing.flatMap(({ debianPackage }) => debianPackage?.split(' ') ?? []))];
  if (packages.length === 0) return;
  if (findExecutable('apt-get') === undefined || process.getuid?.() !== 0) {
    err(`doctor: cannot install here (needs root and apt-get): ${packages.join(' ')}`);
    return;
  }
  if (!areKnownToApt(packages)) aptGet('update');
  const installArgs = ['--no-install-recommends', ...(isSingleUseMachine ? SKIP_MAN_PAGES_ARGS : [])];
  const install = (): boolean => aptGet('install', ...installArgs, ...packages);
  // The package lists of an old machine image name versions that the mirror has removed.
  const isInstalled = install() || (aptGet('update') && install());
  if (!isInstalled) err(`doctor: apt-get could not install ${packages.join(' ')}`);
}

const run = (program: string, args: readonly string[]): boolean =>
  spawnSync(program, args, { stdio: ['ignore', 2, 2], timeout: INSTALL_MINUTES_MAX * 60_000 }).status === 0;

/** Links the programs in the `bin` folder of `prefix` that the PATH lacks, and returns whether that succeeded. */
export function linkIntoPath(prefix: string, programs: readonly string[]): boolean {
  const missing = programs.filter((name) => findExecutable(name) === undefined);
  return missing.every((name) => run('ln', ['-s', join(prefix, 'bin', name), PROGRAM_FOLDER]));
}

/** Installs each package into its own folder, and links its programs into the PATH. */
function installFromCondaForge(missing: readonly Packages[]): void {
  for (const { condaPackage, programs } of missing) {
    if (condaPackage === undefined) continue;
    const name = condaPackage.replace(/=.*/, '');
    if (findExecutable('micromamba') === undefined || process.getuid?.() !== 0) {
      err(`doctor: cannot install here (needs root and micromamba): ${name}`);
      continue;
    }
    const prefix = join(INSTALL_FOLDER, name);
    const args = ['create', '-y', '-q', '-p', prefix, '--override-channels', '-c', 'conda-forge', condaPackage];
    err(`doctor: micromamba ${args.join(' ')}`);
    if (!run('micromamba', args) || !linkIntoPath(prefix, programs ?? [name])) err(`doctor: could not install ${name} from conda-forge`);
  }
}

/** A failure is only printed, so the caller must look for the programs again. */
export function installPackages(missing: readonly Packages[], isSingleUseMachine: boolean): void {
  installFromDebian(missing, isSingleUseMachine);
  installFromCondaForge(missing);
}
