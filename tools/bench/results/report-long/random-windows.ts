// Generates the random window contents that the simulator does not provide: 40 metrics (10 trends of 50 log-normal
// samples, 20 counters, 5 rates, 5 gauges), the load level and machine rows, health data, and occasional errors.
// Encoding millions of windows would take longer than aggregating them, so the series come from a pre-encoded pool that
// is large enough to produce dense histograms.

import { decode, encode } from '@ipld/dag-cbor';
import { createRng, type Rng } from '../../../../node/base/rng.ts';
import { MACHINE_ROW } from '../../../../node/stats/machine-rows.ts';
import { METRIC } from '../../../../node/stats/metrics/builtin-metrics.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import type { MetricDeclaration, MetricKind, MetricUnit, Series, Window } from '../../../../node/stats/stats-types.ts';
import { encodeWindow } from '../../../../node/stats/window-codec.ts';
import { groupName } from '../../../sim/load-windows.ts';

const POOL_SIZE = 2000;
const SAMPLES = 50;
/** Index of the series field in an encoded window. */
const SERIES_FIELD = 4;
const group = groupName(0);

const declareMetrics = (kind: MetricKind, unit: MetricUnit, length: number): MetricDeclaration[] =>
  Array.from({ length }, (_, index) => ({ name: `${kind}_${index}`, kind, unit, help: 'drawn' }));

export const RANDOM_METRICS = [
  ...declareMetrics('trend', 'ms', 10),
  ...declareMetrics('counter', 'count', 20),
  ...declareMetrics('rate', 'percent', 5),
  ...declareMetrics('gauge', 'count', 5),
];

function drawSeries(rng: Rng): Series[] {
  const statistics = createStatistics();
  const recorder = statistics.tagged({ group });
  const normal = (): number => Math.sqrt(-2 * Math.log(1 - rng.float())) * Math.cos(2 * Math.PI * rng.float());
  for (const { name, kind } of RANDOM_METRICS) {
    if (kind === 'counter') recorder.counter(name).add(1 + rng.below(100));
    else if (kind === 'rate') recorder.rate(name).add(rng.float() < 0.99, SAMPLES);
    else if (kind === 'gauge') recorder.gauge(name).set(1 + rng.below(100));
    else {
      const trend = recorder.trend(name);
      for (let sample = 0; sample < SAMPLES; sample++) trend.record(30 * Math.exp(normal() / 2));
    }
  }
  for (const level of [METRIC.active, METRIC.planned]) recorder.gauge(level).set(100);
  const { busy, steal, memory, ...counters } = MACHINE_ROW;
  return [
    ...statistics.snapshot().series,
    ...[busy, steal, memory].map((metric): Series => ({ metric, tags: {}, data: { kind: 'rate', pass: rng.below(100), total: 200 } })),
    ...Object.values(counters).map((metric): Series => ({ metric, tags: {}, data: { kind: 'counter', sum: rng.below(1e6) } })),
  ];
}

/** For a simulated window, returns a function that generates its payload, with different series on each call. */
export function createWindowGenerator(template: Window): (window: Window) => () => Uint8Array {
  const rng = createRng(1);
  const pool = Array.from({ length: POOL_SIZE }, () =>
    encode(decode<unknown[]>(encodeWindow({ ...template, series: drawSeries(rng) }))[SERIES_FIELD]),
  );
  return (window) => {
    const hasLoad = window.load.length > 0;
    const health = { ...window.health, cpuCores: 0.5 + rng.float(), memoryMb: 200 + rng.below(20), loopDelayMsMax: 10 * rng.float() };
    const errors = hasLoad && rng.float() < 0.1 ? [{ side: 'target', group, cause: 'reset', count: 1, example: 'drawn' } as const] : [];
    const bare = encodeWindow({ ...window, health, errors });
    // Offset of the single byte that encodes the empty series list.
    const at = encode(decode<unknown[]>(bare).slice(0, SERIES_FIELD)).length;
    return () => (hasLoad ? Buffer.concat([bare.subarray(0, at), pool[rng.below(POOL_SIZE)]!, bare.subarray(at + 1)]) : bare);
  };
}
