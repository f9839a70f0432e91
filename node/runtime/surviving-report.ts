// Delivers a report to an observer when a majority of the committee is lost and the run cannot be sealed. Each
// surviving voter times out, writes a report from the windows that it has counted, and keeps it for the observer. An
// observer without a coordinator polls the voters for these reports.

import type { ExitName } from '../base/errors.ts';
import { isLargeSwarm, isObserver } from '../core/config.ts';
import type { NodeId } from '../core/messages.ts';
import type { NodeState } from '../core/state.ts';
import { sum } from '../stats/numbers.ts';
import { type ControlResponse, requestOverMesh } from './control.ts';
import type { RuntimeClock } from './dependencies.ts';
import type { NodeProcessInit } from './node-contract.ts';
import { SERVE_REPORT_MS_MAX } from './run-files.ts';
import { wait } from './runtime-clock.ts';
import type { EvaluationInput, RunReport } from './statistics/collector.ts';
import { COMPLETE_MS_MAX } from './statistics/output-files.ts';

const POLL_MS = 2000;

export const COMMITTEE_LOST = 'a majority of the committee was lost';

/** Whether a node exits because of a failure of its own. */
export const hasFailed = (exit: ExitName): boolean => exit === 'internalFault' || exit === 'storageFailed';

/** Returns the observer for which this node keeps its report if the run is not sealed. Null unless this node is a voter. */
function observerServedBy({ chain, config, facts }: NodeState): NodeId | null {
  const hasObserver = facts.hellos.get(config.founder)?.body.voter === false;
  return hasObserver && !isObserver(config) && chain.voters.has(config.self) ? config.founder : null;
}

/**
 * Returns the observer that a node waits for as it exits. Null for a voter that failed or was asked to leave, because
 * it does not know how the run ended.
 */
export function awaitedObserver(state: NodeState, exit: ExitName): NodeId | null {
  const hasTimedOut = state.chain.phase !== 'sealed' && state.exited && state.leave === 'no' && !hasFailed(exit);
  return hasTimedOut ? observerServedBy(state) : null;
}

/**
 * Returns the witnesses that fetch the report, including those that were disconnected when the run ended. For an
 * unsealed run, only an observer does.
 */
export function fetchingWitnesses(state: NodeState): NodeId[] {
  const { coordinator, chain, facts, config } = state;
  if (chain.phase !== 'sealed') return isObserver(config) ? [config.self] : [observerServedBy(state) ?? []].flat();
  return [...facts.hellos.values()].flatMap(({ author, body }) => (body.role === 'witness' && author !== coordinator?.node ? author : []));
}

/** Returns all nodes that fetch the report. Voters do, because an operator who is away knows only them, and not who will coordinate. */
export function reportKeepers(state: NodeState): NodeId[] {
  const { chain, coordinator } = state;
  const voters = chain.phase === 'sealed' ? [...chain.voters].filter((node) => node !== coordinator?.node && !chain.down.has(node)) : [];
  return [...new Set([...fetchingWitnesses(state), ...voters])];
}

/**
 * Returns how a sealed run ended, for a witness that has counted the windows, and null for any other node. Such a
 * witness writes its own report if the coordinator died before transferring one.
 */
export function substituteReportInput({ chain, config }: NodeState): Pick<EvaluationInput, 'reason' | 'message' | 'sealedExit'> | null {
  const hasWindows = config.role === 'witness' && (chain.voters.has(config.self) || !isLargeSwarm(config));
  // Use the drain decision's message, because the seal's message is the verdict.
  const drain = chain.decisions.find((decision) => decision.kind === 'phase' && decision.body.phase === 'draining');
  if (!hasWindows || drain?.kind !== 'phase' || chain.endReason === null || chain.exit === null) return null;
  return { reason: chain.endReason, message: drain.body.message, sealedExit: chain.exit };
}

export function createReportRequester(mesh: NodeProcessInit['mesh']): SurvivorSearch['requestReport'] {
  return async (voter) => {
    const response = await requestOverMesh(mesh, voter, { ask: 'report', direct: true });
    return response.ok ? response.value : null;
  };
}

/** Returns whom a node that exits hands its report to, and the time that this and its own fetching may take. */
export function reportHandoverOf(state: NodeState, exit: ExitName, hasRun: boolean, followers: readonly NodeId[] = []) {
  const { config, chain, coordinator } = state;
  const keepers = reportKeepers(state);
  const observer = hasRun ? awaitedObserver(state, exit) : null;
  const observerWaitMs = observer === null ? 0 : config.timing.observerWaitMs;
  const isSealed = chain.phase === 'sealed';
  const servesKeepers = observer !== null || (isSealed && coordinator?.node === config.self);
  const recipients = [...(servesKeepers ? keepers : []), ...(isSealed && chain.voters.has(config.self) ? followers : [])];
  const transferMsMax = recipients.length > 0 || keepers.includes(config.self) ? SERVE_REPORT_MS_MAX + COMPLETE_MS_MAX : 0;
  return { recipients, observer, observerWaitMs, msMax: observerWaitMs + transferMsMax };
}

export interface SurvivingReport {
  readonly voter: NodeId;
  readonly report: RunReport;
  /** All voters that have given up and written a report. */
  readonly reporters: readonly NodeId[];
}

export interface SurvivorSearch {
  readonly state: Pick<NodeState, 'chain' | 'config' | 'nowMs' | 'orphanSinceMs'>;
  readonly clock: RuntimeClock;
  /** Requests a voter's own report. Resolves to null if the voter is unreachable. */
  readonly requestReport: (voter: NodeId) => Promise<ControlResponse | null>;
  readonly isCancelled: () => boolean;
}

const windowCountOf = ({ report }: Pick<SurvivingReport, 'report'>): number => sum(report.summary.nodes.map(({ windows }) => windows));

/**
 * Resolves to the most complete report once every reachable voter has written one, or to null if the run is sealed or
 * the search is canceled. A voter without a report may still have a coordinator, so the run may still be in progress.
 * With the result of an `earlier` search, it waits for further voters to give up.
 */
export async function findSurvivingReport(
  { state, clock, requestReport, isCancelled }: SurvivorSearch,
  earlier: SurvivingReport | null = null,
): Promise<SurvivingReport | null> {
  const known = earlier?.reporters ?? [];
  const isOver = (): boolean => isCancelled() || state.chain.phase === 'sealed';
  const isIsolated = (): boolean => !isOver() && state.nowMs - state.orphanSinceMs > state.config.timing.graceMs;
  while (!isOver()) {
    await wait(clock, POLL_MS);
    if (!isIsolated()) continue;
    const voters = [...state.chain.voters].filter((voter) => voter !== state.config.self && !known.includes(voter));
    const firstResponses = await Promise.all(voters.map(requestReport));
    if (!firstResponses.some((response) => response?.ok)) continue;
    // Retry unreachable voters, because this machine's network may have recovered after their dials failed.
    const responses = await Promise.all(
      voters.map(async (voter, index) => ({ voter, answer: firstResponses[index] ?? (await requestReport(voter)) })),
    );
    if (!isIsolated() || responses.some(({ answer: response }) => response?.ok === false)) continue;
    const found = responses.flatMap(({ voter, answer: response }) => (response?.ok ? { voter, report: response.value as RunReport } : []));
    const [best] = [...(earlier === null ? [] : [earlier]), ...found].sort((one, other) => windowCountOf(other) - windowCountOf(one));
    if (best !== undefined) return { ...best, reporters: [...known, ...found.map(({ voter }) => voter)] };
  }
  return null;
}
