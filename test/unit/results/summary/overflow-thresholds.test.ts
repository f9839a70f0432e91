// Tests that no cardinality limit, in a worker or in the aggregate, changes the result of a threshold.

import { expect, it } from 'vitest';
import { httpMetrics } from '../../../../node/protocols/http/metrics.ts';
import { deliverySummary } from '../../../../node/results/judge/delivery.ts';
import { evaluateThresholds } from '../../../../node/results/judge/threshold-eval.ts';
import { AGGREGATE_LIMITS, type AggregateInit, addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { BUILTIN_METRICS } from '../../../../node/stats/metrics/builtin-metrics.ts';
import { UNSORTED_TAGS } from '../../../../node/stats/overflow.ts';
import { createStatistics, type StatisticsLimits } from '../../../../node/stats/stats.ts';
import { parseExpression, parseSelector, type Threshold } from '../../../../node/stats/threshold-syntax.ts';

const HEALTH = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };
const GROUPS = 30;
const NAMES = 100;

function thresholdOf(selectorText: string): Threshold {
  const [selector, expression] = [parseSelector(selectorText), parseExpression('count==0')];
  if (!selector.ok || !expression.ok) throw new Error(selectorText);
  return { ...selector.value, ...expression.value, selectorText, expressionText: 'count==0', abortOnFail: false, delayAbortEvalMs: 0 };
}

/** In each group, the last request gets a 404, and every request has an error of its own. */
function run(selectors: readonly string[], limits: Partial<StatisticsLimits>, init: Partial<AggregateInit>) {
  const thresholds = selectors.map(thresholdOf);
  const statistics = createStatistics(limits);
  statistics.protect(thresholds);
  for (let index = 0; index < GROUPS; index++) {
    const group = `g${index}`;
    const recorder = statistics.tagged({ group });
    for (let name = 0; name < NAMES; name++) {
      const isLast = name === NAMES - 1;
      recorder.counter('http_reqs', { name: `r${name}`, status: isLast ? '404' : '200' }).add(1);
      statistics.error('target', group, isLast ? 'status-404' : `check-failed:r${name}`, '');
    }
    recorder.counter('ep_streams', { stream: 'response', outcome: 'never' }).add(1);
  }
  statistics.counter('http_reqs_redirected', { group: 'g0', name: 'r0', ...UNSORTED_TAGS }).add(1);
  const aggregate = createAggregate({ isWinner: () => true, selectors: () => thresholds, ...init });
  addWindowToAggregate(aggregate, 'node', { number: 1, startMs: 0, durationMs: 1000, health: HEALTH, load: [], ...statistics.snapshot() });
  return {
    aggregate,
    results: evaluateThresholds(aggregate, thresholds, { elapsedMs: 1000, metrics: [...BUILTIN_METRICS, ...httpMetrics] }),
  };
}

const UNLIMITED = { seriesMax: Number.POSITIVE_INFINITY, causesMax: Number.POSITIVE_INFINITY };
const SMALL = { seriesMax: 10, overflowSeriesMax: 3, causesMax: 5 };

it.each([
  ['a worker', SMALL, {}],
  ['the aggregate', UNLIMITED, { seriesMax: 10 }],
  ['both', SMALL, { seriesMax: 5 }],
])('counts exactly beyond the limits of %s', (_, limits, init) => {
  const expected = {
    http_reqs: GROUPS * NAMES,
    'http_reqs{status:4xx}': GROUPS,
    'http_reqs{status:500}': 0,
    'http_reqs{group:g29}': NAMES,
    'http_reqs{group:g28,name:r98}': 1,
    errors: GROUPS * NAMES,
    'errors{cause:status-4xx}': GROUPS,
    'errors{cause:check-failed,group:g29}': NAMES - 1,
  };
  const { aggregate, results } = run(Object.keys(expected), limits, init);
  expect(Object.fromEntries(results.map(({ selector, observed }) => [selector, observed]))).toEqual(expected);
  expect(deliverySummary(aggregate, []).map(({ never }) => never)).toEqual(new Array(GROUPS).fill(1));
});

it('calls a threshold unknown if its samples may have lost their tags', () => {
  expect(GROUPS * NAMES).toBeGreaterThan(AGGREGATE_LIMITS.errorsMax);
  const selectors = ['http_reqs{status:404}', 'errors{cause:status-404,group:g29}', 'http_reqs'];
  const { results } = run(selectors, UNLIMITED, { seriesMax: 10, selectors: () => undefined });
  expect(results.map(({ state }) => state)).toEqual(['no-samples', 'no-samples', 'fail']);
  const redirects = run(['http_reqs_redirected{to:x}', 'http_reqs_redirected{to:x,name:r1}'], UNLIMITED, {});
  expect(redirects.results).toMatchObject([{ state: 'no-samples', why: expect.stringContaining('unknown') }, { state: 'pass' }]);
});
