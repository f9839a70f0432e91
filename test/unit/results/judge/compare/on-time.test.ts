// Comparisons, budgets and baselines leave the generator's late seconds out of the latencies, and out of nothing else.

import { describe, expect, it } from 'vitest';
import { baselineText, parseRun } from '../../../../../node/app/history/compared-run.ts';
import { evaluateRuns, readRegressionLimits } from '../../../../../node/app/history/gate.ts';
import type { GateFlags } from '../../../../../node/app/history/gate-flags.ts';
import { gateExit, trendOf } from '../../../../../node/results/explain/trend/trend.ts';
import type { ComparedRun } from '../../../../../node/results/judge/compare/runs.ts';
import { comparableRun } from '../../../../../node/results/judge/compare/secrets.ts';
import { isDifferent } from '../../../../../node/results/present/view/differences.ts';
import { REVISION } from '../../../../../node/results/schemas/revision.ts';
import { TAINT_CAUSES } from '../../../../../node/results/schemas/taint-causes.ts';
import { createHistogram, encodeHistogram, exactStatsOf, recordInHistogram } from '../../../../../node/stats/histogram.ts';
import type { Series } from '../../../../../node/stats/stats-types.ts';
import { type SyntheticRunInit, syntheticRun } from '../../../../../tools/bench/results/regression-power/synthetic-run.ts';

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

const joining = (fromMs: number, init: Partial<SyntheticRunInit>) => {
  const histogram = createHistogram();
  while (histogram.count < 100) recordInHistogram(histogram, fromMs + histogram.count);
  const data = { kind: 'trend', histogram: encodeHistogram(histogram), ...exactStatsOf(histogram) } as const;
  return runOf({ ...init, seriesAt: (second): Series[] => (second === 10 ? [{ metric: 'ep_join_duration', tags: {}, data }] : []) });
};

it('decides nothing about an excess that the delay of its samples explains', async () => {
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

/** With --fail-inconclusive, the exit code tells an undecided budget from one that is met. */
const exitOf = async (first: ComparedRun, second: ComparedRun, budget: string) =>
  (await compare(first, second, { budget: [budget], failInconclusive: true })).exit;

it.each([
  ['fails an excess over a late baseline', joining(850, { stallMsAt }), joining(10_000, {}), 'thresholdFailed'],
  ['meets the budget with a late second run', joining(850, {}), joining(850, { stallMsAt }), 'pass'],
  ['does not meet it against a late baseline', joining(850, { stallMsAt }), joining(850, {}), 'inconclusive'],
  ['fails an excess beyond the delay', joining(50, {}), joining(10_000, { stallMsAt }), 'thresholdFailed'],
  ['meets it if the delay cannot matter', joining(10_000, { stallMsAt }), joining(5000, {}), 'pass'],
])('if all samples were late, it %s', async (_, first, second, exit) => {
  for (const base of [first, asBaseline(first)]) expect(await exitOf(base, second, 'ep_join_duration: p(95)<+10%')).toBe(exit);
  expect(await exitOf(first, second, 'ep_join_duration: p(80)<+10%')).toBe(exit);
});

describe('the summary alone of a run that was briefly late', () => {
  const reasons = [{ code: 'briefly-late', level: 'note', message: 'the generator was briefly late' }] as const;
  const bare: ComparedRun = {
    label: 'summary.json',
    summary: { ...late.summary, verdict: { ...late.summary.verdict, reasons } },
    profile: null,
  };
  const slower = (factor: number) => runOf({ slowerAt: () => factor });

  it.each(['http_req_duration{name:buy}: p(95)<+20%', 'http_req_duration: avg<+20%'])('decides %s in one direction', async (budget) => {
    expect(await exitOf(bare, slower(1.5), budget)).toBe('inconclusive');
    expect(await exitOf(asBaseline(bare), slower(1.5), budget)).toBe('inconclusive');
    expect(await exitOf(bare, slower(10), budget)).toBe('thresholdFailed');
    expect(await exitOf(clean, bare, budget)).toBe('inconclusive');
    expect(await exitOf(slower(10), bare, budget)).toBe('pass');
  });

  it('takes the delay from its nodes', async () => {
    const exitWith = (loopDelayMsMax: number) => {
      const nodes = [{ loopDelayMsMax, latenessMsP99Max: 0 }] as unknown as ComparedRun['summary']['nodes'];
      return exitOf(clean, { ...bare, summary: { ...bare.summary, nodes } }, 'http_req_duration: p(95)<+20%');
    };
    expect([await exitWith(260), await exitWith(800)]).toEqual(['thresholdFailed', 'inconclusive']);
  });

  it('leaves only the latencies of --max-worse undecided, and shows no improvement over them', async () => {
    const { results, differences } = await compare(bare, slower(1.5));
    expect(results.filter(({ undecided }) => undecided?.isAllLate).map(({ what }) => what)).toContain('buy p(95)');
    expect(results.filter(({ unit, undecided }) => unit !== 'ms' && undecided?.isAllLate)).toEqual([]);
    expect(differences.filter(({ verdict }) => verdict === 'better')).toEqual([]);
  });

  it('is left out of a trend like a tainted run', () => {
    const history = { found: [{ where: 'late', summary: bare.summary }], unreadable: [] };
    const trend = (keepsTainted: boolean) => trendOf({ ...history, isSamePlan: () => true, stepMin: 0.1, runsMax: 50, keepsTainted });
    expect(trend(false).leftOut).toEqual([{ where: 'late', why: expect.stringContaining('briefly late') }]);
    expect([false, true].map((keepsTainted) => gateExit(trend(keepsTainted), history, 1))).toEqual(['generatorOverloaded', 'pass']);
  });
});

describe('a target that hangs in a tainted second', () => {
  const hang = { slowerAt: (second: number) => (second === 11 ? 20 : 1) };
  const stall = { stallMsAt: (second: number) => (second === 11 ? 260 : 0) };
  const hung = runOf({ ...hang, ...stall });

  it.each([
    'http_req_duration: p(99)<+20%',
    'http_req_duration: avg<+20%',
    'http_req_duration{name:buy}: p(99)<+20%',
    'http_req_duration{name:buy}: p(98)<+20%',
    'http_req_duration{name:buy}: avg<+20%',
  ])('fails %s, unless the first run hung too', async (budget) => {
    expect(await exitOf(clean, hung, budget)).toBe('thresholdFailed');
    expect(await exitOf(hung, runOf(hang), budget)).not.toBe('thresholdFailed');
    expect(await exitOf(hung, hung, budget)).not.toBe('thresholdFailed');
  });

  it('is worse without a budget, and in a baseline', async () => {
    const { differences } = await compare(clean, asBaseline(hung));
    expect(differences.find(({ key }) => key === 'http:buy p99')?.verdict).toBe('worse');
  });

  it('keeps the samples if the generator was not late', async () => {
    const dropping = runOf({ ...hang, ...stall, taintReason: TAINT_CAUSES['socket-drops'].reason });
    expect(dropping.onTime).toBeUndefined();
    expect(dropping.profile!['http:buy p99']!.value).toBeGreaterThan(3000);
    expect((await compare(clean, dropping)).notes).toEqual([]);
  });
});
