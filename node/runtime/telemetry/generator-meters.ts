// Assembles what a node measures about itself: its health, and the series that qualify the measurements of its workers.

import type { NodeState } from '../../core/state.ts';
import type { Series } from '../../stats/stats-types.ts';
import type { LoadedRun } from '../load-run.ts';
import type { NodeProcessInit } from '../node-contract.ts';
import { createHealthMonitor, type HealthMonitor, type HealthOptions } from './health.ts';
import { createStealMeter, createThrottlingMeter } from './machine-limits.ts';
import { monitorAllowances } from './network-allowances.ts';
import { createSwarmTimeMeter, measuresBetweenNodes } from './swarm-time-meter.ts';

export interface GeneratorMetersInit extends Pick<NodeProcessInit, 'log'>, Pick<HealthOptions, 'onPause'> {
  readonly state: NodeState;
  readonly run: () => LoadedRun | null;
  readonly nowMs: number;
}

export interface GeneratorMeters {
  readonly health: HealthMonitor;
  /** Returns the series of the window that is being closed. */
  takeSeries(): readonly Series[];
}

export function createGeneratorMeters({ state, run, log, nowMs, onPause }: GeneratorMetersInit): GeneratorMeters {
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
    takeSeries() {
      const aboveAllowances = allowances?.takeSeries() ?? [];
      const hasLoad = state.chain.phase === 'running' || state.chain.phase === 'draining';
      return [...(hasLoad ? aboveAllowances : []), ...(measuresBetweenNodes(role, run()) ? swarmTime() : [])];
    },
  };
}
