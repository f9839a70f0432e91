// `quilt-swarm join TICKET`: adds this machine to a swarm as a node, before or during a run, and exits with the swarm's
// exit code. The ticket can also come from QUILT_TICKET or a file (@FILE), because it contains the swarm key and every
// local user can read process arguments.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { wallNowMs } from '../../adapters/clock.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import { NOTICE_PROVIDERS, type NoticeProvider, watchInterruptionNotices } from '../../adapters/interruption-notice.ts';
import { err } from '../../adapters/terminal.ts';
import { composeNode } from '../../app/compose/compose-node.ts';
import { printTroubles, readTicket, settingsOf, ticketArgument, watchJoining } from '../../app/compose/joining.ts';
import { type OutputFlags, openOutputs, outputOptions, unsetHeaderVariables } from '../../app/compose/outputs.ts';
import { finish, finishWithProblems, runCommand, wholeNumber } from '../../app/finish.ts';
import { type ArtifactFlags, artifactOptions, openConfiguredStore, storeProblems } from '../../app/options/artifact-store.ts';
import { type ConsoleFlags, consoleOptions, consoleProblems, withConsoleDefault } from '../../app/options/console-flags.ts';
import { listenOf, listenOption } from '../../app/options/listen-option.ts';
import { durationArgument, labelOption, usdArgument, workersFor, workersOption } from '../../app/options/node-options.ts';
import { programVersion } from '../../app/program-version.ts';
import { leaveOnSignals, leaveWithParent } from '../../app/signals.ts';
import { systemClock } from '../../app/system-clock.ts';
import type { Problem } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { openNodeConsole } from '../../console/node-console.ts';
import type { Departure } from '../../core/events.ts';
import { WORKERS_MAX } from '../../plan/held-connections.ts';
import type { MachinePrice } from '../../results/measure/spending.ts';
import type { NodeProcess } from '../../runtime/node-contract.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { machineCores } from '../../runtime/telemetry/machine-limits.ts';

interface JoinOptions extends ArtifactFlags, ConsoleFlags, OutputFlags {
  data?: string;
  label: Record<string, string>;
  workers?: number;
  spareWorkers?: number;
  cores?: number;
  listen?: string;
  announce?: string;
  usdPerHour?: number;
  usdPerGb?: number;
  paidSince?: number;
  paidPeriod?: number;
  extras?: string;
  gracePeriod?: number;
  watchInterruption?: NoticeProvider;
  behindNat?: true;
  asSeed?: true;
  nonVoter?: true;
  withParent?: true;
}

/** Part of a notice or grace period that is reserved for handing over, and for uploading the last windows and artifacts. */
const NOTICE_RESERVE_MS = 15_000;

const departureWithin = (periodMs: number, reason: string): Departure => ({
  reason,
  graceMsMax: Math.max(0, periodMs - NOTICE_RESERVE_MS),
});

function leaveOnNotice(node: NodeProcess, provider: NoticeProvider): () => void {
  return watchInterruptionNotices({
    provider,
    environment: environmentVariable,
    wallNowMs,
    after: systemClock.after,
    onNotice({ reason, remainingMs }) {
      err(`leaving: ${reason}`);
      node.signal('leave', departureWithin(remainingMs, reason));
    },
  });
}

/** Artifact problems do not stop the load. The node prints a warning, and the report shows the gap. */
function warnArtifactsNotStored(problems: readonly Problem[]): void {
  for (const { message, hint } of problems) err(`artifacts remain on this machine: ${message} (${hint ?? 'the upload will be retried'})`);
}

async function joinSwarm(argument: string | undefined, options: JoinOptions): Promise<void> {
  const problems = consoleProblems(options);
  if (problems.length > 0) return finishWithProblems(problems);
  const ticket = readTicket(await ticketArgument(argument, options.withParent === true), 'join');
  if (!ticket.ok) return finishWithProblems(ticket.problems);
  const { swarmId } = ticket.value;
  // One folder per process, because a machine may run several nodes of a swarm. With --data, a restarted node keeps its
  // identity.
  const dataFolder = options.data ?? join('.quilt', `${swarmId}-${process.pid}`);
  const cores = options.cores ?? machineCores();
  const artifacts = await openConfiguredStore(options);
  if (!artifacts.ok) warnArtifactsNotStored(artifacts.problems);
  const outputs = await openOutputs(options, { keepsRun: false });
  unsetHeaderVariables();
  if (!outputs.ok) return finishWithProblems(outputs.problems);
  const composed = await composeNode({
    ...settingsOf(ticket.value),
    dataFolder,
    runFolder: join(dataFolder, 'report'),
    listen: options.behindNat === true ? [] : listenOf(options),
    announce: options.announce === undefined ? [] : [options.announce],
    labels: options.label,
    price: priceOf(options),
    role: options.asSeed === true ? 'witness' : 'load',
    cores,
    workers: options.workers ?? workersFor(cores),
    spareWorkers: options.spareWorkers,
    isRelayed: options.behindNat === true,
    // Spot instances of one pool can all be reclaimed together, which could cost the committee its majority.
    isVoter: options.nonVoter !== true && options.watchInterruption === undefined,
    waitsLongerForCoordinator: options.asSeed === true || options.withParent === true,
    version: programVersion(),
    extrasFolder: options.extras,
    artifacts: artifacts.ok ? artifacts.value : undefined,
    outputs: outputs.value,
  });
  if (!composed.ok) return finishWithProblems(composed.problems);
  const { node, exited } = composed.value;
  if (options.withParent === true) leaveWithParent(node);
  else leaveOnSignals(node, options.gracePeriod === undefined ? undefined : departureWithin(options.gracePeriod, 'it is being terminated'));
  err(`joining swarm ${swarmId} as ${node.self}; data in ${dataFolder}`);
  if (outputs.value?.scrape != null) err(`metrics at ${outputs.value.scrape.url}`);
  if (artifacts.ok) void storeProblems(artifacts.value).then(warnArtifactsNotStored);
  if (options.withParent !== true) printTroubles(node);
  const watch = watchJoining(composed.value, swarmId);
  const closeConsole = await openNodeConsole(options, { folder: dataFolder, canSteer: false, print: err });
  const stopNotices = options.watchInterruption === undefined ? () => {} : leaveOnNotice(node, options.watchInterruption);
  const { exit, message } = await exited;
  stopNotices();
  await closeConsole();
  watch.reportExit({ exit, message });
  const reportFolder = join(dataFolder, 'report');
  if (existsSync(join(reportFolder, RUN_FILES.summary))) err(`report: ${shellJoin('quilt-swarm', 'report', reportFolder)}`);
  finish(exit);
}

/** Each node reports its own price, so that any coordinator can compute the total. */
function priceOf({ usdPerHour, usdPerGb, paidSince, paidPeriod }: JoinOptions): MachinePrice | null {
  if (usdPerHour === undefined && usdPerGb === undefined) return null;
  return { usdPerHour: usdPerHour ?? 0, usdPerGB: usdPerGb ?? 0, paidSinceWallMs: paidSince ?? wallNowMs(), billingPeriodS: paidPeriod };
}

export function command(): Command {
  const join = new Command('join')
    .description('add this machine to a swarm, before or during a run')
    .argument('[ticket]', 'ticket printed by quilt-swarm seed, or @FILE (default: $QUILT_TICKET)')
    .option('--data <folder>', 'data folder; reuse it to keep the identity of the node across restarts')
    .addOption(labelOption().default({}))
    .addOption(workersOption())
    .option('--cores <count>', 'number of CPU cores that this node may use (default: all, or the container CPU limit)', Number.parseFloat)
    .addOption(listenOption())
    .option('--announce <multiaddr>', 'address to advertise to other nodes, e.g. a forwarded port (default: found automatically)')
    .option('--extras <folder>', 'folder that the scenario uses as ./extras (default: fetch the folders of --with from the swarm)')
    .addOption(
      new Option(
        '--watch-interruption <provider>',
        'hand over the load and leave on a spot interruption notice from this cloud provider; implies --non-voter',
      ).choices(NOTICE_PROVIDERS),
    )
    .option(
      '--grace-period <duration>',
      'time between SIGTERM and SIGKILL, as in a pod; the node hands over its load within it',
      durationArgument,
    )
    .option('--behind-nat', 'open no port and make only outbound connections; other nodes reach this one through relays')
    .option('--as-seed', 'join as another seed, which relays and is preferred as a voter but generates no load (see seed --seeds)')
    .option('--non-voter', 'never choose this node as a voter, e.g. because its machine may disappear')
    .option('--usd-per-hour <usd>', 'hourly price of this machine, for the cost in the live view and the summary', usdArgument)
    .option('--usd-per-gb <usd>', 'price per GB of outbound traffic', usdArgument)
    .option('--paid-since <ms>', 'start of billing, as Unix time in milliseconds (default: now)', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .option('--paid-period <seconds>', 'period that is billed in full once it has begun (default: 1)', wholeNumber(1, 86_400))
    .option('--with-parent', 'exit when standard input closes; without a ticket, read it from there (used by run)')
    .addOption(
      new Option('--spare-workers <count>', 'further workers, which start when they are needed (used by run)')
        .argParser(wholeNumber(0, WORKERS_MAX))
        .hideHelp(),
    )
    .action(joinSwarm);
  for (const option of [...consoleOptions(), ...artifactOptions(), ...outputOptions()]) join.addOption(option);
  return join;
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(), withConsoleDefault(argv));
