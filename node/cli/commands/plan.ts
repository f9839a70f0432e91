// `quilt-swarm plan FILE`: previews a run without starting it: totals, the load curve, each node's allocation (by the
// same assign() that a swarm uses), and whether the cores suffice. --json includes the shards. Exits with 113 if a
// shard cannot be placed, or 104 if a --scout host rejects a fault.

import { Command } from 'commander';
import { openFilesMax } from '../../adapters/open-files.ts';
import { columns, err, out, print } from '../../adapters/terminal.ts';
import { finish, finishWithProblems, nameValue, wholeNumber } from '../../app/finish.ts';
import { costLines, EARLY_STOP_WARNING } from '../../app/launch/cost.ts';
import { groupDemandsOf } from '../../app/launch/demand.ts';
import { hostArgument, loopbackTargetWarnings } from '../../app/launch/host.ts';
import { formatOnFlags, type InstanceFlags, instanceOptions } from '../../app/launch/instance-mix.ts';
import {
  committeeOf,
  hasRemoteInstances,
  type LayoutFlags,
  layoutLines,
  layoutOptions,
  loadRequestsOf,
  sizingLines,
} from '../../app/launch/layout.ts';
import { checkInstancePlatforms } from '../../app/launch/platform-check.ts';
import { printPlannedNeeds } from '../../app/launch/unmet-needs.ts';
import { demandLines } from '../../app/launch/utilization-lines.ts';
import { scenarioNeeds } from '../../app/needs/scenario-needs.ts';
import { artifactsOption } from '../../app/options/artifact-store.ts';
import { withAssumptions } from '../../app/options/assume-option.ts';
import { openExtras, withOption } from '../../app/options/extras.ts';
import { addK6Flags } from '../../app/options/k6-flags.ts';
import {
  joinWithinOption,
  lengthOption,
  maxCostOption,
  meetingsOption,
  nodesFor,
  rateOption,
  usersOption,
  viewersOption,
} from '../../app/options/node-options.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { addRequestFlags, type RequestFlags } from '../../app/options/request-flags.ts';
import { maxRunTimeOption } from '../../app/options/run-flags.ts';
import { scenarioArgument, targetOption } from '../../app/options/scenario-argument.ts';
import { envFileOption, variableFileOption, variableOption } from '../../app/options/variable-sources.ts';
import { connectionsPlanLines, planConnections } from '../../app/plan/connections-plan.ts';
import { planFaults, readHosts, scoutOption, withLocation } from '../../app/plan/fault-plan.ts';
import { faultPlanJson, renderFaultPlan } from '../../app/plan/fault-plan-view.ts';
import { placeOnInstances, placeWithMinNodes } from '../../app/plan/placed-plan.ts';
import { defaultThresholdsOfScenario, renderPlan } from '../../app/plan/plan-view.ts';
import { readScenarioFile } from '../../app/plan/read-scenario.ts';
import type { ScenarioFlags } from '../../app/run/prepare-run.ts';
import type { Problem } from '../../base/errors.ts';
import { targetsOf } from '../../plan/allowed-targets.ts';
import { overloadWarning } from '../../plan/overload.ts';
import { makePlan } from '../../plan/plan.ts';

interface Flags extends InstanceFlags, LayoutFlags, RequestFlags, Omit<ScenarioFlags, 'tag'> {
  readonly nodes?: number;
  readonly label: Readonly<Record<string, string>>;
  readonly scout: readonly string[];
  readonly with: readonly string[];
  readonly json?: boolean;
}

const NO_INSTANCES: Problem = {
  code: 'QUILT_COMMITTEE',
  message: '--committee and --seed-on only apply to a launch, and this plan has no instances',
  hint: 'specify the load instances with --on or --mix',
};

async function plan(file: string, flags: Flags): Promise<void> {
  const extras = await openExtras(flags.with);
  if (!extras.ok) return finishWithProblems(extras.problems);
  const usesCloud = flags.on.length + flags.mix.length > 0;
  const read = await readScenarioFile(file, { ...flags, isLoadRemote: usesCloud }, extras.value.folder, {
    endpoints: flags.users,
    meetings: flags.meetings,
    rate: flags.rate,
    for: flags.for,
  });
  const needs = read.ok && usesCloud ? await scenarioNeeds(file, read.value, extras.value.folder) : null;
  extras.value.close();
  if (!read.ok) return finishWithProblems(read.problems);
  const hosts = await readHosts(flags.scout);
  if (!hosts.ok) return finishWithProblems(hosts.problems);
  const assumed = withAssumptions(read.value, flags);
  if (!assumed.ok) return finishWithProblems(assumed.problems);
  const { scenario, text } = assumed.value;
  const { faultSchedule } = scenario;
  const located = faultSchedule === undefined ? [] : hosts.value.map((host) => withLocation(host, targetsOf(scenario), faultSchedule));
  const faults = faultSchedule && (await planFaults(faultSchedule, located, { text, file }));
  const initialPlan = { scenario, plan: makePlan(scenario) };
  const localNodes = flags.nodes ?? nodesFor(initialPlan.plan, scenario.faultSchedule);
  if (!usesCloud && (flags.committee !== undefined || (flags.seedOn ?? []).length > 0)) return finishWithProblems([NO_INSTANCES]);
  const placed = usesCloud
    ? await placeOnInstances(initialPlan, flags)
    : placeWithMinNodes(initialPlan, { nodes: localNodes, cores: flags.cores, labels: flags.label }, flags.minNodes);
  if (!placed.ok) return finishWithProblems(placed.problems);
  const planned = { scenario, plan: placed.value.plan };
  const { nodes, unplaceable, owners, machines, layout, cost } = placed.value;
  if (needs !== null) printPlannedNeeds(needs, loadRequestsOf(layout?.requests ?? []));
  for (const { message } of await checkInstancePlatforms(layout?.requests ?? [])) err(`a launch would fail: ${message}`);
  const demands = groupDemandsOf(initialPlan);
  const targets = targetsOf(scenario);
  if (hasRemoteInstances(machines)) for (const warning of loopbackTargetWarnings(targets)) err(warning);
  const isLocal = !usesCloud && flags.cores === undefined;
  const held = await planConnections({ ...planned, owners, isLocal, openFilesMax: openFilesMax() });
  const refusals = (cost?.limitProblems ?? []).map(({ message, hint }) => `warning: a launch would be refused: ${message}; ${hint}`);
  const overload = overloadWarning(nodes);
  const warnings = [
    ...(overload === null ? [] : [`warning: ${overload}`]),
    ...(layout?.warnings ?? []),
    ...(cost?.mayStopEarly ? [EARLY_STOP_WARNING] : []),
    ...refusals,
  ];
  if (flags.json)
    out(
      JSON.stringify({
        scenario: scenario.name,
        plan: planned.plan,
        owners,
        nodes,
        unplaceable,
        targets,
        thresholds: scenario.thresholds,
        defaultThresholds: defaultThresholdsOfScenario(scenario),
        timetable: faults && faultPlanJson(faults.plan),
        demand: demands,
        warnings,
        ...(layout === null ? {} : { sustains: layout.fit.sizes, utilization: layout.fit.utilizations }),
        ...(held === null ? {} : { held }),
        ...(cost === null ? {} : { machines, cost: cost.estimate }),
        ...(layout === null ? {} : { committee: committeeOf(layout.requests), minNodes: layout.minNodes }),
      }),
    );
  else {
    for (const line of renderPlan({ ...planned, nodes, unplaceable, targets, columns: columns() })) print(line);
    if (layout === null) for (const line of ['', ...demandLines(demands)]) print(line);
    if (faults !== undefined) for (const line of ['', ...renderFaultPlan(faults.plan)]) print(line);
    if (held !== null) for (const line of ['', ...connectionsPlanLines(held)]) print(line);
    if (cost !== null && layout !== null)
      for (const line of ['', `instances   ${formatOnFlags(machines)}`, ...sizingLines(layout), ...layoutLines(layout), ...costLines(cost)])
        print(line);
    for (const refusal of refusals) print(refusal);
  }
  if (faults !== undefined && faults.problems.length > 0) finishWithProblems(faults.problems);
  else if (unplaceable.length > 0) finish('capacityNeverReached');
}

export function command(): Command {
  const cli = new Command('plan')
    .description('preview how the load would be distributed')
    .addArgument(new PathArgument('<file>', 'scenario file or target URL').argParser(scenarioArgument))
    .option('-n, --nodes <N>', 'number of nodes to plan for (default: the same as run)', wholeNumber(1, 10_000))
    .option('--cores <N>', 'CPU cores per node (default: the cores of this machine, divided among the nodes)', wholeNumber(1, 1024))
    .option('--label <NAME=VALUE>', 'label to assume on every node; repeatable', nameValue, {})
    .addOption(variableOption())
    .addOption(variableFileOption())
    .addOption(envFileOption())
    .addOption(usersOption())
    .addOption(viewersOption())
    .addOption(meetingsOption())
    .addOption(rateOption())
    .addOption(lengthOption())
    .addOption(targetOption())
    .addOption(withOption())
    .addOption(scoutOption())
    .option('--json', 'print the full plan as JSON, including shards')
    .option('--reserve-addresses', 'include a reserved IP address for each instance, as in launch')
    .option('--host <address>', 'address at which cloud instances can reach this machine, as in launch', hostArgument)
    .addOption(artifactsOption())
    .addOption(maxRunTimeOption())
    .addOption(joinWithinOption())
    .addOption(maxCostOption())
    .action(plan);
  for (const option of [...instanceOptions(), ...layoutOptions()]) cli.addOption(option);
  return addK6Flags(addRequestFlags(cli)).addHelpText(
    'after',
    '\nWith --on or --mix, the plan uses those instances and shows their estimated\ncost. No instance is created.',
  );
}
