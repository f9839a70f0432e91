// Decides whether the generator can have caused a missed threshold. A latency that could not be timed exactly keeps its longer
// value, and records as its uncertainty the most that the generator can have added. A miss is uncertain if the threshold
// would hold in the best case, in which each uncertainty is subtracted from the sample of its group, metric and name that it
// helps most.

import { forEachCount, type Histogram, UNITS_PER_VALUE } from '../../stats/histogram.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { isInScope, PARTIAL_SCOPES } from '../../stats/metrics/generator-delay.ts';
import { sum } from '../../stats/numbers.ts';
import type { Tags } from '../../stats/stats-types.ts';
import { satisfiesThreshold, type Threshold } from '../../stats/threshold-syntax.ts';
import type { ThresholdResult } from '../schemas/summary-types.ts';
import { isTargetLatency } from '../schemas/target-latencies.ts';
import type { Aggregate, SeriesTotals } from './aggregate.ts';
import { mergeSeriesTotals, percentileOf, seriesOf } from './aggregate-query.ts';
import { uncertaintySelectorText } from './locations.ts';

interface Bucket {
  readonly valueMs: number;
  count: number;
}

/** Returns the buckets from the longest time to the shortest. */
function bucketsOf(histogram: Histogram): Bucket[] {
  const buckets: Bucket[] = [];
  forEachCount(histogram, (units, count) => {
    const clampedUnits = Math.max(histogram.minUnits, Math.min(units, histogram.maxUnits));
    buckets.push({ valueMs: clampedUnits / UNITS_PER_VALUE, count });
  });
  return buckets.reverse();
}

/**
 * Pairs the longest samples with the largest uncertainties, which is the best case, and returns the gain. For `avg`, that is
 * the time subtracted. For any other statistic, it is the number of samples that come within the limit.
 */
function gainOf({ aggregation, operator, limit }: Threshold, samples: Bucket[], uncertainties: Bucket[]): number {
  const isMet = (valueMs: number): boolean => satisfiesThreshold(operator, valueMs, limit);
  const gainPerSample = (valueMs: number, subtractedMs: number): number =>
    aggregation.name === 'avg' ? subtractedMs : Number(!isMet(valueMs) && isMet(valueMs - subtractedMs));
  let total = 0;
  let next = 0;
  for (const sample of samples) {
    while (sample.count > 0 && next < uncertainties.length) {
      const uncertainty = uncertainties[next]!;
      const gain = gainPerSample(sample.valueMs, Math.min(sample.valueMs, uncertainty.valueMs));
      if (gain === 0) break;
      const pairs = Math.min(sample.count, uncertainty.count);
      total += gain * pairs;
      sample.count -= pairs;
      uncertainty.count -= pairs;
      if (uncertainty.count === 0) next += 1;
    }
  }
  return total;
}

function holdsWithGain({ aggregation, operator, limit }: Threshold, samples: Histogram, gain: number): boolean {
  const isMet = (valueMs: number): boolean => satisfiesThreshold(operator, valueMs, limit);
  if (aggregation.name === 'avg') return isMet((samples.sumUnits / UNITS_PER_VALUE - gain) / samples.count);
  const withinLimit = gain + sum(bucketsOf(samples).map(({ valueMs, count }) => (isMet(valueMs) ? count : 0)));
  if (aggregation.name === 'min') return withinLimit > 0;
  const percentile = percentileOf(aggregation) ?? 100;
  return withinLimit > 0 && withinLimit * 100 >= percentile * samples.count;
}

/** Whether an upper limit would hold if a number of samples were shorter by up to the same time each. */
export const holdsWithoutDelays = (threshold: Threshold, samples: Histogram, delays: Bucket): boolean =>
  holdsWithGain(threshold, samples, gainOf(threshold, bucketsOf(samples), [delays]));

/** A series that lacks one of these tags can belong to any of its values. */
const mayBeSameRequest = (left: Tags, right: Tags): boolean =>
  ['group', 'name'].every((tag) => left[tag] === undefined || right[tag] === undefined || left[tag] === right[tag]);

/** Whether the threshold sets an upper limit on a latency that excludes the generator's delay. */
export const limitsTargetLatency = ({ metric, aggregation, operator, isK6 }: Threshold): boolean =>
  isTargetLatency(metric) && aggregation.name !== 'count' && operator.startsWith('<') && isK6 !== true;

export const isCertainMiss = ({ state, isUncertain }: ThresholdResult): boolean => state === 'fail' && isUncertain !== true;

/** Phases and sequences are left out, because they repeat the requests that they belong to. */
export function countUncertainSamples(aggregate: Aggregate): number {
  const series = seriesOf(aggregate, [METRIC.latencyUncertainty], {}).filter(({ tags }) => !PARTIAL_SCOPES.includes(tags.scope ?? ''));
  return sum(series.map((totals) => (totals.kind === 'trend' ? totals.histogram.count : 0)));
}

/** Takes a threshold that `samples` missed, and the names under which they were recorded. */
export function isMissUncertain(aggregate: Aggregate, threshold: Threshold, samples: Histogram, names: readonly string[]): boolean {
  if (!limitsTargetLatency(threshold)) return false;
  const mergedBuckets = (series: readonly SeriesTotals[]): Bucket[] => {
    const merged = mergeSeriesTotals(aggregate, series);
    return merged?.kind === 'trend' ? bucketsOf(merged.histogram) : [];
  };
  const uncertainties = seriesOf(aggregate, [METRIC.latencyUncertainty], {}).filter(({ tags }) =>
    names.some((metric) => isInScope(metric, tags.scope)),
  );
  const uncertaintiesOf = (tags: Tags): SeriesTotals[] => uncertainties.filter((each) => mayBeSameRequest(each.tags, tags));

  // The gain has two upper bounds. The first respects the stage and the nodes, and the second each group and name.
  const labeled = aggregate.byLabels?.get(uncertaintySelectorText(threshold.selectorText));
  const selected = labeled === undefined ? uncertaintiesOf(threshold.tags) : labeled === null ? [] : [labeled];
  if (selected.length === 0) return false;
  const pooledGain = gainOf(threshold, bucketsOf(samples), mergedBuckets(selected));
  if (!holdsWithGain(threshold, samples, pooledGain)) return false;

  const requests = Map.groupBy(seriesOf(aggregate, names, threshold.tags), ({ tags }) => `${tags.group}\n${tags.name}`);
  const gains = [...requests.values()].map((series) =>
    gainOf(threshold, mergedBuckets(series), mergedBuckets(uncertaintiesOf(series[0]!.tags))),
  );
  return holdsWithGain(threshold, samples, sum(gains));
}
