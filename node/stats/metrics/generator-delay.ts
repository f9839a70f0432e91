// Records the generator's part of an operation, beside the latency that is the target's (P8).

import type { PaceListener } from '../../base/pace.ts';
import type { Recorder } from '../stats-types.ts';
import { METRIC } from './builtin-metrics.ts';

export interface DelaySeries {
  /** Call this once for each latency. `delayMs` was left out of it, and `uncertaintyMs` is the most that it may still contain. */
  record(delayMs: number, uncertaintyMs: number): void;
}

/** An uncertainty with the tag `scope` applies only to these metrics: to parts of a request, or to times that span several. */
export const METRICS_BY_SCOPE: ReadonlyMap<string, readonly string[]> = new Map([
  ['phase', ['http_req_waiting', 'http_req_blocked']],
  ['sequence', ['iteration_duration', METRIC.joinDuration]],
]);

/** `name` is the value of the latency's tag `name`, if it has one. Only values above 0 are recorded. */
export function createUncertaintyRecorder(
  recorder: Recorder,
  name?: string,
  scope?: 'phase' | 'sequence',
): (uncertaintyMs: number) => void {
  let series: ReturnType<Recorder['trend']> | undefined;
  return (uncertaintyMs) => {
    if (!(uncertaintyMs > 0)) return;
    series ??= recorder.trend(METRIC.latencyUncertainty, { ...(name !== undefined && { name }), ...(scope && { scope }) });
    series.record(uncertaintyMs);
  };
}

export function createDelaySeries(recorder: Recorder, name?: string): DelaySeries {
  const delay = recorder.trend(METRIC.generatorDelay);
  const recordUncertainty = createUncertaintyRecorder(recorder, name);
  return {
    record(delayMs, uncertaintyMs) {
      delay.record(Math.max(0, delayMs));
      recordUncertainty(uncertaintyMs);
    },
  };
}

export interface IterationDelays extends PaceListener {
  /** Receives the sum over the requests of an iteration or a login. */
  recordUncertainty(uncertaintyMs: number): void;
}

export const createIterationDelays = (recorder: Recorder, onLate: PaceListener['onLate'] = () => {}): IterationDelays => ({
  onLate,
  onUncertainBacklog: createUncertaintyRecorder(recorder),
  recordUncertainty: createUncertaintyRecorder(recorder, undefined, 'sequence'),
});
