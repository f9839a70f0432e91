// `quilt-swarm size SCENARIO --up-to LOAD`: the highest load at which the thresholds hold, searched in one run of a swarm
// on this machine. It overloads the target on purpose, so the bound has no default. Steps are told on standard error as
// they end; the answer goes to standard output, and as size.json and size.html into the run folder.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { err, out } from '../adapters/terminal.ts';
import type { ExitName } from '../base/errors.ts';
import { sizePage } from '../report/page/size-page.ts';
import { answersOf, exitOf } from '../report/size/answers.ts';
import type { Sizing } from '../report/size/types.ts';
import { loadText, sizingText } from '../report/size/words.ts';
import type { Extras } from './parts/extras.ts';
import { finishWithProblems, runCommand, wholeNumber } from './parts/finish.ts';
import { durationArgument, nodesFor, nodesOption, runFolderOption, workersOption } from './parts/node-options.ts';
import { runFlags, startWith } from './parts/run-flags.ts';
import { scenarioArgument } from './parts/scenario-argument.ts';
import { conductSearch, type Searched } from './parts/size-conduct.ts';
import { generatorSize, machinesAt, stretched } from './parts/size-machines.ts';
import { type PreparedSearch, prepareSearch, type SearchFlags } from './parts/size-prepare.ts';
import { runPrepared, command as runVerb, type WrittenFlags } from './run.ts';

type Flags = WrittenFlags & SearchFlags & { readonly need?: number; readonly mix: readonly string[] };

const LOAD_MAX = 100_000_000;

function loadArgument(text: string): number {
  const load = Number(text);
  if (!(load > 0 && load <= LOAD_MAX)) throw new InvalidArgumentError(`a number above 0, up to ${LOAD_MAX}, is expected.`);
  return load;
}

async function tell(search: PreparedSearch, { steps, ending, left }: Searched, folder: string, flags: Flags): Promise<ExitName> {
  const answers = answersOf(steps, flags.need);
  const hasRunFailed = ending === 'swarm-failed' && left.exit !== 'stoppedByOperator' && left.exit !== 'pass';
  const sizing: Sizing = {
    sizingVersion: 1,
    scenario: search.run.scenario.name,
    unit: search.unit,
    upTo: flags.upTo,
    ending,
    ...answers,
    steps,
    generator: await generatorSize(search, steps, flags.need ?? answers.carries?.load ?? 0, flags.mix),
    notes: [...search.notes, ...(hasRunFailed ? [`The run ended: ${left.message}`] : [])],
  };
  const json = JSON.stringify(sizing);
  for (const line of flags.json ? [json] : ['', ...sizingText(sizing).split('\n'), '']) out(line);
  try {
    writeFileSync(join(folder, 'size.json'), `${json}\n`);
    writeFileSync(join(folder, 'size.html'), sizePage(sizing));
    if (!flags.quiet) err(`the page: ${join(folder, 'size.html')}`);
  } catch (error) {
    err(`the result could not be written: ${(error as Error).message}`);
  }
  return hasRunFailed ? left.exit : exitOf(sizing);
}

async function size(file: string, flags: Flags, extras: Extras): Promise<void> {
  const prepared = await prepareSearch(file, flags, extras);
  if (!prepared.ok) return finishWithProblems(prepared.problems);
  const search = prepared.value;
  const { rules, unit } = search;
  const priced = flags.mix.length === 0 ? null : await machinesAt(search.run, flags.mix);
  if (priced?.ok === false) return finishWithProblems(priced.problems);
  const say = (text: string): void => (flags.quiet ? undefined : err(text));
  const nodes = flags.nodes ?? nodesFor(stretched(search.run, rules.upTo / rules.from).plan);
  // Who starts this folder's run again gets the scenario as it was written.
  const words = [file, ...Object.entries(flags.variable).flatMap(([name, value]) => ['-e', `${name}=${value}`])];
  return runPrepared(
    {
      file,
      words,
      extras,
      prepared: search.run,
      async conduct({ seed, made, folder }) {
        say(
          `searching from ${rules.from} up to ${loadText(rules.upTo, unit)}, each on ${rules.holdS} steady seconds; Ctrl-C gives what is known`,
        );
        return tell(search, await conductSearch(seed, made, search, say), folder, flags);
      },
    },
    { ...flags, nodes },
  );
}

export function command(): Command {
  const shared = runFlags();
  const collect = (text: string, all: readonly string[]): string[] => [...all, text];
  return new Command('size')
    .description('search the highest load at which the thresholds hold; this overloads the target')
    .argument('<scenario>', 'scenario file, or the address of a service', scenarioArgument)
    .requiredOption('--up-to <load>', 'never more than this: users, or arrivals a second where all groups have a rate', loadArgument)
    .option('--from <load>', 'the first load (default: a sixteenth of --up-to)', loadArgument)
    .option('--need <load>', 'say what this load asks of target and generator; exit 99 unless it held', loadArgument)
    .option('--precision <percent>', 'end when what held and what did not are this close', wholeNumber(1, 100), 5)
    .addOption(new Option('--hold <duration>', 'steady time on which a load is judged').argParser(durationArgument).default(10_000, '10s'))
    .addOption(new Option('--for <duration>', 'longest time of the whole search').argParser(durationArgument).default(900_000, '15m'))
    .addOption(
      new Option('--mix <cloud:region>', "where the generator's machines would be; repeatable")
        .argParser(collect)
        .default([], 'a region of each vendor'),
    )
    .option('--scout <file>', 'start a scout on this machine with this scout.yaml; repeatable', collect, [])
    .addOption(shared.variable.option)
    .addOption(shared.tag.option)
    .addOption(shared.with.option)
    .addOption(nodesOption())
    .addOption(workersOption())
    .addOption(runFolderOption())
    .option('--quiet', 'no steps, only the answer')
    .option('--json', 'the answer as JSON on standard output')
    .action((file: string, own: Flags) => {
      // What a run has beside these is as by default.
      const flags = { ...runVerb().opts(), ...own };
      return startWith(flags, (extras) => size(file, flags, extras));
    });
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(), argv);
