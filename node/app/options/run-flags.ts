// The flags shared by the commands that start a run: `run`, `seed` and `launch`. To add one, add an entry to
// `runFlags`; all three commands then accept it, and it appears in `RunFlags`. A flag that is stored under the name of a
// setting (plan/run-settings.ts) reaches every node and worker. Precedence, from lowest to highest: defaults, the
// scenario, the environment, flags. Commander handles the last two.

import { type Command, InvalidArgumentError, Option } from 'commander';
import { environmentVariable } from '../../adapters/environment.ts';
import { fail } from '../../base/errors.ts';
import type { NodeLossPolicy } from '../../plan/plan-types.ts';
import { type OutputFlags, outputOptions } from '../compose/outputs.ts';
import { finishWithProblems, nameValue, storedAs, underHeading } from '../finish.ts';
import { type SummaryMode, summaryModeOption } from '../run-report.ts';
import { type ArtifactFlags, artifactOptions } from './artifact-store.ts';
import { type ConsoleFlags, consoleOptions, consoleProblems } from './console-flags.ts';
import { type Extras, openExtras, withArchives, withOption } from './extras.ts';
import { addK6Flags, type K6Flags } from './k6-flags.ts';
import { durationArgument, lengthOption, meetingsOption, rateOption, usersOption, viewersOption } from './node-options.ts';
import { addRequestFlags, type RequestFlags } from './request-flags.ts';
import { targetOption } from './scenario-argument.ts';
import { envFileOption, variableFileOption, variableOption } from './variable-sources.ts';

/** `Value` is the type that Commander parses the flag into. It exists only at the type level. */
interface Flag<Value> {
  readonly option: Option;
  readonly value?: Value;
}
const flag = <Value>(option: Option): Flag<Value> => ({ option });

const STRICT_TAINT_VARIABLE = 'QUILT_STRICT_TAINT';

type StringRecord = Readonly<Record<string, string>>;

/** Keyed by Commander's attribute names. */
export const runFlags = () => ({
  variable: flag<StringRecord>(variableOption()),
  variableFile: flag<StringRecord | undefined>(variableFileOption()),
  envFile: flag<readonly string[] | undefined>(envFileOption()),
  target: flag<readonly string[] | undefined>(targetOption()),
  users: flag<number | undefined>(usersOption()),
  meetings: flag<number | undefined>(meetingsOption()),
  rate: flag<number | undefined>(rateOption()),
  for: flag<number | undefined>(lengthOption()),
  only: flag<'audio' | 'video' | undefined>(
    new Option('--only <media>', 'with a WHEP URL, subscribe to only one kind of media').choices(['audio', 'video']),
  ),
  tag: flag<StringRecord>(
    new Option('--tag <name=value>', 'add a tag to the run summary, and to the exported samples of a k6 script; repeatable')
      .argParser(nameValue)
      .default({}),
  ),
  onNodeLoss: flag<NodeLossPolicy | undefined>(
    new Option('--on-node-loss <policy>', 'action when a node is lost: reassign, tolerate:P% or fail (default: from the scenario)')
      .argParser(nodeLossArgument)
      .env('QUILT_ON_NODE_LOSS'),
  ),
  onCoordinatorLoss: flag<'terminate' | 'reelect' | undefined>(
    new Option('--on-coordinator-loss <policy>', 'action when the coordinator is lost; overrides the scenario')
      .choices(['terminate', 'reelect'])
      .env('QUILT_ON_COORDINATOR_LOSS'),
  ),
  isTaintStrict: flag<true | undefined>(storedAs('isTaintStrict', strictTaintOption())),
  maxRunTime: flag<number | undefined>(maxRunTimeOption()),
  with: flag<readonly string[]>(withOption()),
  quiet: flag<true | undefined>(new Option('-q, --quiet', 'hide the live view and print only the summary')),
  summaryMode: flag<SummaryMode>(summaryModeOption()),
  json: flag<true | undefined>(new Option('--json', 'print the summary as JSON')),
  color: flag<boolean>(new Option('--no-color', 'disable colored output')),
});

function strictTaintOption(): Option {
  const option = new Option('--strict-taint', 'exit 116 if over 5% of the seconds are tainted, even if brief lateness changed nothing');
  // Commander would set the flag for any value of the variable.
  const isSwitchedOff = /^(0|false)$/i.test(environmentVariable(STRICT_TAINT_VARIABLE) ?? '');
  return isSwitchedOff ? option : option.env(STRICT_TAINT_VARIABLE);
}

export const maxRunTimeOption = (): Option =>
  new Option('--max-run-time <duration>', "time limit for the whole run (default: the scenario's deadline)")
    .argParser(durationArgument)
    .env('QUILT_MAX_RUN_TIME');

type FlagTable = ReturnType<typeof runFlags>;
type RunFlagValues = { readonly [Name in keyof FlagTable]: FlagTable[Name] extends Flag<infer Value> ? Value : never };
export interface RunFlags extends RunFlagValues, ArtifactFlags, ConsoleFlags, OutputFlags, RequestFlags, K6Flags {}

/** `descriptions` overrides the descriptions of individual flags for this command. */
export function addRunFlags(command: Command, descriptions: { readonly [Name in keyof FlagTable]?: string } = {}): Command {
  for (const [name, { option }] of Object.entries(runFlags())) {
    option.description = descriptions[name as keyof FlagTable] ?? option.description;
    command.addOption(option);
  }
  const shared = [
    viewersOption(),
    ...underHeading('Output options:', [...outputOptions(), ...artifactOptions()]),
    ...underHeading('Web console options:', consoleOptions()),
  ];
  for (const option of shared) command.addOption(option);
  return addK6Flags(addRequestFlags(command));
}

function nodeLossArgument(text: string): NodeLossPolicy {
  if (text === 'reassign' || text === 'fail') return { kind: text };
  const percent = Number(/^tolerate:\s*(\d+(?:\.\d+)?)\s*%?$/.exec(text)?.[1] ?? Number.NaN);
  if (Number.isFinite(percent) && percent <= 100) return { kind: 'tolerate', percent };
  throw new InvalidArgumentError('Expected reassign, fail or tolerate:P%.');
}

/** Validates the flags, then calls `start` with the --with extras staged until it finishes. `isLocal` says that no other machine needs them. */
export async function startWith(flags: RunFlags, start: (extras: Extras) => Promise<void>, { isLocal = false } = {}): Promise<void> {
  const problems = consoleProblems(flags);
  const extras = problems.length > 0 ? fail(...problems) : await openExtras(flags.with);
  if (!extras.ok) return finishWithProblems(extras.problems);
  try {
    const shared = isLocal ? extras : await withArchives(extras.value);
    if (!shared.ok) return finishWithProblems(shared.problems);
    await start(shared.value);
  } finally {
    extras.value.close();
  }
}
