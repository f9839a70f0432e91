// Limits the programs that a test file can start. Its PATH holds only the base programs and those that the file has
// declared with `needs` (prerequisites.ts). A test that uses any other program therefore fails on every machine, including one
// where that program is installed.

import { execFileSync } from 'node:child_process';
import { accessSync, chmodSync, constants, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** Besides Node: npm, and the parts of Debian's essential packages that tests use. The `node:slim` image has them all. */
const BASE_PROGRAMS = `npm npx sh bash awk sed grep find xargs tar gzip cmp diff getconf getent hostname ldd which
  [ base64 basename cat chmod chown cp cut date dd df dirname du echo env expr false head id ln ls mkdir mkfifo mktemp mv nice
  nohup nproc od printenv printf pwd readlink realpath rm rmdir seq sha256sum sleep sort stat stty sync tail tee test timeout
  touch tr true truncate uname uniq wc yes fallocate flock mknod mount prlimit runuser setsid umount`.split(/\s+/);

/** Debian keeps sshd, nginx and nft off the PATH of ordinary users. */
const ADMIN_FOLDERS = ['/usr/local/sbin', '/usr/sbin', '/sbin'];

/** Set by `npm test -- --bare`: every optional program counts as missing, and so do root's permissions. */
export const isBare = process.env.QUILT_TEST_BARE !== undefined;

// These are environment variables because test processes and the scripts that they start must agree on them.
const MACHINE_PATH = 'QUILT_TEST_MACHINE_PATH';
const DECLARED_FOLDER = 'QUILT_TEST_DECLARED';

/** The folders of the PATH that the tests were started with. */
export const machineFolders = (): string[] => (process.env[MACHINE_PATH] ?? process.env.PATH ?? '').split(delimiter).filter(Boolean);

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

export function findOnMachine(name: string): string | undefined {
  const path = [...machineFolders(), ...ADMIN_FOLDERS].map((folder) => join(folder, name)).find(isProgram);
  // The shim of a version manager (pyenv, asdf, mise) needs programs of its own, and triples the time that Python takes to start.
  if (name !== 'python3' || !path?.includes('/shims/')) return path;
  return withMachinePath(() => execFileSync(path, ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' }).trim());
}

/** Links each program into `folder`, and returns the names of those that the machine lacks. */
function linkPrograms(folder: string, names: readonly string[]): string[] {
  const missing: string[] = [];
  for (const name of names) {
    if (existsSync(join(folder, name))) continue;
    const path = findOnMachine(name);
    if (path === undefined) missing.push(name);
    else symlinkSync(path, join(folder, name));
  }
  return missing;
}

const baseFolderOf = (runFolder: string): string => join(runFolder, 'base-programs');

/** Called once for a test run, with a folder that is removed after it. */
export function linkBasePrograms(runFolder: string): void {
  const folder = baseFolderOf(runFolder);
  mkdirSync(folder);
  // Some tests start programs as another user.
  chmodSync(runFolder, 0o711);
  symlinkSync(process.execPath, join(folder, 'node'));
  linkPrograms(folder, BASE_PROGRAMS);
}

/** Called before each test file. The returned function lists the programs that the file has obtained so far. */
export function restrictPath(runFolder: string): () => string[] {
  const folder = mkdtempSync(join(runFolder, 'programs-'));
  chmodSync(folder, 0o755);
  process.env[MACHINE_PATH] ??= process.env.PATH;
  process.env[DECLARED_FOLDER] = folder;
  process.env.PATH = [folder, baseFolderOf(runFolder)].join(delimiter);
  // Scouts and the machines of the `local` cloud search the system's folders whatever their PATH is.
  process.env.QUILT_SYSTEM_PATH = process.env.PATH;
  return () => readdirSync(folder);
}

/** Makes programs available to the current test file, and returns the names of those that the machine lacks. */
export function declarePrograms(...names: string[]): string[] {
  if (isBare) return names;
  const folder = process.env[DECLARED_FOLDER];
  // Benchmarks share helpers with the tests, and run without the gate.
  return folder === undefined ? names.filter((name) => findOnMachine(name) === undefined) : linkPrograms(folder, names);
}

/** Returns a function that withdraws the programs that were declared after this call. */
export function checkpointPrograms(): () => void {
  const folder = process.env[DECLARED_FOLDER] ?? '';
  const earlier = readdirSync(folder);
  return () => {
    for (const name of readdirSync(folder)) if (!earlier.includes(name)) rmSync(join(folder, name));
  };
}

/** For a declared program that starts many others, such as debootstrap. `work` must be synchronous. */
export function withMachinePath<Result>(work: () => Result): Result {
  const restricted = process.env.PATH;
  process.env.PATH = machineFolders().join(delimiter);
  try {
    return work();
  } finally {
    process.env.PATH = restricted;
  }
}
