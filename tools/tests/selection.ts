// Decides which test files a command line runs. A test file that is named or changed always runs. Of the other matches, the
// slower files run only with --all.

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import type { TestOptions } from './options.ts';
import { TestIndex, TIDY_TEST } from './related-tests.ts';

export interface Suite {
  readonly rootPath: string;
  /** Paths on the command line are relative to this folder, or else to the repository. */
  readonly callerFolder: string;
  /** Every test file, relative to the repository. */
  readonly paths: readonly string[];
  readonly quickPaths: ReadonlySet<string>;
}

export interface Selection {
  readonly paths: readonly string[];
  /** The number of further files that --all would run. */
  readonly slowerCount: number;
}

/** Every property test gets its seed from here. */
const SEEDS_MODULE = 'test/support/seeds.ts';

function listWithGit(rootPath: string, ...args: string[]): string[] {
  const { status, stdout, stderr, error } = spawnSync('git', args, { cwd: rootPath, encoding: 'utf8' });
  if (status !== 0)
    throw new Error(`--changed needs git and an existing commit, and paths go before it: ${error?.message ?? stderr.split('\n')[0]}`);
  return stdout.split('\0').filter((path) => path !== '');
}

const changedPaths = (rootPath: string, commit: string): string[] => [
  ...listWithGit(rootPath, 'diff', '-z', '--name-only', '--no-renames', '--end-of-options', commit, '--'),
  ...listWithGit(rootPath, 'ls-files', '-z', '--others', '--exclude-standard'),
];

export const narrowsFiles = ({ filters, changed, fuzz }: TestOptions): boolean =>
  filters.length > 0 || changed !== undefined || fuzz !== undefined;

function findMatches({ filters, changed }: TestOptions, { rootPath, callerFolder, paths }: Suite, index: TestIndex) {
  const named: string[] = [];
  const related: string[] = [];
  for (const filter of filters) {
    const baseFolder = existsSync(resolve(callerFolder, filter)) ? callerFolder : rootPath;
    const path = relative(rootPath, resolve(baseFolder, filter)) || '.';
    const isPath = existsSync(resolve(rootPath, path));
    const matching = paths.filter((each) => (isPath ? `${each}/`.startsWith(`${path}/`) : `./${each}`.includes(filter)));
    if (matching.length > 0) named.push(...matching);
    else if (isPath && !path.startsWith('..')) related.push(...index.testsOf(path));
    // This is a failure, so that a renamed file does not silently drop out of a list.
    else throw new Error(`${filter} is neither in the repository nor a part of the path of a test file`);
  }
  if (changed !== undefined) {
    const changes = changedPaths(rootPath, changed);
    if (changes.length === 0) throw new Error(`no file differs from ${changed}; name an earlier commit, as in --changed HEAD~1`);
    named.push(TIDY_TEST, ...changes);
    related.push(...changes.flatMap((path) => index.testsOf(path)));
  }
  return { named, related };
}

/** Throws an error with a message for the user if an argument selects nothing. */
export function selectTests(options: TestOptions, suite: Suite): Selection {
  const keepQuick = (candidates: readonly string[], named: readonly string[] = []): Selection => {
    const paths = candidates.filter((path) => options.all || named.includes(path) || suite.quickPaths.has(path));
    // The code of some folders has only slower tests.
    return paths.length === 0 ? { paths: candidates, slowerCount: 0 } : { paths, slowerCount: candidates.length - paths.length };
  };
  if (!narrowsFiles(options)) return keepQuick(suite.paths);
  const index = new TestIndex(suite.rootPath);
  const { named, related } = findMatches(options, suite, index);
  const matches = suite.paths.filter((path) => named.includes(path) || related.includes(path));
  if (options.fuzz === undefined) return keepQuick(matches, named);
  const propertyTests = index.testsOf(SEEDS_MODULE).filter((path) => matches.length === 0 || matches.includes(path));
  if (propertyTests.length === 0) throw new Error('none of the selected files has a property test');
  return { paths: propertyTests, slowerCount: 0 };
}
