// How the report reaches an observer when a majority of the committee is lost and nobody can seal the run. Each surviving
// voter gives up, writes a report of what it has counted, and keeps it for the observer. An observer that hears no
// coordinator asks the voters for these reports.

import type { ExitName } from '../base/errors.ts';
import { isLargeSwarm, isObserver } from '../core/config.ts';
import type { NodeId } from '../core/messages.ts';
import type { NodeState } from '../core/state.ts';
import { sum } from '../report/numbers.ts';
import type { JudgeInput, RunReport } from './collector.ts';
import type { RuntimeClock } from './components.ts';
import type { ControlAnswer, ControlRequest } from './control.ts';
import type { NodeProcessInit } from './node-contract.ts';
import { wait } from './runtime-clock.ts';

const POLL_MS = 2000;

/** The observer that this node keeps its report for if the run is not sealed; null unless this node is a voter. */
function observerServedBy({ chain, config, facts }: NodeState): NodeId | null {
  const hasObserver = facts.hellos.get(config.founder)?.body.voter === false;
  return hasObserver && !isObserver(config) && chain.voters.has(config.self) ? config.founder : null;
}

/** The observer that a node waits for as it exits. A voter that fails or is told to leave knows nothing of the run's end. */
export function awaitedObserver(state: NodeState, exit: ExitName): NodeId | null {
  const hasGivenUp = state.chain.phase !== 'sealed' && state.exited && state.leave === 'no' && exit !== 'internalFault';
  return hasGivenUp ? observerServedBy(state) : null;
}

/** Those that fetch the report, also if they were away when the run ended. Of a run that is not sealed, only an observer does. */
export function fetchingWitnesses(state: NodeState): NodeId[] {
  const { coordinator, chain, facts, config } = state;
  if (chain.phase !== 'sealed') return isObserver(config) ? [config.self] : [observerServedBy(state) ?? []].flat();
  return [...facts.hellos.values()].flatMap(({ author, body }) => (body.role === 'witness' && author !== coordinator?.node ? author : []));
}

/**
 * How a sealed run ended, for a witness that has counted the windows itself. It writes its own report if the coordinator
 * died before handing one over. Null for any other node.
 */
export function substituteReportInput({ chain, config }: NodeState): Pick<JudgeInput, 'reason' | 'message' | 'sealedExit'> | null {
  const hasWindows = config.role === 'witness' && (chain.voters.has(config.self) || !isLargeSwarm(config));
  // The seal's own message is the verdict.
  const drain = chain.decisions.find((decision) => decision.kind === 'phase' && decision.body.phase === 'draining');
  if (!hasWindows || drain?.kind !== 'phase' || chain.endReason === null || chain.exit === null) return null;
  return { reason: chain.endReason, message: drain.body.message, sealedExit: chain.exit };
}

export function reportAsker(mesh: NodeProcessInit['mesh']): SurvivorSearch['ask'] {
  const request = new TextEncoder().encode(JSON.stringify({ ask: 'report', direct: true } satisfies ControlRequest));
  return async (voter) => {
    const answer = await mesh.request(voter, 'control', request);
    return answer.ok ? (JSON.parse(new TextDecoder().decode(answer.value)) as ControlAnswer) : null;
  };
}

export interface SurvivingReport {
  readonly voter: NodeId;
  readonly report: RunReport;
}

export interface SurvivorSearch {
  readonly state: Pick<NodeState, 'chain' | 'config' | 'nowMs' | 'orphanSinceMs'>;
  readonly clock: RuntimeClock;
  /** Asks a voter for its own report. Null if the voter cannot be reached. */
  readonly ask: (voter: NodeId) => Promise<ControlAnswer | null>;
  readonly isCancelled: () => boolean;
}

const windowsOf = ({ report }: SurvivingReport): number => sum(report.summary.nodes.map(({ windows }) => windows));

/**
 * Resolves to the most complete report once every reachable voter has written one, or to null if the run is sealed or the
 * search is cancelled. A voter without a report may still have a coordinator, so the run may be going on.
 */
export async function findSurvivingReport({ state, clock, ask, isCancelled }: SurvivorSearch): Promise<SurvivingReport | null> {
  const isOver = (): boolean => isCancelled() || state.chain.phase === 'sealed';
  const isOrphaned = (): boolean => !isOver() && state.nowMs - state.orphanSinceMs > state.config.timing.graceMs;
  while (!isOver()) {
    await wait(clock, POLL_MS);
    if (!isOrphaned()) continue;
    const voters = [...state.chain.voters].filter((voter) => voter !== state.config.self);
    const first = await Promise.all(voters.map(ask));
    if (!first.some((answer) => answer?.ok)) continue;
    // This machine's network may have returned after the other dials had failed.
    const answers = await Promise.all(voters.map(async (voter, index) => ({ voter, answer: first[index] ?? (await ask(voter)) })));
    if (!isOrphaned() || answers.some(({ answer }) => answer?.ok === false)) continue;
    const found = answers.flatMap(({ voter, answer }) => (answer?.ok ? { voter, report: answer.value as RunReport } : []));
    const [best] = found.sort((one, other) => windowsOf(other) - windowsOf(one));
    if (best !== undefined) return best;
  }
  return null;
}
