// Measures a generator process over a time span. Its deltas (runtime/worker/protocol.ts) are summed from the encoded series, as
// a coordinator does, so the benchmark sees what a report would show; CPU and memory come from the kernel. A span
// starts and ends with a delta, so counts and CPU time match to within one message's latency.

import { taintReasonsOf } from '../../../../node/runtime/telemetry/health.ts';
import type { FromWorker, WorkerHealth } from '../../../../node/runtime/worker/protocol.ts';
import { createHistogram, type Histogram, mergeEncoded, valueAtPercentile } from '../../../../node/stats/histogram.ts';
import type { ErrorCount, Series } from '../../../../node/stats/stats-types.ts';
import { type BenchProcess, nextMessage, sleep } from './harness.ts';

export type DeltaMessage = Extract<FromWorker, { type: 'delta' }>;

/** The series of a span, each aggregated over all its tags. */
export interface DeltaTotals {
  /** Returns the sum of a counter, or 0 if it is absent. */
  readonly sum: (metric: string) => number;
  /** Returns the last value of a gauge, summed over its tags, or 0 if it is absent. */
  readonly level: (metric: string) => number;
  /** Returns the pass and total counts of a rate. */
  readonly rate: (metric: string) => { readonly pass: number; readonly total: number };
  /** Returns a percentile (0 to 100) of a trend, or NaN if nothing was recorded. */
  readonly percentile: (metric: string, percentile: number) => number;
  /** Returns the sample count of a trend. */
  readonly count: (metric: string) => number;
  readonly errors: readonly ErrorCount[];
  readonly health: readonly WorkerHealth[];
}

export interface MeasuredSpan {
  readonly elapsedMs: number;
  /** User and system time of all threads. */
  readonly cpuSeconds: number;
  /** Measured at the end of the span. */
  readonly residentBytes: number;
  /** The number of deltas, the number that were tainted, and the reasons. */
  readonly deltas: number;
  readonly deltasTainted: number;
  readonly taints: readonly string[];
  readonly tally: DeltaTotals;
}

export function totalsOf(deltas: readonly DeltaMessage[]): DeltaTotals {
  const sums = new Map<string, number>();
  const rates = new Map<string, { pass: number; total: number }>();
  const histograms = new Map<string, Histogram>();
  const add = ({ metric, data }: Series): void => {
    if (data.kind === 'counter') sums.set(metric, (sums.get(metric) ?? 0) + data.sum);
    if (data.kind === 'rate') {
      const { pass, total } = rates.get(metric) ?? { pass: 0, total: 0 };
      rates.set(metric, { pass: pass + data.pass, total: total + data.total });
    }
    if (data.kind !== 'trend') return;
    const histogram = histograms.get(metric) ?? createHistogram();
    histograms.set(metric, histogram);
    mergeEncoded(histogram, data.histogram, data);
  };
  for (const { series } of deltas) for (const each of series) add(each);
  return {
    sum: (metric) => sums.get(metric) ?? 0,
    level: (metric) =>
      (deltas.at(-1)?.series ?? []).reduce(
        (sum, each) => (each.metric === metric && each.data.kind === 'gauge' ? sum + each.data.last : sum),
        0,
      ),
    rate: (metric) => rates.get(metric) ?? { pass: 0, total: 0 },
    percentile(metric, percentile) {
      const histogram = histograms.get(metric);
      return histogram === undefined ? Number.NaN : valueAtPercentile(histogram, percentile);
    },
    count: (metric) => histograms.get(metric)?.count ?? 0,
    errors: deltas.flatMap(({ errors }) => errors),
    health: deltas.map(({ health }) => health),
  };
}

const asDelta = (received: unknown): DeltaMessage | null => ((received as FromWorker).type === 'delta' ? (received as DeltaMessage) : null);

/** Measures `seconds` deltas (one per second), starting after the next one. */
export async function measureDeltas(program: BenchProcess, seconds: number): Promise<MeasuredSpan> {
  await nextMessage(program, asDelta);
  const startMs = performance.now();
  const startCpu = program.cpuSeconds();
  const deltas: DeltaMessage[] = [];
  while (deltas.length < seconds) deltas.push(await nextMessage(program, asDelta));
  // Apply the node's taint rules (runtime/telemetry/health.ts), not only the engine's own reports.
  const reasons = deltas.map(({ health }) => taintReasonsOf([health]));
  return {
    elapsedMs: performance.now() - startMs,
    cpuSeconds: program.cpuSeconds() - startCpu,
    residentBytes: program.residentBytes(),
    deltas: deltas.length,
    deltasTainted: reasons.filter((each) => each.length > 0).length,
    taints: [...new Set(reasons.flat())],
    tally: totalsOf(deltas),
  };
}

/** Measures a program that prints its current count for each line of input. */
export async function measureCounter(program: BenchProcess, seconds: number): Promise<{ countPerS: number; cores: number }> {
  const sample = async () => {
    program.child.stdin?.write('\n');
    return { count: Number(await program.line()), cpuSeconds: program.cpuSeconds(), atS: performance.now() / 1000 };
  };
  const before = await sample();
  await sleep(seconds * 1000);
  const after = await sample();
  const perS = (key: keyof typeof after): number => (after[key] - before[key]) / (after.atS - before.atS);
  return { countPerS: perS('count'), cores: perS('cpuSeconds') };
}
