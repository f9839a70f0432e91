// Converts lines that k6 1.2.3 wrote (recorded.jsonl) into series, errors and threshold results, without k6.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { reportDrops } from '../../../../node/endpoints/k6/attribution.ts';
import { overridingFlags } from '../../../../node/endpoints/k6/command.ts';
import { customMetric, metricsOf } from '../../../../node/endpoints/k6/metrics.ts';
import type { K6Details, K6Test } from '../../../../node/endpoints/k6/options.ts';
import { createSampleParser } from '../../../../node/endpoints/k6/sample-lines.ts';
import { SampleRecorder, TAG_VALUES_MAX } from '../../../../node/endpoints/k6/samples.ts';
import { convertThresholds, type K6Thresholds } from '../../../../node/endpoints/k6/thresholds.ts';
import { evaluateThresholds } from '../../../../node/results/judge/threshold-eval.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { createAdmission } from '../../../../node/runtime/worker/target-allowlist.ts';
import { seriesLabel } from '../../../../node/stats/series.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { CLEAN_HEALTH } from '../../../support/results/windows.ts';

const recorded = readFileSync(new URL('recorded.jsonl', import.meta.url), 'latin1');
const CUSTOM = [customMetric('myTrend', 'trend', 'time'), customMetric('gg', 'gauge', ''), customMetric('errors', 'rate', '')];

const point = (metric: string, value: number, tags: object | null = {}): string =>
  `${JSON.stringify({ metric, type: 'Point', data: { time: '2026-01-01T00:00:00Z', value, tags } })}\n`;

function convert(text: string, { given = {} as K6Thresholds, segment = 0, chunkBytes = 65_536 } = {}) {
  const converted = convertThresholds(given);
  const thresholds = converted.ok ? converted.value : [];
  const details = { selectors: Object.keys(given), checkedStatuses: [410] } as Partial<K6Details> as K6Details;
  const options = { details, test: { metrics: CUSTOM, thresholds } as Partial<K6Test> as K6Test };
  const statistics = createStatistics();
  const [errors, responses]: [string[], boolean[]] = [[], []];
  const group = { options, recorder: statistics, admitTarget: createAdmission(['127.0.0.1:18766']), selectors: thresholds };
  const recorder = new SampleRecorder(group, segment, {
    onError: ({ side, cause }) => errors.push(`${side} ${cause}`),
    onResponse: (isExpected) => responses.push(isExpected),
  });
  const push = createSampleParser(recorder);
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += chunkBytes) push(bytes.toString('latin1', at, at + chunkBytes));
  for (const [scenario, totals] of recorder.iterations)
    reportDrops(scenario, totals, false, ({ side, cause }) => errors.push(`${side} ${cause}`));
  const series = [...statistics.snapshot().series, ...recorder.takeSeries({})];
  const byLabel = Object.fromEntries(series.map(({ metric, tags, data }) => [seriesLabel(metric, tags), data]));
  return { series, byLabel, errors, responses, thresholds, metrics: metricsOf(options) };
}

/** Each text is the output of one node, and arrives a second after the one before. */
function evaluate(given: K6Thresholds, ...texts: string[]): unknown[] {
  const aggregate = createAggregate({ isWinner: () => true });
  for (const [segment, text] of texts.entries()) {
    const { series } = convert(text, { given, segment });
    const window = { number: 1, startMs: segment * 1000, durationMs: 1000, series, errors: [], load: [], health: CLEAN_HEALTH };
    addWindowToAggregate(aggregate, `node-${segment}`, window);
  }
  const { thresholds, metrics } = convert('', { given });
  return evaluateThresholds(aggregate, thresholds, { elapsedMs: 2000, metrics }).map(({ state, observed }) => [state, observed]);
}

it("keeps k6's names, with the declared tags", () => {
  expect(convert(recorded).byLabel).toMatchObject({
    'http_reqs{k6_group:::g1,method:GET,name:http://127.0.0.1:18766/a,scenario:s,status:200}': { sum: 1 },
    'http_req_failed{method:GET,name:http://127.0.0.1:18766/bad,scenario:s,status:503}': { pass: 1, total: 1 },
    'http_req_waiting{scenario:s}': { count: 6 },
    'checks{check:is 200,k6_group:::g1,scenario:s}': { pass: 1, total: 1 },
    'iterations{scenario:s}': { sum: 2 },
    'data_sent{scenario:s}': { sum: 480 },
    'myTrend{scenario:s}': { count: 1, max: 2 },
    'cc{scenario:s}': { sum: 1 },
    'rr{scenario:s}': { pass: 1, total: 1 },
    'gg{k6_segment:0,scenario:s}': { last: 3 },
    vus_max: { last: 2 },
  });
});

it('derives errors and responses from the requests', () => {
  const { errors, responses } = convert(recorded);
  expect(errors).toEqual(['target status-503', 'target reset', 'target timeout', 'generator target-refused', 'target connect-refused']);
  expect(responses).toEqual([true, true, false, false, false, false]);
});

it.each([1, 7, 300])('gives the same series from chunks of %i bytes', (chunkBytes) => {
  const text = recorded + point('checks', 0, { check: 'größe "x"' });
  const { byLabel } = convert(text, { chunkBytes });
  expect(byLabel).toEqual(convert(text).byLabel);
  expect(byLabel['checks{check:größe "x"}']).toMatchObject({ pass: 0, total: 1 });
});

it('reads other layouts of a line, and reports what is no sample', () => {
  const reordered = '{"type":"Point","data":{"value":2,"tags":{}},"metric":"iterations"}\n';
  const withMetadata = point('iterations', 4).replace('{}', '{},"metadata":{"vu":"1"}');
  const { byLabel, errors } = convert(`${point('iterations', 1, null)}${reordered}${withMetadata}hello\n`);
  expect([byLabel.iterations, errors]).toEqual([{ kind: 'counter', sum: 7 }, ['generator simulator-garbage']]);
});

it('charges each dropped iteration to the generator', () => {
  expect(convert(point('dropped_iterations', 2)).errors).toEqual(Array(2).fill('generator dropped-iterations'));
});

it('limits the values of a tag, except for those that a threshold selects', () => {
  const text = Array.from({ length: 300 }, (_, index) => point('http_reqs', 1, { name: `item ${index}` })).join('');
  const { byLabel } = convert(text, { given: { 'http_reqs{name:item 250}': ['count>0'] } });
  expect(Object.keys(byLabel)).toHaveLength(TAG_VALUES_MAX + 2);
  expect(byLabel).toMatchObject({ 'http_reqs{name:item 250}': { sum: 1 }, 'http_reqs{overflow:true}': { sum: 199 } });
});

it('merges the queries of a URL, but not into one that a threshold selects', () => {
  const text = ['http://h/a', 'http://h/a?1', 'http://h/a?2'].map((name) => point('http_reqs', 1, { name })).join('');
  expect(convert(text).byLabel).toEqual({ 'http_reqs{name:http://h/a}': { kind: 'counter', sum: 3 } });
  expect(evaluate({ 'http_reqs{name:http://h/a}': ['count==1'] }, text)).toEqual([['pass', 1]]);
});

it('interpolates percentiles over the samples of all nodes, and selects any tag', () => {
  const given = { 'myTrend{ kind: "a:${}", group:::g }': ['med<2', 'p(90)<1.9'] };
  const tags = { kind: 'a:${}', group: '::g' };
  const results = evaluate(given, point('myTrend', 1, tags) + point('myTrend', 50), point('myTrend', 2, tags));
  expect(results).toEqual([
    ['pass', 1.5],
    ['fail', 1.9],
  ]);
});

it('reads whole numbers exactly', () => {
  const text = [10, 50, 90].map((value) => point('myTrend', value)).join('');
  expect(evaluate({ myTrend: ['med==50'] }, text)).toEqual([['pass', 50]]);
});

it('takes the latest value of a gauge, and the sum of the virtual users', () => {
  const results = evaluate(
    { gg: ['value==5'], vus_max: ['value==3'] },
    point('gg', 9) + point('vus_max', 1),
    point('gg', 5) + point('vus_max', 2),
  );
  expect(results).toEqual([
    ['pass', 5],
    ['pass', 3],
  ]);
});

it('follows k6 without samples, and reads limits as written', () => {
  const given = { errors: ['rate>0.5'], myTrend: ['max<1', 'min>1'], checks: ['rate<5'] };
  expect(evaluate(given, point('checks', 1))).toEqual([
    ['pass', null],
    ['pass', null],
    ['no-samples', null],
    ['pass', 1],
  ]);
});

it('counts a failed WebSocket handshake as an error of the target, unless the address is not one', () => {
  const url = 'ws://127.0.0.1:18766/';
  const sessions = [{ url, status: '101' }, { url, status: '401' }, { url }, { url: 'ws://127.0.0.1:1/' }];
  const { errors, responses } = convert(sessions.map((tags) => point('ws_sessions', 1, tags)).join(''));
  expect(errors).toEqual(['target status-401', 'target connect-failed', 'generator target-refused']);
  expect(responses).toEqual([true, false, false]);
});

it.each([
  ['min>=0', ['generator negative-value']],
  ['avg>5', ['generator negative-value']],
  ['p(95)<200', []],
])('reports a negative value only if it could change the result of %s', (expression, errors) => {
  expect(convert(point('myTrend', 3) + point('myTrend', -5), { given: { myTrend: [expression] } }).errors).toEqual(errors);
});

it.each([
  [900, 'target'],
  [10, 'generator'],
])('charges a drop after waiting for %d ms of an iteration of 1 s to the %s', (waitingMs, side) => {
  const text = point('http_req_duration', waitingMs) + point('iteration_duration', 1000) + point('dropped_iterations', 1);
  expect(convert(text).errors).toEqual([`${side} dropped-iterations`]);
});

it('counts a status that a check expects as failed, like k6, but not as an error', () => {
  const { byLabel, errors, responses } = convert(
    ['410', '404'].map((status) => point('http_req_failed', 1, { name: 'a', status })).join(''),
  );
  expect(byLabel).toMatchObject({ 'http_req_failed{name:a,status:410}': { pass: 1 }, 'http_reqs_intended{name:a}': { sum: 1 } });
  expect(errors).toEqual(['target status-404']);
  expect(responses).toEqual([true, false]);
});

it('keeps the tags of a selector without thresholds, for the summary', () => {
  const { byLabel } = convert(point('myTrend', 1, { step: 'a' }), { given: { 'myTrend{step:a}': [] } });
  expect(Object.keys(byLabel)).toEqual(['myTrend{step:a}']);
});

it('divides the option rps among the segments, and restores the tags that it needs', () => {
  const flagsOf = (rps: number) => [0, 1, 2].flatMap((stripe) => overridingFlags({ rps }, { stripe, stripes: 3 }));
  expect(flagsOf(10)).toEqual(['--rps=4', '--rps=3', '--rps=3']);
  expect(flagsOf(1)).toEqual(['--rps=1', '--rps=1', '--rps=1']);
  expect(flagsOf(0)).toEqual([]);
  expect(overridingFlags({ systemTags: ['vu'] }, { stripe: 0, stripes: 1 })).toEqual([expect.stringMatching(/^--system-tags=vu,url,/)]);
});
