// Records the generator's part of an operation, beside the latency that is the target's (P8).

import type { PaceListener } from '../../base/pace.ts';
import type { Recorder } from '../stats-types.ts';
import { METRIC } from './builtin-metrics.ts';

export interface DelaySeries {
  /** Call this once for each latency. `delayMs` was left out of it, and `uncertaintyMs` is the most that it may still contain. */
  record(delayMs: number, uncertaintyMs: number, ageMs?: number): void;
}

/** The scopes of uncertainties that repeat those of whole requests. Any other scope is the name of a latency. */
export const PARTIAL_SCOPES: readonly string[] = ['phase', 'sequence', 'block'];

const SEQUENCES = ['iteration_duration', METRIC.joinDuration];
const HTTP_PARTS = ['http_req_service', 'http_req_waiting', 'http_req_blocked', 'http_req_connecting', 'http_redirect_duration'];

/** The metrics that share time with a scope. Without an entry, those are the sequences. */
const OVERLAPS_BY_SCOPE: ReadonlyMap<string, readonly string[]> = new Map([
  ['phase', ['http_req_waiting', 'http_req_blocked']],
  ['block', ['operation_duration']],
  ['http_req_duration', [...SEQUENCES, ...HTTP_PARTS, 'http_stream_first_event']],
  ['hls_req_duration', [...SEQUENCES, 'hls_connecting']],
  ['http_stream_first_event', []],
  ['http_stream_gap', []],
  ['ws_delivery', []],
  ['ws_ping', []],
]);

/** Whether an uncertainty can be part of a sample of the metric. Without a scope, it can be part of any latency of its group. */
export const isInScope = (metric: string, scope: string | undefined): boolean =>
  scope === undefined || scope === metric || (OVERLAPS_BY_SCOPE.get(scope) ?? SEQUENCES).includes(metric);

/** `name` is the value of the latency's tag `name`, if it has one. Only values above 0 are recorded. */
export function createUncertaintyRecorder(
  recorder: Recorder,
  scope?: string,
  name?: string,
): (uncertaintyMs: number, ageMs?: number) => void {
  let series: ReturnType<Recorder['trend']> | undefined;
  return (uncertaintyMs, ageMs) => {
    if (!(uncertaintyMs > 0)) return;
    series ??= recorder.trend(METRIC.latencyUncertainty, { ...(name !== undefined && { name }), ...(scope && { scope }) });
    series.record(uncertaintyMs, ageMs);
  };
}

export function createDelaySeries(recorder: Recorder, scope: string, name?: string): DelaySeries {
  const delay = recorder.trend(METRIC.generatorDelay);
  const recordUncertainty = createUncertaintyRecorder(recorder, scope, name);
  return {
    record(delayMs, uncertaintyMs, ageMs) {
      delay.record(Math.max(0, delayMs));
      recordUncertainty(uncertaintyMs, ageMs);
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
  recordUncertainty: createUncertaintyRecorder(recorder, 'sequence'),
});
