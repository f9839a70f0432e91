// A phone that replies late lengthens the latency of the other party, which can be one of our own phones. A server in
// between can hide which one, so the lateness counts as uncertainty in all SIP groups of the worker. The verdict pools
// the uncertainty of each group, so the other party may run on any worker.

import { type Clock, TIMER_GRANULARITY_MS } from '../../base/clock.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';

/** The key is the worker's clock, because tests run several workers in one process. */
const groupsByWorker = new WeakMap<Clock, Set<LateReplies>>();

export class LateReplies {
  readonly #recorder: Recorder;
  readonly #groups: Set<LateReplies>;

  constructor(clock: Clock, recorder: Recorder) {
    this.#recorder = recorder;
    this.#groups = groupsByWorker.get(clock) ?? new Set();
    groupsByWorker.set(clock, this.#groups.add(this));
  }

  readonly record = (latenessMs: number): void => {
    if (latenessMs <= TIMER_GRANULARITY_MS) return;
    this.#recorder.trend(METRIC.generatorDelay).record(latenessMs);
    for (const group of this.#groups) group.#recorder.trend(METRIC.latencyUncertainty).record(latenessMs);
  };

  close(): void {
    this.#groups.delete(this);
  }
}
