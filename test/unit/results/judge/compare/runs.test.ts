// Tests the significance of differences between runs: the arithmetic against statistical tables, and the verdicts on
// simulated runs with a known effect. The regression-power benchmark measures the error rates.

import { expect, it } from 'vitest';
import { baselineText, parseRun } from '../../../../../node/app/history/compared-run.ts';
import { parseBudget } from '../../../../../node/results/judge/compare/budget.ts';
import { evaluateBudgets } from '../../../../../node/results/judge/compare/evaluate.ts';
import { confidenceIntervalOf, confidenceOf } from '../../../../../node/results/judge/compare/interval.ts';
import { createProfiler } from '../../../../../node/results/judge/compare/profile.ts';
import { type ComparedRun, compareRuns, gateIntervals } from '../../../../../node/results/judge/compare/runs.ts';
import { criticalT } from '../../../../../node/results/judge/compare/student.ts';
import { comparePage } from '../../../../../node/results/present/html/compare-page.ts';
import { isDifferent } from '../../../../../node/results/present/view/differences.ts';
import { REVISION } from '../../../../../node/results/schemas/revision.ts';
import { createHistogram, encodeHistogram, exactStatsOf, recordInHistogram } from '../../../../../node/stats/histogram.ts';
import type { Series } from '../../../../../node/stats/stats-types.ts';
import { coverageOf } from '../../../../../tools/bench/results/regression-power/coverage.ts';
import { HEALTH, syntheticRun, TYPES } from '../../../../../tools/bench/results/regression-power/synthetic-run.ts';

const base = syntheticRun({ seed: 1, seconds: 48, wander: 0 });
const slower = syntheticRun({ seed: 2, seconds: 48, wander: 0, slowerAt: () => 1.3 });
const differenceOf = (first: ComparedRun, second: ComparedRun, key: string) =>
  compareRuns(first, second).differences.find((each) => each.key === key);

function gate(first: ComparedRun, second: ComparedRun, text: string) {
  const budget = parseBudget(text);
  const runs = { first: first.summary, second: second.summary, intervals: gateIntervals(first, second) };
  const evaluated = evaluateBudgets({
    ...runs,
    runs: [first, second],
    budgets: budget.ok ? [budget.value] : [],
    worseMax: null,
    pairs: [],
    types: TYPES,
  });
  return evaluated.ok ? evaluated.value.results[0] : undefined;
}

it.each([
  [0.001, 1, 636.619],
  [0.05, 3, 3.182],
  [0.05, 4, 2.776],
  [0.01, 10, 3.169],
  [0.001, 16, 4.015],
  [0.05, 1000, 1.962],
])('computes the t quantile for alpha %f and %i degrees of freedom', (alpha, degrees, t) => {
  expect(criticalT(alpha, degrees)).toBeCloseTo(t, 3);
});

it('treats a ramp as noise only if the other run has none', () => {
  const ramp = (value: number, slope: number) => ({
    value,
    below: 0,
    above: 0,
    pulls: Array.from({ length: 24 }, (_, at) => (at - 11.5) * slope),
  });
  const rule = { ...confidenceOf(0.05, 60_000), isRate: false, isGate: false };
  expect(confidenceIntervalOf(ramp(100, 1), ramp(110, 1.1), rule).low).toBeCloseTo(10);
  expect(confidenceIntervalOf(ramp(100, 0), ramp(110, 1.1), rule).low).toBeLessThan(0);
});

it('finds the request that became slower, with the true change inside the interval', () => {
  const { verdict, method, first, interval } = differenceOf(base, slower, 'http:buy p95')!;
  expect([verdict, method]).toEqual(['worse', 'windows']);
  expect(interval!.low).toBeLessThan(0.3 * first!);
  expect(interval!.high).toBeGreaterThan(0.3 * first!);
  expect(differenceOf(slower, base, 'http:buy p95')?.verdict).toBe('better');
  expect(isDifferent(differenceOf(base, slower, 'http:list p95')!)).toBe(false);
  expect(differenceOf(base, base, 'http:list p50')?.verdict).toBe('same');
});

it('accounts for a drifting target, which misleads intervals based on counts', () => {
  const first = syntheticRun({ seed: 3, seconds: 48, wander: 0, slowerAt: (second) => 1 + 0.2 * Math.sin(second / 5) });
  const second = syntheticRun({ seed: 4, seconds: 48, wander: 0, slowerAt: (at) => 1.25 - 0.2 * Math.sin(at / 5) });
  const budget = 'http_req_duration{name:buy}: med<+2%';
  expect([differenceOf(first, second, 'http:buy p50')?.verdict, gate(first, second, budget)?.state]).toEqual(['cannot tell', 'chance']);
  const withoutProfile = { ...first, profile: null };
  expect([differenceOf(withoutProfile, second, 'http:buy p50')?.verdict, gate(withoutProfile, second, budget)?.state]).toEqual([
    'worse',
    'fail',
  ]);
  expect(compareRuns(withoutProfile, second).notes.join()).toContain('run 3 has no per-window data');
});

it('does not excuse a stall as noise', () => {
  const stalled = syntheticRun({ seed: 5, seconds: 48, wander: 0, slowerAt: (second) => (second >= 30 && second < 34 ? 10 : 1) });
  expect(gate(base, stalled, 'http_req_duration{name:buy}: p(95)<+10%')).toMatchObject({ state: 'fail', interval: {} });
});

it('draws no conclusion from a tainted run', () => {
  const verdict = { ...slower.summary.verdict, verdict: 'tainted' } as const;
  expect(differenceOf(base, { ...slower, summary: { ...slower.summary, verdict } }, 'http:buy p95')?.verdict).toBe('cannot tell');
});

it('reports a different scenario on the page, with its name escaped', () => {
  const other = { ...slower, label: '<img>', summary: { ...slower.summary, run: { ...slower.summary.run, scenario: '<img>' } } };
  const text = comparePage(base, [{ ...other, comparison: compareRuns(base, other), budget: null, warning: null }]);
  expect(text).toContain('run 1 belongs to another scenario: shop');
  expect(text).not.toMatch(/<img|NaN/);
});

it('does not let a stall in the baseline excuse a run that is slower throughout', () => {
  const stalled = syntheticRun({ seed: 1, seconds: 48, wander: 0, slowerAt: (second) => (second >= 30 && second < 32 ? 10 : 1) });
  const tripled = syntheticRun({ seed: 2, seconds: 48, wander: 0, slowerAt: () => 3 });
  const states = [tripled, base].map((second) => gate(stalled, second, 'http_req_duration{name:buy}: p(95)<+10%')?.state);
  expect(states).toEqual(['fail', 'pass']);
});

it.each(['utf8', 'utf16le'] as const)('reads a baseline that Windows saved as %s', (encoding) => {
  const read = parseRun(Buffer.from(`\ufeff${baselineText(base)}`, encoding), 'main');
  expect(read).toMatchObject({ value: { summary: { requests: base.summary.requests } } });
});

it.each(['', '"p95":"$1",'])('rejects a baseline with %j in place of a statistic, against which every run would pass', (edited) => {
  const read = parseRun(Buffer.from(baselineText(base).replace(/"p95":([\d.]+),/g, edited)), 'main');
  expect(read).toMatchObject({ problems: [{ message: expect.stringMatching(/^main is corrupt at .*p95/) }] });
});

it('keeps the coverage of its intervals when the target drifts slowly', () => {
  expect(coverageOf(100, 288, 0.97)).toBeGreaterThan(0.88);
});

it('compares a gauge by its time average, even below zero, unless the baseline lacks it', () => {
  const queued = (level: number) => syntheticRun({ seed: 1, seconds: 12, queueAt: (second) => level + (second % 2) });
  const [short, long, negative] = [queued(50), queued(80), queued(-20)];
  expect(differenceOf(short, long, 'queue avg')).toMatchObject({ first: 50.5, second: 80.5, verdict: 'changed', method: 'windows' });
  expect(differenceOf(negative, negative, 'queue avg')?.verdict).toBe('same');
  const { 'queue avg': _, ...profile } = short.profile!;
  const old = parseRun(Buffer.from(baselineText({ ...short, profile })), 'old');
  expect(old.ok && differenceOf(old.value, long, 'queue max')).toMatchObject({
    first: 51,
    second: 81,
    interval: null,
    verdict: 'cannot tell',
  });
});

function trend(metric: string, value: number, tags = {}): Series {
  const histogram = createHistogram();
  while (histogram.count < 20) recordInHistogram(histogram, value);
  return { metric, tags, data: { kind: 'trend', histogram: encodeHistogram(histogram), ...exactStatsOf(histogram) } };
}

it.each([
  ['call_mos: p(5)>-5%', 2, 'fail'],
  ['call_mos{codec:opus}: p(99.9)>-5%', 4, 'pass'],
])('evaluates %s from the windows, and rejects it without them', (budget, value, state) => {
  const calls = (mos: number) =>
    syntheticRun({ seed: 1, seconds: 2, seriesAt: () => [trend('sip_mos', 4, { codec: 'opus' }), trend('h323_mos', mos)] });
  expect(gate(calls(4), calls(2), budget)).toMatchObject({ second: expect.closeTo(value), state });
  const { aggregate: _, ...baseline } = calls(4);
  expect(gate(baseline, calls(2), budget)).toBeUndefined();
});

it('does not mistake idle seconds or the short last window for unsteady throughput', () => {
  const profiler = createProfiler(TYPES);
  const add = (startMs: number, series: Series) => profiler.add({ startMs, durationMs: 1000, series: [series], health: HEALTH });
  const buySeries = trend('http_req_duration', 5, { name: 'buy' });
  for (let second = -8; second < 52; second++) add(second * 1000, second >= 0 && second < 48 ? buySeries : trend('idle', 1));
  add(47_900, buySeries);
  expect(new Set(profiler.finish(base.summary, 0)?.['http:buy per s']?.curve)).toEqual(new Set([20]));
});

it('ranks an outage as the worst difference, and its absence as better', () => {
  const down = syntheticRun({ seed: 2, seconds: 48, wander: 0, slowerAt: () => 2, isDownAt: (second) => second >= 20 && second < 29 });
  expect(compareRuns(base, down).differences[0]).toMatchObject({ key: 'http:buy share', verdict: 'worse' });
  expect(differenceOf(down, base, 'http:buy share')?.verdict).toBe('better');
  const { first, interval } = differenceOf(base, down, 'http:list share')!;
  expect(first! + interval!.low).toBeGreaterThanOrEqual(0);
});

it('does not count fast failures as better latency', () => {
  const failing = syntheticRun({ seed: 2, seconds: 48, wander: 0, slowerAt: () => 0.1, isDownAt: () => true });
  const { differences, notes } = compareRuns(base, failing);
  expect(differences.filter(({ verdict }) => verdict === 'better')).toEqual([]);
  expect(notes.join()).toContain('more requests failed');
});

it("does not attribute the generator's lateness to the target, or excuse more than it explains", () => {
  const late = (latenessMs: number, factor: number) => syntheticRun({ seed: 1, seconds: 12, latenessMs, slowerAt: () => factor });
  const [first, second] = [late(5, 1), late(80, 1.3)];
  expect([second, late(80, 3)].map((run) => differenceOf(first, run, 'http:buy p50')?.verdict)).toEqual(['cannot tell', 'worse']);
  expect(compareRuns(first, second).notes.join()).toContain('p99 lag 80.0 ms, other run 5.00 ms');
  const exact = syntheticRun({ seed: 1, seconds: 12, latenessMs: 80, slowerAt: () => 1.3, revision: REVISION.targetLatency });
  const { load } = exact.summary;
  const summary = { ...exact.summary, load: { ...load, groups: [{ ...load.total, type: 'http' }] } };
  expect(differenceOf(first, { ...exact, summary }, 'http:buy p50')?.verdict).toBe('worse');
});

it.each([
  [2, 'cannot tell'],
  [8, 'worse'],
])('rates slower joins within %i s as: %s', (seconds, verdict) => {
  const joining = (ms: number) =>
    syntheticRun({ seed: 1, seconds: 12, seriesAt: (at) => (at < seconds ? [trend('ep_join_duration', ms)] : []) });
  expect(differenceOf(joining(60), joining(130), 'ep_join_duration p50')?.verdict).toBe(verdict);
});
