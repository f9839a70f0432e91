// change-points: measures the detection rate and false alarms of change point detection. Within a run, it generates
// five minutes of p50, p95 and throughput with AR(1) noise, and steps one of them up or down by 20% at a random second.
// The step is detected if the first reported change has the right aspect and is within 5 s, and any change reported in
// a run without a step is a false alarm. The result is the detection rate for the first noise level; trends are tested
// on 30 runs of 20 metrics with 3% noise.

import { out } from '../../../node/adapters/terminal.ts';
import { createRng, type Rng } from '../../../node/base/rng.ts';
import { fitTrendModel, type TrendModel } from '../../../node/results/trend/drift.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { detectSyntheticChanges, type GroupColumns, noiseOf } from '../shared/planted-steps.ts';

export const about = 'injected steps of 20 % that are detected within 5 s in autocorrelated noise, and false alarms';

type Noise = readonly [deviation: number, correlation: number];
const NOISES: readonly Noise[] = [
  [0.05, 0.6],
  [0.05, 0.8],
  [0.1, 0],
  [0.1, 0.6],
];
const SECONDS = 300;
const RUNS = 30;
const METRICS = 20;

function stationaryColumns(rng: Rng, length: number, noise: Noise): GroupColumns {
  const around = (level: number): number[] => noiseOf(rng, length, ...noise).map((factor) => level * factor);
  return { planned: Array(length).fill(100), errors: Array(length).fill(0), perS: around(500), p50: around(40), p95: around(120) };
}

const stepped = (values: readonly number[], at: number, factor: number): number[] =>
  values.map((value, index) => (index < at ? value : value * factor));

function isDetected(rng: Rng, noise: Noise): boolean {
  const columns = stationaryColumns(rng, SECONDS, noise);
  const name = (['perS', 'p50', 'p95'] as const)[rng.below(3)]!;
  const at = 30 + rng.below(SECONDS - 60);
  const [first] = detectSyntheticChanges([{ ...columns, [name]: stepped(columns[name], at, rng.below(2) === 0 ? 1.2 : 0.8) }]);
  return first?.aspect === (name === 'perS' ? 'throughput' : 'latency') && Math.abs(first.atMs - at * 1000) <= 5000;
}

function fitTrend(rng: Rng, factorAt: (run: number) => number): TrendModel {
  const values = noiseOf(rng, RUNS, 0.03, 0).map((value, run) => Math.log(value * factorAt(run)));
  return fitTrendModel(values, { metricCount: METRICS, isRelevant: (before, after) => Math.abs(after - before) >= 0.05 });
}

const detectedSteps = (rng: Rng, at: number, factor: number): number[] =>
  fitTrend(rng, (run) => (run < at ? 1 : factor)).steps.map((step) => step.at);

const hasFinding = ({ steps, drift }: TrendModel): boolean => steps.length > 0 || drift !== null;

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const rng = createRng(1);
  const trials = quick ? 100 : 500;
  const percent = (trial: () => boolean): number => (100 * Array.from({ length: trials }, trial).filter(Boolean).length) / trials;
  const [detectionRate = 0] = NOISES.map((noise) => {
    const found = percent(() => isDetected(rng, noise));
    const alarms = percent(() => detectSyntheticChanges([stationaryColumns(rng, SECONDS, noise)]).length > 0);
    publish(
      `Steps of 20 % located within 5 s, in ${100 * noise[0]} % noise with an autocorrelation of ${noise[1]}`,
      `${found} %`,
      `False alarms: ${alarms} % of ${trials} runs`,
    );
    return found;
  });
  const wide = Array.from({ length: 400 }, () => stationaryColumns(rng, 3600, NOISES[0]!));
  const before = process.cpuUsage();
  const falseAlarms = detectSyntheticChanges(wide).length;
  out(`3,600 points of 400 metrics: ${(process.cpuUsage(before).user / 1e6).toFixed(1)} core-seconds, ${falseAlarms} false alarms`);
  for (const [at, factor] of [
    [20, 1.1],
    [20, 1.2],
    [RUNS - 1, 1.2],
  ] as const)
    publish(
      `\`trend\` identifies a step of ${factor} times at run ${at + 1} of ${RUNS}`,
      `${percent(() => detectedSteps(rng, at, factor).includes(at))} %`,
    );
  for (const factor of [1.1, 1.2, 1.5]) {
    const found = percent(() => fitTrend(rng, (run) => factor ** (run / (RUNS - 1))).drift !== null);
    publish(`\`trend\` reports a gradual change of ${factor} times over ${RUNS} runs as a drift`, `${found} %`);
  }
  const trendAlarms = percent(() => Array.from({ length: METRICS }, () => fitTrend(rng, () => 1)).some(hasFinding));
  publish('Histories in which `trend` raises a false alarm', `${trendAlarms} %`);
  return { figure: detectionRate, unit: '% found', baseline: null, reach: 90, better: 'higher' };
}
