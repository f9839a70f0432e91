// Benchmark `regression-power`: how often `compare` detects a p95 that is 5% slower, and how often it reports a
// difference between two runs of the same build, on synthetic runs of five minutes (tools/bench/results/regression-power/synthetic-run.ts).
// The same build is also run for one minute on a target that drifts by 10%, where only the confidence interval, and not
// the minimum effect size, prevents false alarms. Each result is also computed from summaries alone. Runs of 20 s with
// about 700 samples per request are compared and gated at 5%, on a steady and on a drifting target. Finally, it checks
// the coverage of the intervals on a slowly drifting target (tools/bench/results/regression-power/coverage.ts).

import { evaluateBudgets } from '../../../node/results/judge/compare/evaluate.ts';
import { type ComparedRun, compareRuns, gateIntervals } from '../../../node/results/judge/compare/runs.ts';
import { isDifferent } from '../../../node/results/present/view/differences.ts';
import { requestPairs } from '../../../node/results/present/view/run-pairs.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { coverageOf } from './regression-power/coverage.ts';
import { syntheticRun, TYPES } from './regression-power/synthetic-run.ts';

export const about = 'p95 regressions of 5% that compare detects in 200 simulated pairs, with at most 1 false alarm in 20';

const PAIRS = { quick: 20, full: 200 } as const;
const ALARMS_MAX = 1 / 20;
const CORRELATIONS = [0, 0.6, 0.9, 0.97];
/** Minimum coverage by run length. The shortest run is shorter than the correlation time of the slowest target. */
const COVERAGES_MIN = [
  { seconds: 24, least: 0.75 },
  { seconds: 72, least: 0.9 },
  { seconds: 288, least: 0.93 },
];

type Pair = readonly [ComparedRun, ComparedRun];

const isAlarm = (pair: Pair): boolean => compareRuns(...pair).differences.some(isDifferent);
const isDetected = (pair: Pair): boolean =>
  compareRuns(...pair).differences.some(({ key, verdict }) => key === 'http:buy p95' && verdict === 'worse');

function rateOf(label: string, pairs: readonly Pair[], predicate: (pair: Pair) => boolean): number {
  const { length } = pairs.filter(predicate);
  const fromSummaries = pairs.filter(([first, second]) => predicate([{ ...first, profile: null }, second]));
  publish(label, `${length} of ${pairs.length}`, `From summaries alone: ${fromSummaries.length}`);
  return length / pairs.length;
}

function checkCoverage(quick: boolean): void {
  const pairs = quick ? 100 : 1000;
  for (const { seconds, least: minCoverage } of COVERAGES_MIN) {
    const coverages = CORRELATIONS.map((correlation) => coverageOf(pairs, seconds, correlation));
    const percentages = coverages.map((coverage) => (100 * coverage).toFixed(1)).join(', ');
    publish(
      `Coverage of a 95 % confidence interval in ${seconds} s, at autocorrelations of ${CORRELATIONS.join(', ')}`,
      `${percentages} % of ${pairs} pairs`,
    );
    if (!quick && Math.min(...coverages) < minCoverage) throw new Error(`the confidence intervals for runs of ${seconds} s are too narrow`);
  }
}

function failsGate([first, second]: Pair): boolean {
  const runs = { first: first.summary, second: second.summary, pairs: requestPairs(first.summary, second.summary) };
  const verdict = evaluateBudgets({ ...runs, budgets: [], worseMax: 0.05, types: TYPES, intervals: gateIntervals(first, second) });
  return verdict.ok && verdict.value.exit === 'thresholdFailed';
}

/** Returns the false alarm rates that must be low. Those for a drift of 5% are only reported, because 20 s cannot reveal all of it. */
function shortRunAlarms(count: number): number[] {
  return [0, 0.02, 0.05].flatMap((wander) => {
    const run = (seed: number, factor = 1): ComparedRun =>
      syntheticRun({ seed, seconds: 20, ratePerS: 39, wander, slowerAt: () => factor });
    const same = Array.from({ length: count }, (_, index): Pair => [run(5000 + index), run(6000 + index)]);
    const slower = same.map(([first], index): Pair => [first, run(7000 + index, 1.15)]);
    const label = `20 s, drift of ${wander * 100}%`;
    rateOf(`${label}, 15% slower, gate fails`, slower, failsGate);
    const alarms = [
      rateOf(`${label}, same build, gate fails`, same, failsGate),
      rateOf(`${label}, same build, false alarms`, same, isAlarm),
    ];
    return wander <= 0.02 ? alarms : [];
  });
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  checkCoverage(quick);
  const firsts = Array.from({ length: quick ? PAIRS.quick : PAIRS.full }, (_, seed) => syntheticRun({ seed, seconds: 300 }));
  const slower = firsts.map((first, index): Pair => [first, syntheticRun({ seed: 1000 + index, seconds: 300, slowerAt: () => 1.05 })]);
  const same = firsts.map((first, index): Pair => [first, syntheticRun({ seed: 2000 + index, seconds: 300 })]);
  const noisyRun = (seed: number): ComparedRun => syntheticRun({ seed, seconds: 60, wander: 0.1 });
  const noisy = firsts.map((_, index): Pair => [noisyRun(3000 + index), noisyRun(4000 + index)]);
  const found = rateOf('5% slower, detected', slower, isDetected);
  const alarms = [
    rateOf('same build, false alarms', same, isAlarm),
    rateOf('same build, short and noisy runs, false alarms', noisy, isAlarm),
    ...shortRunAlarms(firsts.length),
  ];
  if (!quick && Math.max(...alarms) > ALARMS_MAX) throw new Error('more than 1 in 20 pairs of the same build was reported as different');
  return { figure: found * 100, unit: '%', baseline: null, reach: 90, better: 'higher' };
}
