// Comparisons, budgets and trends on the metrics of scouts, monitoring sources and faults.

import { describe, expect, it } from 'vitest';
import { baselineText, parseRun } from '../../../../../node/app/history/compared-run.ts';
import { evaluateRuns, readRegressionLimits } from '../../../../../node/app/history/gate.ts';
import type { GateFlags } from '../../../../../node/app/history/gate-flags.ts';
import { createRng } from '../../../../../node/base/rng.ts';
import { gateExit, trendOf } from '../../../../../node/results/explain/trend/trend.ts';
import type { ComparedRun } from '../../../../../node/results/judge/compare/runs.ts';
import { measuredSpanOf, serverSeriesOf, sourceSeriesOf } from '../../../../../node/results/judge/compare/server-series.ts';
import { addToHostTracks, createHostTracks } from '../../../../../node/results/measure/host-tracks.ts';
import { budgetSentence, comparisonHeadline, isDifferent } from '../../../../../node/results/present/view/differences.ts';
import { trendLines } from '../../../../../node/results/present/view/trend.ts';
import type { FaultsSummary } from '../../../../../node/results/schemas/impact-types.ts';
import type { Window } from '../../../../../node/stats/stats-types.ts';
import { syntheticRun } from '../../../../../tools/bench/results/regression-power/synthetic-run.ts';

const SECONDS = 60;
const MB = 1e6;
const LOAD = syntheticRun({ seed: 1, seconds: SECONDS, ratePerS: 40 });
const MEMORY_BUDGET = 'process_memory{process:app}: avg<+10%';

type Gauge = (second: number) => number | null;

/** `gauges` has the values of one metric of the process `app`, by host. */
function monitored(gauges: Record<string, Gauge>, metric = 'process_memory', load = LOAD): ComparedRun {
  const tracks = createHostTracks();
  for (const [host, gauge] of Object.entries(gauges)) {
    for (let second = 0; second < SECONDS; second++) {
      const sum = gauge(second);
      const series = sum === null ? [] : [{ metric, tags: { host, process: 'app' }, data: { kind: 'trend', count: 1, sum } }];
      addToHostTracks(tracks, { startMs: second * 1000, series } as unknown as Window);
    }
  }
  return { ...load, servers: serverSeriesOf(load.summary, { tracks, t0SwarmMs: 0 }) };
}

/** A stationary AR(1) process. */
function wandering(seed: number, level: number, deviation: number, correlation = 0.9): Gauge {
  const rng = createRng(seed);
  const normal = (): number => Math.sqrt(-2 * Math.log(1 - rng.float())) * Math.cos(2 * Math.PI * rng.float());
  let state = normal();
  return () => {
    state = correlation * state + Math.sqrt(1 - correlation ** 2) * normal();
    return level + deviation * state;
  };
}

const steady = (seed: number): Gauge => wandering(seed, 70 * MB, 0.5 * MB);
const leaking: Gauge = (second) => (70 + 5 * second) * MB;

async function evaluate(first: ComparedRun, second: ComparedRun, flags: GateFlags = {}) {
  const limits = readRegressionLimits(flags);
  return limits.ok ? evaluateRuns(first, [second], limits.value) : limits;
}

async function compare(first: ComparedRun, second: ComparedRun, flags: GateFlags = {}) {
  const evaluated = await evaluate(first, second, flags);
  if (!evaluated.ok) throw new Error(evaluated.problems[0]?.message);
  return evaluated.value[0]!;
}

const good = monitored({ web1: steady(1) });

it('counts the events of the second in which the load began, as the summary does', () => {
  const tracks = createHostTracks();
  for (let second = 0; second <= SECONDS; second++) {
    const data = { kind: 'counter', sum: second === 0 ? 12 : 0 };
    const series = [{ metric: 'host_proxy_accepted', tags: { host: 'web1', proxy: 'db' }, data }];
    addToHostTracks(tracks, { startMs: second * 1000 + 900, series } as unknown as Window);
  }
  const [accepted] = serverSeriesOf(LOAD.summary, { tracks, t0SwarmMs: 700 });
  expect(Math.round(accepted!.mean * SECONDS)).toBe(12);
});

describe('a leak', () => {
  const leak = monitored({ web1: leaking });

  it('leads the comparison, and changes neither another verdict nor --max-worse', async () => {
    const [withScouts, without] = [await compare(good, leak, { maxWorse: 0.1 }), await compare(LOAD, LOAD, { maxWorse: 0.1 })];
    expect(comparisonHeadline(withScouts.comparison)).toMatch(/^process_memory{host:web1,process:app} avg rose from \S+ MB to 218 MB/);
    expect(withScouts.budget).toEqual(without.budget);
    expect(withScouts.comparison.differences.filter(({ isServer }) => !isServer)).toEqual(without.comparison.differences);
  });

  it.each([MEMORY_BUDGET, 'process_memory: max<+50MB', 'process_memory_per_user: avg<+10%'])('fails %s from a baseline', async (budget) => {
    const withUsers = (run: ComparedRun): ComparedRun => {
      const curve = { ...run.summary.load.curve, stepMs: 1000, active: Array(SECONDS).fill(10) };
      return { ...run, summary: { ...run.summary, load: { ...run.summary.load, curve } } };
    };
    const stored = parseRun(Buffer.from(baselineText(withUsers(good))), 'baseline');
    if (!stored.ok) throw new Error(stored.problems[0]?.message);
    expect((await compare(stored.value, withUsers(leak), { budget: [budget] })).budget?.exit).toBe('thresholdFailed');
    const unchanged = await compare(stored.value, withUsers(monitored({ web1: steady(2) })), { budget: [budget] });
    expect(unchanged.budget).toMatchObject({ exit: 'pass', isInconclusive: false });
  });

  it('is found although the hosts have new names', async () => {
    const { comparison } = await compare(good, monitored({ web2: leaking }));
    expect(comparison.differences[0]).toMatchObject({ name: 'process_memory{process:app}', verdict: 'worse' });
  });
});

// A drift as slow as the run is long shifts the whole run, which no comparison of two runs can tell from a change.
it.each([0.5, 0.9, 0.95])('rarely raises an alarm for a gauge that wanders with a correlation of %f', async (correlation) => {
  const counts = { alarms: 0, failures: 0 };
  for (let seed = 0; seed < 200; seed += 2) {
    const [first, second] = [seed, seed + 1].map((each) => monitored({ web1: wandering(each, 1000 * MB, 200 * MB, correlation) }));
    const { comparison, budget } = await compare(first!, second!, { budget: [MEMORY_BUDGET] });
    counts.alarms += Number(comparison.differences.some(isDifferent));
    counts.failures += Number(budget?.exit !== 'pass');
  }
  expect(counts.alarms).toBeLessThanOrEqual(10);
  expect(counts.failures).toBeLessThanOrEqual(3);
});

it('tells a higher cost of a request from a higher load', async () => {
  const busier = syntheticRun({ seed: 2, seconds: SECONDS, ratePerS: 80 });
  const cpuOf = (cores: number, load: ComparedRun) =>
    monitored({ web1: (second) => cores * Math.min(1, (second + 1) / 12) }, 'process_cpu', load);
  const flags = { budget: ['process_cpu_per_request: avg<+30%'] };
  const { budget } = await compare(cpuOf(0.4, LOAD), cpuOf(0.8, busier), flags);
  expect(budget?.results[0]).toMatchObject({ unit: 'ms', first: expect.closeTo(5, 0), second: expect.closeTo(5, 0), state: 'pass' });
  expect((await compare(cpuOf(0.4, LOAD), cpuOf(0.8, LOAD), flags)).budget?.exit).toBe('thresholdFailed');
});

describe('missing data', () => {
  const twoHosts = monitored({ web1: steady(1), web2: steady(2) });

  it.each([
    ['no scout', LOAD],
    ['one host of two', good],
    ['processes that died', monitored({ web1: (second) => (second < 20 ? MB : null), web2: (second) => (second < 20 ? MB : null) })],
  ])('fails a budget if the second run has %s', async (_, second) => {
    const { budget } = await compare(twoHosts, second, { budget: [MEMORY_BUDGET] });
    expect(budget).toMatchObject({ exit: 'thresholdFailed', results: [{ state: 'no-samples' }] });
  });

  it.each([
    [LOAD, MEMORY_BUDGET, 'save it again'],
    [good, 'process_memory{process:ap}: avg<+10%', 'process_memory{host:web1,process:app}'],
    [good, 'process_memory: p(95)<+10%', 'use avg or max'],
    [good, 'process_memory: avg<+10ms', 'write a percentage'],
  ])('refuses a budget that the first run cannot answer (%#)', async (first, budget, hint) => {
    expect(await evaluate(first, good, { budget: [budget] })).toMatchObject({ problems: [{ hint: expect.stringContaining(hint) }] });
  });

  it('is noted', async () => {
    expect((await compare(good, { ...LOAD, label: 'new' })).comparison.notes).toContainEqual(expect.stringMatching(/^new has no metrics/));
  });
});

it("compares a source's query, but not with a scout's metric of the same name", async () => {
  const pulled = (name: string, gauge: Gauge, address: string): ComparedRun => {
    const atMs = Array.from({ length: 12 }, (_, index) => index * 5000);
    const series = [{ name, tags: { instance: 'db' }, unit: 'count' as const, atMs, values: atMs.map(gauge) }];
    const reading = { source: `prometheus ${address}`, series, markers: [], missing: [] };
    return { ...LOAD, servers: sourceSeriesOf([reading], measuredSpanOf(LOAD.summary)) };
  };
  const [few, many] = [pulled('db rows', wandering(1, 100, 2), 'http://a'), pulled('db rows', wandering(2, 300, 2), 'http://b')];
  const { budget, comparison } = await compare(few, many, { budget: ['db_rows: avg<+10%'] });
  expect(budget?.results[0]).toMatchObject({ state: 'fail', key: 'db_rows{instance:db,source:prometheus} avg' });
  expect(comparison.differences[0]).toMatchObject({ key: budget?.results[0]?.key, verdict: 'changed' });
  const mixed = await compare(good, pulled('process_memory', steady(1), 'http://a'), { budget: ['process_memory: avg<+10%'] });
  expect(mixed.budget?.results[0]?.state).toBe('no-samples');
});

it.each([
  [4000, 'no worse than the budget allows'],
  [30_000, 'fault_recovery{fault:db} is 900 % slower'],
  [null, 'fault_recovery{fault:db} has no value: never recovered'],
])('judges a recovery in %s ms against one in 3 s', async (recoveryMs, sentence) => {
  const withFault = (ms: number | null): ComparedRun => {
    const sessions = { up: 0, dropped: 0, attempts: 0, failedStarts: 0, reconnected: 0, reconnectMs: null };
    const impact = { outcome: ms === null ? 'not-recovered' : 'recovered', recoveryMs: ms, damageMs: 9000, errors: 5, sessions };
    const faults = { stepMs: 1000, plays: [{ name: 'db', impact }] } as unknown as FaultsSummary;
    return { ...LOAD, servers: serverSeriesOf({ ...LOAD.summary, faults }) };
  };
  const { budget } = await compare(withFault(3000), withFault(recoveryMs), { budget: ['fault_recovery{fault:db}: max<+5s'] });
  expect(budgetSentence(budget!)).toContain(sentence);
});

describe('a trend', () => {
  function trendFor(gauges: readonly (Gauge | null)[], isNamed: boolean) {
    const found = gauges.map((gauge, build) => {
      const run = { ...LOAD.summary.run, runId: `r${build}`, startedWallMs: build, tags: { build: `${build}` } };
      return { where: '', summary: { ...LOAD.summary, run }, servers: gauge === null ? [] : monitored({ [`pod${build}`]: gauge }).servers };
    });
    const namedMetrics = isNamed ? [{ metric: 'process_memory', tags: {} }] : [];
    const history = { found, unreadable: [] };
    const trend = trendOf({ ...history, isSamePlan: () => true, stepMin: 0.05, runsMax: 200, keepsTainted: false, namedMetrics });
    return { exit: gateExit(trend, history, 3), text: trendLines(trend).join('\n') };
  }
  const before = [1, 2, 3, 4, 5, 6, 7, 8].map(steady);

  it('names the build that began to leak, and fails only if the metric is named', () => {
    const gauges = [...before, leaking, leaking];
    expect(trendFor(gauges, false)).toEqual({
      exit: 'pass',
      text: expect.stringMatching(/process_memory{process:app} avg rose .* at build=8/),
    });
    expect(trendFor(gauges, true)).toEqual({ exit: 'thresholdFailed', text: expect.stringContaining('worse since build=8') });
  });

  it('passes a named metric only if the newest run has it', () => {
    expect([before, [...before, null]].map((gauges) => trendFor(gauges, true).exit)).toEqual(['pass', 'thresholdFailed']);
  });
});

it('does not call the CPU time of a nearly idle server the same if it may have doubled', async () => {
  const idle = (seed: number, cores: number) => monitored({ web1: wandering(seed, cores, 0.001) }, 'process_cpu');
  const { differences } = (await compare(idle(1, 0.01), idle(2, 0.02))).comparison;
  expect(new Set(differences.flatMap(({ isServer, verdict }) => (isServer ? verdict : [])))).toEqual(new Set(['cannot tell']));
});
