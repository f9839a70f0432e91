// Tests the budgets of `compare`: their syntax, their evaluation, and that sampling noise fails no budget while a real
// regression does.

import { describe, expect, it } from 'vitest';
import { keyedRng } from '../../../../../node/base/rng.ts';
import { parseBudget, parseBudgets } from '../../../../../node/results/judge/compare/budget.ts';
import { type BudgetsInit, evaluateBudgets } from '../../../../../node/results/judge/compare/evaluate.ts';
import { renderComparison } from '../../../../../node/results/present/terminal/comparison.ts';
import { requestPairs } from '../../../../../node/results/present/view/run-pairs.ts';
import type { RequestSummary, Summary, Verdict } from '../../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../../node/results/summarize.ts';
import { createHistogram, recordInHistogram, UNITS_PER_VALUE, valueAtPercentile } from '../../../../../node/stats/histogram.ts';
import { SAMPLE_TYPES, sampleAggregate, sampleFacts } from '../../../../support/results/sample-run.ts';

const sample = summarize(sampleAggregate(), sampleFacts());
const PASSED: Verdict = { verdict: 'pass', exit: 'pass', exitCode: 0, reasons: [] };
const run: Summary = { ...sample, verdict: PASSED };

function evaluate(texts: readonly string[], changes: Partial<BudgetsInit> = {}) {
  const budgets = texts.map((text) => {
    const parsed = parseBudget(text);
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
    return parsed.value;
  });
  const { first = run, second = run } = changes;
  return evaluateBudgets({ first, second, budgets, worseMax: null, pairs: requestPairs(first, second), types: SAMPLE_TYPES, ...changes });
}
const unwrap = <T>(result: { ok: true; value: T } | { ok: false; problems: readonly unknown[] }): T => {
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.value;
};
const states = (texts: readonly string[], changes: Partial<BudgetsInit> = {}) =>
  unwrap(evaluate(texts, changes)).results.map(({ state }) => state);

describe('budget syntax', () => {
  it.each<[string, object]>([
    ['http_req_duration: p(95)<+10%', { metric: 'http_req_duration', isUpperLimit: true, change: 0.1, isPercent: true }],
    ['http_req_duration{name:"log in: now"} p95 <= +50ms', { tags: { name: 'log in: now' }, change: 50, isPercent: false }],
    ['http_req_duration: p(95)<10%', { isUpperLimit: true, change: 0.1 }],
    ['checks: rate>-1%', { isUpperLimit: false, change: -0.01 }],
  ])('%s', (text, parts) => expect(parseBudget(text)).toMatchObject({ ok: true, value: parts }));

  it.each([
    ['p(95)<+10%', 'is not a budget'],
    ['http_req_duration', 'is not a budget'],
    ['http_req_duration: faster', 'is not a budget'],
    ['http_req_duration: p(95)==10%', 'an upper or a lower limit'],
    ['checks: rate>1%', 'an increase over the first run'],
  ])('rejects %s', (text, message) => {
    expect(parseBudget(text)).toMatchObject({
      ok: false,
      problems: [{ message: expect.stringContaining(message), hint: expect.any(String) }],
    });
  });

  it('reads a budget file in the format of scenario thresholds', () => {
    const file = 'http_req_duration: [p(95)<+10%, p(50)<+5%]\nhttp_req_failed: rate<+1%\n';
    expect(unwrap(parseBudgets(file, 'b.yaml')).map(({ expressionText }) => expressionText)).toEqual([
      'p(95)<+10%',
      'p(50)<+5%',
      'rate<+1%',
    ]);
    for (const empty of ['- nothing', '{}', 'checks: []'])
      expect(parseBudgets(empty, 'b.yaml')).toMatchObject({ ok: false, problems: [{ file: 'b.yaml' }] });
  });
});

describe('a budget', () => {
  it('is met for every statistic when a run is compared with itself', () => {
    const texts = [
      ...['p50', 'p90', 'p95', 'p99', 'avg', 'count'].map((what) => `http_req_duration: ${what}<+0%`),
      'http_req_duration{group:viewers}: p95<+0%',
      'http_req_duration{name:join}: p95<+0%',
      'http_req_failed{name:join}: rate<+0%',
      'http_reqs: rate>-0%',
      'checks{check:status is 200}: rate>-0%',
    ];
    expect(new Set(states(texts))).toEqual(new Set(['pass']));
    expect(unwrap(evaluate([], { worseMax: 0 })).results.length).toBeGreaterThan(3);
  });

  it('reports misspelled metrics and statistics that a summary lacks', () => {
    expect(evaluate(['http_req_duraton: p95<+1%'])).toMatchObject({ ok: false, problems: [{ hint: 'did you mean http_req_duration?' }] });
    expect(evaluate(['http_req_duration: p(99.9)<+1%'])).toMatchObject({
      ok: false,
      problems: [{ hint: expect.stringContaining('p(99)') }],
    });
    expect(evaluate(['http_req_duration: rate<+1%'])).toMatchObject({ ok: false, problems: [{ code: 'QUILT_THRESHOLD_AGGREGATION' }] });
  });

  it('counts errors and failed endpoints, and treats a missing counter as zero', () => {
    const second = { ...run, errors: { ...run.errors, targetTotal: run.errors.targetTotal + 1000 } };
    expect(states(['errors: count<+10', 'errors{side:generator}: count<+1', 'ep_failed: count<+1'], { second })).toEqual([
      'fail',
      'pass',
      'pass',
    ]);
    const first = { ...run, categories: [] };
    expect(states(['http_reqs: count<+5'], { first, second: first })).toEqual(['pass']);
    expect(states(['http_reqs: count<+5', 'http_reqs: rate>-5%'], { first })).toEqual(['fail', 'no-samples']);
  });

  it.each([
    ['http_req_duration{status:200}: p95<+50%', 'run folders'],
    ['errors{caus:timeout}: count<+1', 'cause'],
    ['http_req_duration: max<+1%', 'percentile'],
    ['fault_recovery: p95<+1%', 'faults'],
  ])('rejects %s instead of reporting a regression', (text, hint) => {
    expect(evaluate([text])).toMatchObject({ ok: false, problems: [{ hint: expect.stringContaining(hint) }] });
  });

  it('is not met by a metric without samples', () => {
    const verdict = unwrap(evaluate(['http_req_duration{group:nobody}: p95<+10%']));
    expect(verdict).toMatchObject({ exit: 'thresholdFailed', results: [{ state: 'no-samples' }] });
    const runWithOnly = (name: string): Summary => ({ ...run, requests: { leftOut: 0, rows: [row(name, 100, () => 1)] } });
    expect(evaluate([], { first: runWithOnly('a'), second: runWithOnly('b'), worseMax: 0.1 })).toMatchObject({ ok: false });
  });

  it.each<[string, Verdict['reasons'][number]['level'], Verdict['exit'], Verdict['exit']]>([
    ['tainted', 'taint', 'generatorOverloaded', 'generatorOverloaded'],
    ['stopped', 'fail', 'stoppedByOperator', 'generatorOverloaded'],
    ['stopped-answering', 'fail', 'thresholdFailed', 'thresholdFailed'],
    ['threshold-failed', 'fail', 'thresholdFailed', 'pass'],
  ])('against a run with the reason %s', (code, level, exit, expected) => {
    const verdict = { verdict: 'fail', exit, exitCode: 99, reasons: [{ code, level, message: 'why' }] } as const;
    const second = { ...run, verdict };
    const found = unwrap(evaluate(['http_req_duration: p95<+10%'], { second }));
    expect(found.exit).toBe(expected);
    const flaw = exit === 'thresholdFailed' ? 'failed' : 'is not a complete measurement';
    expect(found.obstacles).toEqual(expected === 'pass' ? [] : [`the second run ${flaw}: why`]);
  });
});

/** Builds a request row from `count` samples. */
function row(name: string, count: number, sampleOf: () => number, failed = 0): RequestSummary {
  const histogram = createHistogram();
  for (let index = 0; index < count; index++) recordInHistogram(histogram, sampleOf());
  const at = (percentile: number): number => valueAtPercentile(histogram, percentile);
  const max = histogram.maxUnits / UNITS_PER_VALUE;
  return { name, type: 'http', group: null, count, ratePerS: 1, failed, p50: at(50), p95: at(95), p99: at(99), max };
}

describe('sampling noise', () => {
  const PAIRS = 400;
  /** Returns the fraction of run pairs that exceed a budget of 10 % when the second run's latency is `slower` times as high. */
  function failureRate(count: number, slowdown: number): number {
    const rng = keyedRng(11, count, Math.round(slowdown * 10));
    const latency = (): number => 100 * Math.exp((rng.float() + rng.float() + rng.float() + rng.float() - 2) * 0.9);
    let failed = 0;
    for (let pair = 0; pair < PAIRS; pair++) {
      const pairs = [[row('a', count, latency), row('a', count, () => slowdown * latency())]] as const;
      const { results } = unwrap(evaluate([], { pairs, worseMax: 0.1 }));
      if (results.some(({ state }) => state === 'fail')) failed += 1;
    }
    return failed / PAIRS;
  }

  it.each([5, 20, 100, 1000])('rarely fails two equivalent runs of %i samples', (count) => {
    expect(failureRate(count, 1)).toBeLessThan(0.02);
  });

  it.each([
    [1000, 1.5],
    [100, 2.5],
    [20, 6],
  ])('does not hide, in %i samples, responses that take %d times as long', (count, slowdown) => {
    expect(failureRate(count, slowdown)).toBeGreaterThan(0.95);
  });

  it('is reported', () => {
    const pairs = [[row('a', 100, () => 5), row('a', 100, () => 5, 1)]] as const;
    expect(unwrap(evaluate([], { pairs, worseMax: 0.1 }))).toMatchObject({
      exit: 'pass',
      isInconclusive: true,
      results: [{ what: 'a failed', state: 'chance' }, { state: 'pass' }, { state: 'pass' }],
    });
  });
});

describe('a request that only one run made', () => {
  const withRows = (rows: RequestSummary[], changes: Partial<Summary['run']> = {}): Summary => ({
    ...run,
    run: { ...run.run, ...changes },
    requests: { leftOut: 0, rows },
  });
  const sharedRow = row('a', 100, () => 5);
  const evaluatedRows = (first: Summary, second: Summary) =>
    unwrap(evaluate([], { first, second, worseMax: 0.1 })).results.filter(({ what }) => what.startsWith('b'));

  it('is worse when it is new and fails', () => {
    const first = withRows([sharedRow]);
    expect(evaluatedRows(first, withRows([sharedRow, row('b', 50, () => 5)]))).toEqual([]);
    expect(evaluatedRows(first, withRows([sharedRow, row('b', 50, () => 5, 50)]))).toMatchObject([
      { what: 'b failed', first: 0, second: 1, state: 'fail' },
    ]);
  });

  it('is reported as missing when the same scenario no longer makes it', () => {
    const first = withRows([sharedRow, row('b', 50, () => 5)]);
    expect(evaluatedRows(first, withRows([sharedRow]))).toMatchObject([{ what: 'b failed', second: null, state: 'no-samples' }]);
    const undecided = [{ state: 'chance', undecided: { neededMs: null } }];
    expect(evaluatedRows(first, withRows([sharedRow], { planHash: 'another' }))).toMatchObject(undecided);
    expect(evaluatedRows(withRows([sharedRow, row('b', 3, () => 5)]), withRows([sharedRow]))).toMatchObject(undecided);
  });

  it('is still missing against a baseline with an older version of the plan hash, unless the scenario shows an edit', () => {
    const first = withRows([sharedRow, row('b', 50, () => 5)], { planHash: 'v2-0f' });
    const stateAfter = (rows: Parameters<typeof withRows>[0], changes = {}) =>
      evaluatedRows(first, withRows(rows, { planHash: 'v3-1a', ...changes })).map(({ state }) => state);
    expect(stateAfter([sharedRow])).toEqual(['no-samples']);
    expect(stateAfter([sharedRow, row('renamed', 50, () => 5)])).toEqual(['chance']);
    expect(stateAfter([sharedRow], { scenario: 'another' })).toEqual(['chance']);
    expect(stateAfter([sharedRow], { plannedDurationMs: 1 })).toEqual(['chance']);
  });
});

it('lists exceeded budgets first, with the size of the change', () => {
  const slow = (factor: number): Summary => ({
    ...run,
    requests: { leftOut: 0, rows: [row('fast', 900, () => 9), row('slow\u001b[2J', 900, () => 50 * factor)] },
  });
  const [first, second] = [slow(1), slow(2)];
  const budget = unwrap(evaluate([], { first, second, worseMax: 0.1 }));
  const lines = renderComparison(first, second, { color: false, columns: 110 }, budget).map((line) => line.trim().replace(/ +/g, ' '));
  expect(lines.slice(1, 4)).toEqual([
    'FAIL slow\ufffd[2J is 100 % slower (p50); 2 of 6 budgets failed exit 99',
    'budget first second change interval limit',
    '✗ slow\ufffd[2J p(50) <+10% 50.0 ms 100 ms +100 % 90.4 to 106 ms 55.0 ms',
  ]);
  expect(lines.at(-1)).toBe(lines[1]);
});
