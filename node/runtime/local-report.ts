// Writes a report from a node's own data as the node exits. A run that lost its coordinator has no other report (P6).

import type { ExitName } from '../base/errors.ts';
import type { WindowGroup } from '../core/delivery/merge-windows.ts';
import type { EndReason, NodeId } from '../core/messages.ts';
import type { NodeState } from '../core/state.ts';
import type { NodeExit, NodeProcessInit } from './node-contract.ts';
import type { NodeStatistics } from './statistics/statistics.ts';
import { substituteReportInput } from './surviving-report.ts';

/** The end reason for a node that exits without a sealed verdict. */
const END_REASON_BY_EXIT: Partial<Record<ExitName, EndReason>> = {
  quorumLost: 'coordinator-lost',
  budgetReached: 'wall-limit',
  stoppedByOperator: 'stopped',
  internalFault: 'internal-fault',
  storageFailed: 'storage-failed',
  capacityNeverReached: 'capacity-never-reached',
};

interface LocalReportSources {
  readonly state: NodeState;
  readonly statistics: NodeStatistics;
  readonly store: NodeProcessInit['store'];
  /** Whether the node has received a signal to exit. */
  readonly isSignaled: boolean;
}

async function spooledWindows(store: NodeProcessInit['store'], node: NodeId): Promise<WindowGroup[]> {
  return (await store.windows(node, 1, Number.MAX_SAFE_INTEGER)).map((frame) => [{ node, frame }]);
}

export async function writeLocalReport(exit: NodeExit, { state, statistics, store, isSignaled }: LocalReportSources): Promise<void> {
  const { endReason, phase } = state.chain;
  if (phase === 'sealed') {
    const input = isSignaled ? null : substituteReportInput(state);
    if (input !== null && statistics.isStarted()) await statistics.evaluateRunAlone(input, async () => []);
    return;
  }
  // A full disk also ends other nodes, so the reason that the swarm decided on may be only its consequence.
  const isOwnReason = endReason === null || endReason === 'completed' || exit.exit === 'storageFailed';
  const reason = isOwnReason ? (END_REASON_BY_EXIT[exit.exit] ?? 'coordinator-lost') : endReason;
  await statistics.evaluateRunAlone({ reason, message: exit.message }, () => spooledWindows(store, state.config.self));
}
