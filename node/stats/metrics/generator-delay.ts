// Records the generator's part of an operation, beside the latency that is the target's (P8).

import type { Recorder } from '../stats-types.ts';
import { METRIC } from './builtin-metrics.ts';

export interface DelaySeries {
  /** Call this once for each latency. `delayMs` was left out of it, and `uncertaintyMs` is the most that it may still contain. */
  record(delayMs: number, uncertaintyMs: number): void;
}

/** `name` is the value of the latency's tag `name`, if it has one. */
export function createUncertaintyRecorder(recorder: Recorder, name?: string): (uncertaintyMs: number) => void {
  let series: ReturnType<Recorder['trend']> | undefined;
  return (uncertaintyMs) => {
    series ??= recorder.trend(METRIC.latencyUncertainty, name === undefined ? {} : { name });
    series.record(uncertaintyMs);
  };
}

export function createDelaySeries(recorder: Recorder, name?: string): DelaySeries {
  const delay = recorder.trend(METRIC.generatorDelay);
  const recordUncertainty = createUncertaintyRecorder(recorder, name);
  return {
    record(delayMs, uncertaintyMs) {
      delay.record(Math.max(0, delayMs));
      if (uncertaintyMs > 0) recordUncertainty(uncertaintyMs);
    },
  };
}
