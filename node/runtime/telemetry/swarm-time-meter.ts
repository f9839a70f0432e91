// Records the error bound of this node's swarm time in its windows. It limits the accuracy of times that one node
// stamps and another reads.

import type { NodeRole } from '../../core/messages.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { createStatistics } from '../../stats/stats.ts';
import type { Series } from '../../stats/stats-types.ts';
import type { LoadedRun } from '../load-run.ts';

/** `errorMs` returns Infinity until the node has learned swarm time. */
export function createSwarmTimeMeter(errorMs: () => number): () => readonly Series[] {
  const statistics = createStatistics();
  const error = statistics.tagged({}).trend(METRIC.swarmTimeError);
  return () => {
    const ms = errorMs();
    if (Number.isFinite(ms)) error.record(ms);
    return statistics.snapshot().series;
  };
}

/** Returns whether a node records a metric that depends on swarm time. */
export const measuresBetweenNodes = (role: NodeRole, run: LoadedRun | null): boolean =>
  role === 'load' && run !== null && run.types.some(({ metrics }) => metrics.some(({ isBetweenNodes }) => isBetweenNodes));
