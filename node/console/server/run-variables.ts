// Resolves the variables of a run that the console plans or starts, and keeps their secrets off the command line of the
// process and out of the API's responses. The process receives them as QUILT_VAR_NAME.

import { existsSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { type KnownSecrets, maskArguments, withoutVariables } from '../../app/options/secret-arguments.ts';
import { readVariables } from '../../app/options/variable-sources.ts';
import { secretsFileOf } from '../../app/plan/secrets-file.ts';
import type { StartRecord } from '../../app/report/start-record.ts';
import { ok, type Problem, type Result } from '../../base/errors.ts';
import { MASK } from '../../base/secrets.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { parseYamlSource } from '../../base/yaml/source-map.ts';
import { findSecrets } from '../../scenario/secrets.ts';

type StringRecord = Readonly<Record<string, string>>;

export interface RunVariables {
  /** The values from all sources. */
  readonly values: StringRecord;
  readonly secrets: KnownSecrets;
  /** Returns the command line to display. `argv` begins with the command. */
  readonly commandOf: (argv: readonly string[]) => string;
  /** Moves the secrets from the arguments to the environment. */
  readonly processOf: (args: readonly string[]) => { readonly args: readonly string[]; readonly environment: StringRecord };
}

export interface VariablesInput {
  /** The real path of the scenario, whose secrets file is read if it exists. Null reads neither files nor the environment. */
  readonly scenarioPath: string | null;
  readonly text: string;
  /** The values of the form, or of -e. */
  readonly variables: StringRecord;
  /** The files of a run that is repeated. */
  readonly record?: Pick<StartRecord, 'envFiles' | 'variableFiles'> | undefined;
}

export function findSecretsInText(text: string, values: StringRecord): KnownSecrets {
  const source = parseYamlSource(text, '');
  return findSecrets(source.ok ? source.value.value : null, values);
}

/** `root` is the working folder of the process. Fails if a file cannot be read. */
export async function resolveRunVariables(root: string, input: VariablesInput): Promise<Result<RunVariables>> {
  const { scenarioPath, text, variables, record } = input;
  const ownFiles = (scenarioPath === null ? [] : [secretsFileOf(scenarioPath)]).filter((path) => existsSync(path));
  const envFile = [...ownFiles, ...(record?.envFiles ?? []).map((path) => resolve(root, path))];
  const variableFile = Object.fromEntries(Object.entries(record?.variableFiles ?? {}).map(([name, path]) => [name, resolve(root, path)]));
  const read = scenarioPath === null ? ok(variables) : await readVariables({ variable: variables, envFile, variableFile }, text);
  if (!read.ok) return read;
  const values = read.value;
  const secrets = findSecretsInText(text, values);
  // An empty environment variable counts as unset.
  const moved = Object.keys(values).filter(
    (name) => values[name] !== '' && (secrets.variables.includes(name) || !Object.hasOwn(variables, name)),
  );
  const fileArgs = record === undefined ? ownFiles.flatMap((path) => ['--env-file', relative(root, path)]) : [];
  return ok({
    values,
    secrets,
    commandOf: (argv) => shellJoin('quilt-swarm', ...maskArguments(argv, secrets), ...fileArgs),
    processOf: (args) => ({
      args: withoutVariables(args, moved),
      environment: Object.fromEntries(moved.map((name) => [`QUILT_VAR_${name}`, values[name] ?? ''])),
    }),
  });
}

/** A run must not be repeated with a default in place of a secret, with a masked URL, or without the demo's own target. */
export function notRecordedProblem({ omittedVariables, words, isDemo }: StartRecord, values: StringRecord): Problem | null {
  if (isDemo === true) {
    return { code: 'QUILT_NOT_KEPT', message: 'the service that this demo tested has ended with it', hint: 'run quilt-swarm demo again' };
  }
  const names = omittedVariables.filter((name) => !Object.hasOwn(values, name));
  const hasMaskedUrl = withoutVariables(words, omittedVariables).some((word) => word.includes('://') && word.includes(MASK));
  if (names.length === 0 && !hasMaskedUrl) return null;
  const what = names.length === 0 ? 'the credentials in its arguments' : `the value of ${names.join(', ')}`;
  return {
    code: 'QUILT_NOT_KEPT',
    message: `the run folder does not record ${what}`,
    hint: 'open the run in Catapult and enter the values',
  };
}
