// Records the runs of a named block of a journey, like a transaction in JMeter. A block lasts from the scheduled start of
// its first request to the end of its last one, without the generator's delays.

import type { Trace } from '../../base/trace/trace.ts';
import { RecentMaxLatency } from '../../protocols/http/recent-max-latency.ts';
import { createUncertaintyRecorder } from '../../stats/metrics/generator-delay.ts';
import { BLOCK_TAG, createOperationSeries } from '../../stats/metrics/operation-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';

export interface BlockRun {
  /** False if a failure or the user's leaving ended the block early. */
  readonly isComplete: boolean;
  readonly hasFailed: boolean;
  readonly durationMs: number;
  readonly uncertaintyMs: number;
  readonly endMs: number;
}

export type BlockTimer = (run: BlockRun) => void;

export function createBlockTimer(recorder: Recorder, name: string, trace: Trace | undefined): BlockTimer {
  const { duration, count, failed, interrupted } = createOperationSeries(recorder, { name, [BLOCK_TAG]: 'true' });
  const recordUncertainty = createUncertaintyRecorder(recorder, 'block', name);
  const recentMax = new RecentMaxLatency();
  return ({ isComplete, hasFailed, durationMs, uncertaintyMs, endMs }) => {
    // A block that its user's leaving cuts short is judged like a request: it has failed if it was long overdue.
    const isOverdue = !isComplete && !hasFailed && recentMax.ms > 0 && recentMax.recordInterruption(durationMs) === 'unanswered';
    const isFailure = hasFailed || isOverdue;
    if (isComplete || isFailure) {
      count.add(1, durationMs);
      failed.add(isFailure, 1, durationMs);
    } else interrupted.add(1, durationMs);
    const outcome = isFailure ? 'failed' : isComplete ? 'succeeded' : 'was interrupted';
    trace?.({ kind: 'state', protocol: 'script', text: `the block ${name} ${outcome} after ${Math.round(durationMs)} ms` });
    // An unfinished block has no duration, but leaving out one that outlasted the complete ones would flatter the target.
    const isOverlong = recentMax.ms > 0 && durationMs > recentMax.ms;
    if (!isComplete && !isOverlong) return;
    duration.record(durationMs);
    recordUncertainty(uncertaintyMs, durationMs);
    if (isComplete) recentMax.record(durationMs, endMs);
  };
}
