import { describe, expect, it } from 'vitest';
import { abortingThreshold, evaluateSettled, evaluateThresholds } from '../../../../node/results/judge/threshold-eval.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { createHostTracks } from '../../../../node/results/measure/host-tracks.ts';
import { BUILTIN_METRICS } from '../../../../node/stats/metrics/builtin-metrics.ts';
import { MEETING_METRIC } from '../../../../node/stats/metrics/meeting-metrics.ts';
import type { MetricDeclaration, Series } from '../../../../node/stats/stats-types.ts';
import { parseExpression, parseSelector, type Threshold } from '../../../../node/stats/threshold-syntax.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const METRICS: readonly MetricDeclaration[] = [
  ...BUILTIN_METRICS,
  { name: 'http_req_duration', kind: 'trend', unit: 'ms', help: '' },
  { name: 'bytes', kind: 'counter', unit: 'bytes', help: '' },
  { name: 'rooms_open', kind: 'gauge', unit: 'count', help: '' },
];

function threshold(selectorText: string, expressionText: string, overrides: Partial<Threshold> = {}): Threshold {
  const selector = parseSelector(selectorText);
  const expression = parseExpression(expressionText);
  if (!selector.ok || !expression.ok) throw new Error(`bad threshold in a test: ${selectorText} ${expressionText}`);
  return { ...selector.value, ...expression.value, selectorText, expressionText, abortOnFail: false, delayAbortEvalMs: 0, ...overrides };
}

/** Two nodes and two groups, with durations of 1 to 100 ms for viewers and 1000 ms for speakers. */
function aggregateOfTwo() {
  const aggregate = createAggregate({ isWinner: () => true });
  const durations = Array.from({ length: 100 }, (_, index) => index + 1);
  addWindowToAggregate(
    aggregate,
    'a',
    makeWindow({
      number: 1,
      durations: { viewers: durations.slice(0, 50), speakers: [1000] },
      counters: { bytes: 600 },
      checks: [true, true, true, false],
      gauge: 3,
      errors: [{ side: 'target', group: 'viewers', cause: 'timeout', count: 4, example: '' }],
      load: [
        { owned: 10, active: 10, started: 10 },
        { group: 'speakers', owned: 2, active: 1, started: 1, failed: 1 },
      ],
    }),
  );
  addWindowToAggregate(
    aggregate,
    'b',
    makeWindow({ number: 1, durations: { viewers: durations.slice(50) }, gauge: 4, load: [{ owned: 7, active: 6, started: 7 }] }),
  );
  return aggregate;
}

const evaluate = (selector: string, expression: string) =>
  evaluateThresholds(aggregateOfTwo(), [threshold(selector, expression)], { elapsedMs: 2000, metrics: METRICS })[0]!;

describe('a threshold', () => {
  it.each([
    ['http_req_duration{group:viewers}', 'p(95)<96', 'pass', 95.0],
    ['http_req_duration{group:viewers}', 'p(95)<95', 'fail', 95.0],
    ['http_req_duration{group:viewers}', 'max<=100', 'pass', 100],
    ['http_req_duration{group:viewers}', 'min==1', 'pass', 1],
    ['http_req_duration{group:viewers}', 'avg<50.6', 'pass', 50.5],
    ['http_req_duration{group:viewers}', 'med<51', 'pass', 50],
    ['http_req_duration{group:viewers,status:200}', 'count==100', 'pass', 100],
    ['http_req_duration', 'count==101', 'pass', 101],
    ['http_req_duration', 'max<1000', 'fail', 1000],
    ['bytes', 'count==600', 'pass', 600],
    ['bytes', 'rate>=300', 'pass', 300],
    ['checks', 'rate>0.9', 'fail', 0.75],
    ['checks', 'rate>90', 'fail', 0.75],
    ['checks', 'rate > 70 %', 'pass', 0.75],
    ['checks', 'rate<1', 'pass', 0.75],
    ['rooms_open', 'value==7', 'pass', 7],
    ['ep_active', 'value==17', 'pass', 17],
    ['ep_active{group:speakers}', 'max==1', 'pass', 1],
    ['ep_started', 'count==18', 'pass', 18],
    ['ep_failed{group:speakers}', 'count<1', 'fail', 1],
    ['errors{cause:timeout}', 'count<5', 'pass', 4],
    ['errors', 'count<4', 'fail', 4],
  ] as const)('%s %s: %s', (selector, expression, state, observed) => {
    const result = evaluate(selector, expression);
    expect(result.state).toBe(state);
    expect(result.observed).toBeCloseTo(observed, 1);
  });

  it.each([
    ['http_req_duration{group:unknown}', 'p(95)<200', 'no-samples', null],
    ['http_req_duration{group:unknown}', 'count<1', 'no-samples', null],
    ['checks{check:never}', 'rate<0.5', 'no-samples', null],
    ['rooms_open{group:unknown}', 'value<9', 'no-samples', null],
    ['ep_active{group:unknown}', 'max<9', 'no-samples', null],
    ['bytes{group:unknown}', 'count<1', 'pass', 0],
    ['bytes{group:unknown}', 'count>0', 'fail', 0],
    ['errors{cause:dns}', 'count==0', 'pass', 0],
  ] as const)('without samples: %s %s is %s', (selector, expression, state, observed) => {
    expect(evaluate(selector, expression)).toMatchObject({ state, observed });
  });

  it('shows a rate as a percentage, the count of a trend as a count, and times in ms', () => {
    expect(evaluate('checks', 'rate>0').unit).toBe('percent');
    expect(evaluate('http_req_duration', 'count>0').unit).toBe('count');
    expect(evaluate('http_req_duration', 'p(50)>0').unit).toBe('ms');
  });
});

it('computes the peak of concurrent endpoints, and ignores seconds without load', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  // The windows of the two nodes are offset. For half of second 3 the level is 50 instead of 5.
  for (const [node, phaseMs] of [
    ['a', 100],
    ['b', 700],
  ] as const) {
    for (let number = 1; number <= 8; number++) {
      const level = number < 8 ? 5 : 0;
      const peakSeries: Series[] = ['ep_active', 'ep_planned'].map((metric) => ({
        metric,
        tags: {},
        data: { kind: 'gauge', last: level, min: level, max: number === 3 ? 50 : level },
      }));
      const window = makeWindow({ number, startMs: number * 1000 + phaseMs, load: [{ owned: level, active: level }] });
      addWindowToAggregate(aggregate, node, { ...window, series: peakSeries });
    }
  }
  const thresholds = ['max==100', 'min==10', 'value==0'].flatMap((expression) => [
    threshold('ep_active', expression),
    threshold('ep_planned', expression),
  ]);
  const results = evaluateThresholds(aggregate, thresholds, { elapsedMs: 8000, metrics: METRICS });
  expect(results.map(({ observed }) => observed)).toEqual([100, 100, 10, 10, 0, 0]);
});

it('does not count endpoints twice where windows overlap', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  const level = 100_000;
  const series: Series[] = [{ metric: 'ep_active', tags: {}, data: { kind: 'gauge', last: level, min: level, max: level } }];
  for (const [index, startMs] of [1500, 2500, 3499].entries())
    addWindowToAggregate(aggregate, 'a', {
      ...makeWindow({ number: index + 1, startMs, load: [{ owned: level, active: level }] }),
      series,
    });
  const [peak] = evaluateThresholds(aggregate, [threshold('ep_active', 'max>0')], { elapsedMs: 5000, metrics: METRICS });
  expect(peak?.observed).toBe(level);
});

describe('abortOnFail', () => {
  const failing = threshold('http_req_duration', 'max<1000', { abortOnFail: true, delayAbortEvalMs: 5000 });
  it('waits for its delay, then names the threshold', () => {
    expect(abortingThreshold(aggregateOfTwo(), [failing], { elapsedMs: 4999, metrics: METRICS })).toBeNull();
    expect(abortingThreshold(aggregateOfTwo(), [failing], { elapsedMs: 5000, metrics: METRICS })?.selector).toBe('http_req_duration');
  });

  it("counts its delay from the start of the threshold's stage", () => {
    const inStage = threshold('http_req_duration', 'max<1000', { abortOnFail: true, delayAbortEvalMs: 5000, stage: 'sale' });
    const sale = { name: 'sale', kind: 'hold', fromMs: 10_000, toMs: 60_000, fromLevel: 1, toLevel: 1, peakLevel: 1 } as const;
    const groups = [{ group: 'speakers', unit: 'endpoints', stages: [sale] }] as const;
    const selector = { ...inStage, nodeLabels: {}, metrics: [inStage.metric] };
    const places = { labelsOf: () => ({}), isKept: () => false, selectors: () => [selector] };
    const aggregate = createAggregate({ isWinner: () => true, stages: () => ({ t0SwarmMs: 0, groups }), types: () => [], places });
    addWindowToAggregate(aggregate, 'a', { ...makeWindow({ number: 1, durations: { speakers: [1000] } }), startMs: 11_000 });
    const abortsAt = (elapsedMs: number) => abortingThreshold(aggregate, [inStage], { elapsedMs, metrics: METRICS }) !== null;
    expect([abortsAt(14_999), abortsAt(15_000)]).toEqual([false, true]);
  });

  it('waits for a growing value to reach a lower limit, but aborts immediately when it exceeds an upper limit', () => {
    const abortsAndSettledCount = (expression: string) => {
      const tested = threshold('http_req_duration', expression, { abortOnFail: true });
      const context = { elapsedMs: 2000, metrics: METRICS };
      return [abortingThreshold(aggregateOfTwo(), [tested], context) !== null, evaluateSettled(aggregateOfTwo(), [tested], context).length];
    };
    for (const pendingExpression of ['count>1000000', 'count>=1000000', 'count==1000000', 'max>1000000'])
      expect(abortsAndSettledCount(pendingExpression)).toEqual([false, 0]);
    for (const breachedExpression of ['count<1', 'count==0', 'max<0', 'p(95)>1000000'])
      expect(abortsAndSettledCount(breachedExpression)).toEqual([true, 1]);
  });

  it('never aborts for a threshold without the flag, or for missing samples', () => {
    const nonAborting = { ...failing, abortOnFail: false };
    const withoutSamples = threshold('http_req_duration{group:unknown}', 'p(95)<1', { abortOnFail: true });
    expect(abortingThreshold(aggregateOfTwo(), [nonAborting, withoutSamples], { elapsedMs: 60_000, metrics: METRICS })).toBeNull();
  });
});

it.each([
  ['http_req_duration{group:viewers}', 'med>50.4', 'fail', 'pass'],
  ['http_req_duration{group:nobody}', 'p(95)<200', 'no-samples', 'pass'],
  ['http_req_duration{group:nobody}', 'avg>0', 'no-samples', 'no-samples'],
  ['checks{group:nobody}', 'rate>0.9', 'no-samples', 'pass'],
  ['checks', 'rate>70', 'pass', 'fail'],
])('%s %s has the state %s, and in a k6 script %s', (selector, expression, own, ofK6) => {
  const thresholds = [threshold(selector, expression), threshold(selector, expression, { isK6: true })];
  const results = evaluateThresholds(aggregateOfTwo(), thresholds, { elapsedMs: 2000, metrics: METRICS });
  expect(results.map(({ state }) => state)).toEqual([own, ofK6]);
});

it('does not take crosstalk as 0 if no listener was verified', () => {
  const metrics = [{ name: MEETING_METRIC.crosstalk, kind: 'counter', unit: 'count', help: '' } as const];
  const results = evaluateThresholds(aggregateOfTwo(), [threshold(MEETING_METRIC.crosstalk, 'count==0')], { elapsedMs: 2000, metrics });
  expect(results).toMatchObject([{ state: 'no-samples', why: 'no listener was verified' }]);
});

it.each([
  [false, 'no-samples'],
  [true, 'pass'],
])('takes a host counter as 0 only if a scout has reported: %s', (hasScout, state) => {
  const aggregate = aggregateOfTwo();
  if (hasScout) aggregate.hosts = createHostTracks();
  expect(evaluateThresholds(aggregate, [threshold('host_oom_kills', 'count==0')], { elapsedMs: 2000, metrics: METRICS })).toMatchObject([
    { state },
  ]);
});

it.each([
  ['chains{group:viewers}', 'count>0', 0],
  ['chains{status:200}', 'count>0', 101],
])('reads the hops of redirects only for a status: %s %s', (selector, expression, observed) => {
  const metrics: MetricDeclaration[] = [
    { name: 'chains', kind: 'counter', unit: 'count', help: '' },
    { name: 'http_req_duration', kind: 'trend', unit: 'ms', help: '', redirectsOf: 'chains' },
  ];
  expect(evaluateThresholds(aggregateOfTwo(), [threshold(selector, expression)], { elapsedMs: 2000, metrics })).toMatchObject([
    { observed },
  ]);
});
