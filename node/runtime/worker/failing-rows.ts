// Counts the endpoints that have had each kind of error, in a group whose endpoints keep one data row. The report needs this
// to tell a bad row from a problem of the node (results/measure/node-errors.ts).

import { FAILING_ROWS_MAX, METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';

/** Each cause adds a gauge to every later window. */
const CAUSES_MAX = 16;

export class FailingRows {
  readonly #recorder: Recorder;
  readonly #endpointsByCause = new Map<string, Set<number>>();

  constructor(recorder: Recorder) {
    this.#recorder = recorder;
  }

  add(cause: string, endpointIndex: number): void {
    if (!this.#endpointsByCause.has(cause) && this.#endpointsByCause.size < CAUSES_MAX) this.#endpointsByCause.set(cause, new Set());
    const endpoints = this.#endpointsByCause.get(cause);
    if (endpoints === undefined || endpoints.size >= FAILING_ROWS_MAX || endpoints.has(endpointIndex)) return;
    endpoints.add(endpointIndex);
    this.#recorder.gauge(METRIC.failingRows, { cause }).set(endpoints.size);
  }
}
