// Deletes the copies of windows that exist only for their delivery: a node's own spool, and a voter's batch log. Each is
// deleted as the node exits from a sealed run, and only if a report holds its content (P6). The swarm's log stays, so a
// node that restarts knows that its run is over.

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { ExitName } from '../base/errors.ts';
import type { RuntimeStore } from '../core/ports.ts';
import type { NodeState } from '../core/state.ts';
import { BATCH_LOG_FILE } from './statistics/replica-runner.ts';
import { hasFailed } from './surviving-report.ts';

interface SpoolLocations {
  readonly dataFolder: string;
  readonly store: Pick<RuntimeStore, 'removeWindows'>;
}

const hasVerdict = ({ chain }: NodeState, exit: ExitName): boolean =>
  chain.phase === 'sealed' && !hasFailed(exit) && !hasFailed(chain.exit ?? 'internalFault');

/** Returns the last window that a node may delete from its spool as it exits, or 0. */
export function removableWindowLast(state: NodeState, exit: ExitName): number {
  const { chain, owner, windows } = state;
  if (!hasVerdict(state, exit) || windows.confirmed === null) return 0;
  // Any other coordinator, even a later one, may hold windows that the report lacks.
  const seal = chain.decisions.findLast(({ kind }) => kind === 'phase');
  if (windows.confirmed.by !== seal?.author) return 0;
  // The newest window stays, because a node that restarts continues from its number.
  return Math.max(0, Math.min(windows.confirmed.upTo, owner.windowLast - 1));
}

/** `isReportComplete` is whether this node's run folder holds the report with all of its windows. The batch log must be closed. */
export async function removeSpools(
  { dataFolder, store }: SpoolLocations,
  state: NodeState,
  exit: ExitName,
  isReportComplete: boolean,
): Promise<void> {
  if (isReportComplete && hasVerdict(state, exit)) rmSync(join(dataFolder, BATCH_LOG_FILE), { force: true });
  const windowLast = removableWindowLast(state, exit);
  if (windowLast > 0) await store.removeWindows(state.config.self, 1, windowLast);
}

/**
 * Returns whether a node has restarted after the seal, without a batch log. It must not start its statistics, which would
 * empty windows.bin in order to rebuild it from that log.
 */
export const hasNothingToReplay = ({ chain }: NodeState, dataFolder: string): boolean =>
  chain.phase === 'sealed' && !existsSync(join(dataFolder, BATCH_LOG_FILE));
