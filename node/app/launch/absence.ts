// Handles a run that continues or ends while the launcher is away, because its machine sleeps or is offline. The launcher's
// own node then blames the others for their silence. This file lets the run finish, gets the swarm's report if any
// copy can be reached, and otherwise marks the launcher's own report as partial (P6).

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { majorityOf } from '../../../bootstrap/committee-placement.ts';
import { areAllGone, type FleetCensus, pollCensus, takeCensus } from '../../../bootstrap/fleet-census.ts';
import { cloudOf, type FleetComponents, type FleetRecord } from '../../../bootstrap/fleet-record.ts';
import { findReportSources, SWARM_COLLECTION_MS_MAX } from '../../../bootstrap/fleet-reports.ts';
import { err } from '../../adapters/terminal.ts';
import type { FactsJson } from '../../results/measure/facts-json.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import type { NodeExit } from '../../runtime/node-contract.ts';
import { RUN_FILES, replaceFile, writeSummaryTo } from '../../runtime/run-folder.ts';
import { readRememberedSwarm } from '../control/member-file.ts';
import { readSwarmSummary } from '../control/report-location.ts';
import { withOutputFailures } from '../report/command-result.ts';
import { rebuildReport } from '../report/rebuild-report.ts';
import { readJson } from '../report/run-metadata.ts';
import { SEED_NAME, type Seed } from '../run/compose-seed.ts';
import { summaryText } from '../run-report.ts';
import { ENDED_OUT_OF_CONTACT, WAITING_OUT_OF_CONTACT } from './observer.ts';
import { OVERDUE } from './planned-end.ts';
import { reachSwarm } from './reach-swarm.ts';
import { adoptSwarmReport, type DiskCollector, holdsSwarmReport } from './report-collector.ts';

const TICK_MS = 1000;
const QUERY_MS = 15_000;
/** A longer pause between two ticks means that the process was suspended. A busy machine causes shorter ones. */
const SUSPENSION_MS = 10_000;
/** A dead connection may look alive for a few seconds, so a state counts only after this many ticks. */
const STEADY_TICKS = 10;
/** After a wake-up, some hosts may be reachable before others. This many queries outlast the provider's memory of dead hosts. */
const DOUBTFUL_QUERIES_MAX = 4;
const INCOMPLETE_OUTPUTS = 'the outputs of --out that receive samples lack those of the time when this machine was out of contact';
const WAITING_WITH_FULL_DISK =
  "this machine's disk is full, and the run continues without it; free some space for the report, or press Ctrl-C to end the run";

type RunEnd = NodeExit & { readonly summary?: Summary };

export interface AbsenceInit {
  readonly seed: Pick<Seed, 'node' | 'seedState'>;
  readonly fleet: Pick<FleetComponents, 'clouds' | 'sleep' | 'wallNowMs'> & { readonly collector: DiskCollector };
  readonly record: FleetRecord;
  readonly runFolder: string;
  readonly isOverdue: () => boolean;
  /** An `observer` has a committee, and observer.ts waits for its run. A `voter` has a successor only under `reelect`. */
  readonly role: 'observer' | 'voter' | 'indispensable';
  /** Whether the launcher's node writes samples to outputs. */
  readonly hasSampleOutputs: boolean;
}

interface InstanceCount {
  readonly alive: number;
  /** The number of hosts that did not respond, each of which may run one more instance. */
  readonly unreachable: number;
}

/** Returns null if a provider did not respond. */
const countOf = ({ alive, silentRegions, silentHosts }: FleetCensus): InstanceCount | null =>
  silentRegions.length > 0 ? null : { alive: alive.length, unreachable: silentHosts.length };

/** Returns a function that tells from successive counts whether fewer than `needed` instances are left. */
export function createQuorumLossCheck(needed: number): (count: InstanceCount | null) => boolean {
  let doubtfulQueries = 0;
  return (count) => {
    doubtfulQueries = count !== null && count.alive < needed ? doubtfulQueries + 1 : 0;
    return count !== null && (count.alive + count.unreachable < needed || doubtfulQueries >= DOUBTFUL_QUERIES_MAX);
  };
}

/** Returns the number of instances that the run needs without the launcher, or null if the other voters are too few. */
function votersNeeded({ seed, runFolder }: AbsenceInit): number | null {
  const voters = readRememberedSwarm(runFolder)?.list.members.filter(({ isVoter }) => isVoter) ?? [];
  const majority = majorityOf(voters.length);
  return voters.filter(({ node }) => node !== seed.node.self).length >= majority ? majority : null;
}

/** Rewrites the report that the launcher's node wrote alone. Returns null if that is impossible. */
async function markPartial(runFolder: string): Promise<Summary | null> {
  const path = join(runFolder, RUN_FILES.facts);
  const saved = readJson<FactsJson>(path);
  if (saved === null) return null;
  // The launcher cannot tell that a node was lost while it heard from none. Losses that the swarm declared before remain.
  const nodes = saved.facts.nodes.map((node) => (node.isPresumedLost ? { ...node, state: 'running', lostAtSwarmMs: null } : node));
  const facts = { ...saved.facts, nodes, isPartial: true, end: 'coordinator-lost' };
  try {
    replaceFile(path, `${JSON.stringify({ ...saved, facts }, null, 2)}\n`);
    rmSync(join(runFolder, RUN_FILES.summary), { force: true });
    const rebuilt = await rebuildReport(runFolder);
    if (rebuilt.ok) writeSummaryTo(runFolder, rebuilt.value.summary, summaryText(rebuilt.value.summary));
    return rebuilt.ok ? rebuilt.value.summary : null;
  } catch (error) {
    err(`the report is partial, but could not be marked as such: ${(error as Error).message}`);
    return null;
  }
}

export class AbsenceWatch {
  readonly #init: AbsenceInit;
  readonly #cancelled = Promise.withResolvers<void>();
  #isCancelled = false;
  #hasNodeExited = false;
  /** Whether this process has been suspended since its last steady contact with a coordinator. */
  #wasSuspended = false;
  /** Whether the node had peers but no coordinator, which shows that the swarm itself had lost its majority. */
  #hasSeenSurvivors = false;

  constructor(init: AbsenceInit) {
    this.#init = init;
  }

  /** Stops waiting, because the launcher is ending the run. */
  cancel(): void {
    this.#isCancelled = true;
    this.#cancelled.resolve();
  }

  /** `giveUp` makes the launcher's node exit, which would otherwise look for a coordinator for a minute. */
  async watch(giveUp: (reason: NodeExit) => void): Promise<void> {
    const { seed, fleet, record, role } = this.#init;
    const isOver = (): boolean => this.#isCancelled || this.#hasNodeExited || seed.node.status().phase === 'sealed';
    let contactTicks = 0;
    let survivorTicks = 0;
    let queriedMs = Number.NEGATIVE_INFINITY;
    for (;;) {
      const beforeMs = fleet.wallNowMs();
      await fleet.sleep(TICK_MS);
      if (fleet.wallNowMs() - beforeMs > SUSPENSION_MS) [this.#wasSuspended, contactTicks] = [true, 0];
      if (isOver()) return;
      const hasCoordinator = seed.node.status().silentMs === undefined;
      const { connected } = seed.seedState();
      contactTicks = connected && hasCoordinator ? contactTicks + 1 : 0;
      survivorTicks = connected && !hasCoordinator ? survivorTicks + 1 : 0;
      if (contactTicks >= STEADY_TICKS) [this.#wasSuspended, this.#hasSeenSurvivors] = [false, false];
      this.#hasSeenSurvivors ||= survivorTicks >= STEADY_TICKS;
      const isInDoubt = !hasCoordinator || this.#wasSuspended;
      if (role === 'observer' || !isInDoubt || fleet.wallNowMs() < queriedMs + QUERY_MS) continue;
      queriedMs = fleet.wallNowMs();
      const hasEnded = areAllGone(await takeCensus(fleet, record)) && (this.#wasSuspended || (await this.#fetchFromDisks()));
      if (hasEnded && !isOver()) return giveUp({ exit: 'quorumLost', message: ENDED_OUT_OF_CONTACT });
    }
  }

  async #fetchFromDisks(): Promise<boolean> {
    const { fleet, record } = this.#init;
    return fleet.collector.fetchSwarmReport(await findReportSources(fleet, record));
  }

  /** Returns the outcome of the run itself, given that of the launcher's node. */
  async resolveEnd(nodeEnd: RunEnd): Promise<RunEnd> {
    const { seed, fleet, record, runFolder, role } = this.#init;
    this.#hasNodeExited = true;
    if (this.#isCancelled || holdsSwarmReport(runFolder)) return nodeEnd;
    const isCutOff = ['quorumLost', 'budgetReached'].includes(nodeEnd.exit) && nodeEnd.hasSurvivingReport !== true;
    const isBilled = record.places.some(({ cloud }) => cloudOf(fleet, cloud).reports === undefined);
    // A node with a full disk hands over under either policy. Hosts keep the report until it can be fetched.
    const isUnderWay = !['forming', 'sealed'].includes(seed.node.status().phase);
    const hasHandedOver = nodeEnd.exit === 'storageFailed' && isUnderWay && role !== 'observer' && !isBilled;
    const needed = (role === 'voter' && isCutOff) || hasHandedOver ? votersNeeded(this.#init) : null;
    const waitingText = hasHandedOver ? WAITING_WITH_FULL_DISK : WAITING_OUT_OF_CONTACT;
    if (needed !== null) await Promise.race([this.#awaitRunEnd(needed, waitingText), this.#cancelled.promise]);
    if (this.#isCancelled) return { exit: 'stoppedByOperator', message: 'interrupted while this machine was out of contact with the run' };
    await Promise.race([this.#fetchFromDisks(), this.#cancelled.promise, ...(isBilled ? [fleet.sleep(SWARM_COLLECTION_MS_MAX)] : [])]);
    const own = seed.node.report()?.summary;
    const isOwnComplete = own !== undefined && own.run.madeAloneBy === undefined;
    const fetched = adoptSwarmReport(runFolder) ?? (needed === null ? null : readSwarmSummary(runFolder));
    if (isOwnComplete || nodeEnd.summary !== undefined) return nodeEnd;
    if (fetched !== null) {
      const message = hasHandedOver ? 'the run ended without this machine, whose disk was full' : ENDED_OUT_OF_CONTACT;
      err(`${message}; the report is from its instances`);
      const summary = withOutputFailures(fetched, this.#init.hasSampleOutputs ? [INCOMPLETE_OUTPUTS] : []);
      return { exit: fetched.verdict.exit, message, summary };
    }
    const mayHaveContinued = (needed !== null || role === 'observer') && (!this.#hasSeenSurvivors || this.#init.isOverdue());
    // An observer may hold a surviving voter's report instead of its own.
    const wasAway = isCutOff && own?.run.madeAloneBy === SEED_NAME && (this.#wasSuspended || mayHaveContinued);
    const partial = wasAway ? await markPartial(runFolder) : null;
    return partial === null ? nodeEnd : { exit: partial.verdict.exit, message: nodeEnd.message, summary: partial };
  }

  /** Resolves when too few instances are left for the run, its report has arrived, or it is overdue. Until then, silence proves nothing. */
  async #awaitRunEnd(needed: number, waitingText: string): Promise<void> {
    const { fleet, record, runFolder, isOverdue } = this.#init;
    const hasLostQuorum = createQuorumLossCheck(needed);
    const isOver = (): boolean => this.#isCancelled || fleet.wallNowMs() >= record.expiresWallMs;
    let isAnnounced = false;
    for await (const census of pollCensus(fleet, record, { pollMs: QUERY_MS, isOver })) {
      const areTooFewLeft = hasLostQuorum(countOf(census));
      if (areTooFewLeft && areAllGone(census)) return;
      if (!isAnnounced) err(waitingText);
      isAnnounced = true;
      const reached = await reachSwarm(this.#init);
      if (reached.ok) {
        await reached.value.startFollowing();
        await reached.value.followed();
        await reached.value.close();
      }
      if (readSwarmSummary(runFolder) !== null || areTooFewLeft) return;
      // While offline, this machine could neither terminate an instance nor fetch the report.
      if (isOverdue() && census.alive.length > 0) return err(OVERDUE);
    }
  }
}
