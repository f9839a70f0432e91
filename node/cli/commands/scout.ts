// `quilt-swarm scout TICKET`: monitors a host of the system under test for one run, and injects the faults that its
// `scout.yaml` allows. The node generates no load, never votes and opens no port. It first heals whatever an earlier
// scout left, and does not join if that fails, because the swarm takes a scout's return as proof that its host is
// healed.

import { join } from 'node:path';
import { Command, Option } from 'commander';
import { err } from '../../adapters/terminal.ts';
import { composeNode } from '../../app/compose/compose-node.ts';
import { readTicket, settingsOf, ticketArgument, watchJoining } from '../../app/compose/joining.ts';
import { type OutputFlags, openOutputs, outputOptions, unsetHeaderVariables } from '../../app/compose/outputs.ts';
import { localContainerAccess } from '../../app/container-access.ts';
import { type AgentLink, proxiesOfAgent, seedsThrough, sparingAgent } from '../../app/enrollment/agent-link.ts';
import { healHostLeftovers, journalFolder, openCommandLabels, openHostFaultExecutor } from '../../app/faults/host-faults.ts';
import { openHostProxies } from '../../app/faults/host-proxies.ts';
import { hostResultLines } from '../../app/faults/injection-view.ts';
import { type ProxyFlag, proxyOption, scoutFileOfProxies } from '../../app/faults/proxy-flag.ts';
import { hostAddresses, readScoutHost, scoutHostLines } from '../../app/faults/scout-host.ts';
import { restartWithLowMemory } from '../../app/faults/scout-low-memory.ts';
import { finish, finishWithProblems, nameValue, runCommand } from '../../app/finish.ts';
import { programVersion } from '../../app/program-version.ts';
import { leaveOnSignals, leaveWithParent } from '../../app/signals.ts';
import { formatDuration } from '../../base/duration.ts';
import { ok } from '../../base/errors.ts';
import { problemsIn } from '../../base/results.ts';
import type { FaultOutcome } from '../../core/fault-injection.ts';
import type { FaultExecutor } from '../../faults/scheduler/fault-executor.ts';
import { healingWaitText } from '../../faults/scheduler/injection-events.ts';
import { LogOutbox } from '../../faults/scout/logs/log-outbox.ts';
import { openHostMeters } from '../../faults/scout/meters/meters.ts';

interface Flags extends OutputFlags {
  readonly allow?: string;
  readonly proxy?: ProxyFlag;
  readonly label: Readonly<Record<string, string>>;
  readonly data?: string;
  readonly journal?: string;
  readonly withParent?: true;
  readonly agent?: AgentLink;
}

function printOutcome(subject: string, { is, ...details }: FaultOutcome, touched: readonly string[] = [], isInstant = false): void {
  for (const line of hostResultLines(subject, { state: is, touched, why: '', commands: [], ...details }, isInstant)) err(line);
}

/** Returns false if a fault remains or the journal cannot be read. */
export async function healBeforeJoining(journal: string | undefined): Promise<boolean> {
  const leftovers = await healHostLeftovers(journal, (name, wait) => err(healingWaitText(name, wait)));
  if (!leftovers.ok) {
    finishWithProblems(leftovers.problems);
    return false;
  }
  for (const { name, runId, touched, outcome } of leftovers.value) printOutcome(`${name}, left by run ${runId}`, outcome, touched);
  if (leftovers.value.every(({ outcome }) => outcome.is !== 'stuck')) return true;
  err('the scout cannot join while this host has unhealed faults');
  finish('faultNotReverted');
  return false;
}

/** Wraps the executor to log every fault, for anyone who watches the host or reads its system log later. */
const withLogging = (executor: FaultExecutor, onStuck: () => void, waits = new Map<string, string>()): FaultExecutor => ({
  ...(executor.healCommand && { healCommand: executor.healCommand }),
  preflight: (fault, peers) => executor.preflight(fault, peers),
  apply(task, onOutcome) {
    const { name, text, forMs } = task.fault;
    err(`injecting ${name}${forMs === 0 ? '' : ` for ${formatDuration(forMs)}`}: ${text}`);
    let touched: readonly string[] = [];
    executor.apply(task, (outcome, atMs) => {
      onOutcome(outcome, atMs);
      if (outcome.is === 'applied' && outcome.graceMs !== undefined) waits.set(task.id, healingWaitText(name, outcome));
      else waits.delete(task.id);
      if (outcome.is !== 'applied' || forMs > 0) printOutcome(name, outcome, touched, forMs === 0);
      if (outcome.is === 'applied') touched = outcome.touched;
      if (outcome.is === 'stuck') onStuck();
    });
  },
  heal(id, why) {
    const wait = waits.get(id);
    if (waits.delete(id) && wait !== undefined) err(wait);
    executor.heal(id, why);
  },
  renew: (untilMs) => executor.renew(untilMs),
  close() {
    for (const wait of waits.values()) err(wait);
    waits.clear();
    return executor.close();
  },
});

async function scout(argument: string | undefined, flags: Flags): Promise<void> {
  const ticket = readTicket(await ticketArgument(argument, flags.withParent === true), 'scout');
  // Heal before reporting any input error, because the ticket may have expired during a reboot.
  if (!(await healBeforeJoining(flags.journal))) return;
  const host = readScoutHost(flags.proxy === undefined ? flags.allow : scoutFileOfProxies(flags.proxy), flags.label);
  if (!ticket.ok || !host.ok) return finishWithProblems(problemsIn([ticket, host]));
  // Without plug-ins, a scout loads no fault type until it needs one.
  const types =
    host.value.plugins.length === 0
      ? null
      : await (await import('../../app/plugins/scout-plugins.ts')).loadScoutFaultTypes(host.value, flags.allow);
  if (types?.ok === false) return finishWithProblems(types.problems);
  const outputs = await openOutputs(flags, { keepsRun: false });
  unsetHeaderVariables();
  if (!outputs.ok) return finishWithProblems(outputs.problems);
  const { swarmId } = ticket.value;
  const file = host.value;
  const dataFolder = flags.data ?? join('.quilt', `${swarmId}-${process.pid}`);
  for (const line of scoutHostLines(file)) err(line);
  const proxies = flags.agent === undefined ? await openHostProxies(file, flags.journal ?? journalFolder(), err) : ok(proxiesOfAgent());
  if (!proxies.ok) return finishWithProblems(proxies.problems);
  const meters = openHostMeters({
    file,
    containers: localContainerAccess(),
    labels: file.labels,
    reportError: err,
    extraMeters: [proxies.value.meter],
  });
  let isStuck = false;
  const executor = withLogging(openHostFaultExecutor(file, flags.journal, types ? async () => types.value : undefined), () => {
    isStuck = true;
  });
  err(`joining swarm ${swarmId}; data in ${dataFolder}`);
  const composed = await composeNode({
    ...settingsOf(ticket.value),
    seeds: seedsThrough(flags.agent, ticket.value.seeds),
    dataFolder,
    runFolder: join(dataFolder, 'report'),
    listen: [],
    announce: [],
    labels: file.labels,
    price: null,
    role: 'scout',
    isRelayed: true,
    waitsLongerForCoordinator: true,
    version: programVersion(),
    outputs: outputs.value,
    host: {
      ownSeries: meters.take,
      scout: {
        executor: sparingAgent(flags.agent, executor),
        addresses: hostAddresses(),
        commandLabels: openCommandLabels(file, err),
        logs: new LogOutbox(file.watch.logs, err),
      },
    },
  });
  if (!composed.ok) return finishWithProblems(composed.problems);
  if (flags.withParent === true) leaveWithParent(composed.value.node);
  else leaveOnSignals(composed.value.node);
  if (outputs.value?.scrape != null) err(`metrics at ${outputs.value.scrape.url}`);
  const watch = watchJoining(composed.value, swarmId);
  const nodeExit = await composed.value.exited;
  watch.reportExit(nodeExit);
  // The node limits the time of its shutdown, which a service may exceed.
  await executor.close();
  await meters.close();
  proxies.value.close();
  finish(isStuck ? 'faultNotReverted' : nodeExit.exit);
}

export function command(): Command {
  const cli = new Command('scout')
    .description('monitor a host of the system under test and inject the faults that its scout.yaml allows')
    .argument('[ticket]', 'ticket printed by quilt-swarm seed, or @FILE (default: $QUILT_TICKET)')
    .option('--allow <file>', 'scout.yaml that lists what to monitor and which faults are allowed (default: no faults)')
    .addOption(proxyOption().conflicts('allow'))
    .option('--label <name=value>', 'label this host for faults and thresholds; overrides scout.yaml; repeatable', nameValue, {})
    .option('--data <folder>', 'data folder; reuse it to keep the identity of the scout across restarts')
    .option(
      '--journal <folder>',
      'folder that records active faults and how to undo them (default: $QUILT_JOURNAL, or the folder that heal reads)',
    )
    .option('--with-parent', 'undo all faults and exit when standard input closes (used by run)')
    .addOption(new Option('--agent <link>').argParser((text): AgentLink => JSON.parse(text)).hideHelp())
    .action(scout);
  for (const option of outputOptions()) cli.addOption(option);
  return cli;
}

export function run(argv: readonly string[]): Promise<number> {
  restartWithLowMemory(argv);
  return runCommand(command(), argv);
}
