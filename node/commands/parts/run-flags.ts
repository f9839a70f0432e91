// The flags of everything that starts a run: `run`, `seed` and `launch` alike. A new one is one more entry of `runFlags`:
// the three verbs take it then, and whoever is handed RunFlags, as conduct-run.ts is, reads it by its name.
// Precedence: defaults, then the scenario, then the environment, then flags; commander does the last two.

import { type Command, InvalidArgumentError, Option } from 'commander';
import { fail } from '../../base/errors.ts';
import type { NodeLossPolicy } from '../../core/messages.ts';
import { type ArtifactFlags, artifactOptions } from './artifact-store.ts';
import { type Extras, openExtras, withOption } from './extras.ts';
import { finishWithProblems, nameValue, underHeading } from './finish.ts';
import { type ConsoleFlags, consoleOptions, consoleProblems } from './node-console.ts';
import { durationArgument, lengthOption, rateOption, usersOption, variableOption, viewersOption } from './node-options.ts';
import { type OutputFlags, outputOptions } from './outputs.ts';
import { type SummaryMode, summaryModeOption } from './run-report.ts';

/** `Value` is what commander makes of it; it stands in the type alone. */
interface Flag<Value> {
  readonly option: Option;
  readonly value?: Value;
}
const flag = <Value>(option: Option): Flag<Value> => ({ option });

type Texts = Readonly<Record<string, string>>;

/** By the names that commander gives them. */
export const runFlags = () => ({
  variable: flag<Texts>(variableOption().default({})),
  users: flag<number | undefined>(usersOption()),
  rate: flag<number | undefined>(rateOption()),
  for: flag<number | undefined>(lengthOption()),
  tag: flag<Texts>(new Option('--tag <name=value>', 'add a tag to the run summary; repeatable').argParser(nameValue).default({})),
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
  maxWall: flag<number | undefined>(
    new Option('--max-wall <duration>', "time limit for the whole run (default: the scenario's deadline)")
      .argParser(durationArgument)
      .env('QUILT_MAX_WALL'),
  ),
  with: flag<readonly string[]>(withOption()),
  quiet: flag<true | undefined>(new Option('--quiet', 'hide the live view and print only the summary')),
  summaryMode: flag<SummaryMode>(summaryModeOption()),
  json: flag<true | undefined>(new Option('--json', 'print the summary as JSON')),
  color: flag<boolean>(new Option('--no-color', 'disable colored output')),
});

type Table = ReturnType<typeof runFlags>;
type RunFlagValues = { readonly [Name in keyof Table]: Table[Name] extends Flag<infer Value> ? Value : never };
export interface RunFlags extends RunFlagValues, ArtifactFlags, ConsoleFlags, OutputFlags {}

/** `about`: what a verb says differently of one. */
export function addRunFlags(command: Command, about: { readonly [Name in keyof Table]?: string } = {}): Command {
  for (const [name, { option }] of Object.entries(runFlags())) {
    option.description = about[name as keyof Table] ?? option.description;
    command.addOption(option);
  }
  const shared = [
    viewersOption(),
    ...underHeading('Output options:', [...outputOptions(), ...artifactOptions()]),
    ...underHeading('Web console options:', consoleOptions()),
  ];
  for (const option of shared) command.addOption(option);
  return command;
}

function nodeLossArgument(text: string): NodeLossPolicy {
  if (text === 'reassign' || text === 'fail') return { kind: text };
  const percent = Number(/^tolerate:\s*(\d+(?:\.\d+)?)\s*%?$/.exec(text)?.[1] ?? Number.NaN);
  if (Number.isFinite(percent) && percent <= 100) return { kind: 'tolerate', percent };
  throw new InvalidArgumentError('Expected reassign, fail or tolerate:P%.');
}

/** Says what is wrong with the flags by themselves, else starts, with what --with names at hand until that is done. */
export async function startWith(flags: RunFlags, start: (extras: Extras) => Promise<void>): Promise<void> {
  const wrong = consoleProblems(flags);
  const extras = wrong.length > 0 ? fail(...wrong) : await openExtras(flags.with);
  if (!extras.ok) return finishWithProblems(extras.problems);
  try {
    await start(extras.value);
  } finally {
    extras.value.close();
  }
}
