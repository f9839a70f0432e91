// What thresholds can ask of faults. No window carries these: they are worked out at the end of the run (impact/), with
// one sample for each time that a fault was applied.

import type { MetricDeclaration } from './stats-types.ts';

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
  { name: FAULT_METRIC.recovery, kind: 'trend', unit: 'ms', help: 'from the healing until all was back within the band of before', tags },
  { name: FAULT_METRIC.damage, kind: 'trend', unit: 'ms', help: 'from the first effect until all was back', tags },
  {
    name: FAULT_METRIC.droppedCalls,
    kind: 'rate',
    unit: 'percent',
    help: 'share of the calls and sessions that were up and dropped',
    tags,
  },
  { name: FAULT_METRIC.failedStarts, kind: 'rate', unit: 'percent', help: 'share of attempts at a call or session that failed', tags },
  { name: FAULT_METRIC.reconnect, kind: 'trend', unit: 'ms', help: 'from a drop until that caller was in again', tags },
  { name: FAULT_METRIC.errors, kind: 'counter', unit: 'count', help: 'errors of the target from the fault until the recovery', tags },
];

export const isFaultMetric = (metric: string): boolean => FAULT_METRICS.some(({ name }) => name === metric);
