// Reads the command line of `npm test`, and writes the command line that repeats a failure.

import { randomInt } from 'node:crypto';
import { Command, InvalidArgumentError, Option } from 'commander';
import { environmentVariable, isCi } from '../../node/adapters/environment.ts';
import { shellJoin } from '../../node/base/shell-quote.ts';

export interface TestOptions {
  readonly filters: readonly string[];
  readonly all?: true;
  readonly changed?: string;
  readonly name?: string;
  readonly update?: true;
  readonly install?: boolean;
  readonly bare?: true;
  readonly coverage?: true;
  readonly report?: string;
  readonly after?: string;
  /** The factor for the number of cases. */
  readonly fuzz?: number;
  /** Set whenever `fuzz` is. */
  readonly seed?: number;
}

const SEED_MAX = 2 ** 31;

function positiveInteger(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Expected a positive whole number.');
  return Number(text);
}

function regularExpression(text: string): string {
  try {
    return new RegExp(text).source;
  } catch {
    throw new InvalidArgumentError('Expected a regular expression. Put a backslash before characters such as ( and [.');
  }
}

/** Prints the help or a usage error, and then exits, if the arguments call for that. */
export function parseTestOptions(argv: readonly string[]): TestOptions {
  const command = new Command('npm test --')
    .argument('[paths...]', 'source files or folders, or parts of the paths of test files')
    .option('--all', 'include the slower files, as npm run test:all does')
    .addOption(new Option('--changed [commit]', 'test the files that differ from this commit').preset('HEAD'))
    .option('-t, --name <pattern>', 'run only the tests whose full name matches this regular expression', regularExpression)
    .option('-u, --update', 'rewrite the golden files')
    .option('--bare', 'treat every optional program as missing')
    .option('--install', 'install missing Debian packages first, and add the boot lab to --all (default in CI)')
    .option('--coverage', 'write coverage/index.html; code in child processes and threads appears as unreached')
    .option('--report <file>', "write each file's wall time and CPU time as JSON")
    .option('--after <file>', 'leave out the files of such a report')
    .option('--fuzz <factor>', 'run the property tests with a random seed and this many times their cases', positiveInteger)
    .addOption(new Option('--seed <number>', 'use this seed instead of a random one').argParser(positiveInteger).implies({ fuzz: 1 }))
    .parse(argv, { from: 'user' });
  const flags = command.opts<Omit<TestOptions, 'filters'>>();
  const seed = flags.fuzz === undefined ? undefined : (flags.seed ?? randomInt(1, SEED_MAX));
  return { install: isCi(), ...flags, seed, filters: command.args };
}

/** Returns the variables through which test/support learns the options. */
export function environmentOf({ bare, fuzz, seed }: TestOptions): Record<string, string> {
  return { ...(bare && { QUILT_TEST_BARE: '1' }), QUILT_FUZZ_FACTOR: String(fuzz ?? ''), QUILT_FUZZ_SEED: String(seed ?? '') };
}

/** Returns the command that runs a file again, with the same seed and programs. */
export function repeatCommand({ bare, fuzz, seed }: TestOptions, path: string): string {
  const flags = [...(bare ? ['--bare'] : []), ...(fuzz === undefined ? [] : ['--fuzz', String(fuzz), '--seed', String(seed)])];
  const installsPackage = path.startsWith('test/smoke/package') && environmentVariable('QUILT_TEST_INSTALL') !== undefined;
  return `${installsPackage ? 'QUILT_TEST_INSTALL=1 ' : ''}${shellJoin('npm', 'test', '--', path, ...flags)}`;
}
