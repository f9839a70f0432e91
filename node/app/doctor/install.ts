// Installs missing programs from Debian and conda-forge.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { childEnvironment } from '../../adapters/environment.ts';
import { err } from '../../adapters/terminal.ts';
import { type DoctorCheck, findExecutable } from './checks.ts';

export type Packages = Pick<DoctorCheck, 'debianPackage' | 'condaPackage'>;

const INSTALL_MINUTES_MAX = 5;
const CONDA_FOLDER = '/usr/local/lib/quilt-swarm-tests';
const PROGRAM_FOLDER = '/usr/local/bin';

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
  if (!aptGet('install', ...installArgs, ...packages)) err(`doctor: apt-get could not install ${packages.join(' ')}`);
}

/** Installs each package into its own folder, and links its program into the PATH. */
function installFromCondaForge(missing: readonly Packages[]): void {
  for (const name of missing.flatMap(({ condaPackage }) => condaPackage ?? [])) {
    if (findExecutable('micromamba') === undefined || process.getuid?.() !== 0) {
      err(`doctor: cannot install here (needs root and micromamba): ${name}`);
      continue;
    }
    const prefix = join(CONDA_FOLDER, name);
    const args = ['create', '-y', '-q', '-p', prefix, '--override-channels', '-c', 'conda-forge', name];
    err(`doctor: micromamba ${args.join(' ')}`);
    const run = (program: string, words: readonly string[]): boolean =>
      spawnSync(program, words, { stdio: ['ignore', 2, 2], timeout: INSTALL_MINUTES_MAX * 60_000 }).status === 0;
    if (!run('micromamba', args) || !run('ln', ['-s', join(prefix, 'bin', name), join(PROGRAM_FOLDER, name)]))
      err(`doctor: could not install ${name} from conda-forge`);
  }
}

/** A failure is only printed, so the caller must look for the programs again. */
export function installPackages(missing: readonly Packages[], isSingleUseMachine: boolean): void {
  installFromDebian(missing, isSingleUseMachine);
  installFromCondaForge(missing);
}
