// The flags that give values to a scenario's variables, and the merging of their sources. Precedence, from lowest to
// highest: the scenario's default, QUILT_VAR_NAME, --env-file, --variable-file, -e. Only `-e NAME=VALUE` shows a value in
// the process list.

import { parseEnv } from 'node:util';
import { InvalidArgumentError, Option } from 'commander';
import { environmentVariable, SCENARIO_VARIABLE_PREFIX, scenarioVariables } from '../../adapters/environment.ts';
import { readFileOrPipe } from '../../adapters/whole-file.ts';
import { decodeText, withLineFeeds } from '../../base/decode-text.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { looseName } from '../../base/secrets.ts';
import { parseYamlSource } from '../../base/yaml/source-map.ts';
import { mappingOf } from '../../scenario/validate/schema.ts';
import { nameValue, repeated, storedAs } from '../finish.ts';

type StringRecord = Readonly<Record<string, string>>;

export interface VariableFlags {
  readonly variable?: StringRecord | undefined;
  readonly variableFile?: StringRecord | undefined;
  readonly envFile?: readonly string[] | undefined;
}

/** Every node receives the values with the scenario. */
const FILE_BYTES_MAX = 1024 * 1024;

function variableArgument(text: string, previous: StringRecord = {}): StringRecord {
  if (!/^[A-Za-z_][\w-]*$/.test(text)) return nameValue(text, previous);
  const unprefixed = text.slice(SCENARIO_VARIABLE_PREFIX.length);
  const taken = text.startsWith(SCENARIO_VARIABLE_PREFIX) ? scenarioVariables()[unprefixed] : undefined;
  if (taken !== undefined) return { ...previous, [unprefixed]: taken };
  const upperCase = text.replace(/(?<=[a-z\d])(?=[A-Z])|-/g, '_').toUpperCase();
  const value = environmentVariable(text) ?? environmentVariable(upperCase);
  if (value === undefined) throw new InvalidArgumentError(`Expected NAME=VALUE, or set the environment variable ${upperCase}.`);
  return { ...previous, [text]: value };
}

export const variableOption = (): Option =>
  new Option('-e, --variable <name[=value]>', 'set a scenario variable, without a value from the environment; repeatable')
    .argParser(variableArgument)
    .default({});
/** k6's name for --variable. */
export const envOption = (): Option =>
  storedAs('variable', new Option('--env <name[=value]>', 'alias for --variable').argParser(variableArgument));
export const variableFileOption = (): Option =>
  new Option('--variable-file <name=file>', 'set a scenario variable to the content of a file; repeatable').argParser(nameValue);
export const envFileOption = (): Option =>
  new Option('--env-file <file>', 'set scenario variables from a dotenv file; repeatable').argParser(repeated);

/** A pipe can be read only once, and `validate` reads several scenarios. */
const fileTexts = new WeakMap<VariableFlags, Map<string, Result<string>>>();

async function readText(flags: VariableFlags, flag: string, path: string): Promise<Result<string>> {
  const texts = fileTexts.get(flags) ?? new Map<string, Result<string>>();
  const known = texts.get(path);
  if (known !== undefined) return known;
  const bytes = await readFileOrPipe(path, FILE_BYTES_MAX);
  const decoded = bytes.ok
    ? decodeText(bytes.value, { file: path })
    : fail(...bytes.problems.map(({ code, message }) => ({ code, message, key: `${flag} ${path}` })));
  const text = decoded.ok ? ok(withLineFeeds(decoded.value)) : decoded;
  fileTexts.set(flags, texts.set(path, text));
  return text;
}

const ASSIGNMENT =
  /^[ \t]*(?:export[ \t]+)?([\w.-]+)[ \t]*=[ \t]*(?:("[^"]*"|'[^']*'|`[^`]*`)(.*)|(.*))|^[ \t]*(?:set |\$env:)?([\w-]+)[ \t]*[:=].*/gm;

/** Finds the lines for these variables that would be cut short or skipped without a word, which sends a wrong password. */
function dotenvProblems(text: string, file: string, declared: readonly string[]): Problem[] {
  return [...text.matchAll(ASSIGNMENT)].flatMap(({ 1: assigned, 3: afterQuote = '', 4: unquoted = '', 5: skipped, index }) => {
    const key = assigned ?? skipped ?? '';
    if (!declared.some((name) => looseName(name) === looseName(key))) return [];
    const problem = (message: string, hint: string): Problem[] => [
      { code: 'QUILT_VARIABLE', file, line: text.slice(0, index).split('\n').length, column: 1, key, message, hint },
    ];
    if (skipped !== undefined) return problem('is not in the dotenv format', `write ${key}=VALUE`);
    if (/^[^#]*[^#\s]#|^#\S/.test(unquoted)) return problem('has a # that would begin a comment', 'put the value in single quotes');
    if (!/^["'`]/.test(unquoted) && /^\s*(?:#|$)/.test(afterQuote)) return [];
    return problem('has unbalanced quotes', 'the format has no escapes: use the other kind of quotes, or --variable-file');
  });
}

/**
 * Returns the values for the variables of this scenario text. The environment and dotenv files may be shared with other
 * programs, so their names that the scenario does not declare are ignored.
 */
export async function readVariables(flags: VariableFlags, scenarioText: string): Promise<Result<StringRecord>> {
  const shared: Readonly<Record<string, string | undefined>>[] = [scenarioVariables()];
  const isNeeded = (flags.envFile ?? []).length > 0 || Object.keys(scenarioVariables()).length > 0;
  const source = isNeeded ? parseYamlSource(scenarioText, '') : null;
  const declared = source?.ok ? Object.keys(mappingOf(mappingOf(source.value.value).variables)) : [];
  for (const path of flags.envFile ?? []) {
    const text = await readText(flags, '--env-file', path);
    if (!text.ok) return text;
    const problems = dotenvProblems(text.value, path, declared);
    if (problems.length > 0) return fail(...problems);
    shared.push(parseEnv(text.value));
  }
  const variables: Record<string, string> = {};
  for (const values of shared)
    for (const name of declared) {
      const keys = Object.keys(values).filter((key) => key === name || (!declared.includes(key) && looseName(key) === looseName(name)));
      const key = keys.includes(name) ? name : keys[0];
      if (key !== undefined) variables[name] = values[key] ?? '';
    }
  for (const [name, path] of Object.entries(flags.variableFile ?? {})) {
    const text = await readText(flags, '--variable-file', path);
    if (!text.ok) return text;
    // Editors and `echo` end a file with a line break, and people leave blank lines.
    const lineEnd = text.value.indexOf('\n', text.value.trimEnd().length);
    variables[name] = lineEnd < 0 ? text.value : text.value.slice(0, lineEnd);
  }
  return ok({ ...variables, ...flags.variable });
}

/** Returns the names that the flags set, for a generated scenario. `readVariables` reports the files that cannot be read. */
export async function givenVariableNames(flags: VariableFlags): Promise<string[]> {
  const names = Object.keys({ ...flags.variable, ...flags.variableFile });
  for (const path of flags.envFile ?? []) {
    const text = await readText(flags, '--env-file', path);
    if (text.ok) names.push(...Object.keys(parseEnv(text.value)));
  }
  return [...new Set(names)].sort();
}
