// Keeps the outcomes of each request by second, for the account of a run (results/judge/account/). The rollups of the timeline
// combine all requests of a group, which would hide one that stops working. Everything here commutes, so neither the order
// of the windows nor their division among nodes matters.

import { sum } from '../../stats/numbers.ts';
import type { ErrorCount, MetricDeclaration, Series, SeriesData, Window } from '../../stats/stats-types.ts';
import { addCell, pointAt, rollupKey, type Timeline } from './timeline.ts';
import { ACCOUNT_TRACES_MAX, addTrace } from './traces.ts';

/** Each takes up to 75 kB. Further series share the times of their group's rollup, and the verdict names what that leaves open. */
const OUTCOME_TRACES_MAX = { ofGroup: 500, ofRun: 4000 } as const;

export interface OutcomeTrace {
  /** The key of the series' cells in the timeline. */
  trace?: string;
  /** For the latency of requests: upper limits on the swarm times at which the latest one began and ended. */
  latest?: { startMs: number; endMs: number };
}

function isOutcomeMetric(metric: string, metrics: readonly MetricDeclaration[]): boolean {
  return metrics.some(({ name, kind, role, requests }) => {
    const outcomes =
      role?.records === 'checks' ? [role.ratedFailures] : [name, role?.intended, role?.clientErrors, role?.failedChecks, role?.retried];
    if (role !== undefined && outcomes.includes(metric)) return true;
    if (requests === undefined || kind !== 'trend') return false;
    if (requests.failed === metric || requests.passed === metric) return true;
    // A counter of failures does not say how many requests there were.
    return requests.count === metric && metrics.some((each) => each.name === requests.failed && each.kind === 'counter');
  });
}

/** Returns the fields with which a new series is traced. */
export function beginOutcomeTrace(
  { outcomeTraces }: Timeline,
  { metric, tags: { group = '' } }: Pick<Series, 'metric' | 'tags'>,
  metrics: readonly MetricDeclaration[],
): OutcomeTrace {
  const isLatency = metrics.some(({ name, requests }) => name === metric && requests !== undefined);
  if (isLatency) return { latest: { startMs: Number.NEGATIVE_INFINITY, endMs: Number.NEGATIVE_INFINITY } };
  if (!isOutcomeMetric(metric, metrics)) return {};
  const [ofGroup, ofRun] = [outcomeTraces.get(group) ?? 0, sum([...outcomeTraces.values()])];
  if (ofGroup >= OUTCOME_TRACES_MAX.ofGroup || ofRun >= OUTCOME_TRACES_MAX.ofRun) return {};
  outcomeTraces.set(group, ofGroup + 1);
  return { trace: `\u001c${ofRun}` };
}

export function traceOutcome(timeline: Timeline, { trace, latest }: OutcomeTrace, { startMs, durationMs }: Window, data: SeriesData): void {
  if (trace !== undefined) addCell(pointAt(timeline, startMs), trace, data);
  if (latest === undefined || data.kind !== 'trend' || data.count === 0) return;
  latest.startMs = Math.max(latest.startMs, startMs + durationMs - data.min);
  latest.endMs = Math.max(latest.endMs, startMs + durationMs);
}

/** The key of a group's errors that were responses of the target, which no network can cause. */
export const errorResponsesKey = (group: string): string => rollupKey('\u001cresponses', group);

const ERROR_RESPONSE = /(^|-)status-(?!408)\d{3}$/;

export function traceErrorResponse(timeline: Timeline, { startMs }: Window, { group, cause, count }: ErrorCount): void {
  if (ERROR_RESPONSE.test(cause))
    addTrace(timeline, startMs, errorResponsesKey(group), { kind: 'counter', sum: count }, ACCOUNT_TRACES_MAX);
}
