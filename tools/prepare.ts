// The `prepare` script, which npm runs for `npm ci`, `npm pack` and an installation from git. It builds dist/ unless that is
// current. It may start without node_modules, so it imports no package. It prints only to stderr, because `npm pack` prints its
// result to stdout.
//
// For `npm install --global` from git, npm 11 passes `--global` on to the command that should install the clone's packages. That
// command therefore installs none, and instead links the temporary clone into the global folder. This script corrects both.

import { execFileSync } from 'node:child_process';
import { existsSync, lstatSync, realpathSync, rmSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import manifest from '../package.json' with { type: 'json' };
import { hasCurrentBuild } from './current-build.ts';

const rootPath = dirname(import.meta.dirname);

function run(program: string, ...args: string[]): void {
  execFileSync(program, args, { cwd: rootPath, stdio: ['ignore', 2, 2] });
}

const askNpm = (...args: string[]): string => execFileSync('npm', args, { cwd: rootPath, encoding: 'utf8' }).trim();

/** `npm root` names the global folder only during a global installation. */
function replaceGlobalLinkWithCopy(): void {
  const path = join(askNpm('root'), manifest.name);
  if (!lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) return;
  // npm clones into its cache. A link to any other folder is what the user asked for, as with `npm link`.
  if (!rootPath.startsWith(realpathSync(askNpm('config', 'get', 'cache')) + sep)) return;
  rmSync(path);
  run('npm', 'install', '--install-links', '--ignore-scripts', '.');
}

const hasBuildTools = existsSync(join(rootPath, 'node_modules', 'vite'));
if (!hasBuildTools) run('npm', 'ci', '--global=false', '--location=project', '--include=dev', '--ignore-scripts', '--dry-run=false');
// npm rewrites its hidden lockfile whenever it installs packages.
if (!hasCurrentBuild(rootPath, ['node_modules/.package-lock.json'])) run(process.execPath, 'tools/build.ts');
if (!hasBuildTools) replaceGlobalLinkWithCopy();
