// Tests the outcome of the regression gate on simulated runs: short runs, undecided budgets, delivery and the warm-up.

import { describe, expect, it } from 'vitest';
import { baselineText, parseRun } from '../../../../../node/app/history/compared-run.ts';
import { evaluateRuns, readRegressionLimits } from '../../../../../node/app/history/gate.ts';
import type { GateFlags } from '../../../../../node/app/history/gate-flags.ts';
import { type ComparedRun, compareRuns } from '../../../../../node/results/judge/compare/runs.ts';
import { comparableRun } from '../../../../../node/results/judge/compare/secrets.ts';
import { junitComparison } from '../../../../../node/results/present/outputs/junit.ts';
import { budgetDetails, budgetOutcome, budgetSentence, comparisonHeadline } from '../../../../../node/results/present/view/differences.ts';
import type { Series } from '../../../../../node/stats/stats-types.ts';
import { type SyntheticRunInit, syntheticRun } from '../../../../../tools/bench/results/regression-power/synthetic-run.ts';

async function gate(first: ComparedRun, second: ComparedRun, flags: GateFlags = { maxWorse: 0.05 }) {
  const limits = readRegressionLimits(flags);
  const evaluated = limits.ok ? await evaluateRuns(comparableRun(first, []), [second], limits.value) : limits;
  if (!evaluated.ok) throw new Error(evaluated.problems[0]?.message);
  const { budget, comparison } = evaluated.value[0]!;
  return { ...budget!, comparison, word: budgetOutcome(budget!).word, sentence: budgetSentence(budget!) };
}

const shortRun = (seed: number, changes: Partial<SyntheticRunInit> = {}) =>
  syntheticRun({ seed, seconds: 20, ratePerS: 39, wander: 0, ...changes });

describe('runs of 20 s with 700 samples', () => {
  const wordsFor = (factor: number) =>
    Promise.all([1, 2, 3, 4, 5].map(async (seed) => (await gate(shortRun(seed), shortRun(10 + seed, { slowerAt: () => factor }))).word));

  it('fail a build that is 25 % slower, and never pass one that is 10 % slower', async () => {
    expect(new Set(await wordsFor(1.25))).toEqual(new Set(['FAIL']));
    expect(await wordsFor(1.1)).not.toContain('PASS');
    const { sentence, comparison } = await gate(shortRun(1), shortRun(2, { slowerAt: () => 1.25 }));
    for (const text of [sentence, comparisonHeadline(comparison)]) expect(text).toMatch(/^buy is [23]\d % slower \(p(50|95)\)/);
  });

  it('cannot prove that the same build is within 5 %, and say what it takes', async () => {
    const flags = { budget: ['http_req_duration{name:buy}: p(95)<+5%'] };
    const verdict = await gate(shortRun(1), shortRun(1), flags);
    expect(verdict).toMatchObject({ word: 'INCONCLUSIVE', exit: 'pass' });
    expect(budgetDetails(verdict)[0]).toMatch(/smallest change .* is \+1\d %; runs of about \d+ (s|min) should decide it/);
    const longRun = shortRun(1, { seconds: Math.ceil(verdict.results[0]!.undecided!.neededMs! / 1000) });
    expect((await gate(longRun, longRun, flags)).word).toBe('PASS');
  });

  it('fail as inconclusive only with the flag', async () => {
    const [first, second] = [shortRun(1), shortRun(1)];
    const [lenient, strict] = [await gate(first, second), await gate(first, second, { maxWorse: 0.05, failInconclusive: true })];
    expect([lenient.exit, strict.exit, strict.word]).toEqual(['pass', 'inconclusive', 'INCONCLUSIVE']);
    expect(junitComparison(second.summary, lenient)).toMatch(/failures="0".*<skipped message="inconclusive/s);
    expect(junitComparison(second.summary, strict)).toContain('<failure message="inconclusive');
    expect(readRegressionLimits({ failInconclusive: true })).toMatchObject({ ok: false });
  });
});

describe('the delivery account', () => {
  const delivered = (stream: string, ratio: number): Series => ({
    metric: 'ep_delivered',
    tags: { group: 'phones', stream },
    data: { kind: 'rate', pass: 20_000 * ratio, total: 20_000 },
  });
  const calls = (...series: Series[]) => shortRun(1, { seriesAt: () => series });
  const healthy = calls(delivered('audio-in', 1), delivered('video-in', 1));
  const streamsOf = ({ results }: Awaited<ReturnType<typeof gate>>) => results.filter(({ statistic }) => statistic === 'delivered');

  it('fails the gate when a stream is delivered less, also against a baseline', async () => {
    const baseline = parseRun(Buffer.from(baselineText(healthy)), 'main');
    const degraded = calls(delivered('audio-in', 0.9), delivered('video-in', 1));
    const verdict = await gate(baseline.ok ? baseline.value : degraded, degraded);
    expect(verdict).toMatchObject({
      word: 'FAIL',
      sentence: expect.stringContaining('audio-in of phones is delivered less (100 % to 90.0 %)'),
    });
    expect(verdict.comparison.differences[0]).toMatchObject({ of: 'stream', verdict: 'worse', method: 'windows' });
    const wordFor = async (budget: string) => (await gate(healthy, degraded, { budget: [budget] })).word;
    expect([await wordFor('ep_delivered{stream:audio-in}: rate>-1%'), await wordFor('ep_delivered: rate>-20%')]).toEqual(['FAIL', 'PASS']);
  });

  it('does not count each millisecond of one short gap as evidence', async () => {
    const gap = shortRun(1, { seriesAt: (second) => [delivered('audio-in', second === 7 ? 0.95 : 1), delivered('video-in', 1)] });
    expect(streamsOf(await gate(healthy, gap)).map(({ state }) => state)).toEqual(['chance', 'pass']);
  });

  it('treats a stream that vanished as worse, and distrusts the metrics that improved', async () => {
    const verdict = await gate(healthy, shortRun(1, { seriesAt: () => [delivered('video-in', 1)], slowerAt: () => 0.5 }));
    expect([verdict.word, comparisonHeadline(verdict.comparison)]).toEqual(['FAIL', 'audio-in of phones has no samples in the second run']);
    expect(verdict.comparison.differences.find(({ key }) => key === 'http_req_duration p95')?.verdict).toBe('cannot tell');
  });

  it('is left out, with a note, if one run has none', async () => {
    for (const verdict of [await gate(healthy, calls()), await gate(calls(), healthy)]) {
      expect([verdict.exit, streamsOf(verdict)]).toEqual(['pass', []]);
      expect(verdict.comparison.notes.join()).toContain('has no delivery account');
    }
  });
});

it('leaves the warm-up out of a comparison, also with a baseline or a summary alone', async () => {
  const coldRun = (init: Partial<SyntheticRunInit>) => shortRun(1, { slowerAt: (second) => (second < 8 ? 5 : 1), ...init });
  expect((await gate(shortRun(1), coldRun({}))).word).toBe('FAIL');
  const [warm, cold] = [shortRun(1, { warmUpMs: 8000 }), coldRun({ warmUpMs: 8000 })];
  const baseline = parseRun(Buffer.from(baselineText(cold)), 'main');
  for (const second of [cold, { ...cold, profile: null }, baseline.ok ? baseline.value : coldRun({})]) {
    const { results, comparison } = await gate(warm, second);
    expect(results.filter(({ first, second }) => first !== second)).toEqual([]);
    expect(comparison.differences.find(({ key }) => key === 'http:buy per s')?.second).toBe(39);
    expect(comparison.notes).toContain('the warm-up, the first 8 s of each run, is left out');
  }
  expect((await gate(warm, coldRun({ warmUpMs: 30_000 }))).obstacles.join()).toContain('it ended during its warm-up');
});

describe('the headline', () => {
  it.each([
    [0.003, 20, /^(buy|list) is [\d,]+ % slower/],
    [0.2, 1.2, /^meeting_dropouts rate rose/],
  ])('weighs a rate that rose to %d against requests that take %d times as long', (rate, factor, headline) => {
    const dropouts = (pass: number): Series[] => [{ metric: 'meeting_dropouts', tags: {}, data: { kind: 'rate', pass, total: 100_000 } }];
    const second = shortRun(1, { seriesAt: () => dropouts(rate * 100_000), slowerAt: () => factor });
    const comparison = compareRuns(shortRun(1, { seriesAt: () => dropouts(0) }), second);
    expect(comparison.differences.find(({ name }) => name === 'meeting_dropouts')?.verdict).toBe('worse');
    expect(comparisonHeadline(comparison)).toMatch(headline);
  });

  it('does not call a run incomplete whose users the target rejected', async () => {
    const healthy = shortRun(1);
    const reasons = [{ code: 'not-in', level: 'fail', message: 'group phones: 6 of 15 calls failed' }] as const;
    const verdict = { verdict: 'fail', exit: 'thresholdFailed', exitCode: 99, reasons } as const;
    const { exit, sentence, comparison } = await gate(healthy, { ...healthy, label: 'latest', summary: { ...healthy.summary, verdict } });
    expect([exit, sentence]).toEqual(['thresholdFailed', 'the second run failed']);
    expect(comparison.notes).toContain('latest failed: group phones: 6 of 15 calls failed');
  });

  it('of a gate names no request without a budget', async () => {
    const [first, slower] = [shortRun(1), shortRun(1, { slowerAt: () => 1.5 })];
    expect((await gate(first, slower, { budget: ['http_req_duration: p(95)<+200%'] })).sentence).toBe('no worse than the budget allows');
    const { sentence } = await gate(first, slower, { budget: ['http_req_duration: p(95)<+50%'] });
    expect(sentence).toBe('http_req_duration (+50 %) is undecided; these runs cannot decide 1 of 1 budgets');
  });

  it('admits that there are too few samples, as the rows do', async () => {
    const tinyRun = (factor: number) => shortRun(1, { seconds: 4, ratePerS: 1, slowerAt: () => factor });
    const failed = await gate(tinyRun(1), tinyRun(100));
    expect(comparisonHeadline(failed.comparison)).toBe('these runs cannot tell whether there is a regression');
    const passed = await gate(tinyRun(1), tinyRun(1), { budget: ['http_req_failed{name:buy}: rate<+1%'] });
    expect([failed.word, passed.word]).toEqual(['FAIL', 'PASS']);
    for (const { sentence } of [failed, passed]) expect(sentence).toContain('fewer than 10 samples');
  });
});
