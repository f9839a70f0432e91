// The fault metrics that thresholds can use. They are not recorded in windows, but computed at the end of the run
// (impact/), with one sample for each injection.

import type { MetricDeclaration } from '../stats-types.ts';

export const FAULT_METRIC = {
  recovery: 'fault_recovery',
  damage: 'fault_damage',
  droppedCalls: 'fault_dropped_calls',
  failedStarts: 'fault_failed_starts',
  reconnect: 'fault_reconnect',
  errors: 'fault_errors',
} as const;

const tags = ['fault'];

/** Their only tag is `fault`, the fault's name: they have no `group`. */
export const FAULT_METRICS: readonly MetricDeclaration[] = [
  {
    name: FAULT_METRIC.recovery,
    kind: 'trend',
    unit: 'ms',
    help: 'time from the end of the fault until all metrics were back in their normal range',
    details: 'A service that never recovers exceeds every limit.',
    tags,
  },
  {
    name: FAULT_METRIC.damage,
    kind: 'trend',
    unit: 'ms',
    help: 'time from the first effect until all metrics were back in their normal range',
    tags,
  },
  {
    name: FAULT_METRIC.droppedCalls,
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of the established calls and sessions that were dropped',
    tags,
  },
  { name: FAULT_METRIC.failedStarts, kind: 'rate', unit: 'percent', help: 'fraction of call or session attempts that failed', tags },
  {
    name: FAULT_METRIC.reconnect,
    kind: 'trend',
    unit: 'ms',
    help: 'time from a drop until the endpoint had reconnected',
    details: 'A threshold fails if sessions were dropped and none reconnected.',
    tags,
  },
  { name: FAULT_METRIC.errors, kind: 'counter', unit: 'count', help: 'target errors from the start of the fault until the recovery', tags },
];

export const isFaultMetric = (metric: string): boolean => FAULT_METRICS.some(({ name }) => name === metric);
