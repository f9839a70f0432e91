// `quilt-swarm size SCENARIO --up-to LOAD`: finds the highest load that passes the thresholds, in a single run on local
// nodes, joined nodes or cloud instances. It overloads the target on purpose, so the upper limit has no default. Steps
// go to standard error. The result goes to standard output, and to size.json, size.html and the summary in the run folder.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { parseLaunchRequests } from '../../../bootstrap/launch-request.ts';
import { err, out } from '../../adapters/terminal.ts';
import { findBottleneck } from '../../app/capacity/bottleneck.ts';
import { driveSearch, type SearchOutcome } from '../../app/capacity/drive.ts';
import { generatorSize, instancesInRegions, scaledPlan } from '../../app/capacity/instances.ts';
import { type JoinedFlags, runJoined } from '../../app/capacity/joined-nodes.ts';
import { type PreparedSearch, prepareSearch, type SearchFlags, searchedGroups } from '../../app/capacity/prepare.ts';
import { withSizing } from '../../app/capacity/search-verdict.ts';
import { finishWithProblems, repeated, wholeNumber, wholePercent } from '../../app/finish.ts';
import type { RawLaunchFlags as LaunchFlags } from '../../app/launch/types.ts';
import { assumeOption } from '../../app/options/assume-option.ts';
import type { Extras } from '../../app/options/extras.ts';
import { listenOption } from '../../app/options/listen-option.ts';
import {
  durationArgument,
  joinWithinOption,
  nodesFor,
  nodesOption,
  runFolderOption,
  workersOption,
} from '../../app/options/node-options.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { addRequestFlags, givenRequestFlags } from '../../app/options/request-flags.ts';
import { runFlags, startWith } from '../../app/options/run-flags.ts';
import { scenarioArgument } from '../../app/options/scenario-argument.ts';
import { type SourceFlags, sourceOptions } from '../../app/options/source-flags.ts';
import { coordinatorTimeoutOption } from '../../app/options/swarm-options.ts';
import { storeCommandResult, uploadCommandResult, withTeardownProblems } from '../../app/report/command-result.ts';
import { openSources, type Sources } from '../../app/report/sources.ts';
import type { DriveRunOptions } from '../../app/run/drive-run.ts';
import { type ExitName, ok, type Problem } from '../../base/errors.ts';
import { SHARDS_MAX } from '../../plan/plan.ts';
import { searchResultsOf, sizingExitOf } from '../../results/explain/capacity/results.ts';
import type { Sizing } from '../../results/explain/capacity/types.ts';
import { sizePage } from '../../results/present/html/size-page.ts';
import { formatSearchLoad, formatSizing } from '../../results/present/view/capacity.ts';
import { sum } from '../../stats/numbers.ts';
import { launch, command as launchCommand } from './launch.ts';
import { command as localRunCommand, type RawRunFlags, runPrepared } from './run.ts';

type Flags = RawRunFlags & SearchFlags & JoinedFlags & LaunchFlags & SourceFlags & SizeOnlyFlags;

interface SizeOnlyFlags {
  readonly need?: number;
  readonly expectNodes?: number;
}

const LOAD_MAX = 100_000_000;

function loadArgument(text: string): number {
  const load = Number(text);
  if (!(load > 0 && load <= LOAD_MAX)) throw new InvalidArgumentError(`Expected a number greater than 0 and at most ${LOAD_MAX}.`);
  return load;
}

async function reportResult(
  search: PreparedSearch,
  { steps, ending, split, nodeExit }: SearchOutcome,
  { folder, seed, managed }: DriveRunOptions,
  flags: Flags,
  sources: Sources,
): Promise<ExitName> {
  const summary = seed.node.report()?.summary;
  const bottleneck = summary === undefined ? null : await findBottleneck(folder, summary, steps, sources);
  const searchResults = searchResultsOf(steps, flags.need);
  const hasRunFailed = ending === 'swarm-failed' && nodeExit.exit !== 'stoppedByOperator' && nodeExit.exit !== 'pass';
  const sizing: Sizing = {
    sizingVersion: 1,
    scenario: search.run.scenario.name,
    unit: search.unit,
    meetingSize: search.rules.meetingSize,
    upTo: flags.upTo,
    ending,
    ...searchResults,
    steps,
    ...(bottleneck !== null && { bottleneck }),
    generator: await generatorSize(search, { steps, split }, flags.need ?? searchResults.carries?.load ?? 0, flags.mix),
    notes: [...search.notes, ...(hasRunFailed ? [`The run ended: ${nodeExit.message}`] : [])],
  };
  const json = JSON.stringify(sizing);
  for (const line of flags.json ? [json] : ['', ...formatSizing(sizing).split('\n'), '']) out(line);
  try {
    writeFileSync(join(folder, 'size.json'), `${json}\n`);
    writeFileSync(join(folder, 'size.html'), sizePage(sizing));
    if (!flags.quiet) err(`report: ${join(folder, 'size.html')}`);
  } catch (error) {
    err(`the result could not be written: ${(error as Error).message}`);
  }
  // The verdict of a run that failed is already that of the command.
  if (hasRunFailed) return nodeExit.exit;
  const exit = sizingExitOf(sizing);
  if (summary === undefined) return exit;
  const decided = withTeardownProblems(withSizing(summary, sizing), exit === 'pass' ? (managed?.teardownProblems?.() ?? []) : []);
  storeCommandResult(folder, await uploadCommandResult(flags, decided));
  return exit;
}

async function size(file: string, flags: Flags, extras: Extras): Promise<void> {
  const cloudRequests = flags.on.length === 0 ? ok([]) : parseLaunchRequests(flags.on);
  if (!cloudRequests.ok) return finishWithProblems(cloudRequests.problems);
  const sources = await openSources(flags);
  if (!sources.ok) return finishWithProblems(sources.problems);
  const prepared = await prepareSearch(file, flags, extras, flags.expectNodes ?? sum(cloudRequests.value.map(({ count }) => count)));
  if (!prepared.ok) return finishWithProblems(prepared.problems);
  const search = prepared.value;
  const { rules, unit } = search;
  const priced = flags.mix.length === 0 ? null : await instancesInRegions(search.run, flags.mix);
  if (priced?.ok === false) return finishWithProblems(priced.problems);
  const print = (text: string): void => (flags.quiet ? undefined : err(text));
  for (const note of search.notes) print(`note: ${note}`);
  // Repeating the run from this folder uses the scenario as written.
  const argv = [
    file,
    ...Object.entries(flags.variable).flatMap(([name, value]) => ['-e', `${name}=${value}`]),
    ...Object.entries(flags.variableFile ?? {}).flatMap(([name, path]) => ['--variable-file', `${name}=${path}`]),
    ...(flags.target ?? []).flatMap((address) => ['--target', address]),
    ...(flags.envFile ?? []).flatMap((path) => ['--env-file', path]),
    ...givenRequestFlags(flags).flat(),
  ];
  const drive = async (init: DriveRunOptions): Promise<ExitName> => {
    print(
      `searching from ${rules.from} up to ${formatSearchLoad(rules.upTo, unit)}, with ${rules.holdS} steady seconds per step; Ctrl-C prints the results so far`,
    );
    return reportResult(search, await driveSearch(init, search, print), init, flags, sources.value);
  };
  const planned = { file, argv, extras, prepared: search.run, drive };
  if (flags.expectNodes !== undefined) return runJoined(planned, flags.expectNodes, flags);
  const { plan } = scaledPlan(search.run, rules.upTo / rules.from, searchedGroups(search.run.scenario, rules));
  if (flags.on.length === 0) return runPrepared({ ...planned, raisesLoad: true }, { ...flags, nodes: flags.nodes ?? nodesFor(plan) });
  // Here --mix only selects the regions for the estimate. The instances are useless without the search in this process,
  // so there is no committee.
  const launchFlags = { ...flags, mix: [], committee: 0, onCoordinatorLoss: 'terminate' } as const;
  return launch(file, launchFlags, extras, [...argv, ...launchArgs(flags)], { ...planned, peak: { scenario: search.highest, plan } });
}

function launchArgs({ on, host, meshPort, bundlePort, image, maxCost, reserveAddresses, allowOverload, ignoreChecks }: Flags): string[] {
  const flagValues = {
    '--host': host?.urlHost,
    '--mesh-port': meshPort,
    '--bundle-port': bundlePort,
    '--image': image,
    '--max-cost': maxCost,
  };
  return [
    ...on.flatMap((request) => ['--on', request]),
    ...Object.entries(flagValues).flatMap(([flag, value]) => (value === undefined ? [] : [flag, String(value)])),
    ...(reserveAddresses === true ? ['--reserve-addresses'] : []),
    ...(allowOverload === true ? ['--allow-overload'] : []),
    ...(ignoreChecks === true ? ['--ignore-checks'] : []),
  ];
}

const LAUNCH_FLAGS = [
  '--on',
  '--host',
  '--mesh-port',
  '--bundle-port',
  '--image',
  '--reserve-addresses',
  '--allow-overload',
  '--ignore-checks',
  '--max-cost',
  '--yes',
];
const LOCAL_FLAGS = ['--nodes', '--workers', '--scout'];
/** Flags that apply to only one kind of swarm, with the flags that select that kind. */
const ONLY_WITH: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(LAUNCH_FLAGS.map((flag) => [flag, ['--on']])),
  '--listen': ['--expect-nodes'],
  '--announce': ['--expect-nodes'],
  '--join-within': ['--expect-nodes', '--on'],
};
const NOT_WITH: Readonly<Record<string, readonly string[]>> = { '--expect-nodes': [...LOCAL_FLAGS, '--on'], '--on': LOCAL_FLAGS };

/** Checks only the command line, because the environment may hold settings for other commands. */
function swarmProblems(cli: Command): Problem[] {
  const passedFlags = cli.options
    .filter((option) => cli.getOptionValueSource(option.attributeName()) === 'cli')
    .map(({ long }) => long ?? '');
  const isPassed = (flag: string): boolean => passedFlags.includes(flag);
  const hint = 'nodes either run on this machine (--nodes), join (--expect-nodes) or are cloud instances (--on)';
  return passedFlags
    .flatMap((flag) => [
      ...(ONLY_WITH[flag]?.some(isPassed) === false ? [`${flag} needs ${ONLY_WITH[flag].join(' or ')}`] : []),
      ...(NOT_WITH[flag] ?? []).filter(isPassed).map((other) => `${other} cannot be combined with ${flag}`),
    ])
    .map((message) => ({ code: 'QUILT_SIZE', message, hint }));
}

export function command(): Command {
  const shared = runFlags();
  const launchCli = launchCommand();
  const cli: Command = new Command('size')
    .description('find the highest load that passes the thresholds; the search overloads the target')
    .addArgument(new PathArgument('<scenario>', 'scenario file or target URL').argParser(scenarioArgument))
    .requiredOption(
      '--up-to <load>',
      'maximum load to test, in virtual users or meetings (or new users per second if every group has a rate)',
      loadArgument,
    )
    .addOption(
      new Option('--by <unit>', 'what the load counts; a search by meetings adds whole meetings (default: users)').choices([
        'users',
        'meetings',
      ]),
    )
    .option('--from <load>', 'starting load (default: 1/16 of --up-to)', loadArgument)
    .option('--need <load>', 'required load: estimate the target and generator capacity for it, and exit 99 unless it passes', loadArgument)
    .option(
      '--precision <percent>',
      'stop when the highest passing and lowest failing loads are this close, e.g. 10%',
      wholePercent(1, 100),
      5,
    )
    .option('--hold <duration>', 'time to measure at each load level (default: 10s, and up to 30s with --by meetings)', durationArgument)
    .option('--for <duration>', 'time limit for the whole search (default: 15m, and up to 45m with --by meetings)', durationArgument)
    .addOption(
      new Option('--mix <cloud:region>', 'cloud region for the estimate of load generator instances; repeatable')
        .argParser(repeated)
        .default([], 'one region per cloud provider'),
    )
    .addOption(assumeOption())
    .option('--scout <file>', 'start a local scout (monitoring and fault agent) with this scout.yaml; repeatable', repeated, [])
    .addOption(shared.target.option)
    .addOption(shared.variable.option)
    .addOption(shared.variableFile.option)
    .addOption(shared.envFile.option)
    .addOption(shared.tag.option)
    .addOption(shared.with.option)
    .addOption(nodesOption())
    .addOption(workersOption())
    .option(
      '--expect-nodes <count>',
      'print a ticket and wait for this many nodes to join, instead of starting local nodes',
      wholeNumber(1, SHARDS_MAX),
    )
    .addOption(listenOption())
    .option('--announce <multiaddr>', 'address to advertise in the ticket, e.g. a public IP address')
    .addOption(joinWithinOption())
    .addOption(coordinatorTimeoutOption())
    .addOption(runFolderOption())
    .option('--quiet', 'hide the steps and print only the result')
    .option('--json', 'print the result as JSON, after the ticket if there is one')
    .action((file: string, sizeFlags: Flags) => {
      const problems = swarmProblems(cli);
      if (problems.length > 0) return finishWithProblems(problems);
      // The other flags of `run` and `launch` keep their defaults.
      const flags = { ...launchCli.opts(), ...localRunCommand().opts(), ...sizeFlags };
      return startWith(flags, (extras) => size(file, flags, extras), { isLocal: flags.on.length === 0 && flags.expectNodes === undefined });
    });
  for (const option of launchCli.options) if (LAUNCH_FLAGS.includes(option.long ?? '')) cli.addOption(option);
  for (const option of sourceOptions()) cli.addOption(option);
  return addRequestFlags(cli);
}
