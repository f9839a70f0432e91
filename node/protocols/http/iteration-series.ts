// The series of a group's iterations, which journeys and scripts record alike.

import type { GroupContext } from '../../api/endpoint.ts';
import { createIterationDelays } from '../../stats/metrics/generator-delay.ts';
import { JOURNEYS_COMPLETED } from '../../stats/metrics/journey-metrics.ts';
import { RecentMaxLatency } from './recent-max-latency.ts';

export type IterationSeries = ReturnType<typeof createIterationSeries>;

export function createIterationSeries({ recorder, health }: GroupContext<unknown>) {
  const duration = recorder.trend('iteration_duration');
  const recentMax = new RecentMaxLatency();
  return {
    count: recorder.counter('iterations'),
    completed: recorder.rate(JOURNEYS_COMPLETED),
    delays: createIterationDelays(recorder, health.lateness),
    /** An unfinished iteration has no duration, but leaving out one that took longer than the complete ones would flatter the target. */
    recordDuration(isComplete: boolean, elapsedMs: number, endMs: number): void {
      if (isComplete || (recentMax.ms > 0 && elapsedMs > recentMax.ms)) duration.record(elapsedMs);
      if (isComplete) recentMax.record(elapsedMs, endMs);
    },
  };
}
