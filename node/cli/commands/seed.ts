// `quilt-swarm seed`: creates a swarm (swarm key, operator key and ticket) and runs as its first node. The ticket is
// the first line on standard output; progress goes to standard error. With --scenario, the run is submitted
// immediately and starts when the expected nodes have joined. On the folder of a run in progress, it rejoins that run.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { err, out } from '../../adapters/terminal.ts';
import { openOutputs, outFileProblems } from '../../app/compose/outputs.ts';
import { makeSwarm } from '../../app/control/operator.ts';
import { type HostsFlag, hostsOption } from '../../app/enrollment/host-list.ts';
import { exitOfAbsence, openRemoteScoutsBesideTicket } from '../../app/enrollment/remote-scouts.ts';
import { finish, finishWithProblems, runCommand, wholeNumber } from '../../app/finish.ts';
import { type GateFlags, gateOptions } from '../../app/history/gate-flags.ts';
import { runGateOf } from '../../app/history/run-gate.ts';
import { BUNDLE_PORT } from '../../app/launch/ports.ts';
import { offerDuringRun, offerProgram } from '../../app/launch/program-offer.ts';
import { printNeeds } from '../../app/needs/warnings.ts';
import { type ArchFlag, archOption } from '../../app/options/arch-option.ts';
import { openVerifiedStore } from '../../app/options/artifact-store.ts';
import { withConsoleDefault } from '../../app/options/console-flags.ts';
import type { Extras } from '../../app/options/extras.ts';
import { listenOf, listenOption, warnOfLoopbackTicket } from '../../app/options/listen-option.ts';
import { durationArgument, joinWithinOption, labelOption, maxCostOption } from '../../app/options/node-options.ts';
import { addRunFlags, type RunFlags, startWith } from '../../app/options/run-flags.ts';
import { coordinatorTimeoutOption, minNodesOption, resolveMinNodes, type SwarmFlags } from '../../app/options/swarm-options.ts';
import { requestFlagsWithoutUrl } from '../../app/plan/read-request.ts';
import { composeSeed, saveTicket } from '../../app/run/compose-seed.ts';
import type { RunGate } from '../../app/run/conclude-run.ts';
import { driveRun } from '../../app/run/drive-run.ts';
import { type PreparedRun, prepareRun } from '../../app/run/prepare-run.ts';
import { type RejoinInit, rejoinRun } from '../../app/run/rejoin-seed.ts';
import { inspectSeedFolder } from '../../app/run/seed-folder.ts';
import { holdSignals, leaveEarly } from '../../app/signals.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { openNodeConsole } from '../../console/node-console.ts';
import { shardForNodes } from '../../plan/shard-for-nodes.ts';
import { makeIgnoredFolder } from '../../runtime/make-folder.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { plural } from '../../stats/units.ts';

interface Flags extends RunFlags, GateFlags, HostsFlag, SwarmFlags {
  readonly expectNodes: number;
  readonly seeds: number;
  readonly listen?: string;
  readonly announce?: string;
  readonly data?: string;
  readonly label: Readonly<Record<string, string>>;
  readonly ticketTtl?: number;
  readonly joinWithin: number;
  readonly scenario?: string;
  readonly maxCost?: number;
  readonly joinCommand?: true;
  readonly arch?: ArchFlag['arch'];
  readonly bundlePort?: number;
}

const EXPECTED_MAX = 4096;
const SEEDS_MAX = 8;
const TICKET_TTL_MS_DEFAULT = 24 * 3_600_000;

async function serve(flags: Flags, extras: Extras): Promise<void> {
  const minNodes = resolveMinNodes(flags.minNodes, flags.expectNodes);
  if (!minNodes.ok) return finishWithProblems(minNodes.problems);
  const requestProblems = flags.scenario === undefined ? requestFlagsWithoutUrl(flags) : [];
  if (requestProblems.length > 0) return finishWithProblems(requestProblems);
  const prepared = flags.scenario === undefined ? ok(null) : await prepareRun(flags.scenario, { ...flags, isLoadRemote: true }, extras);
  if (!prepared.ok) return finishWithProblems(prepared.problems);
  printNeeds(prepared.value?.needs);
  const planned = prepared.value && shardForNodes(prepared.value, flags.expectNodes);
  const gate = await runGateOf(flags.scenario, flags, planned?.scenario.secrets.values);
  if (!gate.ok) return finishWithProblems(gate.problems);
  const pathProblems = outFileProblems(flags);
  if (pathProblems.length > 0) return finishWithProblems(pathProblems);
  const artifacts = await openVerifiedStore(flags);
  if (!artifacts.ok) return finishWithProblems(artifacts.problems);
  const announce = flags.announce === undefined ? [] : [flags.announce];
  const node = { listen: listenOf(flags), announce, labels: flags.label, extrasFolder: extras.folder, artifacts: artifacts.value };
  const start = { flags, planned, node, gate: gate.value, minNodes: minNodes.value };
  return flags.data === undefined ? createSwarm(start) : startInFolder(flags.data, start);
}

interface SeedStart {
  readonly flags: Flags;
  readonly planned: PreparedRun | null;
  readonly node: RejoinInit['node'];
  readonly gate: RunGate | undefined;
  readonly minNodes: number;
}

async function startInFolder(folder: string, start: SeedStart): Promise<void> {
  const { flags, planned, node, gate } = start;
  const remembered = await inspectSeedFolder(folder, planned?.plan.hash);
  if (!remembered.ok) return finishWithProblems(remembered.problems);
  if (remembered.value === null) return createSwarm(start);
  const { swarmKey } = remembered.value.ticket;
  let offering: Promise<void> | undefined;
  // Packing the program can take longer than the nodes wait for their coordinator, so the seed rejoins first.
  const onListening = (ticket: string, addresses: readonly string[]): void => {
    if (flags.joinCommand) offering = offerDuringRun(flags, swarmKey, { ticket, addresses });
  };
  const exit = await rejoinRun(
    { remembered: remembered.value, prepared: planned, folder, flags, gate, node, onListening },
    openNodeConsole,
  );
  await offering;
  return exit.ok ? finish(exit.value) : finishWithProblems(exit.problems);
}

async function createSwarm({ flags, planned, node, gate, minNodes }: SeedStart): Promise<void> {
  const remote = await openRemoteScoutsBesideTicket(flags, planned?.scenario, flags.scenario ?? '');
  if (!remote.ok) return finishWithProblems(remote.problems);
  const isInterrupted = holdSignals();
  const swarm = makeSwarm();
  const offer = flags.joinCommand ? await offerProgram(flags, swarm.swarmKey) : ok(null);
  if (!offer.ok) return finishWithProblems(offer.problems);
  const folder = flags.data ?? join('.quilt', `${swarm.swarmId}-seed`);
  const claimed = claimFolder(folder);
  if (!claimed.ok) return finishWithProblems(claimed.problems);
  const outputs = await openOutputs(flags, { keepsRun: true });
  if (!outputs.ok) return finishWithProblems(outputs.problems);
  const runFolder = join(folder, 'report');
  const seed = await composeSeed({
    swarm,
    folder,
    dataFolder: folder,
    runFolder,
    ...node,
    version: offer.value?.version,
    expectNodes: flags.expectNodes,
    minNodes,
    coordinatorTimeoutMs: flags.coordinatorTimeout,
    witnesses: flags.seeds,
    formMsMax: flags.joinWithin,
    ticketMs: flags.ticketTtl ?? TICKET_TTL_MS_DEFAULT,
    waitsLongerForCoordinator: true,
    outputs: outputs.value,
  });
  // If nothing ran, delete an automatically created folder, so that its keys are not left lying around.
  const dropFolder = (): void => {
    if (flags.data === undefined) rmSync(folder, { recursive: true, force: true });
  };
  if (!seed.ok) {
    dropFolder();
    return finishWithProblems(seed.problems);
  }
  const invited = await remote.value.invite(seed.value);
  if (isInterrupted()) {
    await Promise.all([remote.value.close(), leaveEarly(seed.value, flags)]);
    return dropFolder();
  }
  if (!invited.ok) {
    seed.value.node.signal('now');
    await Promise.all([remote.value.close(), seed.value.exited]);
    dropFolder();
    return finishWithProblems(invited.problems, exitOfAbsence(invited.problems));
  }
  saveTicket(folder, seed.value);
  out(seed.value.ticket);
  offer.value?.printCommand(seed.value.ticket, seed.value.addresses());
  warnOfLoopbackTicket(seed.value.addresses(), flags);
  if (outputs.value?.scrape != null) err(`metrics at ${outputs.value.scrape.url}`);
  const minNodesNote = minNodes < flags.expectNodes ? ` (at least ${minNodes})` : '';
  const awaited = `${plural(flags.expectNodes, 'node')}${minNodesNote}`;
  err(`swarm ${swarm.swarmId}: waiting for ${awaited}; operator key in ${join(folder, RUN_FILES.operatorKey)}`);
  const prepared = planned && { ...planned, enrolledHosts: remote.value.enrolledHosts };
  const releaseHosts = remote.value.close;
  finish(await driveRun({ seed: seed.value, prepared, folder, flags, gate, managed: null, releaseHosts }, openNodeConsole));
}

/** Fails with QUILT_DATA_FOLDER. */
function claimFolder(folder: string): Result<null> {
  try {
    makeIgnoredFolder(folder, 0o700);
  } catch (error) {
    const message = `cannot create the data folder ${folder}: ${(error as Error).message}`;
    return fail({ code: 'QUILT_DATA_FOLDER', message, hint: 'choose another folder with --data' });
  }
  return ok(null);
}

export function command(): Command {
  const cli = new Command('seed')
    .description('start a swarm and print the ticket for joining it')
    .option('--expect-nodes <count>', 'number of load generator nodes to wait for', wholeNumber(1, EXPECTED_MAX), 1)
    .addOption(minNodesOption())
    .option(
      '--seeds <count>',
      'number of seeds, including this one; seeds are the first choice for the committee of up to five voters; start the others with join --as-seed',
      wholeNumber(1, SEEDS_MAX),
      1,
    )
    .addOption(listenOption())
    .option('--announce <multiaddr>', 'address to advertise in the ticket, e.g. a public IP address')
    .option('--join-command', 'also print a shell line that downloads quilt-swarm from this machine and joins, for machines without it')
    .addOption(
      new Option('--bundle-port <port>', `TCP port for that download; implies --join-command (default: ${BUNDLE_PORT})`)
        .argParser(wholeNumber(0, 65_535))
        .implies({ joinCommand: true }),
    )
    .addOption(archOption('the download of --join-command').implies({ joinCommand: true }))
    .option('--data <folder>', 'data folder of this node; if its run is still in progress, the seed rejoins it')
    .addOption(new Option('--ticket-ttl <duration>', 'how long the ticket is valid (default: 24h)').argParser(durationArgument))
    .addOption(joinWithinOption())
    .addOption(coordinatorTimeoutOption())
    .option('--scenario <file>', 'scenario to run when the expected nodes have joined')
    .addOption(labelOption().default({}))
    .addOption(maxCostOption())
    .addOption(hostsOption())
    .action((flags: Flags) => startWith(flags, (extras) => serve(flags, extras)));
  for (const option of gateOptions()) cli.addOption(option);
  return addRunFlags(cli, { quiet: 'hide progress messages', json: 'print the summary as JSON, after the ticket' });
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(), withConsoleDefault(argv));
