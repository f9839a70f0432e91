// The metrics of operations, which are what a script times with `user.measure` and the named blocks of a journey.

import type { MetricDeclaration, Recorder, RequestRows, Tags } from '../stats-types.ts';

/** Marks the samples of a block. Its requests are already counted, so it adds nothing to their totals or their verdict. */
export const BLOCK_TAG = 'ep_block';

const ROWS: RequestRows = { by: 'name', count: 'operations', failed: 'operation_failed' };

const declareOperations = (rows: Pick<MetricDeclaration, 'requests' | 'blocks'>, tags: readonly string[]): MetricDeclaration[] => [
  {
    name: 'operation_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'time from the start of an operation of `user.measure`, or of a named block of requests, to its end',
    details:
      'With `every`, waiting for earlier iterations counts. A stall of the generator during the operation is recorded as uncertainty.',
    tags,
    ...rows,
  },
  { name: 'operations', kind: 'counter', unit: 'count', help: 'operations that ended', tags },
  {
    name: 'operations_interrupted',
    kind: 'counter',
    unit: 'count',
    help: 'operations canceled because their user left, before they had succeeded or failed',
    tags,
  },
  { name: 'operation_failed', kind: 'rate', unit: 'percent', help: 'fraction of operations that failed or timed out', tags },
];

export const SCRIPT_OPERATION_METRICS = declareOperations({ requests: { ...ROWS, except: BLOCK_TAG } }, ['name']);
export const BLOCK_METRICS = declareOperations({ blocks: { ...ROWS, only: BLOCK_TAG } }, ['name', BLOCK_TAG]);

export const createOperationSeries = (recorder: Recorder, tags: Tags) => ({
  duration: recorder.trend('operation_duration', tags),
  count: recorder.counter('operations', tags),
  failed: recorder.rate('operation_failed', tags),
  interrupted: recorder.counter('operations_interrupted', tags),
});
