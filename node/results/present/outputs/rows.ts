// Converts a merged window to rows for file outputs: one row per series, node and second, in k6's terms (metric, type,
// value, tags). A trend row has the count, sum, minimum, maximum and percentiles; a rate row has the ratio and both
// counts; a counter row has the increase. Sums over all rows equal the totals of the run, but percentiles cannot be
// added up.

import { withoutDueStages } from '../../../stats/due-stage.ts';
import { createHistogram, mergeEncoded, releaseHistogram, valueAtPercentile } from '../../../stats/histogram.ts';
import { isMachineRow } from '../../../stats/machine-rows.ts';
import { isAdditive, isMerged, isMergeMarker } from '../../../stats/merged-rows.ts';
import { isLoadLevel, METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { isSessionRow } from '../../../stats/session-rows.ts';
import type { Series, SeriesData, Window } from '../../../stats/stats-types.ts';
import { isPairSeries } from '../../../stats/worst-pairs.ts';
import type { MergedWindow } from './output.ts';

export interface OutputRow {
  readonly metric: string;
  readonly kind: SeriesData['kind'];
  readonly tags: Readonly<Record<string, string>>;
  /** The row's main value: the increase of a counter, the ratio of a rate, the level of a gauge or the mean of a trend. */
  readonly value: number;
  /** All aggregates of the row. */
  readonly figures: Readonly<Record<string, number>>;
}

const PERCENTILES = [50, 90, 95, 99] as const;

function aggregatesOf(data: SeriesData): Readonly<Record<string, number>> & { readonly value: number } {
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

/** Converts the window's load and error tables to the series that thresholds use for them. */
function derivedSeriesOf({ load, errors }: Window): Series[] {
  const gauge = (value: number): SeriesData => ({ kind: 'gauge', last: value, min: value, max: value });
  const counter = (sum: number): SeriesData => ({ kind: 'counter', sum });
  const loadSeries = load.flatMap(({ group, active, owned, started, finished, failed }) => {
    const tags = { group };
    return [
      { metric: METRIC.active, tags, data: gauge(active) },
      { metric: METRIC.planned, tags, data: gauge(owned) },
      { metric: METRIC.started, tags, data: counter(started) },
      { metric: METRIC.finished, tags, data: counter(finished) },
      { metric: METRIC.failed, tags, data: counter(failed) },
    ].filter(({ data }) => data.kind === 'gauge' || (data.kind === 'counter' && data.sum > 0));
  });
  const errorSeries = errors.map(({ group, side, cause, count }) => ({
    metric: METRIC.errors,
    tags: { group, side, cause },
    data: counter(count),
  }));
  return [...loadSeries, ...errorSeries];
}

const isMetric = (series: Series): boolean =>
  !isLoadLevel(series) && !isPairSeries(series) && !isSessionRow(series) && !isMachineRow(series) && !isMergeMarker(series);

/** Sums over several nodes in a merged window are tagged with the provider and region, but not with a node. */
export function rowsOf({ source, window }: MergedWindow): OutputRow[] {
  const { name: node, vendor, region } = source;
  const location = { ...(vendor === '' ? {} : { vendor }), ...(region === '' ? {} : { region }) };
  const rowOf = ({ metric, tags, data }: Series, hasNodeTag: boolean): OutputRow => {
    const figures = aggregatesOf(data);
    return { metric, kind: data.kind, tags: { ...tags, ...(hasNodeTag && { node }), ...location }, value: figures.value, figures };
  };
  const isRaw = !isMerged(window);
  return [
    ...derivedSeriesOf(window).map((series) => rowOf(series, true)),
    ...withoutDueStages(window)
      .series.filter(isMetric)
      .map((series) => rowOf(series, isRaw || !isAdditive(series))),
  ];
}
