// Comparisons, budgets and baselines leave the generator's late seconds out of the latencies, and out of nothing else.

import { describe, expect, it } from 'vitest';
import { baselineText, parseRun } from '../../../../node/app/history/compared-run.ts';
import { evaluateRuns, readRegressionLimits } from '../../../../node/app/history/gate.ts';
import type { GateFlags } from '../../../../node/app/history/gate-flags.ts';
import type { ComparedRun } from '../../../../node/results/compare/runs.ts';
import { comparableRun } from '../../../../node/results/compare/secrets.ts';
import { isDifferent } from '../../../../node/results/render/view/differences.ts';
import { REVISION } from '../../../../node/results/schemas/revision.ts';
import { createHistogram, encodeHistogram, exactStatsOf, recordInHistogram } from '../../../../node/stats/histogram.ts';
import type { Series } from '../../../../node/stats/stats-types.ts';
import { type SyntheticRunInit, syntheticRun } from '../../../../tools/bench/results/regression-power/synthetic-run.ts';

async function compare(first: ComparedRun, second: ComparedRun, flags: GateFlags = { maxWorse: 0.2 }) {
  const limits = readRegressionLimits(flags);
  const evaluated = limits.ok ? await evaluateRuns(comparableRun(first, []), [second], limits.value) : limits;
  if (!evaluated.ok) throw new Error(evaluated.problems[0]?.message);
  const { budget, comparison } = evaluated.value[0]!;
  const failed = budget!.results.flatMap(({ state, what }) => (state === 'fail' ? what : [])).sort();
  return { ...budget!, ...comparison, failed };
}

function asBaseline(run: ComparedRun): ComparedRun {
  const parsed = parseRun(Buffer.from(baselineText(run)), run.label);
  if (!parsed.ok) throw new Error(parsed.problems[0]?.message);
  return parsed.value;
}

const runOf = (init: Partial<SyntheticRunInit> = {}) =>
  syntheticRun({ seed: 1, seconds: 24, wander: 0, latenessMs: 1, revision: REVISION.generatorIndependence, ...init });
const stallMsAt = (second: number): number => (second >= 10 && second < 14 ? 800 : 0);
const [clean, late] = [runOf(), runOf({ stallMsAt })];
const NOTE = 'the latencies of run 1 leave out 4 s in which the generator was late';

describe.each([
  ['a run with late seconds', late],
  ['its baseline', asBaseline(late)],
])('%s', (_, run) => {
  it('compares as unchanged with a clean run', async () => {
    for (const { exit, results, differences, notes } of [await compare(clean, run), await compare(run, clean)]) {
      const latencyStates = results.flatMap(({ unit, state, undecided }) => (unit === 'ms' ? (undecided ?? state) : []));
      expect([exit, latencyStates, differences.filter(isDifferent), notes]).toEqual(['pass', Array(4).fill('pass'), [], [NOTE]]);
    }
  });

  it('does not hide a regression of a later run', async () => {
    expect((await compare(run, runOf({ slowerAt: () => 1.5 }))).failed).toEqual(['buy p(50)', 'buy p(95)']);
  });
});

it('finds a regression in a run with late seconds, and does not attribute it to them', async () => {
  const { failed, differences } = await compare(clean, runOf({ stallMsAt, slowerAt: () => 1.5 }));
  expect(failed).toEqual(['buy p(50)', 'buy p(95)']);
  expect(differences.find(({ key }) => key === 'http:buy p95')?.verdict).toBe('worse');
});

it('counts the requests and failures of late seconds', async () => {
  const isDownAt = (second: number): boolean => second === 11;
  const [first, second] = [runOf({ isDownAt }), runOf({ isDownAt, stallMsAt })];
  const budget = ['http_req_duration: count>-1%', 'http_req_duration{name:buy}: count>-1%', 'http_req_failed{name:buy}: rate<+1%'];
  const { results, differences } = await compare(first, second, { budget });
  const counted = [...results, ...differences.filter(({ unit }) => unit !== 'ms')];
  expect(counted.map((row) => row.second)).toEqual(counted.map((row) => row.first));
  for (const key of ['http:buy per s', 'http:buy share']) expect(second.profile![key]).toEqual(first.profile![key]);
});

it.each(['avg', 'p(90)', 'p(97)'])('leaves them out of a budget on %s, from the tables or from the windows', async (statistic) => {
  const budget = [`http_req_duration: ${statistic}<+20%`, `http_req_duration{name:buy}: ${statistic}<+20%`];
  const { results } = await compare(clean, late, { budget });
  expect(results.map(({ first, second }) => Number((second! / first!).toFixed(1)))).toEqual([1, 1]);
});

it('decides nothing about a metric whose samples were all late', async () => {
  const joining = (fromMs: number, init: Partial<SyntheticRunInit>) => {
    const histogram = createHistogram();
    while (histogram.count < 100) recordInHistogram(histogram, fromMs + histogram.count);
    const data = { kind: 'trend', histogram: encodeHistogram(histogram), ...exactStatsOf(histogram) } as const;
    return runOf({ ...init, seriesAt: (second): Series[] => (second === 10 ? [{ metric: 'ep_join_duration', tags: {}, data }] : []) });
  };
  const { results, differences } = await compare(joining(50, {}), joining(850, { stallMsAt }), {
    budget: ['ep_join_duration: p(95)<+10%'],
  });
  expect(results).toMatchObject([{ state: 'chance', undecided: { isAllLate: true } }]);
  expect(differences.find(({ key }) => key === 'ep_join_duration p95')?.verdict).toBe('cannot tell');
});

it('does not count late seconds of the warm-up', async () => {
  const init = { warmUpMs: 12_000, seconds: 200, ratePerS: 5 };
  const { notes } = await compare(runOf(init), runOf({ ...init, stallMsAt: (second) => (second === 5 || second === 20 ? 200 : 0) }));
  expect(notes).toContain('the latencies of run 1 leave out 1 s in which the generator was late');
});

it('keeps the late seconds of a run of an earlier release', async () => {
  const revision = REVISION.timerGranularity;
  const old = runOf({ stallMsAt, revision });
  const { results, notes } = await compare(runOf({ revision }), old);
  const recorded = old.summary.requests!.rows.find(({ name }) => name === 'buy')!.p95!;
  expect([results.find(({ what }) => what === 'buy p(95)')?.second, old.profile!['http:buy p95']!.value, notes]).toEqual([
    expect.closeTo(recorded, 6),
    recorded,
    [],
  ]);
  expect(recorded).toBeGreaterThan(800);
});

it('reports that a summary alone includes them', async () => {
  const summary = { ...late.summary, integrity: { ...late.summary.integrity, taintedShare: 4 / 24 } };
  const { notes } = await compare(clean, { label: 'summary.json', summary, profile: null });
  expect(notes).toContain('the latencies of summary.json include the seconds in which the generator was late');
});

it('rejects a baseline whose latencies on time are corrupt', () => {
  const text = baselineText(late).replace(/("onTime": .*?"p95":)[\d.]+/, '$1"fast"');
  expect(parseRun(Buffer.from(text), 'main')).toMatchObject({
    problems: [{ message: expect.stringMatching(/^main is corrupt at .*p95/) }],
  });
});
