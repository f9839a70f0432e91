// Drives a run from the manifest to the exit code, for `run`, `seed` and `launch`: signs the manifest, shows the
// dashboard and console, handles keys and signals, stops the nodes that were started for the run, and prints the
// summary. Each command sets up its machines and swarm beforehand.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { err } from '../../adapters/terminal.ts';
import { describeExit, type ExitName, type Problem } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { OperatorCommand, Phase } from '../../core/messages.ts';
import { unhealedFaults } from '../../results/present/view/fault-texts.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import type { StatusView } from '../../runtime/control-handler.ts';
import type { NodeExit, NodeProcess } from '../../runtime/node-contract.ts';
import { RUN_FILES, writeSummaryTo } from '../../runtime/run-folder.ts';
import { adoptOutputFailures, finishOutputs, hasPluginOutputs, sendsFromNodes } from '../compose/outputs.ts';
import { makeRunId } from '../control/operator.ts';
import { reportLocationLines } from '../control/report-location.ts';
import { finish } from '../finish.ts';
import type { OpenConsole } from '../options/console-flags.ts';
import type { RunFlags } from '../options/run-flags.ts';
import { rebuildReport } from '../report/rebuild-report.ts';
import { summaryText } from '../run-report.ts';
import { leaveOnSignals, onSignals } from '../signals.ts';
import { systemClock } from '../system-clock.ts';
import type { Seed } from './compose-seed.ts';
import { concludeRun, type RunGate } from './conclude-run.ts';
import { watchContactGaps } from './contact-gap.ts';
import { leaveReport } from './leave-report.ts';
import { startLiveDashboard, wantsColor } from './live-dashboard.ts';
import type { PreparedRun } from './prepare-run.ts';
import { listenToRunKeys } from './run-keys.ts';
import { isReelecting, type ManifestFlags, submitCommand, submitRun } from './submit-run.ts';

export const STILL_UPLOADING = 'the run is over and its artifacts are being uploaded; press Ctrl-C again to skip the rest';

/** Nodes that this process started for the run and stops with it. */
export interface ManagedNodes {
  /** Time that this node waits for the run to end after "stop now", before it exits anyway. */
  readonly stopMsMax: number;
  /**
   * Called after this node has left, with the run's phase and the number of interrupts. Resolves when all nodes are
   * gone.
   */
  end(run: { readonly phase: Phase; readonly interrupts: number }): Promise<void>;
  /** Returns what may remain of the instances, once `end` has resolved. Absent if the nodes are local processes. */
  readonly teardownProblems?: () => readonly Problem[];
  /** Returns what the nodes and scouts have printed. Absent unless they are local processes. */
  readonly printed?: () => string;
  /**
   * Called when the wait for the run begins. `print` shows a message next to the dashboard, and `giveUp` aborts a wait
   * that cannot succeed.
   */
  watch?(print: (text: string) => void, giveUp: (reason: NodeExit) => void): void;
  /** Called before `end` if the run can continue without this node. Returns the outcome of the run itself. */
  resolveEnd?(nodeExit: NodeExit): Promise<NodeExit & { readonly summary?: Summary }>;
  /** Called before the manifest is sent, so that local nodes can get the bundle without a transfer. */
  shareBundle?(bundleHash: string): void;
  /**
   * Called first on every interrupt, so that `end` can shorten its waits, even if it is already running. `hasLeft`
   * means that this node has exited and only `end` is pending.
   */
  interrupted(interrupts: number, hasLeft: boolean): void;
  /** Drain time after a SIGTERM, which CI systems follow with a kill when a job is canceled. If absent, SIGTERM acts like Ctrl-C. */
  readonly sigtermDrainMs?: number;
}

export interface DriveRunOptions {
  readonly seed: Seed;
  /** Null for a swarm without a run. */
  readonly prepared: PreparedRun | null;
  /** Folder that holds the operator's key. */
  readonly folder: string;
  readonly flags: RunFlags & ManifestFlags & { readonly coordinatorTimeout?: number | undefined };
  /** Absent if the run is not compared with a baseline. */
  readonly gate?: RunGate | undefined;
  /** Set if instances are already tagged with the run ID. */
  readonly runId?: string;
  /** Whether the swarm already has the manifest of `runId`, as after a restart of the seed. */
  readonly isSubmitted?: boolean;
  /** Null if this process did not start the other nodes. Standard output is then reserved for the ticket. */
  readonly managed: ManagedNodes | null;
  /** Called when the summary is printed and the nodes are gone, before the HTML report is written. */
  readonly onEnded?: (exit: ExitName) => void;
  /** Frees the enrolled hosts for the next run, which must not wait for the HTML report. */
  readonly releaseHosts?: () => Promise<void>;
}

/** Resolves to the exit of the command when the run has ended, the summary is printed and the HTML report is written. */
export async function driveRun(
  { seed, prepared, folder, flags, gate, runId = makeRunId(), isSubmitted = false, managed, onEnded, releaseHosts }: DriveRunOptions,
  openConsole: OpenConsole,
): Promise<ExitName> {
  const { node } = seed;
  const sendCommand = (command: OperatorCommand): void => submitCommand(seed, command);
  if (prepared !== null && !isSubmitted) submitRun(seed, { runId, prepared, flags, shareBundle: managed?.shareBundle });
  const color = wantsColor(flags.color);
  const isPlain = flags.json === true || managed === null;
  const dashboard = flags.quiet ? null : startLiveDashboard({ clock: systemClock, color, plain: isPlain, status: () => fetchStatus(seed) });
  const print = (text: string): void => (dashboard === null ? err(text) : dashboard.print(text));

  // The dashboard polls too rarely to show this before the load, and --quiet must not hide it.
  node.onReport((report) => {
    if (report.event === 'redundancy' && report.warning !== null) print(`warning: ${sanitizeLine(report.warning)}`);
  });
  managed?.watch?.(print, ({ exit, message }) => node.signal('now', { exit, reason: message, graceMsMax: 0 }));
  const runStopper = prepared === null ? null : createStopper({ node, runId, sendCommand, print, managed });
  if (runStopper === null) leaveOnSignals(node);
  else if (managed === null) onSignals(seedSignalHandler(node, runStopper, print));
  else
    onSignals((name) => {
      // A key may have started the drain.
      if (name === 'SIGHUP' && runStopper.count > 0) return;
      runStopper.interrupt();
      const { sigtermDrainMs } = managed;
      if (name !== 'SIGTERM' || sigtermDrainMs === undefined || runStopper.count > 1) return;
      systemClock.after(sigtermDrainMs, () => {
        if (runStopper.count === 1) runStopper.interrupt();
      });
    });
  const stopKeys =
    managed === null || runStopper === null
      ? null
      : listenToRunKeys({ runId, sendCommand, status: () => node.status(), interrupt: runStopper.interrupt, print });
  const closeConsole = await openConsole(flags, { folder, canSteer: true, print });

  const contactGaps = watchContactGaps({ clock: systemClock, status: () => node.status(), coordinatorTimeoutMs: flags.coordinatorTimeout });
  const nodeExit = await seed.exited;
  contactGaps.stop();
  if (runStopper !== null) runStopper.hasLeft = true;
  dashboard?.stop();
  stopKeys?.();
  const ended: NodeExit & { readonly summary?: Summary } = (await managed?.resolveEnd?.(nodeExit)) ?? nodeExit;
  const { message } = ended;
  const reported = ended.summary ?? node.report()?.summary;
  // A disk can fill up before, while or after the report is written. The report knows whether the run suffered from it.
  const exit = reported !== undefined && [ended.exit, reported.verdict.exit].includes('storageFailed') ? reported.verdict.exit : ended.exit;
  // A node that exits before the verdict has its own exit code, and may have no report. Its log still shows the faults.
  const unhealed = unhealedFaults(reported ?? { faults: { plays: node.status().plays ?? [] } });
  if (unhealed.length > 0) finish('faultNotReverted');
  // Start terminating billed instances first.
  const nodesGone = managed?.end({ phase: node.status().phase, interrupts: runStopper?.count ?? 0 });
  let summary = reported ?? null;
  const printResult = async (): Promise<ExitName> => {
    if (prepared === null || reported === undefined)
      for (const line of unhealed.flatMap(({ text, commands }) => [text, ...commands])) err(sanitizeLine(line));
    if (prepared === null) {
      await closeConsole();
      await finishOutputs(null, flags);
      err(`left the swarm: ${message} (${describeExit(exit)})`);
      return exit;
    }
    summary ??= await rebuildSummary(folder);
    const writeK6Summaries = (): Promise<void> | undefined =>
      prepared.writeK6Summaries?.({ folder, setupResult: node.setupResult(), hasColor: color, isStdoutReserved: isPlain });
    // A plug-in may upload those files when it finishes. Otherwise, the script's own text follows the summary.
    const areK6FilesFirst = hasPluginOutputs();
    if (areK6FilesFirst) await writeK6Summaries();
    // A node sends its last batch as it leaves. A canceled CI job cannot wait for that.
    if (managed?.printed !== undefined && sendsFromNodes(flags)) {
      if (exit !== 'stoppedByOperator') await nodesGone;
      adoptOutputFailures(managed.printed());
    }
    // The console's last message is the stored summary, so it closes after the command has decided.
    const teardownProblems = managed?.teardownProblems;
    const commandExit = await concludeRun({ folder, exit, summary, message, flags, gate, nodesGone, teardownProblems }).finally(
      closeConsole,
    );
    for (const line of contactGaps.explain(summary?.run.end, isReelecting(flags, prepared))) err(line);
    if (managed === null) for (const line of reportLocationLines(folder)) err(line);
    if (!areK6FilesFirst) await writeK6Summaries();
    return commandExit;
  };
  const [concludedExit] = await Promise.all([printResult(), nodesGone]);
  if (runStopper !== null) runStopper.hasEnded = true;
  const commandExit = unhealed.length > 0 ? 'faultNotReverted' : concludedExit;
  onEnded?.(commandExit);
  await releaseHosts?.();
  if (prepared !== null && summary !== null) await leaveReport(folder, flags);
  return commandExit;
}

/** Rebuilds the summary from the run folder, for when another node coordinated and left before its report arrived. */
async function rebuildSummary(folder: string): Promise<Summary | null> {
  if (!existsSync(join(folder, RUN_FILES.facts))) return null;
  const rebuilt = await rebuildReport(folder);
  if (!rebuilt.ok) return null;
  const { summary } = rebuilt.value;
  try {
    writeSummaryTo(folder, summary, summaryText(summary));
  } catch (error) {
    err(`the summary could not be written: ${(error as Error).message}`);
  }
  return summary;
}

/** Ctrl-C means that the user wants to stop the run. Other signals concern only this machine, and the run can continue without it. */
function seedSignalHandler(node: NodeProcess, runStopper: Stopper, print: (text: string) => void): (name: string) => void {
  let isLeaving = false;
  return (name) => {
    if (isLeaving) return node.signal('now');
    isLeaving = name !== 'SIGINT' && runStopper.count === 0 && tryHandOver(node, print);
    if (!isLeaving) runStopper.interrupt();
  };
}

/**
 * Leaves the run to the other nodes when the seed's machine shuts down or its terminal closes. Returns false if they
 * are too few to elect a coordinator.
 */
function tryHandOver(node: NodeProcess, print: (text: string) => void): boolean {
  const { nodes, phase, node: self } = node.status();
  if (phase !== 'claiming' && phase !== 'running') return false;
  const voters = nodes.filter(({ voter }) => voter);
  const others = voters.filter((each) => each.state === 'live' && each.node !== self);
  if (others.length <= voters.length / 2) return false;
  print('leaving: the run continues without this node; status, stop and report still work with its folder, and the same command rejoins');
  node.signal('leave');
  return true;
}

interface StopperInit {
  readonly node: NodeProcess;
  readonly runId: string;
  readonly sendCommand: (command: OperatorCommand) => void;
  readonly print: (text: string) => void;
  readonly managed: ManagedNodes | null;
}

/** Time that a seed waits for the other nodes after "stop now". */
const STOP_MS_MAX = 5_000;

/** The first interrupt drains, the second stops immediately, and the third makes this node leave without waiting for the others. */
function createStopper({ node, runId, sendCommand, print, managed }: StopperInit) {
  const interrupt = (): void => {
    if (stopper.hasEnded) return;
    stopper.count += 1;
    const { count, hasLeft } = stopper;
    managed?.interrupted(count, hasLeft);
    if (hasLeft) return;
    const { phase } = node.status();
    if (count > 2) node.signal('now');
    else if (count === 2) {
      print('stopping now');
      sendCommand({ order: 'stop', runId, mode: 'now', reason: 'interrupted twice' });
      systemClock.after(phase === 'sealed' ? 0 : (managed?.stopMsMax ?? STOP_MS_MAX), () => node.signal('now'));
    } else {
      if (phase === 'sealed') print(STILL_UPLOADING);
      else if (phase === 'forming') print('stopping: the load has not started');
      else print('draining: stopping the load gracefully, then the summary follows; press Ctrl-C again to stop now');
      sendCommand({ order: 'stop', runId, mode: 'drain', reason: 'interrupted' });
      // Before the start there is nothing to drain, and no coordinator to seal the run.
      if (phase === 'forming') node.signal('now');
    }
  };
  // After this node has left, the others may still be uploading artifacts. `hasEnded` means that nothing is left to stop.
  const stopper = { interrupt, count: 0, hasLeft: false, hasEnded: false };
  return stopper;
}

type Stopper = ReturnType<typeof createStopper>;

/** Fetches the coordinator's status through the seed, which is itself the coordinator unless there was a failover. */
async function fetchStatus({ node }: Seed): Promise<StatusView | null> {
  const response = await node.control({ ask: 'status' });
  return response.ok ? (response.value as StatusView) : null;
}
