// Lets a launcher observe a run that its committee coordinates. The launcher may have slept or lost its network, so
// silence alone proves nothing: only the coordinator can confirm that the run has not started, and time without contact
// counts only while the committee's providers respond.

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { majorityOf } from '../../../bootstrap/committee-placement.ts';
import { areAllGone, type FleetCensus, hasResponded, isKnownGone, pollCensus } from '../../../bootstrap/fleet-census.ts';
import type { FleetComponents, FleetRecord, RecordedInstance } from '../../../bootstrap/fleet-record.ts';
import { err } from '../../adapters/terminal.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { StatusView } from '../../runtime/control-handler.ts';
import type { NodeExit, NodeProcess } from '../../runtime/node-contract.ts';
import { RUN_FILES, replaceFile, writeSummaryTo } from '../../runtime/run-folder.ts';
import { COMMITTEE_LOST } from '../../runtime/surviving-report.ts';
import { formatExamples } from '../../stats/examples/example-file.ts';
import { type OpenFlags, openRun } from '../report/open-run.ts';
import type { Seed } from '../run/compose-seed.ts';
import type { ManagedNodes } from '../run/drive-run.ts';
import { summaryText } from '../run-report.ts';
import { OVERDUE } from './planned-end.ts';

const POLL_MS = { local: 1000, remote: 15_000 };
/**
 * Consecutive polls without contact after which the launcher warns, and after which it gives up if a majority of the committee's
 * instances is gone: 2 minutes at remote providers. Load instances may have replaced those members, and need time to be found.
 */
const SILENT_POLLS = { warning: 2, majorityGone: 8 };
/** A network that allows only HTTPS looks like a dead swarm, so silence alone never terminates a run before its planned end. */
const UNREACHABLE = 'no node of the run is reachable, although the providers are; the run may still be active, and Ctrl-C terminates it';

/** Whether the coordinator confirms at this moment that the swarm is still forming. */
export async function isConfirmedForming(node: Pick<NodeProcess, 'control'>): Promise<boolean> {
  const response = await node.control({ ask: 'status' });
  const status = response.ok ? (response.value as StatusView) : null;
  return status?.isCoordinator === true && status.phase === 'forming';
}

interface RunEndWatch {
  readonly fleet: Pick<FleetComponents, 'clouds' | 'sleep' | 'wallNowMs'>;
  readonly record: FleetRecord;
  readonly committee: readonly RecordedInstance[];
  /** While the launcher's node has a peer, the run has not ended and no provider is polled. */
  readonly isConnected: () => boolean;
  /** Whether a voter that has given up has sent its report. It may merely be cut off from the others, together with this machine. */
  readonly hasSurvivingReport: () => boolean;
  readonly isOverdue: () => boolean;
  readonly isCancelled: () => boolean;
  /** Called once each time that contact is lost while this machine is online. */
  readonly warn: (text: string) => void;
}

export const ENDED_OUT_OF_CONTACT = 'the run ended while this machine was out of contact';
export const WAITING_OUT_OF_CONTACT =
  'this machine has lost contact with the run and is waiting for its instances to shut down, or for the planned end; Ctrl-C terminates them';

/** `isOnline` means that at least one region of the committee responded. */
function committeeStateOf(census: FleetCensus, committee: readonly RecordedInstance[]) {
  const memberIds = new Set(committee.map(({ id }) => id));
  return {
    isLoadGone: areAllGone({ ...census, alive: census.alive.filter(({ id }) => !memberIds.has(id)) }),
    isOnline: committee.some((member) => hasResponded(census, member)),
    membersGone: committee.filter((member) => isKnownGone(census, member)).length,
  };
}

/** Resolves to the reason why the run counts as ended, or to null if the wait is canceled. */
async function waitForRunEnd(watch: RunEndWatch): Promise<string | null> {
  const { fleet, record, isCancelled } = watch;
  const pollMs = POLL_MS[record.places.every(({ cloud }) => cloud === 'local') ? 'local' : 'remote'];
  let reason: string | null = null;
  while (reason === null && !isCancelled()) {
    await fleet.sleep(pollMs);
    reason = await waitOutOfContact(watch, pollMs);
  }
  return isCancelled() ? null : reason;
}

/** Like `waitForRunEnd`, but also resolves to null as soon as there is contact. */
async function waitOutOfContact(watch: RunEndWatch, pollMs: number): Promise<string | null> {
  const { fleet, record, committee, isConnected, hasSurvivingReport, isOverdue, isCancelled, warn } = watch;
  const isOver = (): boolean => isCancelled() || (isConnected() && !hasSurvivingReport());
  let silentPolls = 0;
  let pollsWithoutLoad = 0;
  // A majority that outlived the voter's report may have finished the run, and left a better report in the store.
  let wasMajorityAlive = false;
  for await (const census of pollCensus(fleet, record, { pollMs, isOver })) {
    if (isOver()) break;
    if (fleet.wallNowMs() >= record.expiresWallMs) return ENDED_OUT_OF_CONTACT;
    const { isOnline, isLoadGone, membersGone } = committeeStateOf(census, committee);
    const isMajorityGone = committee.length - membersGone < majorityOf(committee.length);
    if (isMajorityGone && hasSurvivingReport() && !wasMajorityAlive) return COMMITTEE_LOST;
    wasMajorityAlive ||= isOnline && hasSurvivingReport();
    if (areAllGone(census)) return 'all instances terminated before a report reached this machine';
    // Voters that hang are still listed, but the load instances have then terminated for lack of a coordinator.
    pollsWithoutLoad = isLoadGone && hasSurvivingReport() ? pollsWithoutLoad + 1 : 0;
    if (pollsWithoutLoad >= SILENT_POLLS.majorityGone) return 'all load instances have terminated, and most voters are unreachable';
    silentPolls = isOnline && !isConnected() ? silentPolls + 1 : 0;
    if (silentPolls >= SILENT_POLLS.majorityGone && isMajorityGone)
      return `${membersGone} of the ${committee.length} committee instances are gone, and no voter is reachable`;
    // While offline, this machine could neither terminate an instance nor fetch the report.
    if (isOverdue() && census.alive.length > 0) return OVERDUE;
    if (silentPolls === SILENT_POLLS.warning) warn(UNREACHABLE);
  }
  return null;
}

export interface ObserveInit extends Pick<RunEndWatch, 'fleet' | 'record' | 'committee' | 'isOverdue'> {
  readonly seed: Pick<Seed, 'node' | 'seedState'>;
  readonly flags: OpenFlags & { readonly artifacts?: string };
  readonly runFolder: string;
}

export interface RunObserver extends Required<Pick<ManagedNodes, 'watch' | 'resolveEnd'>> {
  /** Stops waiting for the instances to terminate on their own, because the launcher is ending the run. */
  cancel(): void;
}

export function observeRun(init: ObserveInit): RunObserver {
  const { seed, record, flags, runFolder } = init;
  const { node } = seed;
  const cancelled = Promise.withResolvers<null>();
  let isCancelled = false;
  let hasLeft = false;
  const cancel = (): void => {
    isCancelled = true;
    cancelled.resolve(null);
  };
  const isConnected = (): boolean => !hasLeft && seed.seedState().connected;
  const hasSurvivingReport = (): boolean => !hasLeft && node.report()?.summary.run.madeAloneBy !== undefined;
  let warn: (text: string) => void = () => {};
  const endWatch: RunEndWatch = { ...init, isConnected, hasSurvivingReport, isCancelled: () => isCancelled, warn: (text) => warn(text) };
  const runEnded = Promise.race([waitForRunEnd(endWatch), cancelled.promise]);
  let knownEnd: string | null = null;
  return {
    cancel,
    watch(print, giveUp) {
      warn = print;
      void runEnded.then((message) => {
        knownEnd = message;
        if (message !== null && !hasLeft && node.status().phase !== 'sealed') giveUp({ exit: 'quorumLost', message });
      });
    },
    async resolveEnd(nodeExit) {
      hasLeft = true;
      warn = err;
      const { phase, sinceT0Ms } = node.status();
      const hasReport = node.report() !== null || existsSync(join(runFolder, RUN_FILES.facts));
      const isSurvivorReport = nodeExit.hasSurvivingReport === true || knownEnd === COMMITTEE_LOST;
      if (isSurvivorReport) err(`${nodeExit.message}; the report is from a surviving voter`);
      if (isCancelled || isSurvivorReport || (phase === 'sealed' && (hasReport || sinceT0Ms === null))) {
        cancel();
        return nodeExit;
      }
      if (knownEnd === null) err(WAITING_OUT_OF_CONTACT);
      const reason = await runEnded;
      if (reason === null) return { exit: 'stoppedByOperator', message: 'interrupted while this machine was out of contact with the run' };
      const exit = phase === 'sealed' ? nodeExit.exit : 'quorumLost';
      // The node's own summary, which has no measurements, is shown in place of the message.
      const withoutReport = (message: string): NodeExit => {
        if (node.report() !== null) err(message);
        return { exit, message };
      };
      if (flags.artifacts === undefined)
        return withoutReport(`${reason}; use --artifacts to keep the measurements after the instances terminate`);
      const reportCommand = shellJoin('quilt-swarm', 'report', `${flags.artifacts}#${record.runId}`);
      const stored = await openRun(flags.artifacts, { ...flags, run: record.runId });
      if (!stored.ok) return withoutReport(`${reason}, and ${stored.problems[0]?.message}; try again with ${reportCommand}`);
      err(`${reason}; the report is from the artifact store: ${reportCommand}`);
      const { summary, examples } = stored.value;
      // This node wrote them without any measurements, so a report made from them would contradict the stored one.
      for (const name of [RUN_FILES.facts, RUN_FILES.windows, RUN_FILES.timeline, RUN_FILES.heat])
        rmSync(join(runFolder, name), { force: true });
      if (examples.examples.length > 0) replaceFile(join(runFolder, RUN_FILES.examples), formatExamples(examples.examples), 0o600);
      writeSummaryTo(runFolder, summary, summaryText(summary));
      return { exit: summary.verdict.exit, message: reason, summary };
    },
  };
}
