// Builds the aggregate and summary of a run with one HTTP group, from a function that records each of its seconds.

import { httpMetrics } from '../../../node/protocols/http/metrics.ts';
import { addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import type { SummaryFacts } from '../../../node/results/measure/summary-facts.ts';
import { CURRENT_REVISION } from '../../../node/results/schemas/revision.ts';
import { summarize } from '../../../node/results/summarize.ts';
import { createStatistics } from '../../../node/stats/stats.ts';
import type { Recorder } from '../../../node/stats/stats-types.ts';
import { parseExpression, parseSelector, type Threshold } from '../../../node/stats/threshold-syntax.ts';
import { sampleFacts } from './sample-run.ts';
import { CLEAN_HEALTH } from './windows.ts';

export const SECONDS = 30;
/** The script can change `users`, which counts those that started and ended in this second. */
export type RunScript = (recorder: Recorder, second: number, fail: (cause: string) => void, users: UserCounts) => void;
type UserCounts = Record<'started' | 'finished' | 'failed', number>;

/** Parses `selector: expression`. */
export function thresholdOf(line: string): Threshold {
  const [selectorText = '', expressionText = ''] = line.split(': ');
  const [selector, expression] = [parseSelector(selectorText), parseExpression(expressionText)];
  if (!selector.ok || !expression.ok) throw new Error(`invalid threshold: ${line}`);
  return { ...selector.value, ...expression.value, selectorText, expressionText, abortOnFail: false, delayAbortEvalMs: 0 };
}

export function recordRequests(recorder: Recorder, name: string, succeeded: number, failed = 0, durationMs = 50): void {
  recorder.counter('http_reqs', { name }).add(succeeded + failed);
  recorder.rate('http_req_failed', { name }).add(false, succeeded);
  recorder.rate('http_req_failed', { name }).add(true, failed);
  for (let index = 0; index < succeeded + failed; index++) recorder.trend('http_req_duration', { name }).record(durationMs);
  recorder.rate('ep_delivered', { stream: 'response' }).add(true, succeeded * durationMs);
  recorder.rate('ep_delivered', { stream: 'response' }).add(false, failed * durationMs);
}

export function scriptedRun(script: RunScript, changes: Partial<SummaryFacts> = {}) {
  const facts = sampleFacts({
    seconds: SECONDS,
    revision: CURRENT_REVISION,
    groups: [{ group: 'users', type: 'http', sessionsDue: 0, activePeakPlanned: 0 }],
    plannedCurve: { stepMs: 0, total: [] },
    types: [{ type: 'http', metrics: httpMetrics }],
    thresholds: [],
    nodes: [],
    missing: [],
    ...changes,
  });
  const aggregate = createAggregate({
    isWinner: () => true,
    types: () => facts.types,
    metrics: () => facts.types.flatMap(({ metrics }) => metrics),
  });
  const statistics = createStatistics();
  for (let second = 0; second < SECONDS; second++) {
    const users = { started: 0, finished: 0, failed: 0 };
    script(statistics.tagged({ group: 'users' }), second, (cause) => statistics.error('target', 'users', cause, ''), users);
    const load = [{ group: 'users', owned: 0, active: 0, ...users, claims: [] }];
    const time = { number: second + 1, startMs: facts.t0SwarmMs! + second * 1000, durationMs: 1000 };
    addWindowToAggregate(aggregate, 'node-1', { ...time, ...statistics.snapshot(), load, health: CLEAN_HEALTH });
  }
  return { aggregate, facts, summary: summarize(aggregate, facts) };
}
