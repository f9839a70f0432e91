// Provides the samples for thresholds on fault metrics. A duration that never ended has no value and exceeds every limit.

import { createHistogram, mergeHistograms, recordInHistogram } from '../../../stats/histogram.ts';
import { FAULT_METRIC } from '../../../stats/metrics/fault-metrics.ts';
import { matchesTags } from '../../../stats/series.ts';
import type { MetricSelector } from '../../../stats/threshold-syntax.ts';
import type { Impact } from '../../schemas/impact-types.ts';
import type { SelectedValues } from '../aggregate-query.ts';
import type { MeasuredInjection } from './measure.ts';

export type FaultSamples = SelectedValues | { readonly kind: 'unknown' | 'endless'; readonly why: string };

function timesOf(impacts: readonly Impact[], field: 'recoveryMs' | 'damageMs'): FaultSamples {
  if (impacts.some(({ outcome }) => outcome === 'not-recovered')) return { kind: 'endless', why: 'never recovered' };
  if (impacts.some(({ outcome }) => outcome === 'unknown')) return { kind: 'unknown', why: 'too little load to measure' };
  const histogram = createHistogram();
  for (const impact of impacts) recordInHistogram(histogram, impact[field] ?? 0);
  return { kind: 'trend', histogram };
}

/** Without any drop, the reconnect time is zero. */
function reconnectsOf(selected: readonly MeasuredInjection[]): FaultSamples {
  if (selected.some(({ impact: { sessions } }) => sessions.dropped > 0 && sessions.reconnected === 0))
    return { kind: 'endless', why: 'no endpoint reconnected' };
  const histogram = createHistogram();
  for (const { reconnects } of selected) mergeHistograms(histogram, reconnects);
  if (histogram.count === 0) recordInHistogram(histogram, 0);
  return { kind: 'trend', histogram };
}

/** `measured` is undefined until the run has ended. */
export function faultSamples(measured: readonly MeasuredInjection[] | undefined, { metric, tags }: MetricSelector): FaultSamples {
  if (measured === undefined) return { kind: 'unknown', why: 'known at the end' };
  const selected = measured.filter(({ injection }) => matchesTags({ fault: injection.name }, tags));
  if (selected.length === 0) return { kind: 'unknown', why: 'never applied' };
  const impacts = selected.map(({ impact }) => impact);
  if (metric === FAULT_METRIC.recovery) return timesOf(impacts, 'recoveryMs');
  if (metric === FAULT_METRIC.damage) return timesOf(impacts, 'damageMs');
  if (metric === FAULT_METRIC.errors) return { kind: 'counter', sum: impacts.reduce((sum, { errors }) => sum + errors, 0) };
  const sum = (field: 'up' | 'dropped' | 'attempts' | 'failedStarts'): number =>
    impacts.reduce((total, { sessions }) => total + sessions[field], 0);
  if (sum('up') + sum('attempts') === 0) return { kind: 'unknown', why: 'no calls or sessions' };
  if (metric === FAULT_METRIC.reconnect) return reconnectsOf(selected);
  if (metric === FAULT_METRIC.droppedCalls) return { kind: 'rate', pass: sum('dropped'), total: sum('up') };
  return { kind: 'rate', pass: sum('failedStarts'), total: Math.max(1, sum('attempts')) };
}
