// Removes windows from a merged group (merge-windows.ts). A window is merged at most once, but its author may also send it
// again in its raw form. One voter can therefore count the raw window, and another the group that contains it.

import type { DecodedWindow } from '../../core/delivery/window-groups.ts';
import { createHistogram, encodeHistogram, exactStatsOf, mergeEncoded, releaseHistogram, subtractEncoded } from '../../stats/histogram.ts';
import { isAdditive, isMergeMarker } from '../../stats/merged-rows.ts';
import { seriesKey } from '../../stats/series.ts';
import type { Series, SeriesData, Window } from '../../stats/stats-types.ts';

type GroupMember = Pick<DecodedWindow, 'node' | 'window'>;

const isSum = (series: Series): boolean => isAdditive(series) && !isMergeMarker(series);
const keyOf = ({ metric, tags, data }: Series): string => `${data.kind}:${seriesKey(metric, tags)}`;

function subtract(sum: SeriesData, { data: part }: Series): SeriesData {
  if (sum.kind === 'counter' && part.kind === 'counter') return { kind: 'counter', sum: sum.sum - part.sum };
  if (sum.kind === 'rate' && part.kind === 'rate') return { kind: 'rate', pass: sum.pass - part.pass, total: sum.total - part.total };
  if (sum.kind !== 'trend' || part.kind !== 'trend') return sum;
  const histogram = createHistogram();
  mergeEncoded(histogram, sum.histogram, sum);
  subtractEncoded(histogram, part.histogram, part);
  const rest: SeriesData = { kind: 'trend', histogram: encodeHistogram(histogram), ...exactStatsOf(histogram) };
  releaseHistogram(histogram);
  return rest;
}

const isEmpty = (data: SeriesData): boolean => (data.kind === 'trend' && data.count <= 0) || (data.kind === 'rate' && data.total <= 0);

/**
 * Returns the `kept` windows of the carrier's group, the first of which carries their sums. `removed` has the raw form of all
 * other windows. The result is for outputs, and cannot be stored or aggregated.
 */
export function groupRemainder(carrier: Window, kept: readonly GroupMember[], removed: readonly Window[]): GroupMember[] {
  const removedSeries = removed.flatMap(({ series }) => series.filter(isSum));
  const partsByKey = Map.groupBy(removedSeries, keyOf);
  const sums = carrier.series.filter(isSum).flatMap((series) => {
    const data = (partsByKey.get(keyOf(series)) ?? []).reduce(subtract, series.data);
    return isEmpty(data) ? [] : { ...series, data };
  });
  return kept.map(({ node, window }, position) => {
    const ownSeries = window.series.filter((series) => !isSum(series));
    return { node, window: { ...window, series: position === 0 ? [...ownSeries, ...sums] : ownSeries } };
  });
}
