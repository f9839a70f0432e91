// percentile-error: compares the percentiles of merged windows with the exact nearest-rank percentiles of
// the samples, for ten distributions. The samples take the full path: they are recorded on 20 nodes of different
// speeds, encoded, decoded and aggregated. The result is the worst error as a fraction of the documented bound, which
// is 1/2048 of the value plus half a microsecond.

import { createRng, type Rng } from '../../../node/base/rng.ts';
import { addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import { selectMetric } from '../../../node/results/measure/aggregate-query.ts';
import { valueAtPercentile } from '../../../node/stats/histogram.ts';
import { createStatistics } from '../../../node/stats/stats.ts';
import { decodeWindow, encodeWindow } from '../../../node/stats/window-codec.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';

export const about = 'error of merged percentiles compared with the exact ones, for ten distributions';

const NODES = 20;
const WINDOW_SAMPLES = 500;
const PERCENTILES = [1, 10, 25, 50, 75, 90, 95, 99, 99.9, 99.99, 100];
const health = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };

const exponential = (rng: Rng): number => -Math.log(1 - rng.float());
const normal = (rng: Rng): number => Math.sqrt(2 * exponential(rng)) * Math.cos(2 * Math.PI * rng.float());

/** Each returns a latency in milliseconds. */
const DISTRIBUTIONS: Readonly<Record<string, (rng: Rng) => number>> = {
  constant: () => 42.42,
  uniform: (rng) => 1000 * rng.float(),
  normal: (rng) => Math.abs(200 + 20 * normal(rng)),
  exponential: (rng) => 50 * exponential(rng),
  'log-normal': (rng) => 30 * Math.exp(normal(rng)),
  Pareto: (rng) => 5 * Math.exp(exponential(rng) / 1.2),
  Weibull: (rng) => 80 * exponential(rng) ** 2,
  'two modes': (rng) => (rng.float() < 0.9 ? 2 : 400) * (1 + rng.float()),
  timeouts: (rng) => (rng.float() < 0.01 ? 30_000 : 20 * exponential(rng)),
  microseconds: (rng) => 0.02 + 0.1 * exponential(rng),
};

function worstErrorRatio(draw: (rng: Rng) => number, seconds: number): number {
  const rng = createRng(1);
  const aggregate = createAggregate({ isWinner: () => true });
  const samples = new Float64Array(NODES * seconds * WINDOW_SAMPLES);
  for (let index = 0; index < NODES * seconds; index++) {
    const [node, number] = [index % NODES, Math.floor(index / NODES) + 1];
    const values = Array.from({ length: WINDOW_SAMPLES }, () => draw(rng) * (1 + node / NODES));
    samples.set(values, index * WINDOW_SAMPLES);
    const statistics = createStatistics();
    const trend = statistics.trend('http_req_duration');
    for (const value of values) trend.record(value);
    const { series } = statistics.snapshot();
    const window = decodeWindow(encodeWindow({ number, startMs: number * 1000, durationMs: 1000, series, errors: [], health, load: [] }));
    if (window.ok) addWindowToAggregate(aggregate, `node-${node}`, window.value);
  }
  const merged = selectMetric(aggregate, 'http_req_duration', {});
  if (merged?.kind !== 'trend' || merged.histogram.count !== samples.length) throw new Error('samples were lost');
  samples.sort();
  const ratios = PERCENTILES.map((percentile) => {
    const exact = samples[Math.round((percentile / 100) * samples.length) - 1]!;
    return Math.abs(valueAtPercentile(merged.histogram, percentile) - exact) / (exact / 2048 + 0.0005);
  });
  return Math.max(...ratios);
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const ratios = Object.entries(DISTRIBUTIONS).map(([name, draw]) => {
    const ratio = worstErrorRatio(draw, quick ? 5 : 30);
    process.stdout.write(`${name}: ${ratio.toFixed(2)} of the bound\n`);
    return ratio;
  });
  const figure = Math.max(...ratios);
  publish(`Error of merged percentiles, worst of ${ratios.length} distributions`, `${(100 * figure).toFixed(0)} % of the bound`);
  return { figure, unit: 'of the bound', baseline: null, reach: 1, better: 'lower' };
}
