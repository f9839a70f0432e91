// The options that name a user's program, for every endpoint type that runs one: their schemas, their validation, and the
// files that are sent to the nodes with the program.

import * as z from 'zod';
import type { Problem } from '../base/errors.ts';
import type { CommandLine, ValidationEnvironment } from './endpoint.ts';
import type { MachineNeeds, UserCode } from './machine-needs.ts';

export const commandSchema = z.array(z.string().min(1)).min(1).max(100);
export const environmentSchema = z.record(z.string().regex(/^[A-Za-z_]\w*$/), z.string());

export interface ProgramOptions {
  readonly command?: readonly string[] | undefined;
  readonly environment?: Readonly<Record<string, string>> | undefined;
  readonly settings?: unknown;
}

/** A string such as ./like/this refers to a file of the scenario, which is copied to the nodes with it. */
const isScenarioFile = (text: string): boolean => /^\.{1,2}\/./.test(text);
/** A flag such as `--scenario=./call.xml` may also name an output file, so the file is copied only if it exists. */
const FILE_IN_FLAG = /^--?[\w-]+=(\.\/.+)$/;

export interface FileReference {
  readonly key: string;
  readonly path: string;
}

/** Finds file references at any depth. Paths with template variables are left to the program. */
function findFiles(value: unknown, key: string): FileReference[] {
  if (typeof value === 'string') return isScenarioFile(value) && !value.includes('${') ? [{ key, path: value }] : [];
  if (Array.isArray(value)) return value.flatMap((item, index) => findFiles(item, `${key}[${index}]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, item]) => findFiles(item, `${key}.${name}`));
}

export const programFiles = ({ command, settings, environment }: ProgramOptions): FileReference[] => [
  ...findFiles(command, 'command'),
  ...findFiles(settings, 'settings'),
  ...findFiles(environment, 'environment'),
];

/** A path in `settings` or `environment` may name an output, such as a log file or a cache folder. */
const isRequired = ({ key, path }: FileReference): boolean => key.startsWith('command') || path.startsWith('./extras/');

export function programWarnings(options: ProgramOptions, _rawOptions: unknown, environment: ValidationEnvironment): Problem[] {
  return programFiles(options)
    .filter((file) => !isRequired(file) && !environment.fileExists(file.path))
    .map(({ key, path }) => ({
      code: 'QUILT_EXEC_FILE',
      message: `file ${path} does not exist, so it is not copied to the nodes`,
      hint: 'if the program reads it, put it beside the scenario; if the program creates it, omit the leading ./ to silence this note',
      key,
    }));
}

export function programProblems(options: ProgramOptions, environment: ValidationEnvironment): Problem[] {
  const { command = [] } = options;
  const problems = programFiles(options)
    .filter((file) => !environment.fileExists(file.path) && isRequired(file))
    .map(({ key, path }): Problem => {
      const hint = 'paths are relative to the scenario; --with NAME=FOLDER adds a whole folder as ./extras/NAME';
      return { code: 'QUILT_EXEC_FILE', message: `file ${path} does not exist`, hint, key };
    });
  for (const argument of command) {
    const path = FILE_IN_FLAG.exec(argument)?.[1];
    // The result is not needed: the call registers the file, so that it is sent to the nodes.
    if (path !== undefined) environment.fileExists(path);
  }
  const [program = ''] = command;
  if (!isScenarioFile(program) && !environment.commandExists(program)) {
    const hint = 'install it, or write ./name for a file beside the scenario';
    problems.push({ code: 'QUILT_EXEC_COMMAND', message: `program ${program} was not found on this machine`, hint, key: 'command[0]' });
  }
  return problems;
}

export const programArguments = ({ command = [] }: ProgramOptions): CommandLine['args'] =>
  command.map((text, index) => ({ path: ['command', index], text }));

/** `paths` are the files with the program's code. */
export function programNeeds({ command = [], environment = {} }: ProgramOptions, paths: readonly string[]): Required<MachineNeeds> {
  const [program = ''] = command;
  const code: UserCode = {
    paths,
    command,
    isGiven: (name) => Object.hasOwn(environment, name) || (program === 'env' && command.some((word) => word.startsWith(`${name}=`))),
    variableHint: (name) => `set environment: { ${name}: '\${vars.${name}}' } in the behavior`,
  };
  return { programs: [{ name: program, commands: [program] }], code };
}
