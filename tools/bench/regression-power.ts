// regression-power: how often `compare` calls the p95 of a request worse that is 5 % slower, and how often it calls any
// figure of two runs of the same build different. Simulated runs of five minutes (regression-power/made-run.ts). The same
// build is also run for one minute on a target that wanders by 10 %: there only the interval prevents false alarms, not
// the least change that counts. Beside each, the same from summaries alone. And how often intervals hold the truth where
// the target wanders slowly (regression-power/coverage.ts).

import { out } from '../../node/adapters/terminal.ts';
import { type ComparedRun, compareRuns } from '../../node/report/compare-runs.ts';
import { isDifferent } from '../../node/report/view/differences.ts';
import type { BenchOptions, BenchResult } from '../bench-kit.ts';
import { coverageOf } from './regression-power/coverage.ts';
import { madeRun } from './regression-power/made-run.ts';

export const about = 'regressions of 5 % in p95 that compare finds in 200 simulated pairs, with at most 1 false alarm in 20';

const PAIRS = { quick: 20, full: 200 } as const;
const ALARMS_MAX = 1 / 20;
const CORRELATIONS = [0, 0.6, 0.9, 0.97];
/** By the length of a run. The shortest is over before the slowest target has forgotten where it was. */
const COVERAGES_MIN = [
  { seconds: 24, least: 0.75 },
  { seconds: 72, least: 0.9 },
  { seconds: 288, least: 0.93 },
];

type Pair = readonly [ComparedRun, ComparedRun];

const isAlarm = (pair: Pair): boolean => compareRuns(...pair).differences.some(isDifferent);
const isFound = (pair: Pair): boolean =>
  compareRuns(...pair).differences.some(({ key, verdict }) => key === 'http:buy p95' && verdict === 'worse');

function shareOf(what: string, pairs: readonly Pair[], holds: (pair: Pair) => boolean): number {
  const { length } = pairs.filter(holds);
  const bare = pairs.filter(([first, second]) => holds([{ ...first, profile: null }, second]));
  out(`${what}: ${length} of ${pairs.length}; from summaries alone ${bare.length}`);
  return length / pairs.length;
}

function checkCoverage(quick: boolean): void {
  const pairs = quick ? 100 : 1000;
  for (const { seconds, least } of COVERAGES_MIN) {
    const shares = CORRELATIONS.map((correlation) => coverageOf(pairs, seconds, correlation));
    const held = shares.map((share) => (100 * share).toFixed(1)).join(', ');
    out(`${seconds} s, correlation ${CORRELATIONS.join(', ')}: a 95 % interval held in ${held} % of ${pairs} pairs`);
    if (!quick && Math.min(...shares) < least) throw new Error(`intervals of runs of ${seconds} s are too narrow`);
  }
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  checkCoverage(quick);
  const firsts = Array.from({ length: quick ? PAIRS.quick : PAIRS.full }, (_, seed) => madeRun({ seed, seconds: 300 }));
  const slower = firsts.map((first, index): Pair => [first, madeRun({ seed: 1000 + index, seconds: 300, slowerAt: () => 1.05 })]);
  const same = firsts.map((first, index): Pair => [first, madeRun({ seed: 2000 + index, seconds: 300 })]);
  const restlessRun = (seed: number): ComparedRun => madeRun({ seed, seconds: 60, wander: 0.1 });
  const restless = firsts.map((_, index): Pair => [restlessRun(3000 + index), restlessRun(4000 + index)]);
  const found = shareOf('5 % slower, found', slower, isFound);
  const alarms = [shareOf('same build, called different', same, isAlarm), shareOf('the same, short and restless', restless, isAlarm)];
  if (!quick && Math.max(...alarms) > ALARMS_MAX) throw new Error('more than 1 pair in 20 of the same build was called different');
  return { figure: found * 100, unit: '%', baseline: null, reach: 90, better: 'higher' };
}
