// Records the generator's part of an operation, beside the latency that is the target's (P8).

import type { Recorder } from '../stats-types.ts';
import { METRIC } from './builtin-metrics.ts';

export interface DelaySeries {
  /** Call this once for each latency. `delayMs` was left out of it, and `uncertaintyMs` is the most that it may still contain. */
  record(delayMs: number, uncertaintyMs: number): void;
}

/** `name` is the value of the latency's tag `name`, if it has one. */
export function createDelaySeries(recorder: Recorder, name?: string): DelaySeries {
  const delay = recorder.trend(METRIC.generatorDelay);
  let uncertainty: ReturnType<Recorder['trend']> | undefined;
  return {
    record(delayMs, uncertaintyMs) {
      delay.record(Math.max(0, delayMs));
      if (!(uncertaintyMs > 0)) return;
      uncertainty ??= recorder.trend(METRIC.latencyUncertainty, name === undefined ? {} : { name });
      uncertainty.record(uncertaintyMs);
    },
  };
}
