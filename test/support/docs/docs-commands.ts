// Validates a command line from the manual without running it. Commands and their flags are parsed with their commander
// definitions, npm scripts are looked up in package.json, and the flags of tools are looked up in their sources.
// Each function returns a list of errors, which is empty for a valid command line.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommanderError } from 'commander';
import type { CommandModule } from '../../../node/cli/command-table.ts';
import { isAddress } from '../../../node/scenario/quick.ts';
import { proseOf } from './docs.ts';

/** `mentioned` is for commands in running text, where arguments may be omitted. */
export type Mode = 'whole' | 'mentioned';

/** Standard programs, whose flags are not checked. */
const STANDARD_PROGRAMS = new Set(['cat', 'cd', 'cp', 'curl', 'ffmpeg', 'git', 'jq', 'kill', 'ls', 'tail']);
const NPM_BUILTINS = new Set(['link', 'ci', 'install', 'test']);

export async function commandLineErrors(root: string, words: readonly string[], mode: Mode): Promise<string[]> {
  const line = words.join(' ');
  const toError = (text: string): string[] => [`${line}: ${text}`];
  const [program = '', first = '', ...rest] = words;
  if (/^[A-Z_]+=/.test(program)) return commandLineErrors(root, words.slice(1), mode);
  if (program === 'quilt-swarm') return cliErrors(root, words.slice(1), mode);
  if (program === 'npm' && first === 'start') return cliErrors(root, rest[0] === '--' ? rest.slice(1) : rest, mode);
  if (program === 'npm') return npmErrors(root, first, rest).flatMap(toError);
  if (program === 'node' && /(quilt-swarm\.mjs|node\/main\.ts)$/.test(first)) return cliErrors(root, rest, mode);
  if (program === 'node' && first === 'tools/target/main.ts') return cliErrors(root, ['target', ...rest], mode);
  if (program === 'node' || program === 'npx') {
    const missingPaths = words.filter((word) => /^(\w+\/)+[\w.-]+\.ts$/.test(word) && !existsSync(join(root, word)));
    return missingPaths.flatMap((path) => toError(`${path} does not exist`));
  }
  return STANDARD_PROGRAMS.has(program) ? [] : toError('unknown program');
}

function npmErrors(root: string, first: string, rest: readonly string[]): string[] {
  if (NPM_BUILTINS.has(first)) return [];
  const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { scripts: Record<string, string> };
  const name = rest[0] ?? '';
  const script = scripts[name];
  if (first !== 'run' || script === undefined) return [`npm has no ${first} ${name}`];
  const file = /\btools\/\S+\.ts/.exec(script)?.[0];
  const source = file === undefined ? '' : readFileSync(join(root, file), 'utf8');
  const flags = rest.slice(1).filter((word) => /^--\w/.test(word));
  return flags
    .filter((flag) => !new RegExp(`\\b${flag.slice(2)}'?: (\\{ type|stringOption\\()`).test(source))
    .map((flag) => `${script} has no ${flag}`);
}

async function cliErrors(root: string, words: readonly string[], mode: Mode): Promise<string[]> {
  const [commandName = '', ...argv] = words;
  const line = `quilt-swarm ${words.join(' ')}`;
  if (commandName === '--help' || commandName === '--version') return [];
  if (isAddress(commandName) || commandName === 'curl') return cliErrors(root, ['run', ...words], mode);
  // Each command is defined in a file with its name, which test/smoke/completion.test.ts verifies.
  if (!/^[a-z]+$/.test(commandName) || !existsSync(join(root, `node/cli/commands/${commandName}.ts`)))
    return [`${line}: unknown command ${commandName}`];
  const { command: define } = (await import(`../../../node/cli/commands/${commandName}.ts`)) as CommandModule;
  const command = define();
  command.exitOverride().configureOutput({ writeErr: () => {}, writeOut: () => {} });
  command.action(() => {});
  try {
    await command.parseAsync(argv, { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const isAcceptable = error.exitCode === 0 || (mode === 'mentioned' && /missingArgument|optionMissingArgument/.test(error.code));
    return isAcceptable ? [] : [`${line}: ${error.message}`];
  }
  return [];
}

/** Returns the command lines in running text: code spans that begin with one of our programs. */
export const inlineCommands = (markdown: string): string[][] =>
  [...proseOf(markdown).matchAll(/`((?:quilt-swarm|npm (?:run|start --)|npx vitest|node tools\/target\/main\.ts) [^`]+)`/g)].map(
    ([, text = '']) => text.split(/\s+/),
  );
