// Converts a merged window to rows for file outputs: one row per series, node and second, in k6's terms (metric, type,
// value, tags). A trend row has the count, sum, minimum, maximum and percentiles; a rate row has the ratio and both
// counts; a counter row has the increase. Sums over all rows equal the totals of the run, but percentiles cannot be
// added up.

import { createHistogram, mergeEncoded, releaseHistogram, valueAtPercentile } from '../../../stats/histogram.ts';
import { isAdditive, isMerged } from '../../../stats/merged-rows.ts';
import { derivedSeriesOf, recordedSeriesOf } from '../../../stats/metrics/metric-families.ts';
import type { Series, SeriesData } from '../../../stats/stats-types.ts';
import type { MergedWindow } from './output.ts';

export interface OutputRow {
  readonly metric: string;
  readonly kind: SeriesData['kind'];
  readonly tags: Readonly<Record<string, string>>;
  /** `value` is the main one: the increase of a counter, the ratio of a rate, the level of a gauge or the mean of a trend. */
  readonly figures: Readonly<Record<string, number>> & { readonly value: number };
}

const PERCENTILES = [50, 90, 95, 99] as const;

function aggregatesOf(data: SeriesData): OutputRow['figures'] {
  switch (data.kind) {
    case 'counter':
      return { value: data.sum };
    case 'rate':
      return { value: data.total === 0 ? 0 : data.pass / data.total, pass: data.pass, total: data.total };
    case 'gauge':
      return { value: data.last, min: data.min, max: data.max };
    case 'trend': {
      const histogram = createHistogram();
      mergeEncoded(histogram, data.histogram, data);
      const { count, sum, min, max } = data;
      const percentiles = PERCENTILES.map((percentile) => [`p${percentile}`, valueAtPercentile(histogram, percentile)]);
      releaseHistogram(histogram);
      return { value: count === 0 ? 0 : sum / count, count, sum, min, max, ...Object.fromEntries(percentiles) };
    }
  }
}

const isEmptyCounter = ({ data }: Series): boolean => data.kind === 'counter' && data.sum === 0;

/** Sums over several nodes in a merged window are tagged with the provider and region, but not with a node. */
export function rowsOf({ source, window }: MergedWindow): OutputRow[] {
  const { name: node, vendor, region } = source;
  const location = { ...(vendor === '' ? {} : { vendor }), ...(region === '' ? {} : { region }) };
  const rowOf = ({ metric, tags, data }: Series, hasNodeTag: boolean): OutputRow => {
    const figures = aggregatesOf(data);
    return { metric, kind: data.kind, tags: { ...tags, ...(hasNodeTag && { node }), ...location }, figures };
  };
  const isRaw = !isMerged(window);
  const derived = derivedSeriesOf(window).filter((series) => !isEmptyCounter(series));
  return [
    ...derived.map((series) => rowOf(series, true)),
    ...recordedSeriesOf(window).map((series) => rowOf(series, isRaw || !isAdditive(series))),
  ];
}
