// A snapshot of a node's metric families, with the labels that distinguish its series from those of other nodes. Every
// output of per-node metrics receives it. This file also flattens a family to the samples that the text format and
// remote write share, with histograms in Prometheus form: cumulative buckets, count and sum.

import { histogramSumOf, type MetricFamily } from './metric-families.ts';
import type { MetricLabel } from './metric-names.ts';

export interface MetricOrigin {
  /** The node's PeerId, which is unique. */
  readonly id: string;
  /** The display name, which two nodes can share. */
  readonly name: string;
  /** Empty if unknown. */
  readonly vendor: string;
  readonly region: string;
}

export interface MetricSnapshot {
  readonly families: readonly MetricFamily[];
  readonly source: MetricOrigin;
  /** Empty until the node has joined a run. */
  readonly run: string;
  readonly version: string;
  /** Wall-clock times in ms: when counting began, and when the snapshot was taken. */
  readonly startWallMs: number;
  readonly wallMs: number;
}

/** Returns the labels that every series of a node has. Unknown values are omitted. */
export const sourceLabels = ({ source, run }: Pick<MetricSnapshot, 'source' | 'run'>): MetricLabel[] =>
  (
    [
      ['node', source.name],
      ['region', source.region],
      ['run', run],
      ['vendor', source.vendor],
    ] as const
  ).filter(([, value]) => value !== '');

export interface MetricSample {
  readonly name: string;
  readonly labels: readonly MetricLabel[];
  readonly value: number;
}

/** Formats a number as the text formats require: 0.5, 1, 1000000 or `+Inf`. */
export function numberText(value: number): string {
  if (Number.isFinite(value)) return String(value);
  if (Number.isNaN(value)) return 'NaN';
  return value > 0 ? '+Inf' : '-Inf';
}

export function* samplesOf(family: MetricFamily): Generator<MetricSample, void, undefined> {
  for (const { labels, value, buckets } of family.series.values()) {
    if (buckets === null) {
      yield { name: family.type === 'counter' ? `${family.name}_total` : family.name, labels, value };
      continue;
    }
    let cumulative = 0;
    for (const [index, count] of buckets.counts.entries()) {
      cumulative += count;
      const le = numberText(family.bounds[index] ?? Number.POSITIVE_INFINITY);
      yield { name: `${family.name}_bucket`, labels: [...labels, ['le', le]], value: cumulative };
    }
    yield { name: `${family.name}_sum`, labels, value: histogramSumOf(family, buckets) };
    yield { name: `${family.name}_count`, labels, value: buckets.count };
  }
}
