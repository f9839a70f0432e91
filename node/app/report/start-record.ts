// Records how a run was started, so that it can be repeated: the command, the scenario and all arguments. Values that a
// form can show are also stored as fields, including those from the environment (QUILT_NODES). The values of secrets are
// left out, because the file is shared with the run folder and the artifact store.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { wallNowMs } from '../../adapters/clock.ts';
import { err } from '../../adapters/terminal.ts';
import { DISK_FULL, EXIT, fail, isDiskFull, ok, type Result } from '../../base/errors.ts';
import { orNull } from '../../base/results.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { createRunFolder, dropRunFolder, isIncompleteRunFolder, RUN_FILES } from '../../runtime/run-folder.ts';
import { isCurlWord } from '../../scenario/import/curl-options.ts';
import { maskArguments } from '../options/secret-arguments.ts';
import type { VariableFlags } from '../options/variable-sources.ts';
import { upgradeWords } from './upgrade.ts';

const text = z.string();
const startRecordSchema = z.strictObject({
  startedVersion: z.literal(1),
  verb: z.enum(['run', 'launch']),
  /** The path as given, relative to the command's working folder. */
  scenario: text.min(1),
  variables: z.record(text, text),
  /** Variables that were given, but whose values are not recorded: secrets, and those from files or the environment. */
  omittedVariables: z.array(text).default([]),
  /** The arguments of --env-file and --variable-file. */
  envFiles: z.array(text).default([]),
  variableFiles: z.record(text, text).default({}),
  /** Node count of a local swarm, or 0 for a launch. */
  nodes: z.number().int().min(0),
  /** The `--with` folders that the scenario may need. */
  with: z.array(text),
  /** The instances of a launch, as given in `--on` or `--mix`. */
  on: z.array(text),
  mix: z.array(text),
  spotSharePercent: z.number().min(0).max(100),
  machinesMax: z.number().int().min(0),
  /** Additional instances that generate no load but are billed. */
  seedOn: z.array(text),
  reserveAddresses: z.boolean(),
  /** The address at which cloud instances reach the launcher. */
  host: text.nullable(),
  maxCostUsd: z.number().nullable(),
  /** Whether `quilt-swarm demo` started the run, whose target ended with it. */
  isDemo: z.boolean().optional(),
  /** All arguments after the command name, with secrets masked. */
  words: z.array(text),
});
export type StartRecord = z.infer<typeof startRecordSchema>;

type OptionalFields = Partial<Omit<StartRecord, 'startedVersion' | 'verb' | 'scenario' | 'words'>>;
const DEFAULTS = {
  variables: {},
  omittedVariables: [],
  envFiles: [],
  variableFiles: {},
  nodes: 0,
  with: [],
  on: [],
  mix: [],
  spotSharePercent: 0,
  machinesMax: 0,
  seedOn: [],
  reserveAddresses: false,
  host: null,
  maxCostUsd: null,
};

export function writeStartRecord(
  folder: string,
  verb: StartRecord['verb'],
  scenario: string,
  words: readonly string[],
  fields: OptionalFields,
): void {
  const record: StartRecord = { startedVersion: 1, verb, scenario, ...DEFAULTS, ...fields, words: [...words] };
  writeFileSync(join(folder, RUN_FILES.started), `${JSON.stringify(record, null, 2)}\n`, { mode: 0o600 });
}

export interface StartInit extends OptionalFields, Pick<StartRecord, 'verb' | 'scenario'> {
  readonly words: readonly string[];
}

/** Creates a run folder below `parent`, and writes the start record without the run's secrets. Fails with QUILT_RUN_FOLDER. */
export function startRunFolder(
  parent: string,
  run: { readonly scenario: ValidScenario; readonly givenVariables: readonly string[] },
  flags: VariableFlags,
  { verb, scenario, words, ...fields }: StartInit,
): Result<string> {
  const { name, secrets } = run.scenario;
  const variables = Object.fromEntries(
    Object.entries(flags.variable ?? {}).filter(([each, value]) => value === '' || !secrets.variables.includes(each)),
  );
  const omittedVariables = run.givenVariables.filter((each) => !Object.hasOwn(variables, each));
  const sources = { variables, omittedVariables, envFiles: [...(flags.envFile ?? [])], variableFiles: flags.variableFile ?? {} };
  const [maskedScenario = '', ...maskedWords] = maskArguments([scenario, ...words], secrets);
  const writeRecord = (folder: string): void => writeStartRecord(folder, verb, maskedScenario, maskedWords, { ...fields, ...sources });
  try {
    const folder = createRunFolder(parent, name, wallNowMs(), writeRecord);
    // Any later write of the start can also find the disk full: a key, the ticket, a node's store, the manifest or the plan.
    process.once('exit', (code) => {
      if (code !== EXIT.storageFailed || !isIncompleteRunFolder(folder)) return;
      dropRunFolder(folder);
      err(`the run did not start, so its folder ${folder} was removed`);
    });
    return ok(folder);
  } catch (error) {
    const message = `cannot create a run folder in ${parent}: ${(error as Error).message}`;
    return fail({ code: isDiskFull(error) ? DISK_FULL : 'QUILT_RUN_FOLDER', message, hint: 'choose another location with --run-folder' });
  }
}

/** Returns null if the file is missing or invalid. */
export function readStartRecord(folder: string): StartRecord | null {
  const record = orNull(() => startRecordSchema.parse(JSON.parse(readFileSync(join(folder, RUN_FILES.started), 'utf8'))));
  return record && { ...record, words: upgradeWords(record.words) };
}

/** Flags that affect only presentation or prompts. */
const PRESENTATION_FLAGS = new Set(['-q', '--quiet', '--json', '--no-color', '--console', '--yes']);

/** Returns the arguments that repeat the run, starting with the command. The cost must be confirmed again. */
export function rerunArgs({ verb, nodes, words }: StartRecord): readonly string[] {
  const [own, curlCommand] = splitAtCurl(words);
  const kept = own.filter((word) => !PRESENTATION_FLAGS.has(word));
  const hasNodes = [...kept, ...curlCommand].some((word) => /^(-n\d*|--nodes(=.*)?)$/.test(word));
  const keptOfCurl = curlCommand.filter((word) => word === '--json' || !PRESENTATION_FLAGS.has(word));
  return [verb, ...kept, ...(verb === 'run' && !hasNodes ? ['-n', String(nodes)] : []), ...keptOfCurl];
}

/** After the word `curl`, the short flags and --json are not ours. */
function splitAtCurl(words: readonly string[]): readonly [own: readonly string[], curlCommand: readonly string[]] {
  const at = words.findIndex(isCurlWord);
  return at < 0 ? [words, []] : [words.slice(0, at), words.slice(at)];
}

const FORM_FLAGS =
  /^(-e|--variable|--env|-n|--nodes|--users|--viewers|--meetings|--rate|--for|--tag|--on|--mix|--spot-percent|--host|--max-cost)(=|$)/;
const FORM_FLAGS_JOINED = /^-[en]./;

/** Returns the arguments for which Catapult's form has no field. */
export function argsBeyondForm(record: StartRecord): readonly string[] {
  const extraArgs: string[] = [];
  let isValue = false;
  let isInCurlCommand = false;
  for (const word of rerunArgs(record).slice(1)) {
    isInCurlCommand ||= isCurlWord(word);
    const mayBeOwn = !isInCurlCommand || word.startsWith('--');
    const isForm: boolean = !isValue && mayBeOwn && (FORM_FLAGS.test(word) || FORM_FLAGS_JOINED.test(word));
    const isScenario = word === record.scenario && !isInCurlCommand;
    if (isScenario && extraArgs.at(-1) === '--url') extraArgs.pop();
    if (!isForm && !isValue && !isScenario) extraArgs.push(word);
    isValue = isForm && FORM_FLAGS.test(word) && !word.includes('=');
  }
  return extraArgs;
}
