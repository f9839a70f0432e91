// Assembles what a node measures about itself: its health, and the series that qualify the measurements of its workers.

import type { NodeRole } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { createStatistics } from '../../stats/stats.ts';
import type { Series } from '../../stats/stats-types.ts';
import type { LoadedRun } from '../load-run.ts';
import type { NodeProcessInit } from '../node-contract.ts';
import { createHealthMonitor, type HealthOptions } from './health.ts';
import { createStealMeter, createThrottlingMeter } from './machine-limits.ts';
import { monitorAllowances } from './network-allowances.ts';

export interface GeneratorMetersInit extends Pick<NodeProcessInit, 'log'>, Pick<HealthOptions, 'onPause'> {
  readonly state: NodeState;
  readonly run: () => LoadedRun | null;
  readonly nowMs: number;
}

export function createGeneratorMeters({ state, run, log, nowMs, onPause }: GeneratorMetersInit) {
  const { role, capabilities } = state.config;
  const isLoadNode = role === 'load';
  const allowances = isLoadNode ? monitorAllowances({ warn: (text) => log.warn({ part: 'health' }, text) }) : null;
  const swarmTime = createSwarmTimeMeter(() => state.clock.errorMs);
  return {
    health: createHealthMonitor(nowMs, {
      watchesLoop: isLoadNode,
      cores: capabilities.cores,
      allowances,
      onPause,
      throttling: isLoadNode ? createThrottlingMeter() : null,
      steal: isLoadNode ? createStealMeter() : null,
    }),
    /** Returns the series of the window that is being closed. */
    takeSeries(): readonly Series[] {
      const aboveAllowances = allowances?.takeSeries() ?? [];
      const hasLoad = state.chain.phase === 'running' || state.chain.phase === 'draining';
      return [...(hasLoad ? aboveAllowances : []), ...(measuresBetweenNodes(role, run()) ? swarmTime() : [])];
    },
  };
}

/**
 * Records the error bound of swarm time, which limits the accuracy of times that one node stamps and another reads.
 * `errorMs` returns Infinity until the node has learned swarm time.
 */
function createSwarmTimeMeter(errorMs: () => number): () => readonly Series[] {
  const statistics = createStatistics();
  const error = statistics.tagged({}).trend(METRIC.swarmTimeError);
  return () => {
    const ms = errorMs();
    if (Number.isFinite(ms)) error.record(ms);
    return statistics.snapshot().series;
  };
}

/** Returns whether a node records a metric that depends on swarm time. */
const measuresBetweenNodes = (role: NodeRole, run: LoadedRun | null): boolean =>
  role === 'load' && run !== null && run.types.some(({ metrics }) => metrics.some(({ isBetweenNodes }) => isBetweenNodes));
